package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/linkstate"
)

func (a *app) topicsDiffCommand() *cobra.Command {
	var link string
	var open bool
	c := &cobra.Command{
		Use:   "diff [LINK | LINK:TOPIC...]",
		Short: "Compare partitions, topic configs, ACLs and quotas",
		Long: `Compare partition counts, replication factors, topic configs, ACLs, quotas and users of source
and target. SIDE says which side has to change; "lockstep" means that it is synced
automatically. A terminal shows only what needs attention.

Exit code 1 means that a difference needs an operator (states kept, held, refused, missing,
unavailable), or that something could not be compared. Intended differences do not count.` + offlineTopics,
		Example: `  lockstep topics diff --open
  lockstep topics diff dr:orders`,
		Args:              cobra.ArbitraryArgs,
		ValidArgsFunction: a.completeCopied,
		RunE: func(cmd *cobra.Command, args []string) error {
			orders, err := linkOrTopicOrders("", link, args)
			if err != nil {
				return ui.Usage(err)
			}
			out := api.Diff{Schema: api.Schema, Kinds: []api.Kept{}, Differences: []api.Difference{}}
			var cannot []string
			short, ended := a.Short(), map[string]string{}
			err = a.askTopics(cmd, link, orders, func(b api.Backend, name string, topics []string) error {
				d, err := b.Diff(cmd.Context(), name, topics)
				if err != nil && link == "" && len(orders) == 0 && linkOf(cmd.Context(), b, name).Idle() {
					return nil // it compares nothing
				}
				out.Kinds, out.Differences = append(out.Kinds, d.Kinds...), append(out.Differences, d.Differences...)
				for _, k := range d.Kinds {
					if k.Why != "" {
						cannot = append(cannot, fmt.Sprintf("%s: %s: %s: %s", name, k.Kind, k.Condition, k.Why))
					}
				}
				if short && err == nil {
					ended[name], err = whyNotSynced(cmd.Context(), b, name)
				}
				return err
			})
			if err != nil {
				return err
			}
			if open {
				out.Differences = slices.DeleteFunc(out.Differences, func(d api.Difference) bool { return !d.Open() })
			}
			if short {
				err = a.printShortDiff(out, ended)
			} else {
				err = a.Print(out, a.diffTable(out.Differences))
			}
			if err != nil {
				return err
			}
			for _, line := range cannot {
				ui.Printf(a.Stderr, "%s\n", line)
			}
			return openDifferences(out)
		},
	}
	c.Flags().StringVar(&link, "link", "", "only this link")
	c.Flags().BoolVar(&open, "open", false, "only differences that need an operator")
	a.AddVerbose(c)
	return c
}

// linkOf returns what a backend lists for a link, or nothing if it cannot.
func linkOf(ctx context.Context, b api.Backend, name string) api.Link {
	links, err := b.Links(ctx)
	if i := slices.IndexFunc(links, func(l api.Link) bool { return l.Name == name }); err == nil && i >= 0 {
		return links[i]
	}
	return api.Link{}
}

// whyNotSynced says that a link has failed over or is idle. It returns "" for any other.
func whyNotSynced(ctx context.Context, b api.Backend, name string) (string, error) {
	l := linkOf(ctx, b, name)
	idle, failedOver := l.Idle(), l.State == api.LinkStateFailedOver
	if offline, ok := b.(*standby.Offline); ok { // its list of links reads no state topic
		state, err := offline.Open(ctx, name)
		if err != nil {
			return "", err
		}
		phase := state.LinkState(offline.LinkConfig(name)).Phase
		idle, failedOver = phase == linkstate.Idle || phase == linkstate.Reversed, phase == linkstate.FailedOver
	}
	switch {
	case idle:
		return "link " + name + " is idle", nil
	case failedOver:
		return "link " + name + " has failed over to " + l.Target, nil
	}
	return "", nil
}

// printShortDiff prints the differences that need attention, and a result that counts the others. ended has whyNotSynced by link.
func (a *app) printShortDiff(diff api.Diff, ended map[string]string) error {
	var shown []api.Difference
	hidden := api.Counts{ByState: map[string]int{}}
	for _, d := range diff.Differences {
		if !d.Open() && !d.Destroys {
			hidden.Total++
			hidden.ByState[whyHidden(d, ended[d.Link] != "")]++
			continue
		}
		if ended[d.Link] != "" && (d.Kind == "configs" || d.Kind == "partitions" || d.State == "kept") { // their texts assume a standby
			d.Why, d.Effect, d.Remedy = "no longer synced; change it yourself if it is not meant to differ", "", ""
		}
		shown = append(shown, d)
	}
	result := "nothing needs attention"
	if len(shown) > 0 {
		result = phrase.GroupedCount(len(shown), "difference") + " to check"
		if err := a.diffTable(shown).Write(a.Stdout); err != nil {
			return err
		}
		ui.Printf(a.Stdout, "\n")
	}
	if slices.ContainsFunc(diff.Kinds, api.Kept.Unkept) {
		result += " in what could be compared"
	}
	if hidden.Total > 0 {
		result += fmt.Sprintf("; --verbose adds %s (%s)", phrase.GroupedCount(hidden.Total, "difference"), strings.Join(lanesParts(hidden), ", "))
	}
	for _, link := range command.SortedKeys(ended) {
		if ended[link] != "" {
			ui.WriteHanging(a.Stdout, "note: ", ended[link]+", so it syncs nothing")
		}
	}
	ui.WriteHanging(a.Stdout, "result: ", result)
	return nil
}

// whyHidden is the word under which a difference is counted that needs no attention.
func whyHidden(d api.Difference, linkEnded bool) string {
	switch {
	case linkEnded:
		return "no longer synced"
	case d.State == "pending":
		return "pending"
	case d.State == "default":
		return "from broker defaults"
	}
	return "intended"
}

// openDifferences returns an error if an operator must resolve a difference, or if the comparison was incomplete.
func openDifferences(d api.Diff) error {
	n, unkept := xslices.Count(d.Differences, func(x api.Difference) bool { return x.Open() && !x.Warning }), []string{}
	for _, k := range d.Kinds {
		if k.Unkept() {
			unkept = append(unkept, k.Kind)
		}
	}
	switch {
	case n > 0:
		return fmt.Errorf("an operator must resolve %s", phrase.GroupedCount(n, "difference"))
	case len(unkept) > 0:
		return fmt.Errorf("not everything could be compared: %s", strings.Join(unkept, ", "))
	}
	return nil
}

func (a *app) diffTable(ds []api.Difference) *ui.Table {
	t := &ui.Table{Head: []string{"SUBJECT", "WHAT", "SOURCE", "TARGET", "STATE", "SIDE", "WHY"}}
	for _, d := range ds {
		subject := d.Link
		if d.Topic != "" {
			subject += ":" + ui.Printable(d.Topic)
		}
		t.Add(subject, cmp.Or(d.Name, d.Kind), valueText(d.Source), valueText(d.Target), d.State,
			cmp.Or(d.Side, "lockstep"), d.Why)
		if d.Effect != "" && a.Output == "table" {
			t.Add("", "effect", ui.Harmless(d.Effect))
		}
		if d.Remedy != "" && a.Output == "table" {
			t.Add("", "what to do", ui.Harmless(remedyText(d.Remedy)))
		}
	}
	return t
}

// valueText shows a value that may not be there, or be empty.
func valueText(v *string) string {
	switch {
	case v == nil:
		return "-"
	case *v == "":
		return `""`
	}
	return ui.Printable(*v)
}
