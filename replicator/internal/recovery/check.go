// Package recovery compares a lane's copy with the source, and finds where the lane resumes. It only reads, has no state, and
// knows no running lanes. Start with [Check.OnSource] in check.go.
//
// A source log is truncated when an unclean election chooses a leader that lacks records which were already copied. The lane
// then resumes in a new term. Its offset map is cut at the fork, the offset at which the logs diverge. The later copies stay
// on the target and are listed as a gap, and the source's new records are appended after the seal.
package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/internal/logread"
)

var (
	// ErrMismatch says that the last copied record differs from the source's.
	ErrMismatch = errors.New("source and target hold different records")
	// ErrForked says that the records just below the offset at which the logs should diverge are different.
	ErrForked = errors.New("source and target hold different records below the point where the source was truncated")
)

// RewoundError says that the source went back to an earlier state, as after a restore from a backup.
type RewoundError struct{ Fork logread.Fork }

func (*RewoundError) Error() string { return "the source was replaced" }

// Check compares the records that a lane copied in an ended term with the source's current log.
type Check struct {
	Comparer
	State    offsetsync.LaneState
	Tail     offsetsync.Tailed // read from the target after the stored cursor
	Accepted bool              // an operator has accepted the source since that term, so a rewound one counts as truncated
}

// Known is the furthest cursor whose leader epochs are known, with those epochs.
type Known struct {
	Cursor model.Cursor
	Epochs []model.EpochStart
}

// Truncation describes copies of records that the source has lost.
type Truncation struct {
	Gap     model.Gap // the caller sets its lane and time
	Records int64     // the number of such copies
	Fork    logread.Fork
}

// Matched compares the last copied record with the source's, which verifies the plan, headers and landing against real data.
// It returns ErrMismatch if they differ. compared is false if there were no two records to compare; those before them must
// then not differ either.
func (c Check) Matched(ctx context.Context) (compared bool, err error) {
	if c.Tail.Cursor.Count <= c.State.Opening.Origin.Count {
		return false, nil
	}
	srcOff := offsetsync.PlanSrc(c.State.Plan, c.State.Opening.Origin, c.Tail.Cursor.Count-1)
	dstOff := c.Tail.Cursor.Dst - 1
	same, compared, err := c.Same(ctx, srcOff, dstOff)
	switch {
	case err != nil || same:
		return compared, err
	case compared:
		return true, fmt.Errorf("%w: source offset %d and target offset %d", ErrMismatch, srcOff, dstOff)
	}
	return false, c.matchTail(ctx, srcOff)
}

// comparedOfTail bounds how many offsets matchTail reads.
const comparedOfTail = 10_000

// matchTail compares the copies between the stored cursor and source offset end. They differ from the source's records if the
// state topic has lost jumps of the plan, as in an unclean election.
func (c Check) matchTail(ctx context.Context, end int64) error {
	if c.Tail.Foreign > 0 { // such a record may be at the offset that was guessed for a compacted copy
		return nil
	}
	_, mismatch, err := c.compareRange(ctx, max(c.State.Cursor.Src, end-comparedOfTail), end)
	if err == nil && mismatch < end {
		return fmt.Errorf("%w: source offset %d and its copy", ErrMismatch, mismatch)
	}
	return err
}

// Onward is the point at which a lane resumes in a new term.
type Onward struct {
	Closed model.Cursor // the old term's final cursor
	From   model.Cursor // the new term's start; only Src and SrcEpoch are meaningful
	Epochs []model.EpochStart
	Cut    *Truncation // nil unless the source lost records that were copied
}

// OnSource checks the source for a truncation, and returns where the lane resumes: after its last record, or at the fork.
// Leader epochs decide as far as they are known; beyond that, the records are compared.
func (c Check) OnSource(ctx context.Context, known Known) (Onward, error) {
	stored := known.Cursor.Src
	if epochs := c.State.SentEpochs(c.Tail.Cursor.Src); c.Tail.Cursor.Count > known.Cursor.Count && len(epochs) > 0 {
		known.Cursor, known.Epochs = c.Tail.Cursor, epochs
		known.Cursor.SrcEpoch = logread.NewestEpoch(epochs)
	}
	closed := c.Tail.Cursor
	if closed.Count == known.Cursor.Count {
		closed.Src = max(closed.Src, known.Cursor.Src)
		closed.SrcEpoch = known.Cursor.SrcEpoch
	}
	resume := Onward{Closed: closed, From: closed, Epochs: known.Epochs}
	f := logread.Fork{Common: closed.Src, Leader: -1, Last: -1}
	if len(known.Epochs) > 0 {
		var err error
		f, err = logread.FindFork(ctx, c.Src, c.From, known.Epochs, known.Cursor.Src)
		if kafka.Unsupported(err) {
			resume.Epochs = nil
			return c.resumeByRecords(ctx, logread.Fork{Leader: -1, Last: -1}, resume, max(0, stored-comparedWithoutEpochs))
		}
		if err != nil {
			return resume, err
		}
	}
	switch {
	case f.Split:
		return c.resumeAtFork(ctx, f, resume)
	case closed.Src > known.Cursor.Src, len(known.Epochs) == 0:
		return c.resumeByRecords(ctx, f, resume, known.Cursor.Src)
	default:
		if _, err := c.Matched(ctx); err != nil {
			return resume, err
		}
	}
	return resume.withEpochsTrimmed(f.Common), nil
}

