package replicator

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
	"lockstep/replicator/internal/logread"
)

// errTailLost says that acknowledged records, or the marker that sealed the older terms, are no longer in the target's log: an
// election chose a replica that lacks them.
var errTailLost = errors.New("the target lost the end of its log")

// errUndeleted says that the target serves records again that a rebuild has deleted.
var errUndeleted = errors.New("the target has records again that a rebuild or a discard had deleted")

// expectedTail is what a target log must hold while a lane is open.
type expectedTail struct {
	cursor model.Cursor
	term   model.Term
	marker int64 // offset of the marker that began the term; -1: none
}

// check verifies by headers that the log still holds the newest batch or, before there is one, the marker. What retention or
// compaction removed cannot be verified, and counts as present.
func (h expectedTail) check(ctx context.Context, c logread.Cluster, p kafka.Part, end int64) error {
	if end < h.cursor.Dst {
		return fmt.Errorf("%w: it ends at offset %d, the lane is at %d", errTailLost, end, h.cursor.Dst)
	}
	off := h.newest()
	if off < 0 {
		return nil
	}
	got, ok, err := logread.HeaderAt(ctx, c, p, off)
	if err != nil || !ok {
		return err
	}
	return h.verify(got)
}

// newest is the offset of the newest record or, before there is one, of the marker; -1 when there is neither.
func (h expectedTail) newest() int64 {
	if h.cursor.Count == 0 {
		return h.marker
	}
	return h.cursor.Dst - 1
}

// verify returns an error if the batch at the newest offset is not the expected one.
func (h expectedTail) verify(got batch.Header) error {
	expected := got.Control() // any marker at that offset proves that the log was not truncated
	if h.cursor.Count > 0 {
		expected = !got.Control() && got.PID == h.term.PID && got.Epoch == h.term.Epoch &&
			model.Seq(model.Unwrap(got.BaseSeq, h.cursor.Count)+h.cursor.Dst-got.BaseOffset) == model.Seq(h.cursor.Count)
	}
	if !expected {
		return fmt.Errorf("%w: offset %d holds a batch of producer %d, epoch %d", errTailLost, h.newest(), got.PID, got.Epoch)
	}
	return nil
}

// markerLost reports whether the target lost only the marker that started the lane's term, with no record after it. Another
// seal in a new term fixes that.
func markerLost(e *entry) bool {
	c := e.state.Opening.Closed
	return c != nil && e.state.Cursor.Count == 0 && e.state.Cursor.Dst == e.state.Opening.Origin.Dst && e.end >= c.Cursor.Dst
}

// checkTail verifies that a log which is about to be continued at end still holds what was found in it. If it lost a marker
// before anything was written after it, an older term may have written in its place. No plan covers such records, so the lane
// stops.
func (op *opener) checkTail(ctx context.Context, e *entry, tail offsetsync.Tailed, end int64) error {
	if e.start > e.state.Cursor.Dst {
		return nil // retention has deleted the records to check
	}
	was, closed := expectedTail{tail.Cursor, e.state.Opening.Term, e.state.Cursor.Dst - 1}, e.state.Opening.Closed
	if tail.Cursor.Count > 0 {
		return was.check(ctx, e.dst, e.part, end)
	}
	if closed == nil {
		return nil
	}
	if err := was.check(ctx, e.dst, e.part, end); !errors.Is(err, errTailLost) {
		return err
	}
	ours := op.producers()
	for h, err := range logread.Headers(ctx, e.dst, e.part, max(e.start, closed.Cursor.Dst), end) {
		if err != nil {
			return err
		}
		if ours[h.PID] && !h.Control() {
			return fmt.Errorf("%w: the marker that started term %d is gone, and producer %d, epoch %d, wrote at offset %d in its place",
				errTailLost, e.state.Opening.Term.N, h.PID, h.Epoch, h.BaseOffset)
		}
	}
	return nil
}

// mirrorChecks checks the target partitions of open lanes: their logs after an election, other producers' records, and their limits.
type mirrorChecks struct {
	*link
	checkQ, recheckQ *queue
	byName           atomic.Bool // a lane was opened whose mirror has no id
}

// watchLeaders queues open lanes for a check when their target partition has a new leader epoch: an unclean election may have
// removed the seal's marker or records.
func (mc *mirrorChecks) watchLeaders(lanes []*lane) {
	for _, l := range lanes {
		if leader, ok := mc.dstLeaders.Lookup(l.dstPart()); ok && l.hasNewerLeader(leader.Epoch) {
			mc.checkQ.push(l)
		}
	}
}

// hasNewerLeader reports whether a leader epoch is newer than the one up to which the lane's target log is verified.
func (l *lane) hasNewerLeader(epoch int32) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.phase.open() && epoch > l.opening.dstEpoch
}

// checkEvery is the wait before a check that gave no result is retried.
const checkEvery = time.Second

// checkAll checks lanes of one target broker. Those whose log lost or regained something are reopened, which seals them in a new term or
// stops them as diverged.
func (mc *mirrorChecks) checkAll(ctx context.Context, lanes []*lane) {
	parts := make([]kafka.Part, len(lanes))
	epochs := make([]int32, len(lanes))
	for i, l := range lanes {
		parts[i] = l.dstPart()
		if leader, ok := mc.dstLeaders.Lookup(parts[i]); ok {
			epochs[i] = leader.Epoch
		}
	}
	before := make([]expectedTail, len(lanes))
	for i, l := range lanes {
		before[i] = l.expectedTail() // before ListOffsets, so that the acknowledged records are below the listed end
	}
	reqCtx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	ends := mc.dst.ListOffsets(reqCtx, parts, kafka.AtEnd, false)
	logread.InRounds(ctx, nil, mc.dst, mc.atOnce, len(lanes), func(i int, _, dst logread.Cluster) {
		err := ends[parts[i]].Err
		if err == nil {
			err = before[i].check(ctx, dst, parts[i], ends[parts[i]].Offset)
		}
		if err == nil {
			err = mc.checkEmptied(ctx, dst, lanes[i].id, parts[i])
		}
		mc.finishCheck(lanes[i], before[i], epochs[i], err)
	})
}

