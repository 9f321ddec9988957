package replicator

import (
	"context"
	"errors"
	"slices"
	"time"

	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/internal/logread"
	"lockstep/replicator/internal/recovery"
)

const (
	// failoverDrainTimeout bounds a node's attempt to stop its lanes cleanly for a failover, which seals the others.
	failoverDrainTimeout = 3 * time.Second
	// cleanEndsTimeout bounds listing the end offsets of clean lanes, so that a broker that hangs hardly delays the seals.
	cleanEndsTimeout = 2 * time.Second
)

// EndClean ends the lanes that stopped cleanly for a failover, without a marker. It returns the others, which need [Shut]. The
// caller has done what Shut requires.
//
// A clean end says that every batch of the last opening has a response. Another batch needs a new opening, and only the first
// successor of an opening is valid. So a lane is ended once the opening that is stored here has won.
func EndClean(ctx context.Context, dst logread.Cluster, store *offsetsync.Store, view *offsetsync.View, t model.Term, lanes []Shutting) ([]Shutting, error) {
	var parts []kafka.Part
	var openings []offsetsync.Opening
	for _, l := range lanes {
		st, found := view.Lane(l.Lane)
		if found && st.Clean && st.Fault == nil && !sealPending(view, st.Opening) && recovery.SameTarget(st.Opening.Identity, model.Identity{DstTopic: l.Part.Topic, Dst: l.Part.ID}) {
			parts = append(parts, l.Part)
			openings = append(openings, lastOpening(l.Lane, st, t, offsetsync.Tailed{Cursor: st.Cursor}, st.Cursor.Dst))
		}
	}
	if len(parts) == 0 {
		return lanes, nil
	}
	listing, cancel := context.WithTimeout(kafka.SkipSilent(ctx), cleanEndsTimeout)
	defer cancel()
	ends := dst.ListOffsets(listing, parts, kafka.AtEnd, false)
	var unchanged []offsetsync.Opening
	for i, o := range openings {
		if end := ends[parts[i]]; end.Err == nil && end.Offset == o.Origin.Dst {
			unchanged = append(unchanged, o)
		}
	}
	won, err := store.Open(ctx, unchanged)
	if err != nil {
		return nil, err
	}
	ended := make(map[model.Lane]bool, len(won))
	for i, o := range unchanged {
		ended[o.Lane] = won[i]
	}
	return slices.DeleteFunc(slices.Clone(lanes), func(l Shutting) bool { return ended[l.Lane] }), nil
}

// sealPending reports whether a process has announced a seal that may still arrive, or that the opening had to do without. A
// node that announces one later sees the failover's stop before it writes the marker.
func sealPending(view *offsetsync.View, o offsetsync.Opening) bool {
	return slices.ContainsFunc(view.Seals(o.Lane), func(s offsetsync.Seal) bool {
		return s.Term.N > o.Term.N || !s.Confirmed && (s.Term.N == o.Term.N || s.Term.PID != o.Term.PID)
	})
}

// drainForFailover stores clean ends if the manager stops because of a failover. Each lane's is stored as soon as it has drained.
func (dr *drainer) drainForFailover(hard context.Context, cause error) {
	if owned, ok := errors.AsType[*OwnedError](cause); !ok || owned.Stop == nil {
		return
	}
	ctx, cancel := context.WithTimeout(hard, failoverDrainTimeout)
	defer cancel()
	dr.beginDrain()
	for {
		drained := dr.drained()
		dr.recorder.flush(ctx, true)
		if drained || !pause.For(ctx, statePollEvery) {
			return
		}
	}
}
