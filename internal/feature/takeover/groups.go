package takeover

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/phrase"
	"lockstep/internal/feature/connect"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// An offset that an open transaction is about to change cannot be read, so its group is read again so often, and so soon.
const (
	unstableRetries = 10
	unstableRetry   = 100 * time.Millisecond
)

// groupOffsets is what the link's groups have committed on the source.
type groupOffsets struct {
	lowest   map[checkpoint.Key]int64
	unstable map[checkpoint.Key][]string // groups whose offset there could not be read
	failed   []string                    // groups of which nothing could be read
	target   targetOffsets
}

// readGroups reads the groups that the link selects, also if it does not sync them: checkpoints and translations need the map too.
func (m *Matcher) readGroups(ctx context.Context) (groupOffsets, error) {
	g := groupOffsets{lowest: make(map[checkpoint.Key]int64), unstable: make(map[checkpoint.Key][]string)}
	// A topic that cannot be read must not keep the others from being adopted. The verdict names a group before the map.
	sinks, _ := connect.Search(ctx, m.src, m.link())
	filter, err := sinks.Apply(m.link()).Groups.Filter()
	if err != nil {
		return g, err
	}
	// The target is read first: while MirrorMaker 2 runs, a later offset there would look like one that is ahead.
	theirs, err := checkpoint.Observe(ctx, m.dst, nil)
	if err = cmp.Or(err, theirs.Partial); mayPass(err) {
		return g, fmt.Errorf("read the committed offsets on the target: %w", err)
	}
	p, err := checkpoint.Observe(ctx, m.src, func(group string) bool { return filter.Excludes(group) == "" })
	err = cmp.Or(err, p.Partial)
	if kafka.Unsupported(err) {
		return g, nil
	}
	if err != nil {
		return g, fmt.Errorf("read the committed offsets that the offset map must reach: %w", err)
	}
	g.failed = slices.Sorted(maps.Keys(p.Failed))
	for name, group := range p.Groups {
		for k := range group.Unstable {
			g.unstable[k] = append(g.unstable[k], name)
		}
	}
	g.add(p)
	for try := 0; try < unstableRetries && len(g.unstable) > 0 && pause.For(ctx, unstableRetry); try++ {
		g.add(checkpoint.Reread(ctx, m.src, slices.Concat(slices.Collect(maps.Values(g.unstable))...)))
	}
	g.target, err = m.joinTarget(ctx, p, theirs, filter.Target)
	return g, err
}

func (g groupOffsets) add(p checkpoint.Picture) {
	for name, group := range p.Groups {
		for k, c := range group.Offsets {
			if c.Offset < 0 || group.Unstable[k] != nil {
				continue
			}
			g.lowest[k] = g.oldest(k, c.Offset)
			g.unstable[k] = slices.DeleteFunc(g.unstable[k], func(n string) bool { return n == name })
			if len(g.unstable[k]) == 0 {
				delete(g.unstable, k)
			}
		}
	}
}

// oldest returns the lowest committed offset in a partition, at most end.
func (g groupOffsets) oldest(k checkpoint.Key, end int64) int64 {
	if offset, ok := g.lowest[k]; ok {
		return min(offset, end)
	}
	return end
}

// notes names the groups that the map of a partition may not reach.
func (g groupOffsets) notes(k checkpoint.Key) []model.MatchNote {
	unread := slices.Concat(g.unstable[k], g.failed)
	if len(unread) == 0 {
		return []model.MatchNote{}
	}
	return []model.MatchNote{{Kind: "groups", Text: fmt.Sprintf("the committed offsets of %s, such as %q, could not be read; a group before the offset map resumes at the target's log start",
		phrase.GroupedCount(len(unread), "group"), slices.Min(unread))}}
}
