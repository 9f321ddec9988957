package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/checkpoint"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/cli/recovery"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

func (a *app) groupsCommand() *cobra.Command {
	c := &cobra.Command{
		Use:     "groups",
		Short:   "List consumer groups and repair their offset sync",
		Example: `  lockstep groups list`,
	}
	c.AddCommand(a.groupsListCommand(), a.groupsShowCommand(), a.groupsHistoryCommand(), a.groupsAcceptCommand(), withGroupFlag(recovery.RepairGroupsCommand(a.Env)))
	return c
}

const offlineGroups = "\n\nIt queries the running service, or else reads the last known offsets from the state topic."

func (a *app) groupsListCommand() *cobra.Command {
	var order string
	var filter api.GroupFilter
	c := &cobra.Command{
		Use:   "list [LINK]",
		Short: "List the source's consumer groups and their sync state",
		Long: `List the source's consumer groups and their sync state. LAG is the number of unread source
offsets, and LAG-TIME the age of the oldest. REREAD is how many records a group would read twice
after a failover now. SKIPS, which appears only if a group has any, is how many it would never read
for another reason than lag. AGE is the time since its committed offsets were fetched.` + offlineGroups,
		Example: `  lockstep groups list --sort lag
  lockstep groups list --state moved_on_target`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			compare, err := groupOrder(order)
			if err == nil {
				err = checkGroupStates(filter.States)
			}
			if err != nil {
				return ui.Usage(err)
			}
			out := api.Groups{Schema: api.Schema, Groups: []api.Group{}}
			err = a.askTarget(cmd, command.Link(cmd), func(b api.Backend, name string) error {
				groups, err := filteredGroups(cmd, b, name, filter)
				out.Groups = append(out.Groups, groups...)
				return err
			})
			if err != nil {
				return err
			}
			slices.SortStableFunc(out.Groups, compare)
			out.Total = len(out.Groups)
			if err := a.Print(out, a.groupsTable(out.Groups)); err != nil || a.Output != "table" {
				return err
			}
			if len(out.Groups) > 0 {
				a.explainSkips(out.Groups)
				return nil
			}
			return a.explainNoGroups(cmd, command.Link(cmd))
		},
	}
	f := c.Flags()
	f.StringSliceVar(&filter.States, "state", nil, "only groups in these states")
	f.BoolVar(&filter.All, "all", false, "include excluded groups, and those without offsets in the link's topics")
	f.StringVar(&order, "sort", "name", "name, state (worst first), lag (largest first) or age (oldest first)")
	return a.AnyLink(c)
}

// explainNoGroups says why a list of groups is empty.
func (a *app) explainNoGroups(cmd *cobra.Command, link string) error {
	return a.askTarget(cmd, link, func(b api.Backend, name string) error {
		groups, err := b.Groups(cmd.Context(), name)
		if err != nil {
			return err
		}
		if len(groups) == 0 {
			ui.Printf(a.Stderr, "%s: no groups found on the source yet; lockstep status shows whether the link is running\n", name)
			return nil
		}
		counts := make(map[string]int)
		for _, g := range groups {
			counts[g.State]++
		}
		ui.Printf(a.Stderr, "%s: of %s of the source none is shown here: %s; --all shows them, and groups show GROUP says why\n", name, phrase.GroupedCount(len(groups), "group"),
			lanesText(api.Counts{ByState: counts}))
		return nil
	})
}

// filteredGroups lets a service choose; what the target shows is chosen here.
func filteredGroups(cmd *cobra.Command, b api.Backend, link string, f api.GroupFilter) ([]api.Group, error) {
	if svc, ok := b.(*api.Client); ok {
		return svc.FilteredGroups(cmd.Context(), link, f)
	}
	groups, err := b.Groups(cmd.Context(), link)
	return f.Apply(groups), err
}

// askTarget calls f for every link, or only for the named one, with the running service or, with -c and no service, what
// reads the targets themselves.
func (a *app) askTarget(cmd *cobra.Command, only string, f func(b api.Backend, name string) error) error {
	if err := a.CheckOutput("table", "json", "csv"); err != nil {
		return err
	}
	b, done, err := a.Backend(cmd, only)
	if err != nil {
		return err
	}
	defer done()
	return command.OrOffline(eachLink(cmd.Context(), b, only, func(name string) error { return f(b, name) }))
}

