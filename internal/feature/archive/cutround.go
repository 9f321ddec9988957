package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/base/pause"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/cut"
	"lockstep/internal/feature/opentxn"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// roundCut is what a round with transactions: whole has beyond others.
type roundCut struct {
	tracker  *cutTracker    // nil if there can be no cut
	lanes    []*lane        // with those of __consumer_offsets
	baseline *baseline      // of this round
	high     cut.Offsets    // of its last observation
	found    *cut.Cut       // for the lanes as they are
	err      error          // ended the search
	holder   opentxn.Report // on the transactions that the cut waits for
}

// The pause between two observations grows from one of these to the other.
const (
	firstCutPause = 10 * time.Millisecond
	lastCutPause  = 500 * time.Millisecond
)

// beginCut is begin with a search for a cut.
func (s *source) beginCut(ctx context.Context, state *State, e expiry) (*round, error) {
	c := &roundCut{}
	c.tracker, c.err = s.trackCuts(ctx)
	s.cuts = nil // until the round has ended well
	r, err := s.begin(ctx, state, e)
	if err != nil {
		return nil, err
	}
	r.cut = c
	r.commit.Transactions = state.Transactions.next(r.commit.Tolerance())
	if c.tracker == nil {
		return r, nil
	}
	for _, l := range r.lanes {
		l.tracked = true
	}
	c.lanes = slices.Concat(r.lanes, c.tracker.offsetLanes)
	c.baseline = &baseline{at: r.commit.Time, readFrom: endsOf(c.tracker.offsetLanes)}
	c.baseline.offsets, c.err = r.lastOffsets(ctx)
	c.tracker.follow(c.lanes)
	return r, nil
}

// next returns what the following commit says until it has a cut of its own. t may be nil.
func (t *Transactions) next(tolerance time.Duration) *Transactions {
	t = cmp.Or(t, &Transactions{})
	out := &Transactions{CutIn: t.CutIn, CutAt: t.CutAt, Uncovered: make(map[string][]model.UncoveredProducer)}
	for topic, named := range t.Uncovered {
		if recent := xslices.Filter(named, func(p model.UncoveredProducer) bool { return t.CutAt.Sub(p.SeenAt) <= tolerance }); len(recent) > 0 {
			out.Uncovered[topic] = recent
		}
	}
	return out
}

func endsOf(lanes []*lane) cut.Offsets {
	ends := make(cut.Offsets, len(lanes))
	for _, l := range lanes {
		ends[l.partition()] = l.Next
	}
	return ends
}

// findCut reads on until the cut has all that the source had when the round began, or for about patience. Its error is the store's.
func (r *round) findCut(ctx context.Context, p *packer, patience time.Duration) error {
	c, t := r.cut, r.cut.tracker
	for id, now := range r.commit.Copies {
		if was := r.state.Runs[id]; was != nil && now.Done != was.Copies.Done { // the copy lacks values that later records replaced
			t.restart("a partition was archived again")
		}
	}
	deadline := time.Now().Add(patience)
	for wait := time.Duration(0); ; wait = min(max(2*wait, firstCutPause), lastCutPause) {
		began := time.Now()
		behind, err := r.readOn(ctx, p)
		if err != nil {
			return err
		}
		t.follow(c.lanes)
		c.takeCut()
		if c.fresh() || c.err != nil || behind || wait > 0 && time.Now().After(deadline) {
			break
		}
		if wait > 0 && !pause.For(ctx, min(max(wait, time.Since(began)), time.Until(deadline))) {
			break
		}
	}
	clear(r.commit.Open)
	r.findTransactions(ctx)
	r.nameProducers(ctx)
	return ctx.Err()
}

