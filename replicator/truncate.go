package replicator

import (
	"context"
	"errors"
	"fmt"

	"lockstep/internal/base/failpoint"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/internal/logread"
	"lockstep/replicator/internal/recovery"
)

// findTruncation asks the source's leader whether its log diverges or ends below off. Only the leader's response counts, since
// a lagging follower looks truncated too.
func (fs *fetchers) findTruncation(ctx context.Context, l *lane, off int64, epoch int32) (f logread.Fork, err error) {
	if epoch < 0 {
		return logread.Fork{Leader: -1, Last: -1}, nil
	}
	a := fs.src.EpochEnds(ctx, map[kafka.Part]int32{l.srcPart(): epoch})[l.srcPart()]
	if kafka.Unsupported(a.Err) { // unless the offset was deleted, a recovery has to compare the records
		log := logread.ListBounds(ctx, fs.src, []kafka.Part{l.srcPart()})[l.srcPart()]
		return logread.Fork{Split: off >= log.Start, Leader: -1, Last: -1}, log.Err
	}
	return logread.Fork{Split: a.Err == nil && (a.Epoch != epoch || a.End < off), Leader: a.Leader, Last: epoch, End: a.End}, a.Err
}

// reopenTruncated reopens the lane in a new term once it has nothing in flight, and the recovery finds the truncation point.
// Unsent records of the old branch are dropped.
func (l *lane) reopenTruncated(opening uint64) {
	failpoint.Pass("before_cut")
	l.mu.Lock()
	defer l.mu.Unlock()
	l.fetch.checkingOffset = false
	if !l.phase.open() || l.opening.n != opening {
		return
	}
	l.fetch.truncated = true
	l.proceedLocked()
}

// known returns the newest cursor whose source leader epochs are known, with those epochs. That is the cursor in memory if it
// belongs to the stored opening and lies between the stored cursor and the recovered one, at. Otherwise it is the stored cursor.
func (e *entry) known(at model.Cursor) recovery.Known {
	l, st := e.lane, e.state
	l.mu.Lock()
	defer l.mu.Unlock()
	c, epochs := l.landing.cursor, l.prepare.epochsBelowLocked(l.landing.cursor)
	if l.opening.n != st.Opening.N || l.opening.term.N != st.Opening.Term.N || c.Count > at.Count || c.Count < st.Cursor.Count {
		c, epochs = st.Cursor, st.Epochs
	}
	return recovery.Known{Cursor: c, Epochs: logread.History(c, epochs)}
}

// errReplaced says that the link was stopped because its source was restored from an older backup.
var errReplaced = errors.New("the source was replaced")

// resumePoint returns where a recovered lane resumes, or stops the link if its source was restored.
func (op *opener) resumePoint(ctx context.Context, e *entry, tail offsetsync.Tailed) (recovery.Onward, error) {
	on, err := op.check(e, tail).OnSource(ctx, e.known(tail.Cursor))
	if r, ok := errors.AsType[*recovery.RewoundError](err); ok {
		if e.srcByName() && !e.newSource { // the topic may have been recreated since it was compared, which must not stop the other topics
			if err := op.compareSourceWith(ctx, e, tail); errors.Is(err, errRecreated) {
				return on, err
			}
		}
		op.source.stopForRestored(rewoundText(e.lane, r.Fork, tail.Cursor.Src))
		return on, errReplaced
	}
	return on, err
}

// resumeAt is resumePoint, and records a truncation of the source as a gap.
func (op *opener) resumeAt(ctx context.Context, e *entry, tail offsetsync.Tailed) (recovery.Onward, error) {
	on, err := op.resumePoint(ctx, e, tail)
	if err != nil || on.Cut == nil {
		return on, err
	}
	e.truncation = on.Cut
	e.truncation.Gap.Lane = e.lane.id
	e.truncation.Gap.At = op.now()
	e.truncation.Gap.Restored = op.accepted(e.state.Opening.Term.N)
	failpoint.Pass("before_orphans")
	if err := op.store.Gap(ctx, e.truncation.Gap); err != nil {
		return on, fmt.Errorf("record the gap: %w", err)
	}
	failpoint.Pass("after_orphans")
	return on, nil
}

// reportTruncation counts and logs a truncation of the source, once the lane resumes after it.
func (op *opener) reportTruncation(e *entry) {
	if e.truncation == nil {
		return
	}
	g := e.truncation.Gap
	op.metrics.truncations.WithLabelValues(op.opt.Link).Inc()
	op.metrics.orphans.WithLabelValues(op.opt.Link).Add(float64(e.truncation.Records))
	op.log.Warn("the source was truncated; the lane continues with the new records", "topic", g.Lane.Topic, "partition", g.Lane.Partition,
		"src_from", g.From, "src_to", g.To, "dst_from", g.DstFrom, "dst_to", g.DstTo, "records", e.truncation.Records,
		"epoch_was", e.truncation.Fork.Last, "epoch", e.truncation.Fork.Leader)
}