func checkGroupStates(states []string) error {
	known := xslices.Map(checkpoint.States(), func(s checkpoint.State) string { return string(s) })
	for _, s := range states {
		if !slices.Contains(known, s) {
			return fmt.Errorf("--state %s: states are %s", s, strings.Join(known, ", "))
		}
	}
	return nil
}

// groupOrder returns how groups are sorted; those that are equal stay by link and name.
func groupOrder(by string) (func(a, b api.Group) int, error) {
	switch by {
	case "name":
		return func(a, b api.Group) int { return cmp.Compare(a.Group, b.Group) }, nil
	case "state":
		return func(a, b api.Group) int { return checkpoint.State(b.State).Compare(checkpoint.State(a.State)) }, nil
	case "lag":
		return func(a, b api.Group) int {
			return cmp.Compare(xslices.ValueOr(b.LagRecords, -1), xslices.ValueOr(a.LagRecords, -1))
		}, nil
	case "age":
		return func(a, b api.Group) int {
			return cmp.Compare(xslices.ValueOr(b.AgeSeconds, -1), xslices.ValueOr(a.AgeSeconds, -1))
		}, nil
	}
	return nil, fmt.Errorf("--sort %s: want name, state, lag or age", by)
}

func (a *app) groupsTable(groups []api.Group) *ui.Table {
	if a.Output == "csv" {
		return groupsCSV(groups)
	}
	t := &ui.Table{Head: []string{"GROUP", "STATE", "TYPE", "PARTS", "LAG", "LAG-TIME", "REREAD", "AGE", "ALARMS"}}
	several := slices.ContainsFunc(groups, func(g api.Group) bool { return g.Link != groups[0].Link })
	for _, g := range groups {
		name := g.Group
		if several {
			name = g.Link + ":" + name
		}
		t.Add(cmp.Or(name, `""`), g.State, cmp.Or(g.Type, "-"), strconv.Itoa(g.Partitions.Total), ui.Offset(g.LagRecords), ui.LagTime(g.LagSeconds, g.LagAtLeast),
			rereadText(g.RecordsAgain, g.Outcome), ui.Seconds(g.AgeSeconds), alarmsText(g.Alarms))
	}
	if slices.ContainsFunc(groups, func(g api.Group) bool { return wouldSkip(g.Outcome) }) {
		at := slices.Index(t.Head, "REREAD")
		t.Head = slices.Insert(t.Head, at, "SKIPS")
		for i, g := range groups {
			t.Rows[i] = slices.Insert(t.Rows[i], at, skipsText(g.Outcome))
		}
	}
	return t
}

func groupsCSV(groups []api.Group) *ui.Table {
	t := &ui.Table{Head: []string{"LINK", "GROUP", "STATE", "TYPE", "PARTITIONS", "LAG", "LAG SECONDS", "AGAIN", "AGE SECONDS", "LAG SECONDS AT LEAST"}}
	t.Head = append(t.Head, outcomeHead()...)
	for _, g := range groups {
		row := []string{g.Link, g.Group, g.State, g.Type, strconv.Itoa(g.Partitions.Total), ui.Offset(g.LagRecords), ui.Decimal(g.LagSeconds), ui.Offset(g.RecordsAgain), ui.Decimal(g.AgeSeconds),
			ui.AtLeast(g.LagSeconds, g.LagAtLeast)}
		t.Add(append(row, outcomeCells(g.Outcome)...)...)
	}
	return t
}

func (a *app) groupsShowCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "show [LINK] GROUP",
		Short: "Show a group's committed offsets on source and target",
		Long: `Show a group's committed offsets on source and target, how many records it would skip or read again
after a failover now, and the remedy. Only a running service counts the skipped records.` + offlineGroups,
		Example:           `  lockstep groups show billing`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: a.completeGroups,
		RunE: func(cmd *cobra.Command, args []string) error {
			var shown []api.GroupDetail
			err := a.askTarget(cmd, command.Link(cmd), func(b api.Backend, name string) error {
				g, err := b.Group(cmd.Context(), name, args[0])
				if err == nil {
					shown = append(shown, g)
				} else if command.Link(cmd) != "" || !isNotFound(err) {
					return err
				}
				return nil
			})
			if err != nil {
				return err
			}
			return a.printGroups(args[0], shown)
		},
	}
	return withGroupFlag(a.AnyLink(c))
}