// readOn takes an observation, and reads up to its last stable offsets. It adds nothing to a backlog.
func (r *round) readOn(ctx context.Context, p *packer) (behind bool, _ error) {
	c, t := r.cut, r.cut.tracker
	backlog := anyBehind(r.lanes)
	r.skipDeleted(ctx)
	t.follow(c.lanes)
	o, listedAt, err := r.observe(ctx)
	if err != nil {
		c.err = err
		return false, nil //nolint:nilerr // the commit reports it, and is made without a newer cut
	}
	t.cutter.Observe(o)
	if c.baseline.high == nil {
		c.baseline.high = o.High
	}
	lanes := t.offsetLanes
	if !backlog {
		lanes = c.lanes
		r.commit.postpone(listedAt)
	}
	for _, l := range lanes {
		l.stable = max(l.stable, o.Stable[l.partition()])
		if l.isOffsets() {
			l.stable = max(l.stable, o.High[l.partition()])
		}
		l.high = max(l.high, c.high[l.partition()]) // only one that was listed earlier proves an open transaction
		l.busy = false
	}
	c.high = o.High
	deadline := time.Now().Add(min(r.source.every, longestRead))
	_, err = r.fetchLanes(ctx, p, slices.DeleteFunc(slices.Clone(lanes), (*lane).done), deadline)
	r.backlog = r.backlog || anyBehind(r.lanes)
	return anyBehind(c.lanes), err
}

func anyBehind(lanes []*lane) bool {
	return slices.ContainsFunc(lanes, func(l *lane) bool { return !l.done() })
}

// skipDeleted lets the lanes continue whose next records the source has deleted during the round. The others keep their errors.
func (r *round) skipDeleted(ctx context.Context) {
	lanes := xslices.Filter(r.lanes, func(l *lane) bool { return errors.Is(l.err, kerr.OffsetOutOfRange) })
	starts, err := r.source.listAll(ctx, lanes, kafka.AtStart, false)
	if err != nil {
		return
	}
	for _, l := range lanes {
		if starts[l.partition()] > l.Next {
			l.logStart = starts[l.partition()]
			l.compare = false
			l.err = nil
			r.raiseStart(l)
		}
	}
}

// observe also returns when it had the last stable offsets.
func (r *round) observe(ctx context.Context) (o cut.Observation, listedAt time.Time, err error) {
	c, s := r.cut, r.source
	o = c.tracker.cutter.Begin()
	if err := cmp.Or(firstError(c.lanes), c.err); err != nil {
		return o, listedAt, err
	}
	o.Stable, err = s.listAll(ctx, c.lanes, kafka.AtEnd, true)
	if err != nil {
		return o, listedAt, err
	}
	listedAt = s.now()
	if err := r.checkPartitions(ctx); err != nil {
		return o, listedAt, err
	}
	o.High, err = s.listAll(ctx, c.lanes, kafka.AtEnd, false)
	return o, listedAt, err
}

func firstError(lanes []*lane) error {
	for _, l := range lanes {
		if l.err != nil {
			return fmt.Errorf("%s cannot be read: %w", l.part, l.err)
		}
	}
	return nil
}

// checkPartitions fails unless the source still has exactly the round's partitions, with their leaders.
func (r *round) checkPartitions(ctx context.Context) error {
	meta, err := r.source.cluster.Metadata(ctx)
	if err != nil {
		return err
	}
	for name, topic := range meta.Topics {
		known := len(r.topics[name].Runs)
		if name == cut.OffsetsTopic {
			known = len(r.cut.tracker.offsetLanes)
		} else if !r.source.selects(name) {
			continue
		}
		if len(topic.Parts) > known {
			return fmt.Errorf("%s got new partitions during the commit", name)
		}
	}
	return checkLeaders(r.cut.lanes, meta)
}

func checkLeaders(lanes []*lane, meta kafka.Meta) error {
	for _, l := range lanes {
		topic := meta.Topics[l.part.Topic]
		if p, ok := topic.Part(l.part.Partition); !ok || topic.ID.Differs(l.part.ID) || p.Epoch != l.leaderEpoch {
			return fmt.Errorf("%s was deleted or got a new leader during the commit", l.part)
		}
	}
	return nil
}

// listAll lists an offset of every lane, or fails.
func (s *source) listAll(ctx context.Context, lanes []*lane, at int64, committed bool) (cut.Offsets, error) {
	out := make(cut.Offsets, len(lanes))
	if len(lanes) == 0 {
		return out, nil
	}
	got := s.cluster.ListOffsets(ctx, xslices.Map(lanes, func(l *lane) kafka.Part { return l.part }), at, committed)
	for _, l := range lanes {
		if err := got[l.part].Err; err != nil {
			return nil, fmt.Errorf("list the offsets of %s: %w", l.part, err)
		}
		out[l.partition()] = max(got[l.part].Offset, 0)
	}
	return out, nil
}
