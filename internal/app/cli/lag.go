package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

// lagWanted is what the lag command was asked for.
type lagWanted struct {
	link       string
	lanesOnly  bool
	groups     bool
	group      string
	topics     []string
	top        int
	warn, crit *string // nil: not given
}

func (w lagWanted) checks() bool { return w.warn != nil || w.crit != nil }

func (w lagWanted) lanes() bool { return !w.groups && w.group == "" }

func (a *app) lagCommand() *cobra.Command {
	var w lagWanted
	c := &cobra.Command{
		Use:   "lag [LINK]",
		Short: "Show the lag of lanes or consumer groups, worst first",
		Long: `Show the lag of each lane, or with --groups of each consumer group on the source, in records and
seconds. An unknown lag comes first: it is not 0.

With --warn or --crit it is a monitoring check that prints one line. Exit codes: 0 OK, 1
WARNING, 2 CRITICAL, 3 UNKNOWN (a lag is unknown, or the service is unreachable). It checks
lanes and groups, unless --lanes or --groups selects one of them. A threshold is a number of
records (10000) or a duration with a unit (30s, 5m).`,
		Example: `  lockstep lag --groups --top 10
  lockstep lag --lanes --warn 30s --crit 5m`,
		Args: cobra.ArbitraryArgs, // RunE refuses them: as a check with a code of its own
		RunE: func(cmd *cobra.Command, args []string) error {
			w.warn, w.crit = given(cmd, "warn"), given(cmd, "crit")
			if len(args) == 1 && w.link == "" && !looksLikeThreshold.MatchString(args[0]) {
				w.link, args = args[0], nil
			}
			err := w.valid(args)
			if w.checks() {
				command.KeepExitCode(cmd)
				return a.lagCheck(cmd, w, err)
			}
			if err != nil {
				return ui.Usage(err)
			}
			out, err := a.readLag(cmd, w)
			if err != nil {
				return err
			}
			err = a.Print(out, a.lagTable(w, out))
			if a.Output == "table" && w.lanes() {
				a.explainLag(out.Lag)
			}
			return err
		},
	}
	f := c.Flags()
	f.StringVar(&w.link, "link", "", "only this link")
	f.BoolVar(&w.lanesOnly, "lanes", false, "with --warn or --crit: check replication alone, without consumer groups")
	f.BoolVar(&w.groups, "groups", false, "consumer groups instead of lanes")
	f.StringVar(&w.group, "group", "", "each partition of this group")
	f.StringSliceVar(&w.topics, "topic", nil, "only the lanes of these source topics")
	f.IntVar(&w.top, "top", 0, "only this many rows (default all)")
	f.String("warn", "", "exit 1 above this: records (10000), or a duration with unit (30s)")
	f.String("crit", "", "exit 2 above this: records (100000), or a duration with unit (5m)")
	c.SetFlagErrorFunc(a.lagFlagError)
	return c
}

// explainLag says what the table of lanes does not.
func (a *app) explainLag(lanes []api.Lag) {
	if len(lanes) == 0 {
		ui.Printf(a.Stderr, "no lanes: the link is starting or idle, or no topic matches; see lockstep status\n")
	}
	if slices.ContainsFunc(lanes, func(l api.Lag) bool { return l.State == api.TopicFailedOver }) {
		ui.Printf(a.Stderr, "failed_over lanes have no standby; lockstep status shows what to do\n")
	}
	unknown := xslices.Count(lanes, func(l api.Lag) bool {
		return l.Records == nil && l.State != api.TopicFailedOver && l.State != string(model.StateClosed)
	})
	if unknown > 0 {
		ui.Printf(a.Stderr, "the lag of %s is not known; lockstep status shows why\n", phrase.GroupedCount(unknown, "lane"))
	}
}

// looksLikeThreshold matches an argument that lacks its --warn or --crit, and is not meant as a link.
var looksLikeThreshold = regexp.MustCompile(`^[0-9][0-9.hms]*$`)

// given returns a flag's text, nil when the command line does not have it: an empty one is a mistake and not none.
func given(cmd *cobra.Command, flag string) *string {
	if f := cmd.Flags().Lookup(flag); f.Changed {
		return new(f.Value.String())
	}
	return nil
}

// valid refuses a command line that makes no sense.
func (w lagWanted) valid(args []string) error {
	switch {
	case len(args) > 0:
		return fmt.Errorf("%q is no flag (see lockstep lag --help)", args[0])
	case w.groups && w.group != "":
		return errors.New("--groups and --group exclude each other")
	case w.lanesOnly && !w.lanes():
		return errors.New("--lanes excludes --groups and --group")
	case len(w.topics) > 0 && (w.checks() || !w.lanes()):
		return errors.New("--topic excludes --groups, --group, --warn and --crit")
	case w.top < 0:
		return fmt.Errorf("--top %d: a number from 1 on", w.top)
	}
	return nil
}

