package cli

import (
	"cmp"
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
)

func (a *app) lanesCommand() *cobra.Command {
	c := &cobra.Command{
		Use:     "lanes",
		Short:   "List lanes (partitions) and repair stopped ones",
		Example: `  lockstep lanes list --state stopped`,
	}
	c.AddCommand(a.lanesListCommand(), a.lanesShowCommand(), a.lanesRetryCommand(), a.lanesSkipCommand(), a.lanesRebuildCommand())
	return c
}

func (a *app) lanesListCommand() *cobra.Command {
	var filter api.LaneFilter
	c := &cobra.Command{
		Use:   "list [LINK]",
		Short: "List lanes with state, offsets and lag",
		Example: `  lockstep lanes list --topic orders
  lockstep lanes list --state stopped`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			out := api.Lanes{Schema: api.Schema, Lanes: []api.Lane{}}
			err := a.ask(cmd, command.Link(cmd), func(svc *api.Client, name string) error {
				lanes, err := svc.FilteredLanes(cmd.Context(), name, filter)
				out.Lanes = append(out.Lanes, lanes...)
				return err
			})
			if err != nil {
				return err
			}
			out.Total = len(out.Lanes)
			return a.Print(out, a.lanesTable(out.Lanes))
		},
	}
	c.Flags().StringSliceVar(&filter.Topics, "topic", nil, "only these source topics")
	c.Flags().StringSliceVar(&filter.States, "state", nil, "only lanes in these states or with these reasons")
	return a.AnyLink(c)
}

// lanesTable has a column for the nodes where there are several, and one for bottlenecks where a lane has one. CSV never
// has the latter, so that its columns do not depend on the load.
func (a *app) lanesTable(lanes []api.Lane) *ui.Table {
	t := &ui.Table{Head: []string{"LANE", "STATE", "SOURCE", "TARGET", "BEHIND", "TERM", "COPIED"}}
	nodes := slices.ContainsFunc(lanes, func(l api.Lane) bool { return l.Node != "" || l.Moved != "" })
	if nodes {
		t.Head = append(t.Head, "NODE", "MOVED")
	}
	bottlenecks := a.Output == "table" && slices.ContainsFunc(lanes, func(l api.Lane) bool { return l.Bottleneck != nil })
	if bottlenecks {
		t.Head = append(t.Head, "BOTTLENECK")
	}
	for _, l := range lanes {
		cells := []string{fmt.Sprintf("%s:%s/%d", l.Link, l.Topic, l.Partition), l.Shown(), strconv.FormatInt(l.SourceOffset, 10),
			ui.Offset(api.Known(l.TargetOffset)), ui.Offset(l.LagRecords), strconv.FormatUint(l.Term, 10), a.Cell(phrase.Grouped(l.CopiedRecords), new(float64(l.CopiedRecords)))}
		if nodes {
			cells = append(cells, cmp.Or(l.Node, "none"), cmp.Or(l.Moved, "-"))
		}
		if bottlenecks {
			cells = append(cells, cmp.Or(l.Bottleneck, &api.Bottleneck{Limit: "-"}).Limit)
		}
		t.Add(cells...)
	}
	return t
}

func (a *app) lanesShowCommand() *cobra.Command {
	c := &cobra.Command{
		Use:               "show [LINK:]TOPIC/PARTITION",
		Short:             "Show one lane in detail",
		Example:           `  lockstep lanes show dr:orders/3`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: a.completeLanes,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := a.CheckOutput("table", "json"); err != nil {
				return err
			}
			args, err := a.laneNames(cmd, args)
			if err != nil {
				return err
			}
			link, topic, partition, err := parseLane(args[0])
			if err != nil {
				return ui.Usage(err)
			}
			svc, err := a.Service(cmd)
			if err != nil {
				return err
			}
			l, err := svc.Lane(cmd.Context(), link, topic, partition)
			if err != nil {
				return err
			}
			return a.Print(api.LaneAnswer{Schema: api.Schema, Lane: l}, laneTable(l))
		},
	}
	a.AddLinkFlag(c, linkOfNames)
	return c
}

const linkOfNames = "link of names without LINK: (default: the only link)"

func laneTable(l api.LaneDetail) *ui.Table {
	t := &ui.Table{Head: []string{"LANE", fmt.Sprintf("%s:%s/%d", l.Link, l.Topic, l.Partition)}}
	t.Add("state", l.Shown()+" for "+ui.Age(l.Since))
	if l.Reason != "" {
		t.Add("detail", l.Detail)
		t.Add("what to do", remedyText(l.Remedy))
	}
	if l.Node != "" {
		t.Add("node, and why it moved there", l.Node+", "+movedText(l.Moved))
	}
	t.Add("target topic", l.TargetTopic)
	t.Add("next source offset", strconv.FormatInt(l.SourceOffset, 10))
	t.Add("next target offset", ui.Offset(api.Known(l.TargetOffset)))
	t.Add("source log start offset", ui.Offset(l.SourceStartOffset))
	t.Add("source last stable offset", ui.Offset(l.SourceStableOffset))
	t.Add("source high watermark", ui.Offset(l.SourceEndOffset))
	t.Add("behind", ui.BehindText(l.LagRecords, l.LagSeconds, l.LagAtLeast))
	if b := l.Bottleneck; b != nil {
		t.Add("bottleneck", b.Limit+": "+b.Detail)
		if b.Remedy != "" {
			t.Add("what to do", b.Remedy)
		}
	}
	if r := l.Rules; r != nil {
		if t.Add("records by rules", ruleCountsText(r)); r.OlderLanes > 0 {
			t.Add("older records", "copied under other rules or another mask key")
		}
	}
	t.Add("term, opening, count", fmt.Sprintf("%d, %d, %d", l.Term, l.Opening, l.Count))
	t.Add("spans of the offset map", strconv.Itoa(l.Spans))
	t.Add("source topic's id", l.SourceTopicID)
	t.Add("target topic's id", l.TargetTopicID)
	t.Add("gaps", strconv.Itoa(len(l.Gaps)))
	return t
}

// movedText says in words why a lane is where it is.
func movedText(why string) string {
	words := map[string]string{
		"new": "it had no node", "lost": "its node became unreachable", "drain": "its node was drained or stopped",
		"balance": "its node had more load than others", "stopped": "its node stopped",
	}
	return cmp.Or(words[why], why)
}

var lanePattern = regexp.MustCompile(`^([a-zA-Z0-9._-]+):([a-zA-Z0-9._-]+)/([0-9]+)$`)

// laneNames returns the lanes on a command line as LINK:TOPIC/PARTITION.
func (a *app) laneNames(cmd *cobra.Command, args []string) ([]string, error) {
	for _, name := range args {
		if !strings.Contains(name, "/") {
			_, _, _, err := parseLane(name)
			return nil, ui.Usage(err)
		}
	}
	return a.WithLinks(cmd, args)
}

func parseLane(s string) (link, topic string, partition int32, err error) {
	m := lanePattern.FindStringSubmatch(s)
	if m == nil {
		return "", "", 0, fmt.Errorf("lane %q: want LINK:TOPIC/PARTITION, as in dr:orders/3", s)
	}
	p, err := strconv.ParseInt(m[3], 10, 32)
	if err != nil {
		return "", "", 0, fmt.Errorf("lane %q: the partition is too large", s)
	}
	return m[1], m[2], int32(p), nil
}