func (a *app) printGroups(name string, groups []api.GroupDetail) error {
	switch {
	case len(groups) == 0:
		return ui.Usage(fmt.Errorf("no group %q on any link: lockstep groups list --all shows the groups", name))
	case a.Output == "json" && len(groups) == 1:
		return a.Print(api.GroupAnswer{Schema: api.Schema, Group: groups[0], Total: len(groups[0].Positions)}, nil)
	case a.Output == "json":
		return ui.Usage(fmt.Errorf("%d links have a group %q: name one with --link", len(groups), name))
	case a.Output == "csv":
		return a.Print(nil, positionsCSV(groups))
	}
	for i, g := range groups {
		if i > 0 {
			fmt.Fprintln(a.Stdout)
		}
		if err := groupTable(g).Write(a.Stdout); err != nil {
			return err
		}
		if len(g.Positions) == 0 {
			continue
		}
		fmt.Fprintln(a.Stdout)
		if err := positionsTable(g).Write(a.Stdout); err != nil {
			return err
		}
		a.positionTroubles(g)
	}
	return nil
}

func groupTable(g api.GroupDetail) *ui.Table {
	t := &ui.Table{Head: []string{"GROUP", g.Link + ":" + g.Group.Group}}
	if wouldSkip(g.Outcome) {
		t.Add("state", g.State+", but it would skip records")
	} else {
		t.Add("state", g.State)
	}
	if g.Detail != "" {
		t.Add("detail", g.Detail)
	}
	if g.Remedy != "" && (g.Remedy != checkpoint.ReadAheadRemedy || !wouldSkip(g.Outcome)) {
		t.Add("what to do", remedyText(g.Remedy))
	}
	if g.Pipeline {
		t.Add("pipeline", "offsets are committed on the target after the group's output is copied")
	}
	if g.WaitsFor != "" {
		t.Add("newer offsets wait for", g.WaitsFor)
	}
	if g.TargetGroup != g.Group.Group {
		t.Add("name on the target", g.TargetGroup)
	}
	t.Add("type", cmp.Or(g.Type, "-"))
	t.Add("state on source, target", cmp.Or(g.SourceState, "-")+", "+cmp.Or(g.TargetState, "-"))
	t.Add("behind on the source", ui.BehindText(g.LagRecords, g.LagSeconds, g.LagAtLeast))
	addOutcome(t, g.Group)
	t.Add("age of these offsets", ui.Seconds(g.AgeSeconds))
	return t
}

func positionsTable(g api.GroupDetail) *ui.Table {
	t := &ui.Table{Head: append(positionHead(), "SKIPS", "REREAD")}
	for _, p := range g.Positions {
		t.Add(append(positionCells(p), skipsText(p.Outcome), rereadText(p.RecordsAgain, p.Outcome))...)
	}
	return t
}

func positionsCSV(groups []api.GroupDetail) *ui.Table {
	t := &ui.Table{Head: slices.Concat(positionHead(), []string{"AGAIN"}, outcomeHead())}
	for _, g := range groups {
		for _, p := range g.Positions {
			t.Add(slices.Concat(positionCells(p), []string{ui.Offset(p.RecordsAgain)}, outcomeCells(p.Outcome))...)
		}
	}
	return t
}

func positionHead() []string {
	return []string{"TOPIC", "PARTITION", "SOURCE", "TRANSLATED", "TARGET", "STATE", "LAG"}
}

func positionCells(p api.GroupPosition) []string {
	return []string{p.Topic, strconv.Itoa(int(p.Partition)), ui.Offset(p.SourceOffset), ui.Offset(p.TranslatedOffset), ui.Offset(p.TargetOffset), p.State, ui.Offset(p.LagRecords)}
}