// comparedWithoutEpochs is how many offsets below the stored cursor are searched for a truncation on a source that does not offer
// OffsetForLeaderEpoch. A lane whose source lost more stops as source_truncated.
const comparedWithoutEpochs = 1000

// withEpochsTrimmed drops the leader epochs that start at or after on.From. If common is below the old term's cursor, on.From
// gets the newest remaining epoch.
func (on Onward) withEpochsTrimmed(common int64) Onward {
	on.Epochs = model.EpochsBelow(on.Epochs, on.From.Src)
	if common < on.Closed.Src {
		on.From.SrcEpoch = logread.NewestEpoch(on.Epochs)
	}
	return on
}

// resumeByRecords finds the resume point by comparing the records from source offset from on. Their leader epochs are unknown:
// the source has none, or an earlier release copied them after its last stored cursor. As far as both logs match, the copy
// gets the source's epochs.
func (c Check) resumeByRecords(ctx context.Context, f logread.Fork, resume Onward, from int64) (Onward, error) {
	log, err := logread.EpochsAfter(ctx, c.Src, c.From, logread.NewestEpoch(resume.Epochs))
	if err != nil {
		return resume, err
	}
	common, err := c.commonOffset(ctx, log, from, resume.Closed.Src)
	if err != nil {
		return resume, err
	}
	leader, err := logread.LeaderEpoch(ctx, c.Src, c.From)
	if err != nil {
		return resume, err
	}
	if leader != log.Leader || f.Leader >= 0 && f.Leader != leader {
		return resume, logread.ErrElected
	}
	f.Leader = log.Leader
	if len(log.Starts) == 0 && f.End < common {
		resume.Epochs = nil // the source does not report the epochs of the common records
	}
	for _, s := range model.EpochsBelow(log.Starts, common) {
		resume.Epochs = model.AppendEpoch(resume.Epochs, s.Epoch, s.Src)
	}
	f.Split = common < c.Tail.Cursor.Src
	if f.Split {
		f.Common = common
		if c.State.Opening.Continued && f.Leader > 0 {
			f.Last = -1 // an earlier writer's records may be of an older epoch than those before them, so this proves no restore
		}
		return c.resumeAtFork(ctx, f, resume)
	}
	resume.From.Src, resume.From.SrcEpoch = common, logread.NewestEpoch(resume.Epochs)
	return resume, nil
}

// commonOffset returns the source offset below which the records copied from [from, to) match the source's current log.
// Without an election since the newest known epoch, the logs cannot have diverged. After one, they may have differed beyond
// the last batch that both have, where compaction or retention has removed records from one log. Unless the epochs rule that
// out, those offsets are copied again rather than missed.
func (c Check) commonOffset(ctx context.Context, log logread.Epochs, from, to int64) (int64, error) {
	// The writers of a continued term may have read different branches, so its last record proves nothing about the others.
	if end := min(to, log.End); c.State.Opening.Continued && log.Leader != 0 {
		if matchEnd, mismatch, err := c.compareRange(ctx, min(from, end), end); err != nil || mismatch < end {
			return matchEnd, err
		}
	}
	if log.End >= to {
		compared, err := c.Matched(ctx)
		switch elected := log.Leader < 0 || log.Leader > max(log.Known, 0); {
		case err != nil && (!elected || !errors.Is(err, ErrMismatch)):
			return to, err
		case err == nil && (compared || !elected):
			return to, nil
		}
	}
	end := min(to, log.End)
	matchEnd, firstMismatch, err := c.compareRange(ctx, min(from, end), end)
	switch {
	case err != nil:
		return end, err
	case log.Leader < 0: // the source has no leader epochs
		return firstMismatch, nil
	case matchEnd >= c.Tail.Cursor.Src:
		return end, nil
	}
	provenEnd := int64(0) // an offset after a record that was found in both logs; 0 if none was
	if matchEnd > from {
		provenEnd = matchEnd
	}
	if firstMismatch < to || !log.CannotDiverge(provenEnd, to) {
		return matchEnd, nil
	}
	if start := c.Src.ListOffsets(ctx, []kafka.Part{c.From}, kafka.AtStart, false)[c.From]; start.Err != nil || start.Offset >= to {
		return matchEnd, start.Err
	}
	return to, nil
}

