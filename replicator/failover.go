package replicator

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/internal/logread"
	"lockstep/replicator/internal/recovery"
	"lockstep/replicator/term"
)

// Shutting is a lane that is ended for good, and the target partition that it writes to.
type Shutting struct {
	Lane model.Lane
	Part kafka.Part
}

// Shut ends all that a link may still append to lanes, for a failover, by markers of t, and stores what is known of that at
// time now. It needs no running service. Lanes are those of the target's metadata: whoever runs may open one that the
// state does not know yet.
//
// The caller has announced its stop durably, then taken t, which is the newest term, then stored it, and then read the
// state to its end: whoever takes a term that does not stand in view sees the stop before it acts. A stop alone holds up
// nobody who looked for one before it was there, and unlike [EndClean], Shut opens no lane: an
// opening that comes late counts. So each lane is sealed under every producer id that it may still be opened in.
//
// A lane whose outcome is not sealed may still be written to; Shut may be repeated for it. The error is that of the state
// topic, and then nothing is known to be sealed.
func Shut(ctx context.Context, store *offsetsync.Store, view *offsetsync.View, s sealer, t model.Term, lanes []Shutting, now time.Time) (map[kafka.Part]term.Outcome, error) {
	plans, known := make([]sealPlan, len(lanes)), view.Terms()
	for i, x := range lanes {
		st, _ := view.Lane(x.Lane)
		plans[i] = planSeal(x.Lane, x.Part, st, t, known)
	}
	if err := announceSeals(ctx, store, t, plans, term.WayUnknown, now); err != nil {
		return nil, err
	}
	out, way := sealAll(ctx, s, t, plans)
	return out, confirmSeals(ctx, store, t, plans, out, way, now)
}

// failoverOwnerPrefix begins the owner of terms in which lanes are ended for good.
const failoverOwnerPrefix = "failover/"

// EndOwner returns the owner of a term that a failover takes to end lanes in.
func EndOwner(run string) string { return failoverOwnerPrefix + run }

// Ended reports whether a failover has ended a lane: nobody copies into it any more, and what stands behind its origin is not
// the link's.
func Ended(st offsetsync.LaneState) bool {
	return strings.HasPrefix(st.Opening.Term.Owner, failoverOwnerPrefix)
}

// Ending is a lane that was shut, and the offset behind the marker that ended it; -1 where no marker can, and the log's present
// end has to do.
type Ending struct {
	Shutting
	End int64
}

// Final works out from the target's headers how lanes ended, and stores that as an opening of each in t that nobody copies in:
// from then on the state topic alone translates exactly, up to the last record that landed. A position at the lane's end is
// behind the marker, or at the first record that somebody else wrote before the lane was shut.
//
// Lanes whose end could not be stored have an error; Final may be repeated for them.
func Final(ctx context.Context, dst *kafka.Cluster, store *offsetsync.Store, view *offsetsync.View, t model.Term, lanes []Ending) map[model.Lane]error {
	f := finisher{dst: dst, view: view, term: t, errs: make(map[model.Lane]error)}
	f.listBounds(ctx, lanes)
	openings := make([]*offsetsync.Opening, len(lanes))
	failed := make([]error, len(lanes))
	logread.InRounds(ctx, nil, dst, lanesPerRound, len(lanes), func(i int, _, dst logread.Cluster) {
		one := f
		one.dst = dst
		openings[i], failed[i] = one.finish(ctx, lanes[i])
	})
	var next []offsetsync.Opening
	for i, o := range openings {
		if failed[i] != nil {
			f.errs[lanes[i].Lane] = failed[i]
		} else if o != nil {
			next = append(next, *o)
		}
	}
	if len(next) == 0 {
		return f.errs
	}
	won, err := store.Open(ctx, next)
	for i, o := range next {
		if err == nil && !won[i] {
			f.errs[o.Lane] = errOpenedFirst
		} else if err != nil {
			f.errs[o.Lane] = err
		}
	}
	return f.errs
}

// errOpenedFirst says that a worker which did not know of the failover yet opened the lane first. Nothing that it sends is
// taken.
var errOpenedFirst = errors.New("another start of the lane was stored first")

// finisher is one Final.
type finisher struct {
	dst  logread.Cluster
	view *offsetsync.View
	term model.Term
	errs map[model.Lane]error
	logs map[kafka.Part]logread.Bounds
}

func (f *finisher) listBounds(ctx context.Context, lanes []Ending) {
	parts := make([]kafka.Part, len(lanes))
	for i, l := range lanes {
		parts[i] = l.Part
	}
	f.logs = logread.ListBounds(ctx, f.dst, parts) // each question has a deadline of its own: a broker that is gone may take all of one
}

// finish returns the opening that says how a lane ended, nil for one that never was opened or is ended already.
func (f *finisher) finish(ctx context.Context, l Ending) (*offsetsync.Opening, error) {
	st, found := f.view.Lane(l.Lane)
	log := f.logs[l.Part]
	switch {
	case !found || Ended(st):
		return nil, nil
	case log.Err != nil:
		return nil, fmt.Errorf("query the target leader for start and end offsets: %w", log.Err)
	case st.Fault != nil:
		return nil, st.Fault
	}
	end := l.End
	if end < 0 {
		end = log.End
	}
	dst, readTo := logread.UpToMarker(f.dst, l.End-1), end
	if log.End < end { // the target lost the marker since it was stored
		dst, readTo = f.dst, log.End
	}
	last, tail := end-min(1, l.End+1), offsetsync.Tailed{Cursor: st.Cursor} // the marker stands behind the last record
	if last < st.Cursor.Dst && st.Cursor.Count > 0 {
		tail.Cursor = recovery.Certain(st, last) // the target lost its log's end: what is left counts
	} else if end-1 != st.Cursor.Dst || l.End < 0 { // else only the marker stands behind what is stored
		var err error
		if tail, err = logread.Tail(ctx, dst, l.Part, st, log.Start, readTo, nil); err != nil {
			return nil, err
		}
	}
	from, err := f.resumeOffset(ctx, l.Part, tail, readTo, end)
	if err != nil {
		return nil, err
	}
	return new(lastOpening(l.Lane, st, f.term, tail, from)), nil
}

// lastOpening is the opening in t that closes a lane at tail. Consumers that have read all copies resume at target offset from.
func lastOpening(id model.Lane, st offsetsync.LaneState, t model.Term, tail offsetsync.Tailed, from int64) offsetsync.Opening {
	c := tail.Cursor
	return offsetsync.Opening{Lane: id, N: st.Opening.N + 1, Prev: st.Opening.Nonce, Term: t, Identity: st.Opening.Identity,
		Rules: st.Opening.Rules, Assigned: st.Opening.Assigned, Epochs: st.Epochs, Prior: st.Opening.Prior,
		Origin: model.Cursor{Src: c.Src, Dst: max(from, c.Dst), SrcEpoch: c.SrcEpoch}, Closed: &offsetsync.Closed{Cursor: c, Landings: tail.Landings}}
}

// resumeOffset returns where a consumer resumes that has read all copied records: at another producer's first record after the
// lane's last one, or after the marker.
func (f *finisher) resumeOffset(ctx context.Context, p kafka.Part, tail offsetsync.Tailed, readTo, end int64) (int64, error) {
	if tail.Foreign == 0 {
		return end, nil
	}
	for h, err := range logread.Headers(ctx, f.dst, p, tail.Cursor.Dst, readTo) {
		if err != nil {
			return 0, err
		}
		if !h.Control() {
			return h.BaseOffset, nil
		}
	}
	return end, nil
}