// positionTroubles prints what was seen at positions, those with the same words together, and leaves out what is said of
// the group as a whole.
func (a *app) positionTroubles(g api.GroupDetail) {
	type words struct{ state, detail, remedy string }
	var order []words
	where := make(map[words][]string)
	for _, p := range g.Positions {
		w := words{p.State, p.Detail, p.Remedy}
		if p.Detail == "" || w == (words{g.State, g.Detail, g.Remedy}) {
			continue
		}
		if where[w] == nil {
			order = append(order, w)
		}
		where[w] = append(where[w], fmt.Sprintf("%s/%d", p.Topic, p.Partition))
	}
	for _, w := range order {
		ui.Printf(a.Stdout, "\n%s: %s\n", phrase.List(where[w]), w.state)
		ui.Printf(a.Stdout, "  %s\n", w.detail)
		if w.remedy != "" && w.state != string(checkpoint.StateSynced) {
			a.remedy(w.remedy)
		}
	}
}

func (a *app) groupsHistoryCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "history [LINK] GROUP",
		Short: "Show a group's committed offsets over the last week",
		Long: `Show a group's committed offsets over the last week: about twenty samples, closer together the
newer they are. A topic appears in the samples in which it changed.` + offlineGroups,
		Example:           `  lockstep groups history billing`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: a.completeGroups,
		RunE: func(cmd *cobra.Command, args []string) error {
			out := api.GroupHistory{Schema: api.Schema, History: []api.GroupMoment{}}
			found := false
			err := a.askTarget(cmd, command.Link(cmd), func(b api.Backend, name string) error {
				moments, err := b.GroupHistory(cmd.Context(), name, args[0])
				if isNotFound(err) && command.Link(cmd) == "" {
					return nil
				}
				found = found || err == nil
				out.History = append(out.History, moments...)
				return err
			})
			if err != nil {
				return err
			}
			if !found {
				return ui.Usage(fmt.Errorf("no link knows a group %q: lockstep groups list --all shows the groups", args[0]))
			}
			return a.Print(out, historyTable(out.History))
		},
	}
	return withGroupFlag(a.AnyLink(c))
}

func historyTable(moments []api.GroupMoment) *ui.Table {
	t := &ui.Table{Head: []string{"AT", "TOPIC", "PARTITION", "SOURCE", "TRANSLATED", "TARGET", "STATE"}}
	for _, m := range moments {
		for _, p := range m.Positions {
			t.Add(m.At.UTC().Format(time.RFC3339), p.Topic, strconv.Itoa(int(p.Partition)), ui.Offset(p.SourceOffset), ui.Offset(p.TranslatedOffset), ui.Offset(p.TargetOffset), p.State)
		}
	}
	return t
}

func (a *app) groupsAcceptCommand() *cobra.Command {
	var c ui.Consent
	cmd := &cobra.Command{
		Use:   "accept [LINK] GROUP...",
		Short: "Overwrite groups' target offsets with those of the source",
		Long: `Commit the source's offsets of groups on the target, even if they were changed there or the
source's offset is suspect. For a group that was deleted on the source, the sync state is
dropped and the target keeps its offsets. Groups with members on the target are skipped. A group
that is in sync is allowed to skip the records that a finding names.`,
		Example:           `  lockstep groups accept billing --link dr`,
		Args:              cobra.MinimumNArgs(1),
		ValidArgsFunction: a.completeGroups,
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.give(cmd, &c, linkOrder{command.Link(cmd), model.Order{Kind: model.OrderAccept, Groups: args}})
		},
	}
	c.AddFlags(cmd)
	return withGroupFlag(a.OneLink(cmd))
}

// withGroupFlag lets cmd take groups with --group too. A name that starts with a dash cannot be an argument.
func withGroupFlag(cmd *cobra.Command) *cobra.Command {
	groups := cmd.Flags().StringArray("group", nil, "the group, instead of an argument; for names that start with a dash")
	valid, run := cmd.Args, cmd.RunE
	cmd.Args = func(cmd *cobra.Command, args []string) error { return valid(cmd, slices.Concat(args, *groups)) }
	cmd.RunE = func(cmd *cobra.Command, args []string) error { return run(cmd, slices.Concat(args, *groups)) }
	return cmd
}
