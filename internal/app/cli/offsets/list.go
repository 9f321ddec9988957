package offsets

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/checkpoint"
	"lockstep/checkpoint/reset"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/cli/move"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
)

func (a *app) offsetsListCommand() *cobra.Command {
	var f offsetsFlags
	c := &cobra.Command{
		Use:   "list [LINK]",
		Short: "Show start, end and committed offsets on both clusters",
		Long: `Show each partition's log start offset, last stable offset and high watermark on the source and on
the target. With --group, also show the group's committed offset (POSITION) and lag.

Without --topic it shows the topics in which the groups have offsets, or all that the link copies.
Topics and groups are given by their names on the cluster that --side selects.`,
		Example: `  lockstep offsets list --link dr --group billing
  lockstep offsets list --link dr --side source --topic orders`,
		RunE: func(cmd *cobra.Command, _ []string) error { return a.listOffsets(cmd, &f) },
	}
	f.addSide(c)
	f.addChoice(c)
	return c
}

// sidePart holds the offsets of one partition on the source or the target, and a group's committed offset in it.
type sidePart struct {
	Group     string  `json:"group,omitempty"`
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Side      string  `json:"side"`
	Cluster   string  `json:"cluster"`
	Start     *int64  `json:"start"`
	StableEnd *int64  `json:"stable_end"`
	End       *int64  `json:"end"`
	Position  *int64  `json:"position,omitempty"`
	Lag       *int64  `json:"lag,omitempty"`
	Metadata  *string `json:"metadata,omitempty"`
	Error     string  `json:"error,omitempty"`
}

type sidesAnswer struct {
	Schema     int        `json:"schema"`
	Partitions []sidePart `json:"partitions"`
}

func (a *app) listOffsets(cmd *cobra.Command, f *offsetsFlags) error {
	if err := a.CheckOutput("table", "json", "csv"); err != nil {
		return err
	}
	if err := f.check(); err != nil {
		return ui.Usage(err)
	}
	topics, err := reset.ParseTopics(f.topics)
	if err != nil {
		return ui.Usage(err)
	}
	s, err := a.sides(cmd)
	if err != nil {
		return err
	}
	defer s.Close()
	l := lister{sides: s, f: f, topics: topics, notes: a.Stderr}
	if err := l.look(cmd.Context()); err != nil {
		return err
	}
	out := l.parts()
	if err := a.Print(sidesAnswer{Schema: api.Schema, Partitions: out}, a.sidesTable(out, len(l.groups) > 0)); err != nil {
		return err
	}
	if len(l.failed) > 0 {
		return ui.WithExitCode(ui.ExitPartial, errors.Join(l.failed...))
	}
	return nil
}

// lister collects what both sides say.
type lister struct {
	*sides
	f      *offsetsFlags
	topics []reset.Topic
	notes  io.Writer

	groups []string         // as the side of the flags calls them
	keys   []checkpoint.Key // by their names on the source
	seen   map[string]oneSide
	failed []error
}

// oneSide is what one cluster says. Keys are its own.
type oneSide struct {
	cluster string
	groups  checkpoint.Picture
	logs    map[checkpoint.Key]reset.Log
}

func (l *lister) look(ctx context.Context) error {
	c, err := l.cluster(l.f.side)
	if err != nil {
		return err
	}
	p, err := l.f.observe(ctx, c)
	if err != nil {
		return err
	}
	if l.f.allGroups {
		l.groups = command.SortedKeys(p.Groups)
	} else {
		l.groups = groupNames(checkpoint.Picture{}, l.f.groups)
	}
	for _, g := range l.groups {
		if len(positionsIn(p.Groups[g], chosen(nil))) == 0 {
			fmt.Fprintf(l.notes, "group %s has no committed offsets on cluster %s%s\n", ui.Printable(g), c.Name(), because(p, g))
		}
	}
	l.keys, err = l.choose(ctx, c, p)
	if err != nil {
		return err
	}
	l.seen = make(map[string]oneSide)
	for _, side := range []string{sideSource, sideTarget} {
		if err := l.lookAt(ctx, side); err != nil { // the other side is worth to be shown alone
			l.failed = append(l.failed, fmt.Errorf("%s: %w", side, err))
		}
	}
	return nil
}