// checkEmptied returns errUndeleted if the log has records below the offset up to which a rebuild has emptied it.
func (mc *mirrorChecks) checkEmptied(ctx context.Context, dst logread.Cluster, id model.Lane, p kafka.Part) error {
	st, _ := mc.view.Lane(id)
	below := st.Opening.Emptied()
	if below == 0 {
		return nil
	}
	start := dst.ListOffsets(ctx, []kafka.Part{p}, kafka.AtStart, false)[p]
	if start.Err != nil || start.Offset >= below {
		return start.Err
	}
	holds, err := logread.HoldsRecords(ctx, dst, p, start.Offset, below)
	if holds {
		return fmt.Errorf("%w: its log starts at offset %d, not %d", errUndeleted, start.Offset, below)
	}
	return err
}

func (l *lane) expectedTail() expectedTail {
	l.mu.Lock()
	defer l.mu.Unlock()
	return expectedTail{l.landing.cursor, l.opening.term, l.opening.marker}
}

// finishCheck acts on the result of a lane's check.
func (mc *mirrorChecks) finishCheck(l *lane, was expectedTail, epoch int32, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case !l.phase.open() || l.opening.term != was.term:
	case err == nil:
		l.opening.dstEpoch = max(l.opening.dstEpoch, epoch)
		l.endLeaderFaultLocked()
	case !errors.Is(err, errTailLost) && !errors.Is(err, errUndeleted), l.phase == phaseRepairing:
		mc.after(checkEvery, func() { mc.checkQ.push(l) })
	case l.phase.keepsBuffers():
		mc.log.Warn("the target's log changed with its leader; restarting the lane", "lane", l.id.String(), "error", err)
		l.needSealLocked()
		l.proceedLocked()
	}
}

// foreignRange is a range [from, to) of target offsets that another producer took, and the lane's tail before it.
type foreignRange struct {
	from, to int64
	was      expectedTail
}

// inspect checks target offsets [from, to) that appeared between two of the lane's batches. A marker of this link is expected.
// Records of this link, of any term, or another batch in the place of the previous one mean that the lane has diverged.
// Everything else is from a foreign producer. The lane continues meanwhile, since its landing has the true offsets. One check
// runs at a time and the next takes all ranges found since, because a foreign producer may write as fast as the lane. The
// caller holds l.mu.
func (mc *mirrorChecks) inspect(l *lane, from, to int64) {
	l.target.unchecked = append(l.target.unchecked, foreignRange{from, to, expectedTail{l.landing.cursor, l.opening.term, l.opening.marker}})
	if l.target.inspecting {
		return
	}
	l.target.inspecting = true
	mc.spawn(func(ctx context.Context) {
		for {
			ranges := l.target.takeUnchecked()
			if len(ranges) == 0 || ctx.Err() != nil {
				return
			}
			mc.inspectRanges(ctx, l, ranges)
		}
	})
}

func (mc *mirrorChecks) inspectRanges(ctx context.Context, l *lane, ranges []foreignRange) {
	if err := mc.readRanges(ctx, l, ranges); err != nil {
		l.stopDiverged(ranges[0].was.term, err)
	}
}

// stopDiverged stops the lane because its target log is not as expected, unless it was reopened in another term meanwhile,
// which reads the log first.
func (l *lane) stopDiverged(t model.Term, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.opening.term == t {
		l.stopLocked(model.ReasonDiverged, err.Error())
	}
}

// readRanges reads ascending ranges of the target log, and reports other producers' records in them. It returns an error if
// the lane has diverged.
func (mc *mirrorChecks) readRanges(ctx context.Context, l *lane, ranges []foreignRange) error {
	if err := ranges[0].was.check(ctx, mc.dst, l.dstPart(), ranges[0].to); errors.Is(err, errTailLost) {
		return err
	}
	ours := mc.producers(ranges[0].was.term)
	rest := ranges
	var noops logscan.Noops
	for h, b := range logread.Batches(ctx, mc.dst, l.dstPart(), ranges[0].from, ranges[len(ranges)-1].to) {
		if b.Err != nil {
			mc.notInspected(l, rest, b.Err)
			return nil
		}
		for len(rest) > 0 && rest[0].to <= h.BaseOffset {
			rest = rest[1:]
		}
		switch {
		case len(rest) == 0:
		case h.Next() == rest[0].from: // the lane's batch before the next range
			if err := rest[0].was.verify(h); err != nil {
				return err
			}
		case h.BaseOffset < rest[0].from, h.Control():
		case ours[h.PID]:
			return fmt.Errorf("target offset %d holds a batch of this link's producer %d, epoch %d, sequence %d, that this term did not send",
				h.BaseOffset, h.PID, h.Epoch, h.BaseSeq)
		default:
			mc.foreignBatch(l, h, noops.Only(h, b.Raw))
		}
	}
	return nil
}

// producers are the ids that this link is known to have written with.
func (lk *link) producers(ts ...model.Term) map[int64]bool {
	return producersOf(append(ts, lk.view.Terms()...))
}

func producersOf(ts []model.Term) map[int64]bool {
	return xslices.Set(ts, func(t model.Term) int64 { return t.PID })
}
