package offsetsync

import (
	"context"
	"errors"
	"fmt"
	"iter"

	"lockstep/internal/model"
	"lockstep/replicator/batch"
)

// ErrDiverged is wrapped by the errors of Tail and Extend when the target's batches contradict the lane's stored state.
var ErrDiverged = errors.New("the target's log and the stored state disagree")

// HeaderReader yields the headers of a target partition's batches at offsets [from, to) in order, from all producers and
// including control batches. If to is -1, it reads to the log's end. The first batch may start before from. A failed read ends
// the sequence with an error.
type HeaderReader func(ctx context.Context, from, to int64) iter.Seq2[batch.Header, error]

// Tailed is the result of Tail: the progress that the target's batch headers show beyond the stored cursor.
type Tailed struct {
	// Cursor is after the lane's last record. Src comes from the plan. If Stopped is set, Dst is after the marker. SrcEpoch is -1
	// unless no record was found.
	Cursor model.Cursor
	// Landings replace the stored landings from their first count on.
	Landings []model.Landing
	Foreign  int64 // records of other producers
	Records  int64 // records of the lane after the stored cursor
	End      int64 // target offset after the last batch read
	Stopped  bool  // reading ended at a marker that stop accepted
	// ForeignAt has the offset range of the other producers' records.
	ForeignAt model.Foreign
}

// Tail recovers how far a lane copied beyond its stored cursor. It joins the target's batch headers from st.Cursor.Dst on with
// the plan of st's opening. Batches with pid and epoch are the lane's own, and their sequence numbers give the counts. Tail
// ends with the headers, or at the first control batch that stop accepts; stop may be nil.
//
// Other producers' records are counted and skipped. Compaction and retention leave offsets without a header. If the sequence
// numbers show that records of the lane were removed, Tail assigns them the last such offsets before the lane's next batch.
//
// An error wraps [ErrDiverged] or comes from headers. The result then covers the batches read so far.
func Tail(headers iter.Seq2[batch.Header, error], pid int64, epoch int16, st LaneState, stop func(batch.Header) bool) (Tailed, error) {
	t := newTailer(pid, epoch, st)
	for h, err := range headers {
		if err != nil {
			return t.result(), err
		}
		if h.Next() <= t.dstNext { // before the cursor
			if h.Control() && stop != nil && stop(h) {
				return t.result(), fmt.Errorf("%w: the target's log ends at offset %d, where the marker is; records were stored up to offset %d", ErrDiverged, h.Next(), st.Cursor.Dst)
			}
			continue
		}
		if h.Control() {
			t.skipBatch(h)
			if stop != nil && stop(h) {
				t.stopped = true
				break
			}
			continue
		}
		if err := t.addDataBatch(h); err != nil {
			return t.result(), err
		}
	}
	return t.result(), nil
}

// tailer is the state of one call of Tail.
type tailer struct {
	pid   int64
	epoch int16
	st    LaneState

	count          int64       // the count of the lane's next record
	dstNext        int64       // target offset after the last batch read
	holes          []model.Run // target offsets (in Run.Src) without a header since the lane's last record
	ownEnd         int64       // target offset after the lane's last record; at first the stored cursor's
	landings       []model.Landing
	storedLandings []model.Landing // the stored landings below the cursor
	replaceStored  bool            // there are stored landings at or after the cursor, which the next landing must replace
	foreign        model.Foreign
	stopped        bool
}

func newTailer(pid int64, epoch int16, st LaneState) *tailer {
	t := &tailer{pid: pid, epoch: epoch, st: st, count: st.Cursor.Count, dstNext: st.Cursor.Dst, ownEnd: st.Cursor.Dst}
	i := lastAtOrBelow(st.Landings, t.count-1, func(l model.Landing) int64 { return l.Count })
	t.storedLandings = st.Landings[:i+1]
	t.replaceStored = i+1 < len(st.Landings)
	return t
}

// skipBatch skips a control batch or another producer's batch.
func (t *tailer) skipBatch(h batch.Header) {
	t.recordHole(h.BaseOffset)
	t.dstNext = h.Next()
}

// recordHole records the offsets from dstNext up to base as having no header.
func (t *tailer) recordHole(base int64) {
	if base > t.dstNext {
		t.holes = append(t.holes, model.Run{Src: t.dstNext, N: base - t.dstNext})
	}
}

func (t *tailer) addDataBatch(h batch.Header) error {
	if h.PID != t.pid {
		t.skipBatch(h)
		t.foreign = t.foreign.Join(model.Foreign{From: h.BaseOffset, To: h.Next(), Records: max(int64(h.Count), 0)})
		return nil
	}
	if h.Epoch != t.epoch {
		return fmt.Errorf("%w: offset %d holds a batch of epoch %d of this link's producer %d, lane start %d writes in epoch %d", ErrDiverged, h.BaseOffset, h.Epoch, h.PID, t.st.Opening.N, t.epoch)
	}
	return t.addOwnBatch(h)
}

// addOwnBatch counts a batch of the lane by its offset range, because compaction may have removed some of its records.
func (t *tailer) addOwnBatch(h batch.Header) error {
	first := model.Unwrap(h.BaseSeq, t.count) // the count of the batch's first record; sequence numbers wrap, counts do not
	base := h.BaseOffset
	n := int64(h.LastOffsetDelta) + 1
	if d := t.dstNext - base; d > 0 { // the batch starts before the cursor
		first += d
		base += d
		n -= d
	}
	t.recordHole(base)
	if !t.placeRemoved(first - t.count) {
		return fmt.Errorf("%w: the batch at target offset %d is record %d of lane start %d, expected record %d at offset %d or later", ErrDiverged, h.BaseOffset, first, t.st.Opening.N, t.count, t.ownEnd)
	}
	t.recordLanding(first, base)
	t.count = first + n
	t.dstNext = h.Next()
	t.ownEnd = h.Next()
	t.holes = nil
	return nil
}

// placeRemoved assigns the last offsets of t.holes to the lane's records whose batches compaction or retention removed. If
// other producers' batches were removed too, there are spare offsets, and the true ones cannot be known. It reports false if
// there are too few offsets, or if removed is negative.
func (t *tailer) placeRemoved(removed int64) bool {
	spare := -removed
	for _, r := range t.holes {
		spare += r.N
	}
	if removed < 0 || spare < 0 {
		return false
	}
	for _, r := range t.holes {
		skip := min(spare, r.N)
		spare -= skip
		if r.N > skip {
			t.recordLanding(t.count, r.Src+skip)
			t.count += r.N - skip
		}
	}
	return true
}

// recordLanding adds a landing, unless the earlier ones imply it and no stored one has to be replaced.
func (t *tailer) recordLanding(count, dst int64) {
	known := t.storedLandings
	if len(t.landings) > 0 {
		known = t.landings
	}
	if LandDst(known, t.st.Opening.Origin, count) == dst && !t.replaceStored {
		return
	}
	t.replaceStored = false
	t.landings = append(t.landings, model.Landing{Count: count, Dst: dst})
}

func (t *tailer) result() Tailed {
	dst := t.ownEnd
	if t.stopped {
		dst = t.dstNext
	}
	return Tailed{
		Cursor: t.st.At(t.count, dst), Landings: t.landings, Foreign: t.foreign.Records, ForeignAt: t.foreign,
		Records: t.count - t.st.Cursor.Count, End: t.dstNext, Stopped: t.stopped,
	}
}
