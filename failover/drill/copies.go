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
	// copiesAtOnce is how many copies of groups consume in parallel. Each first waits for group.initial.rebalance.delay.ms, three
	// seconds by default.
	copiesAtOnce = 5
	// maxOffsetsPerGroup bounds the committed offsets that are copied of one group.
	maxOffsetsPerGroup = 50
)

// checkGroups commits the translated offsets of some groups under temporary names on the target, and checks that consumers of
// these copies start at the right records.
func (d *drill) checkGroups(ctx context.Context, f *findings) (string, error) {
	if d.opts.NoGroups {
		return "groups.sync is false for this link", nil
	}
	groups := slices.DeleteFunc(byGroup(d.offsets), func(ps []groupOffset) bool { return ps[0].group == "" })
	if len(groups) == 0 {
		return "", errors.New("there is no group that could be copied")
	}
	firsts := xslices.Map(groups, func(ps []groupOffset) groupOffset { return ps[0] })
	chosen := sample(firsts, d.opts.Seed, d.opts.Groups)
	found, read := make([]findings, len(chosen)), make([]int, len(chosen))
	parallel.For(len(chosen), copiesAtOnce, func(i int) {
		ps := xslices.Filter(d.offsets, func(p groupOffset) bool { return p.group == chosen[i].group })
		read[i] = d.consumeWithCopy(ctx, sample(ps, d.opts.Seed, maxOffsetsPerGroup), &found[i])
	})
	total := 0
	for i := range chosen {
		*f = append(*f, found[i]...)
		total += read[i]
	}
	text := fmt.Sprintf("copies of %d of %s started at the expected record, in %s", len(chosen), phrase.Count(len(groups), "group"), phrase.Count(total, "partition"))
	if len(chosen) < len(groups) {
		text += fmt.Sprintf(" (seed %d)", d.opts.Seed)
	}
	if total == 0 && len(*f) == 0 {
		return "", errors.New("the groups have committed offsets only in partitions without records")
	}
	return text, ctx.Err()
}

// startOffsets holds the target offset at which a copy of a group starts in a partition, and the matching source offset.
type startOffsets struct {
	groupOffset
	srcFrom, dst int64
}

// startOffsetsOf returns where a copy of a group starts. If the group has consumed everything, the copy starts at the last
// record, so that there is one to compare. It reports false if the lane has no record.
func startOffsetsOf(l Lane, p groupOffset) (b startOffsets, ok bool) {
	t := l.Map.Translate(p.src)
	if _, end := l.Map.End(); t.Offset < end {
		return startOffsets{p, p.src, t.Offset}, true
	}
	last, ok := l.Map.Newest(p.src - 1)
	if !ok {
		return startOffsets{p, p.src, t.Offset}, false
	}
	return startOffsets{p, last.Src, last.Dst}, true
}

// consumeWithCopy consumes with a copy of one group, and returns the number of partitions in which it started at the expected record.
func (d *drill) consumeWithCopy(ctx context.Context, ps []groupOffset, f *findings) (matched int) {
	group := ps[0].group
	from, starts := make(map[checkpoint.Key]int64), make(map[checkpoint.Key]startOffsets)
	var want []checkpoint.Key
	for _, p := range ps {
		l := d.lanes[p.Key]
		k := checkpoint.Key{Topic: l.DstTopic, Partition: p.Partition}
		b, ok := startOffsetsOf(l, p)
		from[k] = b.dst
		starts[k] = b
		if ok {
			want = append(want, k)
		}
	}
	if len(want) == 0 {
		return 0
	}
	name := GroupPrefix + d.report.ID + "-" + group
	got, err := d.trials.Consume(ctx, name, from, want)
	d.registerForCleanup(name, err)
	if err != nil {
		f.add(resultOf(err), group, "", fmt.Sprintf("the copy of the group cannot read on the target: %v", err))
		return 0
	}
	d.recordCommitTime(got.Commit)
	for _, k := range want {
		b, w := starts[k], got.First[k]
		if len(w.Records) == 0 {
			f.add(Failed, group, b.String(), fmt.Sprintf("the copy of the group read nothing from target offset %d on", b.dst))
			continue
		}
		differences, err := d.compareFirstRecord(ctx, b, w)
		switch {
		case err != nil:
			f.add(NotRun, group, b.String(), err.Error())
		case len(differences) > 0:
			f.add(Failed, group, b.String(), fmt.Sprintf("the copy of the group, set to target offset %d, started at another record: %s", b.dst, differences[0]))
		default:
			matched++
		}
	}
	return matched
}

// compareFirstRecord returns the differences between the first record that a copy of a group consumed and the source.
func (d *drill) compareFirstRecord(ctx context.Context, b startOffsets, first Window) ([]string, error) {
	l, err := d.observer.Lane(ctx, b.Key)
	if err != nil {
		return nil, err
	}
	first.From = b.dst // so that a skipped record counts as a difference
	until, _ := l.Map.Original(first.Records[0].Offset)
	src, err := d.observer.Read(ctx, Source, b.Key, max(b.srcFrom, l.SrcStart), until, 1)
	if err != nil {
		return nil, fmt.Errorf("read the source: %w", err)
	}
	if src, err = l.asCopied(ctx, b.Topic, src); err != nil {
		return nil, err
	}
	_, differences := l.compareWindows(src, first)
	return differences, nil
}

func (d *drill) recordCommitTime(took time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.commitTimes = append(d.commitTimes, took)
}
