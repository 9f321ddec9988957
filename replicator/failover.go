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

// Shutting is a lane that a failover seals, and its target partition.
type Shutting struct {
	Lane model.Lane
	Part kafka.Part
}

// Shut seals lanes for a failover: it fences the link's producers with markers of term t, and stores the seals with the time
// now. It needs no running service. lanes must come from the target's metadata, because a running node may open a lane that
// the state topic does not know yet.
//
// The caller has, in this order, stored its stop, taken and stored the newest term t, and read the state topic to its end. So
// a node whose term is not in view sees the stop before it acts. A node that checked for stops earlier is not held up by this
// one, and since Shut, unlike [EndClean], stores no opening, that node's late opening is valid. Therefore each lane is sealed
// under every producer id that it may still be opened with.
//
// A lane whose outcome is not sealed may still be written to; Shut may be repeated for it. An error comes from the state
// topic, and then no lane is known to be sealed.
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

// EndOwner returns the owner of a term that a failover takes to end lanes in.
func EndOwner(run string) string { return offsetsync.FailoverOwner + run }

// Ended reports whether a failover has ended a lane. No node copies it any more, and target records from its opening's origin
// on were not written by the link.
func Ended(st offsetsync.LaneState) bool {
	return strings.HasPrefix(st.Opening.Term.Owner, offsetsync.FailoverOwner)
}

// Ending is a lane that [Shut] has sealed. End is the target offset after the marker, or -1 if the target allows no marker, so
// that its high watermark is used.
type Ending struct {
	Shutting
	End int64
}

// Final reads from the target's batch headers how far sealed lanes got, and stores that as a last opening in term t, in which
// nothing is copied. From then on the state topic alone translates offsets exactly, up to the last copied record. The end of a
// lane translates to the offset after the marker, or to the first record that another producer wrote before the seal.
//
// The result has an error for each lane whose end could not be stored; Final may be repeated for those.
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

// errOpenedFirst says that a worker which did not know of the failover yet opened the lane first. The seal rejects its batches.
var errOpenedFirst = errors.New("another start of the lane was stored first")

// finisher is the state of one call of [Final].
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
	f.logs = logread.ListBounds(ctx, f.dst, parts) // each request has its own deadline, which a broker that is down may use up
}

// finish returns a lane's last opening, or nil if the lane was never opened or is ended already.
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
	last, tail := end-min(1, l.End+1), offsetsync.Tailed{Cursor: st.Cursor} // last is the marker's offset, or end if there is no marker
	if last < st.Cursor.Dst && st.Cursor.Count > 0 {
		tail.Cursor = recovery.Certain(st, last) // the target's log was truncated: only the remaining records count
	} else if end-1 != st.Cursor.Dst || l.End < 0 { // otherwise only the marker follows the stored cursor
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
