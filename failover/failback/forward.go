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

// forwarding appends the tail to what took over.
func (j *job) forwarding(run *model.FailoverRun) *appender {
	return &appender{from: j.Forth.Src, to: j.Forth.Dst, codecs: j.codecs, committed: j.Forth.Link.Isolation != "read_uncommitted",
		journal: j.Forth.Journal, run: run.ID, hold: j.hold, log: j.Forth.Log, progress: j.Progress}
}

func (l *lane) moved() moved {
	return moved{from: l.old, to: l.now, first: max(l.From, l.start), end: l.End}
}

// forward appends the tail to what took over, each record once and in order.
func (j *job) forward(ctx context.Context, run *model.FailoverRun) (failover.Result, error) {
	lanes, _ := j.forwarded()
	tails := xslices.Map(lanes, (*lane).moved)
	n, err := j.forwarding(run).all(ctx, tails)
	return failover.Result{Detail: phrase.Count(n, "record") + " appended"}, err
}

// canForward reads the tail, and returns an error for the first record that is too large for the topic it would be appended to.
func (j *job) canForward(ctx context.Context) error {
	lanes, topics := j.forwarded()
	if len(lanes) == 0 {
		return nil
	}
	limits, err := produce.BatchLimits(ctx, j.Forth.Dst, topics)
	if err != nil {
		return err
	}
	for _, l := range lanes {
		for r, err := range j.tailOf(ctx, l) {
			if err != nil {
				return fmt.Errorf("read the uncopied records of %s: %w", l.old, err)
			}
			if rec, limit := produce.RecordOf(r), limits[l.now.Topic]; !produce.Fits(rec, limit) {
				return &tooLargeError{fmt.Sprintf("--tail forward cannot append offset %d of %s: it needs about %d bytes, and topic %s on cluster %s accepts %d; "+
					"raise max.message.bytes, segment.bytes or socket.request.max.bytes there, or use --tail keep",
					r.Offset, l.old, produce.BatchBytes(rec), l.now.Topic, j.Forth.Dst.Name(), limit)}
			}
		}
	}
	return nil
}

// tooLargeError says that a record of the tail cannot be forwarded.
type tooLargeError struct{ text string }

func (e *tooLargeError) Error() string { return e.text }
