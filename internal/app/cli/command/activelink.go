package command

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/input"
	"lockstep/internal/base/phrase"
)

// activeWithin bounds the search for the active link: typing the name is faster.
const activeWithin = 10 * time.Second

// changes reports whether cmd changes something. Such a command never defaults to the active link: repeated after a failback,
// it would act in the other direction.
func changes(cmd *cobra.Command) bool {
	if f := cmd.Flags().Lookup("acknowledge"); f != nil { // verify only reads without it
		return f.Changed
	}
	return cmd.Flags().Lookup("yes") != nil || cmd.Name() == "run" // a drill has no prompt, but writes to both clusters
}

// chooseLink returns the only active one of several links for a command that reads, and otherwise asks for the name.
func (e *Env) chooseLink(cmd *cobra.Command, links []string) (string, error) {
	why := fmt.Sprintf("there are %d links (%s)", len(links), phrase.List(links))
	if len(links) == 2 && !changes(cmd) { // of three links, at least two are active
		switch name, err := e.activeOfTwo(cmd); {
		case err != nil:
			why = fmt.Sprintf("cannot tell which link is active (%v)", err)
		case name != "":
			ui.Printf(e.Stderr, "using link %s, since the other direction is idle\n", name)
			return name, nil
		}
	}
	if line := e.withLinkSpelledRight(cmd, links); line != nil {
		return "", ui.Usage(fmt.Errorf("no link %q\n%s%s", cmd.Flags().Arg(0), ui.CommandIndent, Typed(line)))
	}
	lines := []string{why + ": name one with --link"}
	const shown = 4
	args := e.Args
	if i := indexOfLeadingLink(args, cmd.Flags().Args(), links); i >= 0 {
		links, args = []string{args[i]}, slices.Delete(slices.Clone(args), i, i+1)
	}
	flagsEnd := slices.Index(append(slices.Clip(args), "--"), "--")
	for _, link := range links[:min(len(links), shown)] {
		lines = append(lines, ui.CommandIndent+Typed(slices.Insert(slices.Clone(args), flagsEnd, "--"+linkFlag, link)))
	}
	return "", ui.Usage(errors.New(strings.Join(lines, "\n")))
}

// withLinkSpelledRight returns the command line with a misspelt link corrected, which was taken for a run. It returns
// nil if there is none.
func (e *Env) withLinkSpelledRight(cmd *cobra.Command, links []string) []string {
	typed := cmd.Flags().Arg(0)
	i, meant := slices.Index(e.Args, typed), input.Nearest(typed, links)
	if typed == "" || i < 0 || meant == "" || meant == typed || !strings.Contains(cmd.Use, " [LINK] [RUN]") {
		return nil
	}
	return slices.Replace(slices.Clone(e.Args), i, i+1, meant)
}

// indexOfLeadingLink finds a link that stands before other names in a command line, as in "topics pause dr orders". It returns -1
// if there is none.
func indexOfLeadingLink(line, names, links []string) int {
	if len(names) < 2 || !slices.Contains(links, names[0]) {
		return -1
	}
	for i := range len(line) - 1 {
		if slices.Equal(line[i:i+2], names[:2]) {
			return i
		}
	}
	return -1
}

// activeOfTwo returns "" if neither link is idle. It asks where links has found them.
func (e *Env) activeOfTwo(cmd *cobra.Command) (string, error) {
	ctx, cancel := context.WithTimeoutCause(cmd.Context(), activeWithin, fmt.Errorf("no response in %s", activeWithin))
	defer cancel()
	if e.Server == "" && e.hasConfig() {
		if cfg, err := e.Load(cmd); err == nil {
			for _, l := range cfg.Links {
				if l.ReverseOf != "" {
					return standby.ActiveOfPair(ctx, cfg, l)
				}
			}
			return "", nil
		}
	}
	svc, err := e.Service(cmd)
	if err != nil {
		return "", err
	}
	links, err := svc.Links(ctx)
	if links = slices.DeleteFunc(links, api.Link.Idle); len(links) != 1 {
		return "", err
	}
	return links[0].Name, nil
}
