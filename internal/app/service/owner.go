package service

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockstep/internal/app/service/diagnosis"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/replicator"
)

// Whether any process copies a link is decided from the heartbeats in its state topic, which all instances and nodes see alike.

// uncopiedAfter is how long no process may copy a link before that is critical.
const uncopiedAfter = 30 * time.Second

// joined returns why this node could not copy the link if it claimed it, or nil.
func (l *link) joined() error {
	if err := l.placement.Joined(); err != nil || l.owner != "" {
		return err
	}
	return errors.New("the node has only just found its cluster")
}

// idle reports whether this node copies nothing, although the link may have lanes. Only a leader knows that there are none.
func (l *link) idle() bool {
	if !l.placement.Shared() {
		return false
	}
	_, lanes := l.manager.Lanes()
	for lane := range lanes {
		if lane.State != model.StateClosed {
			return false
		}
	}
	return !l.placement.Leads() || len(l.placement.Assigned(func(string) bool { return true })) > 0
}

// superseded reports whether the link has ended because another instance owns it.
func (r *running) superseded() bool {
	return r.failed() && stopReason(r.err) == model.ReasonSuperseded
}

// watchOwner keeps the view of a superseded link current until ctx ends, and claims nothing. It returns true as soon as another node
// has claimed the link for this node's cluster.
func (l *link) watchOwner(ctx context.Context) (regained bool) {
	l.watchedSince.Store(time.Now())
	for {
		if regained := l.awaitOwnClaim(ctx); regained || !pause.For(ctx, retryEvery) {
			return regained
		}
	}
}

// awaitOwnClaim follows the state topic until the claim is this node's cluster's, or the view ends.
func (l *link) awaitOwnClaim(ctx context.Context) bool {
	ctx, cancel := context.WithCancel(ctx)
	followed := l.View.Start(ctx)
	defer func() { _ = followed() }() // the status shows that no heartbeat is read
	defer cancel()
	for l.View.Barrier(ctx) == nil {
		if claim, found := l.View.Claim(); found && claim.Owner == l.owner {
			return true
		}
		pause.For(ctx, watchEvery)
	}
	return false
}

// describeOwner says in the status of a superseded link what the state topic has of its owner now.
func (l *link) describeOwner(s *replicator.LinkStatus) {
	claim, found := l.View.Claim()
	if !found || claim.Owner == l.owner {
		return
	}
	seen := claim.At
	if beat, ok := l.View.LastBeat(); ok {
		seen = beat.At
	}
	does := "owns the link since " + claim.At.UTC().Format(time.RFC3339)
	if claim.Released {
		does = "has released the link"
	}
	s.Owner = claim.Owner
	s.Detail = fmt.Sprintf("instance %s %s, and was last seen at %s", claim.Owner, does, seen.UTC().Format(time.RFC3339))
	if l.manager.Standby() == nil {
		return
	}
	s.Detail = "standing by: " + s.Detail
	if l.owner == "" {
		s.Detail += "; it may be this node's own cluster"
	}
	if err := l.joined(); err != nil {
		s.Detail += "; " + err.Error()
		s.Remedy, s.Advice = model.Say("start a majority of cluster.peers: without one, this node cannot take over").Fields()
	}
}

// shouldCopy reports whether the link ought to be copied, and no other cause says why it is not.
func (r *running) shouldCopy() bool {
	l := r.link
	if l == nil || r.failedOver.Load() != nil || r.over() && !r.superseded() || r.unusedReverse() {
		return false
	}
	paused := slices.ContainsFunc(l.View.Pauses(), func(p model.Pause) bool { return p.Topic == "" })
	return !paused && failoverStop(l.manager.Superseded()) == nil && r.source.outage.Load() == nil && r.target.outage.Load() == nil
}

// uncopied returns nil unless the link should copy, and no process has done so for uncopiedAfter. A node without a leader cannot take
// the lanes of the others, so its own copying does not count for those.
func (r *running) uncopied(now time.Time) *diagnosis.Uncopied {
	if !r.shouldCopy() {
		return nil
	}
	l := r.link
	u := &diagnosis.Uncopied{Since: l.watchedSince.Load(), NoQuorum: l.joined(), Ended: r.over(), Shared: l.placement.Shared()}
	except := ""
	if !u.Ended && l.owned() && !l.idle() {
		if u.NoQuorum != nil {
			u.Lanes = xslices.Count(l.placement.WithOthers(nil), func(s model.LaneStatus) bool { return s.Node != l.node })
		}
		if u.Lanes == 0 {
			return nil
		}
		except = l.process
	}
	seen := u.Since
	if last := l.View.LastCopying(except); l.followed.Load() && !last.Seen.IsZero() { // before that, the view is read again and again
		u.Since, seen = last.At, slices.MaxFunc([]time.Time{seen, last.Seen}, time.Time.Compare)
	}
	if now.Sub(seen) < uncopiedAfter {
		return nil
	}
	return u
}
