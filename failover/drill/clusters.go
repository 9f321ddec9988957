package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/checkpoint"
	"lockstep/internal/base/parallel"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/rules"
	"lockstep/offsetsync"
	"lockstep/replicator"
	"lockstep/topicsync"
	"lockstep/topicsync/drift"
)

// SidesOptions describe the link that [Sides] works on.
type SidesOptions struct {
	Link           string
	Source, Target *kafka.Cluster
	View           *offsetsync.View // must be running, and have read the state topic
	Filter         checkpoint.Filter
	Uncommitted    bool // the link copies records of open and aborted transactions too
	// Copied reports whether the link copies a topic of the source.
	Copied func(topic string) bool
	// Planned plans a failover, and Promote dry-runs a promotion. They change nothing.
	Planned func(ctx context.Context) (model.FailoverPlan, error)
	Promote func(ctx context.Context) (map[drift.Kind]drift.Outcome, error)
	Logger  *slog.Logger
	// Bases returns the stored offsets of groups, at which pipelines resume while their output is not copied. It may be nil.
	Bases func() map[string]map[checkpoint.Key]checkpoint.Base
	// Rules are the link's; nil if it changes no record.
	Rules *rules.Set
}

// Sides implements [Observer] and [Trials] on a link's source and target. The caller closes the clusters.
type Sides struct {
	SidesOptions

	mu        parallel.Mutex  // guards compacted
	compacted map[string]bool // isCompacted's cache, by source topic
}

var (
	_ Observer = (*Sides)(nil)
	_ Trials   = (*Sides)(nil)
)

// NewSides returns Sides. It does no I/O.
func NewSides(o SidesOptions) *Sides {
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	return &Sides{SidesOptions: o, compacted: make(map[string]bool)}
}

const (
	unstableRetries = 5
	unstablePause   = 300 * time.Millisecond
)

// Groups implements Observer. Offsets with a pending transactional commit are fetched again, for a second or two.
func (s *Sides) Groups(ctx context.Context) (checkpoint.Picture, error) {
	p, err := checkpoint.Observe(ctx, s.Source, func(group string) bool { return s.Filter.Excludes(group) == "" })
	if err != nil {
		return p, err
	}
	for range unstableRetries {
		names := xslices.Filter(slices.Collect(maps.Keys(p.Groups)), func(name string) bool { return len(p.Groups[name].Unstable) > 0 })
		if len(names) == 0 || !pause.For(ctx, unstablePause) {
			break
		}
		mergeStableOffsets(&p, checkpoint.Reread(ctx, s.Source, names))
	}
	return s.resumable(ctx, p)
}

// mergeStableOffsets copies from now the offsets that were unstable in p and have become stable. The other offsets stay as they are.
func mergeStableOffsets(p *checkpoint.Picture, now checkpoint.Picture) {
	for name, g := range now.Groups {
		was := p.Groups[name]
		offsets, left := maps.Clone(was.Offsets), maps.Clone(was.Unstable)
		if offsets == nil {
			offsets = make(map[checkpoint.Key]checkpoint.Committed)
		}
		for k := range was.Unstable {
			if c, ok := g.Offsets[k]; ok && g.Unstable[k] == nil {
				offsets[k] = c
				delete(left, k)
			}
		}
		was.Offsets, was.Unstable = offsets, left
		p.Groups[name] = was
	}
}

const (
	// The mirrors' batch headers are read only if at most maxHeaderLanes lanes are behind, lanesAtOnce at a time.
	maxHeaderLanes = 100
	lanesAtOnce    = 4
	// catchUpTimeout bounds waiting for lanes to reach the wanted offsets.
	catchUpTimeout = 10 * time.Second
	catchUpPause   = time.Second
)

// Lanes implements Observer. If many stored cursors are behind the wanted offsets, it waits for newer ones, which a running
// link stores every second: that adds no load on the brokers. If few are, it reads the mirrors' batch headers.
func (s *Sides) Lanes(ctx context.Context, want map[checkpoint.Key]int64) (map[checkpoint.Key]Lane, error) {
	if want == nil {
		all, err := s.copiedPartitions(ctx)
		if err != nil {
			return nil, err
		}
		want = make(map[checkpoint.Key]int64)
		for _, k := range all {
			want[k] = 0
		}
	}
	states, late := make(map[checkpoint.Key]offsetsync.LaneState, len(want)), slices.Collect(maps.Keys(want))
	behind := func(k checkpoint.Key) bool {
		st, ok := states[k]
		return ok && st.Fault == nil && st.Cursor.Src < want[k]
	}
	for began := time.Now(); ; {
		if err := s.View.Barrier(ctx); err != nil {
			return nil, err
		}
		for _, k := range late {
			if st, ok := s.View.Lane(s.lane(k)); ok {
				states[k] = st
			}
		}
		late = slices.DeleteFunc(late, func(k checkpoint.Key) bool { return !behind(k) })
		if len(late) <= maxHeaderLanes {
			if err := s.advanceFromTarget(ctx, states, late); err != nil {
				return nil, err
			}
			late = slices.DeleteFunc(late, func(k checkpoint.Key) bool { return !behind(k) })
		}
		if len(late) == 0 || time.Since(began) > catchUpTimeout || !pause.For(ctx, catchUpPause) {
			return s.trimmedLanes(ctx, states), ctx.Err()
		}
	}
}

