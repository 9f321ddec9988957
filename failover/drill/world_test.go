package drill

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/model"
	"lockstep/topicsync/drift"
)

// world is a fake link that copies the topic orders. Unless a test changes it, source offsets 0 to 99 are at target offsets 10
// to 109, as the offset maps say.
type world struct {
	groups checkpoint.Picture
	lanes  map[checkpoint.Key]Lane
	shift  int64 // of the records on the target
	lag    Lag
	unsafe []string // why a failover would not be safe
	ready  map[drift.Kind]drift.Outcome

	commitErr, writeErr, sealErr error
	removeErr                    map[string]error
	old                          []string // left behind by older drills

	mu   sync.Mutex // guards made
	made map[string]bool
}

func newWorld(t testing.TB) *world {
	t.Helper()
	w := &world{shift: 10, groups: checkpoint.Picture{Groups: map[string]checkpoint.Group{}}, lanes: map[checkpoint.Key]Lane{}, made: map[string]bool{}, lag: Lag{Lanes: 3}}
	for p := range int32(3) {
		l := copied(t, model.Span{Src: 0, Dst: 10, N: 100})
		l.DstTopic = "copy-of-orders"
		w.lanes[checkpoint.Key{Topic: "orders", Partition: p}] = l
	}
	w.stands("billing", 0, 50)
	w.stands("reports", 1, 100)
	return w
}

func (w *world) stands(group string, partition int32, at int64) {
	g := w.groups.Groups[group]
	g.Name = group
	if g.Offsets == nil {
		g.Type, g.Offsets = checkpoint.TypeClassic, map[checkpoint.Key]checkpoint.Committed{}
	}
	g.Offsets[checkpoint.Key{Topic: "orders", Partition: partition}] = checkpoint.Committed{Offset: at}
	w.groups.Groups[group] = g
}

func (w *world) Groups(context.Context) (checkpoint.Picture, error) { return w.groups, nil }

func (w *world) Lanes(_ context.Context, want map[checkpoint.Key]int64) (map[checkpoint.Key]Lane, error) {
	out := maps.Clone(w.lanes)
	maps.DeleteFunc(out, func(k checkpoint.Key, _ Lane) bool { _, ok := want[k]; return want != nil && !ok })
	return out, nil
}

func (w *world) Lane(_ context.Context, k checkpoint.Key) (Lane, error) {
	l := w.lanes[k]
	return l, l.Fault
}

func (w *world) Read(_ context.Context, side Side, _ checkpoint.Key, from, at int64, n int) (Window, error) {
	first := int64(0)
	if side == Target {
		first = w.shift
	}
	out := Window{From: from, Next: from}
	for off := max(from, first); off < first+100; off++ {
		out.Records, out.Next = append(out.Records, numbered(off, int(off-first))), off+1
		if out.endAtNth(at, n) {
			break
		}
	}
	return out, nil
}

func (w *world) Plan(context.Context) (model.FailoverPlan, error) {
	if len(w.unsafe) > 0 {
		return model.FailoverPlan{Safe: "no", Because: w.unsafe}, nil
	}
	return model.FailoverPlan{Safe: "yes"}, nil
}

func (w *world) Lag(context.Context) (Lag, error) { return w.lag, nil }

func (w *world) Promotion(context.Context) (map[drift.Kind]drift.Outcome, error) { return w.ready, nil }

func (w *world) Consume(ctx context.Context, group string, from map[checkpoint.Key]int64, want []checkpoint.Key) (Consumed, error) {
	if w.commitErr != nil {
		return Consumed{}, w.commitErr
	}
	w.make(group)
	c := Consumed{Commit: time.Millisecond, First: map[checkpoint.Key]Window{}}
	for _, k := range want {
		c.First[k], _ = w.Read(ctx, Target, k, from[k], from[k], 1)
	}
	return c, context.Cause(ctx)
}

func (w *world) Write(_ context.Context, topic string) (int, error) {
	if errors.Is(w.writeErr, ErrNotTried) {
		return 0, w.writeErr
	}
	w.make(topic)
	return 3, w.writeErr
}

func (w *world) Seal(context.Context, string) (Sealed, error) {
	return Sealed{Partitions: 3, Way: "direct", Term: time.Millisecond, Took: 6 * time.Millisecond}, w.sealErr
}

func (w *world) make(name string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.made[name] = true
}

func (w *world) Names(context.Context) (topics, groups []string, err error) {
	for _, name := range append(slices.Sorted(maps.Keys(w.made)), w.old...) {
		if name[:len(TopicPrefix)] == TopicPrefix {
			topics = append(topics, name)
		} else {
			groups = append(groups, name)
		}
	}
	return topics, groups, nil
}

func (w *world) Remove(ctx context.Context, topics, groups []string) map[string]error {
	left := make(map[string]error)
	for _, name := range slices.Concat(topics, groups) {
		if err := errors.Join(w.removeErr[name], ctx.Err()); err != nil {
			left[name] = err
			continue
		}
		delete(w.made, name)
		w.old = slices.DeleteFunc(w.old, func(o string) bool { return o == name })
	}
	return left
}