// choose lists the partitions that are shown, by their names on the source.
func (l *lister) choose(ctx context.Context, c *kafka.Cluster, p checkpoint.Picture) ([]checkpoint.Key, error) {
	var keys []checkpoint.Key
	if len(l.topics) == 0 && len(l.groups) > 0 {
		for _, g := range l.groups {
			keys = append(keys, positionsIn(p.Groups[g], chosen(nil))...)
		}
	} else {
		var err error
		if keys, err = reset.Partitions(ctx, c, l.topics); err != nil {
			return nil, ui.Usage(err)
		}
	}
	if l.f.side == sideTarget {
		onSource, err := l.onSource(ctx)
		if err != nil {
			return nil, err
		}
		for i := range keys {
			keys[i].Topic = onSource(keys[i].Topic)
		}
	}
	var out []checkpoint.Key
	for _, k := range keys {
		copied, _ := l.link.Selects(k.Topic)
		if k.Topic != "" && (copied || len(l.topics) > 0 || len(l.groups) > 0) {
			out = append(out, k)
		}
	}
	slices.SortFunc(out, checkpoint.Key.Compare)
	return slices.Compact(out), nil
}

// key returns a partition's name on one side.
func (l *lister) key(side string, k checkpoint.Key) checkpoint.Key {
	if side == sideTarget {
		k.Topic = l.link.TargetTopic(k.Topic)
	}
	return k
}

func (l *lister) lookAt(ctx context.Context, side string) error {
	c, err := l.cluster(side)
	if err != nil {
		return err
	}
	keys := xslices.Map(l.keys, func(k checkpoint.Key) checkpoint.Key { return l.key(side, k) })
	o := oneSide{cluster: c.Name(), logs: reset.Logs(ctx, c, keys, time.Time{})}
	if len(l.groups) > 0 {
		names, err := l.groupsOn(side)
		if err != nil {
			return err
		}
		o.groups = reset.Cluster{C: c}.Reread(ctx, names)
	}
	l.seen[side] = o
	err = unread(o.groups)
	for _, k := range keys {
		if log := o.logs[k]; log.Err != nil {
			return errors.Join(log.Err, err)
		}
	}
	return err
}

// groupsOn are the groups by their names on a side; those that can have no counterpart there are left out.
func (l *lister) groupsOn(side string) ([]string, error) {
	if side == l.f.side {
		return l.groups, nil
	}
	var out []string
	for _, g := range l.groups {
		name, err := l.groupOn(side, g)
		if err != nil {
			return nil, err
		}
		if name != "" {
			out = append(out, name)
		}
	}
	return out, nil
}

// parts joins both sides, in the order of groups and partitions.
func (l *lister) parts() []sidePart {
	out := []sidePart{}
	groups := l.groups
	if len(groups) == 0 {
		groups = []string{""}
	}
	for _, g := range groups {
		for _, k := range l.keys {
			for _, side := range []string{sideSource, sideTarget} {
				name := g
				if g != "" && side != l.f.side {
					name, _ = l.groupOn(side, g) // an error would have ended the reading of that side
				}
				out = append(out, l.seen[side].part(name, side, l.key(side, k)))
			}
		}
	}
	return out
}

func (o oneSide) part(group, side string, k checkpoint.Key) sidePart {
	out := sidePart{Group: group, Topic: k.Topic, Partition: k.Partition, Side: side, Cluster: o.cluster}
	log, ok := o.logs[k]
	switch {
	case !ok:
		out.Error = "no such partition"
	case log.Err != nil:
		out.Error = log.Err.Error()
	default:
		out.Start, out.StableEnd, out.End = &log.Start, &log.Stable, &log.End
	}
	if c, has := o.groups.Groups[group].Offsets[k]; has {
		out.Position, out.Metadata = &c.Offset, &c.Metadata
		if out.End != nil {
			out.Lag = new(max(0, log.End-c.Offset))
		}
	}
	return out
}

// sidesTable shows partitions in two lines each. For people the cluster and errors are left to JSON, and so is metadata
// where there is none.
func (a *app) sidesTable(ps []sidePart, groups bool) *ui.Table {
	t := &ui.Table{Head: []string{"TOPIC", "PARTITION", "SIDE", "START", "STABLE END", "END"}}
	metadata := a.Output != "table" || slices.ContainsFunc(ps, func(p sidePart) bool { return p.Metadata != nil && *p.Metadata != "" })
	if groups {
		t.Head = append([]string{"GROUP"}, append(t.Head, "POSITION", "LAG")...)
		if metadata {
			t.Head = append(t.Head, "METADATA")
		}
	}
	for _, p := range ps {
		row := []string{p.Topic, strconv.Itoa(int(p.Partition)), p.Side, ui.Offset(p.Start), ui.Offset(p.StableEnd), ui.Offset(p.End)}
		if groups {
			meta := xslices.ValueOr(p.Metadata, "")
			if a.Output == "table" {
				meta = cutMetadata(meta)
			}
			row = append([]string{p.Group}, append(row, ui.Offset(p.Position), ui.Offset(p.Lag))...)
			if metadata {
				row = append(row, meta)
			}
		}
		t.Add(row...)
	}
	return t
}

func cutMetadata(meta string) string {
	if meta == "" {
		return ""
	}
	return move.CutKey(meta)
}
