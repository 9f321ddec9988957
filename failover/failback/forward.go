package failback

import (
	"context"
	"fmt"

	"lockstep/failover"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/produce"
	"lockstep/internal/model"
)

// tailAppender returns the appender from the old source to the new one.
func (j *job) tailAppender(run *model.FailoverRun) *appender {
	return &appender{from: j.Forth.Src, to: j.Forth.Dst, codecs: j.codecs, readCommitted: j.Forth.Link.Isolation != "read_uncommitted",
		journal: j.Forth.Journal, runID: run.ID, hold: j.hold, log: j.Forth.Log, progress: j.Progress}
}

func (l *lane) tailRange() appendRange {
	m := appendRange{from: l.oldPart, to: l.newPart, first: l.End, end: l.End, only: l.tailRanges()}
	if len(m.only) > 0 {
		m.first = m.only[0].From
	}
	return m
}

// forward appends the tail to the new source, each record once and in order, for --tail forward.
func (j *job) forward(ctx context.Context, run *model.FailoverRun) (failover.Result, error) {
	lanes, _ := j.lanesToForward()
	tails := xslices.Map(lanes, (*lane).tailRange)
	n, err := j.tailAppender(run).appendAll(ctx, tails)
	detail := phrase.Count(n, "record") + " appended"
	if stranded := j.strandedLanes(); err == nil && len(stranded) > 0 {
		names := xslices.Map(stranded, func(l *lane) string { return l.oldPart.String() })
		detail = phrase.Clauses(detail, run.Warn("the uncopied records of "+phrase.List(names)+" are not appended: "+j.Forth.Dst.Name()+" has no such partition"))
	}
	return failover.Result{Detail: detail}, err
}

// checkTailFits reads the tail, and returns an error for the first record that is too large for its topic on the new source.
func (j *job) checkTailFits(ctx context.Context) error {
	lanes, topics := j.lanesToForward()
	if len(lanes) == 0 {
		return nil
	}
	limits, err := produce.BatchLimits(ctx, j.Forth.Dst, topics)
	if err != nil {
		return err
	}
	for _, l := range lanes {
		for r, err := range j.tailRecords(ctx, l) {
			if err != nil {
				return fmt.Errorf("read the uncopied records of %s: %w", l.oldPart, err)
			}
			if rec, limit := produce.RecordOf(r), limits[l.newPart.Topic]; !produce.Fits(rec, limit) {
				return &tooLargeError{fmt.Sprintf("--tail forward cannot append offset %d of %s: it needs about %d bytes, and topic %s on cluster %s accepts %d; "+
					"raise max.message.bytes, segment.bytes or socket.request.max.bytes there, or use --tail %s",
					r.Offset, l.oldPart, produce.BatchBytes(rec), l.newPart.Topic, j.Forth.Dst.Name(), limit, j.insteadOfForward())}
			}
		}
	}
	return nil
}

// tooLargeError says that a record of the tail cannot be forwarded.
type tooLargeError struct{ text string }

func (e *tooLargeError) Error() string { return e.text }