// copiedPartitions returns the partitions that the link copies now. The state topic also has the lanes of deleted topics.
func (s *Sides) copiedPartitions(ctx context.Context) (out []checkpoint.Key, err error) {
	meta, err := s.Source.Metadata(ctx)
	if err != nil {
		return nil, err
	}
	for _, id := range s.View.Lanes() {
		if _, exists := meta.Topics[id.Topic]; exists && s.Copied(id.Topic) {
			out = append(out, checkpoint.Key{Topic: id.Topic, Partition: id.Partition})
		}
	}
	return out, nil
}

func (s *Sides) lane(k checkpoint.Key) model.Lane {
	return model.Lane{Link: s.Link, Topic: k.Topic, Partition: k.Partition}
}

// advanceFromTarget advances the states of keys to the last copied record on the target.
func (s *Sides) advanceFromTarget(ctx context.Context, states map[checkpoint.Key]offsetsync.LaneState, keys []checkpoint.Key) error {
	var mu sync.Mutex // guards states
	var g errgroup.Group
	g.SetLimit(lanesAtOnce)
	for _, k := range keys {
		g.Go(func() error {
			st, ok, err := replicator.Reached(ctx, s.Target, s.View, s.lane(k))
			if err != nil || !ok {
				return wrapLane(k, err)
			}
			mu.Lock()
			defer mu.Unlock()
			states[k] = st
			return nil
		})
	}
	return g.Wait()
}

func wrapLane(k checkpoint.Key, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("read the copied records of %s: %w", k, err)
}

// trimmedLanes converts stored states to lanes. It lists both log start offsets, and trims each offset map to the mirror's.
func (s *Sides) trimmedLanes(ctx context.Context, states map[checkpoint.Key]offsetsync.LaneState) map[checkpoint.Key]Lane {
	src, dst := make([]kafka.Part, 0, len(states)), make([]kafka.Part, 0, len(states))
	for k, st := range states {
		src, dst = append(src, srcPart(k, st)), append(dst, dstPart(k, st))
	}
	srcStarts, dstStarts := s.Source.ListOffsets(ctx, src, kafka.AtStart, false), s.Target.ListOffsets(ctx, dst, kafka.AtStart, false)
	out := make(map[checkpoint.Key]Lane, len(states))
	for k, st := range states {
		l := Lane{DstTopic: st.Opening.Identity.DstTopic, Map: st.Map, Gaps: st.Gaps, Turned: st.Turned, SrcStart: -1, Fault: st.Fault}
		from, to := srcStarts[srcPart(k, st)], dstStarts[dstPart(k, st)]
		if from.Err == nil {
			l.SrcStart = from.Offset
		} else if errors.Is(from.Err, kafka.ErrRecreated) {
			l.Fault = cmp.Or(l.Fault, fmt.Errorf("the source topic is not the one that was copied: %w", from.Err))
		}
		if to.Err != nil {
			l.Fault = cmp.Or(l.Fault, fmt.Errorf("cannot query the partition on the target: %w", to.Err))
		} else if l.Map != nil {
			l.Map.DropBefore(to.Offset)
		}
		if l.Map == nil {
			l.Fault = cmp.Or(l.Fault, errNoMap)
		}
		out[k] = l
	}
	return out
}

var errNoMap = errors.New("the state topic has no offset map for the partition")

func srcPart(k checkpoint.Key, st offsetsync.LaneState) kafka.Part {
	return kafka.Part{Topic: k.Topic, ID: st.Opening.Identity.Src, Partition: k.Partition}
}

func dstPart(k checkpoint.Key, st offsetsync.LaneState) kafka.Part {
	return kafka.Part{Topic: st.Opening.Identity.DstTopic, ID: st.Opening.Identity.Dst, Partition: k.Partition}
}

// Lane implements Observer.
func (s *Sides) Lane(ctx context.Context, k checkpoint.Key) (Lane, error) {
	st, ok, err := replicator.Reached(ctx, s.Target, s.View, s.lane(k))
	if err == nil && !ok {
		err = errNoMap
	}
	if err != nil {
		return Lane{}, wrapLane(k, err)
	}
	l := s.trimmedLanes(ctx, map[checkpoint.Key]offsetsync.LaneState{k: st})[k]
	l.Compacted = s.isCompacted(ctx, k.Topic, l.DstTopic)
	l.Rules = s.Rules
	return l, l.Fault
}

// isCompacted reports whether either topic is compacted, or has configs that cannot be read. A missing record proves nothing then.
func (s *Sides) isCompacted(ctx context.Context, src, dst string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if compacted, ok := s.compacted[src]; ok {
		return compacted
	}
	srcLimits, srcErrs := topicsync.ReadLimits(ctx, s.Source, []string{src})
	dstLimits, dstErrs := topicsync.ReadLimits(ctx, s.Target, []string{dst})
	compacted := srcErrs[src] != nil || dstErrs[dst] != nil || srcLimits[src].Compacted() || dstLimits[dst].Compacted()
	if ctx.Err() == nil {
		s.compacted[src] = compacted
	}
	return compacted
}

// Plan implements Observer.
func (s *Sides) Plan(ctx context.Context) (model.FailoverPlan, error) { return s.Planned(ctx) }

// Promotion implements Observer.
func (s *Sides) Promotion(ctx context.Context) (map[drift.Kind]drift.Outcome, error) {
	return s.Promote(ctx)
}
