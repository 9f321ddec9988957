package drill

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/base/parallel"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
)

const (
	// copiesAtOnce is how many copies of groups read at the same time: brokers let the first member of a group wait for others,
	// three seconds by default.
	copiesAtOnce = 5
	// ofOneGroup is how many positions of one group are copied at most.
	ofOneGroup = 50
)

// copiesRead lets copies of some groups read on the target.
func (d *drill) copiesRead(ctx context.Context, f *findings) (string, error) {
	if d.o.NoGroups {
		return "groups.sync is false for this link", nil
	}
	groups := slices.DeleteFunc(byGroup(d.positions), func(ps []position) bool { return ps[0].group == "" })
	if len(groups) == 0 {
		return "", errors.New("there is no group that could be copied")
	}
	chosen := byGroup(choose(firstOf(groups), d.o.Seed, d.o.Groups))
	found, read := make([]findings, len(chosen)), make([]int, len(chosen))
	parallel.For(len(chosen), copiesAtOnce, func(i int) {
		ps := d.positionsOf(chosen[i][0].group)
		read[i] = d.copyReads(ctx, choose(ps, d.o.Seed, ofOneGroup), &found[i])
	})
	total := 0
	for i := range chosen {
		*f, total = append(*f, found[i]...), total+read[i]
	}
	text := fmt.Sprintf("copies of %d of %s started at the expected record, in %s", len(chosen), phrase.Count(len(groups), "group"), phrase.Count(total, "partition"))
	if len(chosen) < len(groups) {
		text += fmt.Sprintf(" (seed %d)", d.o.Seed)
	}
	if total == 0 && len(*f) == 0 {
		return "", errors.New("the groups have committed offsets only in partitions without records")
	}
	return text, ctx.Err()
}

// firstOf returns one position of each group.
func firstOf(groups [][]position) []position {
	return xslices.Map(groups, func(g []position) position { return g[0] })
}

func (d *drill) positionsOf(group string) []position {
	return xslices.Filter(d.positions, func(p position) bool { return p.group == group })
}

// begin is where a copy of a group begins in a partition, and what that is on the source.
type begin struct {
	position
	srcFrom, dst int64
}

// beginOf returns where a copy begins to read. Where the group has read everything that is the last record: nothing else could
// show where it stands. It reports false where there is no record at all.
func beginOf(l Lane, p position) (b begin, ok bool) {
	t := l.Map.Translate(p.src)
	if _, end := l.Map.End(); t.Offset < end {
		return begin{p, p.src, t.Offset}, true
	}
	last, ok := l.Map.Newest(p.src - 1)
	if !ok {
		return begin{p, p.src, t.Offset}, false
	}
	return begin{p, last.Src, last.Dst}, true
}

// copyReads copies one group, lets the copy read, and returns in how many partitions it began at the very record.
func (d *drill) copyReads(ctx context.Context, ps []position, f *findings) (right int) {
	group := ps[0].group
	from, begins := make(map[checkpoint.Key]int64), make(map[checkpoint.Key]begin)
	var want []checkpoint.Key
	for _, p := range ps {
		l := d.lanes[p.Key]
		k := checkpoint.Key{Topic: l.DstTopic, Partition: p.Partition}
		b, ok := beginOf(l, p)
		if from[k], begins[k] = b.dst, b; ok {
			want = append(want, k)
		}
	}
	if len(want) == 0 {
		return 0
	}
	name := GroupPrefix + d.report.ID + "-" + group
	got, err := d.do.Consume(ctx, name, from, want)
	d.maybe(name, err)
	if err != nil {
		f.add(resultOf(err), group, "", fmt.Sprintf("the copy of the group cannot read on the target: %v", err))
		return 0
	}
	d.committed(got.Commit)
	for _, k := range want {
		b, w := begins[k], got.First[k]
		if len(w.Records) == 0 {
			f.add(Failed, group, b.String(), fmt.Sprintf("the copy of the group read nothing from target offset %d on", b.dst))
			continue
		}
		differences, err := d.began(ctx, b, w)
		switch {
		case err != nil:
			f.add(NotRun, group, b.String(), err.Error())
		case len(differences) > 0:
			f.add(Failed, group, b.String(), fmt.Sprintf("the copy of the group, set to target offset %d, started at another record: %s", b.dst, differences[0]))
		default:
			right++
		}
	}
	return right
}

// began compares the first record that a copy read with the one that it had to begin with.
func (d *drill) began(ctx context.Context, b begin, first Window) ([]string, error) {
	l, err := d.see.Lane(ctx, b.Key)
	if err != nil {
		return nil, err
	}
	first.From = b.dst // nothing between may have been left out
	until, _ := l.Map.Original(first.Records[0].Offset)
	src, err := d.see.Read(ctx, Source, b.Key, max(b.srcFrom, l.SrcStart), until, 1)
	if err != nil {
		return nil, fmt.Errorf("read the source: %w", err)
	}
	if src, err = l.asCopied(ctx, b.Topic, src); err != nil {
		return nil, err
	}
	_, differences := l.agree(src, first)
	return differences, nil
}

func (d *drill) committed(took time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.commits = append(d.commits, took)
}
