package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/config"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/xslices"
)

const linkFlag = "link"

// Link returns the link of a command that OneLink, NamedLink or AnyLink has set up; "" means all links.
func Link(cmd *cobra.Command) string { return cmd.Flag(linkFlag).Value.String() }

// OneLink lets cmd take its link as the first argument or as --link, and use the only link if neither is given. cmd.Args and
// cmd.RunE see only the other arguments; the link is the value of --link.
func (e *Env) OneLink(cmd *cobra.Command) *cobra.Command {
	if !changes(cmd) {
		return e.takeLink(cmd, "link name (default: the only active link)", e.OnlyLink)
	}
	return e.takeLink(cmd, "link name (default: the only link)", e.OnlyLink)
}

// NamedLink is OneLink without a default.
func (e *Env) NamedLink(cmd *cobra.Command) *cobra.Command {
	return e.takeLink(cmd, "link name", func(*cobra.Command) (string, error) {
		return "", ui.Usage(errors.New("name the link, as the first argument or with --link"))
	})
}

// AnyLink is OneLink for a command that covers all links unless one is given.
func (e *Env) AnyLink(cmd *cobra.Command) *cobra.Command {
	return e.takeLink(cmd, "only this link", nil)
}

func (e *Env) takeLink(cmd *cobra.Command, usage string, fallback func(*cobra.Command) (string, error)) *cobra.Command {
	e.AddLinkFlag(cmd, usage)
	valid, run := cmd.Args, cmd.RunE
	if valid == nil {
		valid = cobra.ExactArgs(0)
	}
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 && valid(cmd, args[1:]) == nil {
			return nil
		}
		return valid(cmd, args)
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		link, given := Link(cmd), cmd.Flags().Changed(linkFlag)
		if e.startsWithLink(cmd, args, valid) {
			if given && link != args[0] {
				return ui.Usage(fmt.Errorf("two links are named, %q and --link %q: name one", args[0], link))
			}
			link, given, args = args[0], true, args[1:]
		}
		switch {
		case link != "" || fallback == nil:
		case given: // an empty shell variable must not select a link
			return ui.Usage(errors.New("the name of the link is empty"))
		default:
			if link, err = fallback(cmd); err != nil {
				return err
			}
		}
		if err := cmd.Flag(linkFlag).Value.Set(link); err != nil {
			return err
		}
		return e.explainUnknownLink(link, run(cmd, args))
	}
	if cmd.ValidArgsFunction == nil && valid(cmd, []string{""}) != nil {
		cmd.ValidArgsFunction = e.CompleteLinks
	}
	return cmd
}

// explainUnknownLink replaces the error of a command that has not found a link, if that is because the link is invalid.
func (e *Env) explainUnknownLink(link string, err error) error {
	if answer, ok := errors.AsType[*api.Error](err); ok && answer.Code == api.CodeNotFound && link != "" {
		return cmp.Or(e.Invalid().Of(config.LinkPart(link)), err)
	}
	return err
}

// AddLinkFlag adds --link, unless cmd has it, with completion.
func (e *Env) AddLinkFlag(cmd *cobra.Command, usage string) {
	if cmd.Flag(linkFlag) == nil {
		cmd.Flags().String(linkFlag, "", "")
	}
	cmd.Flag(linkFlag).Usage = usage
	// Cobra keeps the function, and with it every command, until the process ends. So it is registered only if a shell asks.
	if !slices.Contains(e.Args, cobra.ShellCompRequestCmd) && !slices.Contains(e.Args, cobra.ShellCompNoDescRequestCmd) {
		return
	}
	_ = cmd.RegisterFlagCompletionFunc(linkFlag, func(cmd *cobra.Command, _ []string, part string) ([]string, cobra.ShellCompDirective) {
		return e.CompleteLinks(cmd, nil, part)
	}) // fails only for a flag that does not exist
}

