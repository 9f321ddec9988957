package replicator

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator/batch"
	"lockstep/replicator/internal/logread"
)

// repair finds out which failed batches the target has written, for a group of lanes of one broker. Batches that are in the
// log count as acknowledged. The others are sent again byte for byte, so that the broker drops the duplicate if the first
// attempt still arrives.
func (op *opener) repair(ctx context.Context, lanes []*lane) {
	parts := xslices.Map(lanes, (*lane).dstPart)
	reqCtx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	ends := op.dst.ListOffsets(reqCtx, parts, kafka.AtEnd, false)
	logread.InRounds(ctx, nil, op.dst, op.atOnce, len(lanes), func(i int, _, dst logread.Cluster) {
		end := ends[parts[i]]
		if errors.Is(end.Err, kafka.ErrRecreated) { // the batches went to a log that is gone
			op.endRepair(lanes[i], end.Err)
			return
		}
		if end.Err != nil {
			op.retryOrStop(lanes[i], "query the target leader for the end offset", end.Err)
			return
		}
		op.repairLane(ctx, dst, lanes[i], parts[i], end.Offset)
	})
}

func (op *opener) repairLane(ctx context.Context, dst logread.Cluster, l *lane, p kafka.Part, end int64) {
	tail := l.expectedTail()
	for h, err := range logread.Headers(ctx, dst, p, tail.cursor.Dst, end) {
		if errors.Is(err, kerr.OffsetOutOfRange) {
			op.endRepair(l, err) // the batches were deleted, so only a recovery can find the cursor
			return
		}
		if err != nil {
			op.retryOrStop(l, "read what was written to the target", err)
			return
		}
		if err := l.settleByHeader(h, tail.term); err != nil {
			op.endRepair(l, err)
			return
		}
	}
	op.endRepair(l, nil)
}

var (
	errRepairObsolete  = errors.New("the lane no longer waits for this repair")
	errNewerEpoch      = errors.New("the target log holds a newer epoch")
	errUnexpectedBatch = errors.New("the target holds other batches of this term than were sent")
	errCompacted       = errors.New("compaction has removed a batch that was written but not acknowledged")
)

// settleByHeader acknowledges the lane's oldest queued batch if h is its header. It skips markers and other producers'
// batches. A lane that was reopened while its log was read has other batches by now, which may look like the earlier ones.
func (l *lane) settleByHeader(h batch.Header, t model.Term) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if h.PID != t.PID || h.Epoch < t.Epoch {
		return nil
	}
	if h.Epoch > t.Epoch {
		return errNewerEpoch
	}
	if h.Control() {
		return nil
	}
	if l.phase != phaseRepairing || l.opening.term != t {
		return errRepairObsolete
	}
	if h.Next() <= l.landing.cursor.Dst {
		return nil // a repair at another broker has settled it meanwhile
	}
	if l.dense.continued {
		return errOtherWriter
	}
	switch skipped := l.send.sentBeforeLocked(h); {
	case skipped < 0, h.BaseOffset-l.landing.cursor.Dst < skipped:
		return fmt.Errorf("%w: at target offset %d, sequence %d", errUnexpectedBatch, h.BaseOffset, h.BaseSeq)
	case skipped > 0:
		return errCompacted
	}
	o := l.send.queue[0]
	l.send.queue[0] = nil
	l.send.queue = l.send.queue[1:]
	l.landLocked(o, h.BaseOffset)
	return nil
}

// endRepair lets the lane continue, or reopens it after an error.
func (op *opener) endRepair(l *lane, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.phase != phaseRepairing {
		return // stopped or drained meanwhile
	}
	l.finishRepairLocked()
	switch {
	case errors.Is(err, errNewerEpoch):
		l.markFencedLocked()
	case errors.Is(err, errCompacted), errors.Is(err, errOtherWriter): // only a recovery can account for those records
		l.needReopenLocked()
	case err != nil:
		op.log.Warn("target log disagrees", "lane", l.id.String(), "error", err)
		l.needReopenLocked()
	}
	l.m.senders.wake(l)
	l.proceedLocked()
}