// readLag asks the service for what is wanted, the worst first.
func (a *app) readLag(cmd *cobra.Command, w lagWanted) (api.LagAnswer, error) {
	out := api.LagAnswer{Schema: api.Schema, Lag: []api.Lag{}}
	err := a.ask(cmd, w.link, func(svc *api.Client, name string) error {
		if w.lanes() {
			lag, err := svc.Lag(cmd.Context(), name)
			lag = slices.DeleteFunc(lag, func(l api.Lag) bool { return len(w.topics) > 0 && !slices.Contains(w.topics, l.Topic) })
			out.Lag = append(out.Lag, lag...)
			return err
		}
		groups, err := groupLag(cmd.Context(), svc, name, w.group)
		out.Groups = append(out.Groups, groups...)
		return err
	})
	if err == nil && w.group != "" && out.Groups == nil {
		err = ui.Usage(fmt.Errorf("no group %q that has lag: lockstep groups list --all shows the groups", w.group))
	}
	slices.SortStableFunc(out.Lag, func(x, y api.Lag) int { return worseLag(x.Records, y.Records, x.Seconds, y.Seconds) })
	slices.SortStableFunc(out.Groups, func(x, y api.GroupLag) int { return worseLag(x.Records, y.Records, x.Seconds, y.Seconds) })
	if w.top > 0 {
		out.Lag, out.Groups = out.Lag[:min(w.top, len(out.Lag))], out.Groups[:min(w.top, len(out.Groups))]
	}
	return out, err
}

// groupLag reads the lag of a link's groups, or with a name of that group's positions: none if the link has no such group.
func groupLag(ctx context.Context, svc *api.Client, link, group string) ([]api.GroupLag, error) {
	if group == "" {
		groups, err := svc.Groups(ctx, link)
		return api.GroupLagOf(groups), err
	}
	g, err := svc.Group(ctx, link, group)
	if isNotFound(err) {
		return nil, nil
	}
	return api.PositionLagOf(g), err
}

// worseLag puts what is not known first, then the largest lag.
func worseLag(x, y *int64, xs, ys *float64) int {
	if (x == nil) != (y == nil) {
		return map[bool]int{true: -1, false: 1}[x == nil]
	}
	return cmp.Or(cmp.Compare(xslices.ValueOr(y, 0), xslices.ValueOr(x, 0)), cmp.Compare(xslices.ValueOr(ys, 0), xslices.ValueOr(xs, 0)))
}

func (a *app) lagTable(w lagWanted, out api.LagAnswer) *ui.Table {
	switch {
	case w.group != "":
		t := &ui.Table{Head: []string{"LINK", "GROUP", "TOPIC", "PARTITION", "STATE", "RECORDS", "SECONDS", "SECONDS AT LEAST"}, Labels: lagLabels, CSVOnly: 1}
		for _, g := range out.Groups {
			t.Add(g.Link, g.Group, g.Topic, strconv.Itoa(int(*g.Partition)), g.State, ui.Offset(g.Records), a.Cell(ui.LagTime(g.Seconds, g.AtLeast), g.Seconds),
				ui.AtLeast(g.Seconds, g.AtLeast))
		}
		return t
	case w.groups:
		t := &ui.Table{Head: []string{"LINK", "GROUP", "STATE", "RECORDS", "SECONDS", "ALARMS", "SECONDS AT LEAST"}, Labels: lagLabels, CSVOnly: 1}
		for _, g := range out.Groups {
			t.Add(g.Link, g.Group, g.State, ui.Offset(g.Records), a.Cell(ui.LagTime(g.Seconds, g.AtLeast), g.Seconds), alarmsText(g.Alarms),
				ui.AtLeast(g.Seconds, g.AtLeast))
		}
		return t
	}
	t := &ui.Table{Head: []string{"LINK", "TOPIC", "PARTITION", "STATE", "RECORDS", "SECONDS", "SECONDS AT LEAST"}, Labels: lagLabels, CSVOnly: 1}
	for _, l := range out.Lag {
		t.Add(l.Link, l.Topic, strconv.Itoa(int(l.Partition)), l.State, ui.Offset(l.Records), a.Cell(ui.LagTime(l.Seconds, l.AtLeast), l.Seconds),
			ui.AtLeast(l.Seconds, l.AtLeast))
	}
	return t
}

func alarmsText(as []api.Alarm) string {
	return strings.Join(xslices.Map(as, func(al api.Alarm) string { return al.Kind + " " + al.Severity }), ", ")
}

var lagLabels = map[string]string{"SECONDS": "LAG-TIME"}