// resumeAtFork returns the resume point on a truncated source, with a gap for the copied records that the source lost. It
// first compares the last common record, in case the epochs are wrong.
func (c Check) resumeAtFork(ctx context.Context, f logread.Fork, resume Onward) (Onward, error) {
	if f.Common < c.Tail.Cursor.Src && f.Rewound() && !c.Accepted {
		return resume, &RewoundError{f}
	}
	extended, err := c.State.Extend(c.Tail)
	if err != nil {
		return resume, err
	}
	refetchFrom, _ := extended.Map.Start()
	if last, ok := extended.Map.Newest(f.Common - 1); ok {
		refetchFrom = last.Src + 1
		same, compared, err := c.Same(ctx, last.Src, last.Dst)
		if err != nil {
			return resume, err
		}
		if compared && !same {
			return resume, fmt.Errorf("%w: source offset %d and target offset %d; the logs should diverge at source offset %d, and the lane had read up to %d",
				ErrForked, last.Src, last.Dst, f.Common, c.Tail.Cursor.Src)
		}
	}
	// Leader epochs are known only for copied records. The offsets between the last common record and the fork may belong to
	// either branch, since compaction may have emptied them on only one replica. So they are fetched again.
	f.Common = min(f.Common, refetchFrom)
	if n := recordsFrom(extended.Map, f.Common); n > 0 { // else only offsets without records are gone
		resume.Cut = &Truncation{Records: n, Fork: f, Gap: model.Gap{From: f.Common, To: c.Tail.Cursor.Src, Reason: string(model.ReasonSourceTruncated),
			DstFrom: extended.Map.Translate(f.Common).Offset, DstTo: c.Tail.Cursor.Dst}}
	}
	resume.From.Src = f.Common
	return resume.withEpochsTrimmed(f.Common), nil
}

// recordsFrom counts the copied records from a source offset on.
func recordsFrom(m *offsetsync.Map, off int64) (n int64) {
	for s := range m.Spans() {
		n += max(0, s.N-max(0, off-s.Src))
	}
	return n
}

// compareRange compares the copies of source offsets [from, to) with the source's current records. matchEnd is the offset
// after the last matching record before any mismatch; from if there is none. firstMismatch is the offset of the first record
// that differs; to if there is none. A record that one log no longer has is not compared, but counts as matching if another
// record of its batch does, because Kafka truncates whole batches.
func (c Check) compareRange(ctx context.Context, from, to int64) (matchEnd, firstMismatch int64, err error) {
	matchEnd, firstMismatch = from, to
	extended, err := c.State.Extend(c.Tail)
	if err != nil || from >= to {
		return matchEnd, firstMismatch, err
	}
	src, dst := c.From, c.To
	srcStart := c.Src.ListOffsets(ctx, []kafka.Part{src}, kafka.AtStart, false)[src]
	dstStart := c.Dst.ListOffsets(ctx, []kafka.Part{dst}, kafka.AtStart, false)[dst]
	if err := cmp.Or(srcStart.Err, dstStart.Err); err != nil || srcStart.Offset >= to {
		return matchEnd, firstMismatch, err
	}
	dstDigests, err := c.targetDigests(ctx, max(extended.Map.Translate(from).Offset, dstStart.Offset), c.Tail.Cursor.Dst)
	if err != nil {
		return matchEnd, firstMismatch, err
	}
	for h, b := range logread.Batches(ctx, c.Src, src, max(from, srcStart.Offset), to) {
		if b.Err != nil {
			return matchEnd, firstMismatch, b.Err
		}
		if h.Control() {
			continue
		}
		err := c.digestBatch(ctx, c.Rules, b.Raw, func(off int64, d logscan.Digest) {
			t := extended.Map.Translate(off)
			dstDigest, ok := dstDigests[t.Offset]
			switch {
			case off < from || off >= firstMismatch || t.Kind != offsetsync.Exact || !ok:
			case dstDigest == d:
				matchEnd = off + 1
			default:
				firstMismatch = off
			}
		})
		if err != nil || firstMismatch < h.Next() {
			return matchEnd, firstMismatch, err
		}
		if matchEnd > max(from, h.BaseOffset) {
			matchEnd = min(h.Next(), to)
		}
	}
	return matchEnd, firstMismatch, nil
}
