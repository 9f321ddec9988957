package replicator

import (
	"context"
	"errors"
	"fmt"

	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/internal/logread"
	"lockstep/replicator/internal/orders"
)

// Rebuilding is a lane whose mirror a rebuild is about to empty.
type Rebuilding struct {
	Lane       model.Lane
	State      offsetsync.LaneState
	Src, Dst   logscan.Span // both logs, as they are now
	MirrorLost bool         // Dst is not the topic that State describes, even if no topic id shows that
	Step       *model.OrderStep
}

// save passes the lanes that a rebuild would empty to Options.Save.
func (cs *commands) save(ctx context.Context, o model.Order, ps []orders.Snapshot, steps []model.OrderStep) {
	var lanes []Rebuilding
	for i, p := range ps {
		if steps[i].Refused == "" && steps[i].Deletes > 0 {
			lanes = append(lanes, Rebuilding{Lane: p.Lane, State: p.Stored, MirrorLost: p.Reason == model.ReasonTargetLost, Step: &steps[i],
				Src: logscan.Span{Part: p.SrcPart(), Start: p.Src.Start, End: p.Src.End}, Dst: logscan.Span{Part: p.DstPart(), Start: p.Dst.Start, End: p.Dst.End}})
		}
	}
	if len(lanes) == 0 || o.Kind != model.OrderRebuild || cs.opt.Save == nil {
		return
	}
	if err := cs.opt.Save(ctx, o, lanes); err != nil {
		for _, l := range lanes {
			l.Step.Refused = fmt.Sprintf("the records that only the target has cannot be exported, so nothing is deleted: %v; a long export needs a higher --timeout, and --drop-unsaved deletes them without one", err)
		}
	}
}

var errStillWritten = errors.New("another producer still writes to the mirror, so nothing was deleted: stop it, or add --drop-unsaved")

// writtenSinceSave reports whether a sealed mirror has another producer's record after those that were saved, and before an offset.
func (op *opener) writtenSinceSave(ctx context.Context, e *entry, end int64) (bool, error) {
	if e.intent.savedTo == nil {
		return false, nil
	}
	ours := op.mirrors.producers()
	var noops logscan.Noops
	for h, b := range logread.Batches(ctx, e.dst, e.part, max(e.start, *e.intent.savedTo), end) {
		if b.Err != nil || !h.Control() && !ours[h.PID] && !noops.Only(h, b.Raw) {
			return b.Err == nil, b.Err
		}
	}
	return false, nil
}
