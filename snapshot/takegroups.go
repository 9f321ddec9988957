package snapshot

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/base/pause"
)

const (
	// settles is how often unstable committed offsets are reread. Open transactions are about to change them, and they can be read
	// only between two transactions.
	settles     = 5
	settlePause = 100 * time.Millisecond // before the first time, and twice as long before each further one
)

// rehearsing is the name prefix of a drill's temporary groups.
const rehearsing = "lockstep-drill-"

// groups reads the groups of all types with their committed offsets.
func (t *taker) groups(ctx context.Context) {
	p, err := checkpoint.Observe(ctx, t.c, func(group string) bool { return !strings.HasPrefix(group, rehearsing) })
	if t.failed(Groups, err) {
		return
	}
	t.settle(ctx, p.Groups)
	t.failed(Groups, p.Partial)
	t.some(Groups, "group", p.Failed)
	t.s.Groups, t.s.Positions = []Group{}, []Position{}
	unstable := make(map[string]error)
	for _, name := range slices.Sorted(maps.Keys(p.Groups)) {
		g := p.Groups[name]
		t.s.Groups = append(t.s.Groups, Group{Name: name, Type: string(g.Type), Protocol: g.Protocol, State: g.State})
		for k, c := range g.Offsets {
			t.s.Positions = append(t.s.Positions, Position{Group: name, Topic: k.Topic, Partition: k.Partition, Offset: c.Offset, Metadata: c.Metadata})
		}
		for k, err := range g.Unstable {
			unstable[name+" in "+k.String()] = err
		}
	}
	slices.SortFunc(t.s.Positions, Position.compare)
	t.some(Groups, "the committed offset of", unstable)
}

// settle rereads groups with unstable offsets until each offset has been read once, at most settles times.
func (t *taker) settle(ctx context.Context, groups map[string]checkpoint.Group) {
	for try := range settles {
		var names []string
		for name, g := range groups {
			if len(g.Unstable) > 0 {
				names = append(names, name)
			}
		}
		if len(names) == 0 || !pause.For(ctx, settlePause<<try) {
			return
		}
		for name, now := range checkpoint.Reread(ctx, t.c, names).Groups {
			groups[name] = settled(groups[name], now)
		}
	}
}

// settled merges two reads of a group: an offset that is unstable in now keeps its value from was, if it had one.
func settled(was, now checkpoint.Group) checkpoint.Group {
	out := now
	out.Offsets, out.Unstable = maps.Clone(now.Offsets), make(map[checkpoint.Key]error)
	for k, err := range now.Unstable {
		if c, ok := was.Offsets[k]; ok {
			out.Offsets[k] = c
		} else {
			out.Unstable[k] = err
		}
	}
	return out
}
