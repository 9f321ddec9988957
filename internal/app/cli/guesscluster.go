package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockstep/api"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/base/xslices"
)

// toFlag is how people name a cluster to a command that takes a link.
const toFlag = "--to"

// suggestForCluster handles a cluster's name in place of a link, or after a --to that cmd does not have. It prints the command
// line with each link that leads there, and reports whether there is one.
func (a *app) suggestForCluster(cmd *cobra.Command, args []string, err error) bool {
	var named string // the argument that the link replaces
	name := typedLink(cmd)
	unknown, isFlag := errors.AsType[*pflag.NotExistError](err)
	switch {
	case isFlag && "--"+unknown.GetSpecifiedName() == toFlag && (cmd.Flag("link") != nil || cmd.HasParent() && cmd.HasSubCommands()):
		before, value, after := cutFlag(args, toFlag)
		_ = cmd.ParseFlags(after) // parsing has stopped before them, and -c or --server says where the links are
		name, named, args = value, typedLinkFlag(cmd), slices.Concat(before, after)
	case !isFlag && strings.Contains(cmd.Use, "[LINK] [") && cmd.Flags().NArg() > 0: // it was taken for the id of a run
		name, named = cmd.Flags().Arg(0), cmd.Flags().Arg(0)
	case isNotFound(err) && name != "":
		named = name
	default:
		return false
	}
	links := a.linksForGuess(cmd)
	for _, l := range links {
		if l.Name == name && !isFlag { // something else was not found
			return false
		}
		if isFlag && slices.Contains(args, l.Name) {
			named = l.Name
		}
	}
	links = linksTo(links, name, slices.Contains(pathOf(cmd), "failback"), !isFlag)
	for _, l := range links {
		a.printGuesses(cmd, withLink(cmd, args, named, l.Name), fmt.Sprintf(" (link %s copies from %s to %s)", l.Name, l.Source, l.Target))
	}
	return len(links) > 0
}

// linksTo returns the links that end at a cluster. A failback takes the link that has failed over, and returns to its source.
// With orAway, the links in the other direction are returned if there is none.
func linksTo(links []api.Link, cluster string, failback, orAway bool) []api.Link {
	to := xslices.Filter(links, func(l api.Link) bool { return l.Target == cluster })
	away := xslices.Filter(links, func(l api.Link) bool { return l.Source == cluster })
	if failback {
		to, away = away, to
	}
	if len(to) == 0 && orAway {
		return away
	}
	return to
}

// withLink returns the command lines that have link in place of named, or in addition if that is "".
func withLink(cmd *cobra.Command, args []string, named, link string) [][]string {
	line, path := slices.Clone(args), pathOf(cmd)
	rest := without(args, append(pathOf(cmd.Parent()), cmp.Or(cmd.CalledAs(), cmd.Name()))...)
	switch i := slices.IndexFunc(line, func(arg string) bool { return arg == named || arg == "--link="+named }); {
	case named != "" && i >= 0:
		line[i] = strings.TrimSuffix(line[i], named) + link
	case cmd.HasSubCommands() || strings.Contains(cmd.Use, "[LINK]"):
		line = slices.Concat(path, []string{link}, rest)
	default:
		line = slices.Concat(path, []string{"--link", link}, rest)
	}
	if cmd.HasSubCommands() {
		return guessCommand(cmd, line)
	}
	return [][]string{line}
}

// typedLink returns the word that cmd has taken for its link, or "".
func typedLink(cmd *cobra.Command) string {
	if strings.Contains(cmd.Use, "[LINK |") && cmd.Flags().NArg() > 0 {
		return cmd.Flags().Arg(0)
	}
	return typedLinkFlag(cmd)
}

func typedLinkFlag(cmd *cobra.Command) string {
	if cmd.Flag("link") == nil {
		return ""
	}
	return command.Link(cmd)
}

// linksForGuess returns the links, or none if they cannot be found quickly.
func (a *app) linksForGuess(cmd *cobra.Command) []api.Link {
	ctx, cancel := context.WithTimeout(cmd.Root().Context(), command.CompleteWithin) // the command's own has ended
	defer cancel()
	cmd.SetContext(ctx)
	links, _ := a.Links(cmd) // the command's error is the one to show
	return links
}

// cutFlag splits args around a flag and its value.
func cutFlag(args []string, flag string) (before []string, value string, after []string) {
	for i, arg := range args {
		if value, ok := strings.CutPrefix(arg, flag+"="); ok {
			return args[:i], value, args[i+1:]
		}
		if arg == flag && i+1 < len(args) {
			return args[:i], args[i+1], args[i+2:]
		}
	}
	return args, "", nil
}
