package cli

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

// completeLanes offers the stopped lanes.
func (a *app) completeLanes(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	return a.completeStopped(cmd, args, func(l api.Lane) string { return fmt.Sprintf("%s:%s/%d", l.Link, l.Topic, l.Partition) })
}

// completeTopics offers the topics that have stopped lanes.
func (a *app) completeTopics(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	return a.completeStopped(cmd, args, func(l api.Lane) string { return l.Link + ":" + l.Topic })
}

// completeGroups offers the groups of all links, or of the one that --link names.
func (a *app) completeGroups(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	return a.complete(cmd, args, func(ctx context.Context, svc *api.Client, link string) ([]string, error) {
		if only := command.Link(cmd); only != "" && only != link {
			return nil, nil
		}
		groups, err := svc.FilteredGroups(ctx, link, api.GroupFilter{})
		return xslices.Map(groups, func(g api.Group) string { return g.Group }), err
	})
}

// completeCopied offers the topics that the links do not skip.
func (a *app) completeCopied(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	return a.complete(cmd, args, func(ctx context.Context, svc *api.Client, link string) ([]string, error) {
		topics, err := svc.Topics(ctx, link)
		return xslices.Map(chooseTopics(topics, nil, false), func(t api.Topic) string { return t.Link + ":" + t.Topic }), err
	})
}

func (a *app) completeStopped(cmd *cobra.Command, args []string, name func(api.Lane) string) ([]string, cobra.ShellCompDirective) {
	return a.complete(cmd, args, func(ctx context.Context, svc *api.Client, link string) ([]string, error) {
		lanes, err := svc.FilteredLanes(ctx, link, api.LaneFilter{States: []string{string(model.StateStopped)}})
		return slices.Compact(xslices.Map(lanes, name)), err
	})
}

// nameLister returns the names that a link has to offer.
type nameLister func(ctx context.Context, svc *api.Client, link string) ([]string, error)

// complete offers the names of all links of the service, except those in args. After an error there is nothing to offer.
func (a *app) complete(cmd *cobra.Command, args []string, list nameLister) (out []string, _ cobra.ShellCompDirective) {
	svc, err := a.Service(cmd)
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), command.CompleteWithin)
	defer cancel()
	links, err := svc.Links(ctx)
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	for _, l := range links {
		if names, err := list(ctx, svc, l.Name); err == nil {
			out = append(out, xslices.Filter(names, func(name string) bool { return !slices.Contains(args, name) })...)
		}
	}
	return out, cobra.ShellCompDirectiveNoFileComp
}