// startsWithLink reports whether the first argument is the link. Where the number of arguments does not decide that, it is
// the link if a link has that name.
func (e *Env) startsWithLink(cmd *cobra.Command, args []string, valid cobra.PositionalArgs) bool {
	switch {
	case len(args) == 0 || valid(cmd, args[1:]) != nil:
		return false
	case valid(cmd, args) != nil:
		return true
	case cmd.Flags().Changed(linkFlag):
		return false
	}
	links, err := e.links(cmd)
	return err != nil || slices.Contains(links, args[0]) // the command reports the error
}

// OnlyLink returns the link that --link names, or else the only link there is. For a command that only reads, an idle link
// does not count.
func (e *Env) OnlyLink(cmd *cobra.Command) (string, error) {
	if cmd.Flags().Changed(linkFlag) {
		if Link(cmd) == "" {
			return "", ui.Usage(errors.New("the name of the link is empty"))
		}
		return Link(cmd), nil
	}
	links, err := e.links(cmd)
	switch {
	case err != nil:
		return "", fmt.Errorf("look up the link, since --link is not given: %w", err)
	case len(links) == 0:
		return "", ui.Usage(errors.New("there is no link: add one under links in the configuration"))
	case len(links) > 1:
		return e.chooseLink(cmd, links)
	}
	return links[0], nil
}

// WithLinks puts the link before the names of topics or lanes that have none: orders/3 becomes dr:orders/3.
func (e *Env) WithLinks(cmd *cobra.Command, names []string) ([]string, error) {
	out := slices.Clone(names)
	for i, name := range names {
		link, _, has := strings.Cut(name, ":")
		if has && Link(cmd) != "" && link != Link(cmd) {
			return nil, ui.Usage(fmt.Errorf("%q is not of --link %s", name, Link(cmd)))
		}
		if has {
			continue
		}
		link, err := e.OnlyLink(cmd)
		if err != nil {
			return nil, err
		}
		out[i] = link + ":" + name
	}
	return out, nil
}

// links returns the names of Links.
func (e *Env) links(cmd *cobra.Command) ([]string, error) {
	links, err := e.Links(cmd)
	return xslices.Map(links, func(l api.Link) string { return l.Name }), err
}

// Links returns the links of the service that --server names, else those of the configuration, also invalid ones.
// Without a usable configuration they are those of the running service, which keeps its last valid one.
func (e *Env) Links(cmd *cobra.Command) ([]api.Link, error) {
	var invalid error
	if e.Server == "" && e.hasConfig() {
		var cfg *config.Config
		if cfg, invalid = e.Load(cmd); invalid == nil {
			return xslices.Map(slices.Concat(cfg.Links, cfg.Invalid.Links), func(l config.Link) api.Link { return standby.Configured(cfg, l) }), nil
		}
	}
	svc, err := e.Service(cmd)
	if err != nil {
		return nil, err
	}
	links, err := svc.Links(cmd.Context())
	if err != nil && invalid != nil && !denied(err) {
		return nil, invalid
	}
	return links, err
}

// CompleteLinks offers the links as the first argument.
func (e *Env) CompleteLinks(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), CompleteWithin)
	defer cancel()
	cmd.SetContext(ctx)
	links, _ := e.links(cmd) // a completion shows no errors
	return links, cobra.ShellCompDirectiveNoFileComp
}

// DirectLink is Direct for a command that prints a table or JSON. It rejects a link that the configuration does not have.
func (e *Env) DirectLink(cmd *cobra.Command, name string) (*config.Config, error) {
	if err := e.CheckOutput("table", "json"); err != nil {
		return nil, err
	}
	cfg, err := e.Direct(cmd, name)
	if err != nil {
		return nil, err
	}
	if _, ok := cfg.Link(Link(cmd)); !ok && Link(cmd) != "" {
		return nil, api.NotFound("", "the configuration has no link %q", Link(cmd))
	}
	return cfg, nil
}
