package export

import (
	"context"
	"time"

	"lockstep/internal/feature/archive"
	"lockstep/internal/model"
	"lockstep/internal/when"
)

// clockSkew is the default of a broker's message.timestamp.after.max.ms.
const clockSkew = time.Hour

// bound is the start or the end of a period. In each run it is at the first record whose timestamp is not before its time, so
// adjacent periods divide the offsets between them. Records that were archived more than clockSkew before that time do not count:
// otherwise one timestamp in the distant future would leave all later periods empty.
type bound struct {
	at     time.Time
	before *archive.State // at clockSkew before; nil if the archive has none
}

func (e *exporter) newBound(ctx context.Context, at time.Time) (bound, error) {
	if at.IsZero() {
		return bound{}, nil
	}
	before, err := e.Archive.At(ctx, at.Add(-clockSkew))
	if model.IsRefused(err) || archive.Unusable(err) {
		return bound{at: at}, nil
	}
	return bound{at, before}, err
}

// offset returns the bound in a run of s, which is not below from, and the timestamp there.
func (b bound) offset(ctx context.Context, s *archive.State, r *archive.Reader, run archive.RunID, from int64) (offset, timestamp int64, _ error) {
	next := s.Runs[run].Next
	switch {
	case b.before == nil:
	case b.before.Number >= s.Number:
		from = next
	case b.before.Runs[run] != nil:
		from = max(from, b.before.Runs[run].Next)
	}
	if from >= next {
		return next, -1, nil
	}
	return r.OffsetAt(ctx, run, from, b.at.UnixMilli())
}

// place sets the offsets of the period in a stream, and reports what the archive lacks of them.
func (e *exporter) place(ctx context.Context, s *archive.State, r *archive.Reader, st *stream) (err error) {
	run, endTime := s.Runs[st.run], int64(-1)
	st.next, st.end = run.From, run.Next
	if !e.from.at.IsZero() {
		st.next, _, err = e.from.offset(ctx, s, r, st.run, run.From)
		if err != nil {
			return err
		}
	}
	if !e.to.at.IsZero() {
		st.end, endTime, err = e.to.offset(ctx, s, r, st.run, st.next)
		if err != nil {
			return err
		}
	}
	if endTime > s.Time.Add(clockSkew).UnixMilli() {
		e.notef("%s: the period ends at offset %d, whose timestamp is in the future: %s", st, st.end, when.Text(time.UnixMilli(endTime)))
	}
	for _, g := range e.State.Gaps { // s lacks the gap that ended its run
		if g.Run == st.run && g.To >= st.next && (g.From < st.end || st.end == run.Next) && !g.At.Before(e.from.at) {
			e.lackf("%s", g)
		}
	}
	open, isOpen := s.Open[st.run]
	openBeforeEnd := isOpen && (e.to.at.IsZero() || open.Since.Before(e.to.at))
	if why := s.Lacks(st.run); why != "" && !e.deletedWhole[st.run] && st.end == run.Next && !s.Time.Before(e.from.at) && (e.to.at.IsZero() || run.CaughtUp.Before(e.to.at) || openBeforeEnd) {
		e.lackf("%s: %s", st, why)
	} else if why == "" && st.end == run.Next && openBeforeEnd {
		e.notef("%s: %s", st, open)
	}
	st.written = st.next
	e.leaveOutRepeats(s, st)
	return nil
}
