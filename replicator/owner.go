package replicator

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/google/uuid"

	"lockstep/internal/base/grace"
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

const (
	// heartbeatEvery is how often an owner shows that it is alive, heartbeatTimeout how long a judge hears nothing, on its own
	// clock, before it takes the owner for dead.
	heartbeatEvery   = 3 * time.Second
	heartbeatTimeout = 30 * time.Second
	statePollEvery   = 100 * time.Millisecond
)

// OwnedError says that the link may not be run here, and why.
type OwnedError struct {
	Link, Owner string
	Why         string
	Stop        *offsetsync.Stop // that ended the link; nil where another instance has it
}

// Error implements error.
func (e *OwnedError) Error() string {
	return fmt.Sprintf("link %s is not owned by this instance (owner %s): %s", e.Link, e.Owner, e.Why)
}

// ownership claims the link, sends the heartbeats, and ends the manager when the link has another owner.
type ownership struct {
	*link
	source  *sourceGuard
	senders *senders

	owned     chan struct{} // closed once the link is claimed
	standby   atomic.Pointer[Standby]
	keepClaim atomic.Bool // the claim outlives Run
}

// Owned is closed once this process owns the link: nothing may be changed on the target before.
func (m *Manager) Owned() <-chan struct{} { return m.owner.owned }

// own makes this lockstep cluster the link's owner, or returns an OwnedError. It looks before it claims: while another
// owner beats, nothing is written and no producer id asked for, unless Options.TakeOver says so. With Options.Wait it
// stands by as long as that lasts.
func (ow *ownership) own(ctx context.Context) error {
	src, err := ow.src.ID(ctx)
	if err != nil {
		return fmt.Errorf("reach cluster %s: %w", ow.src.Name(), err)
	}
	dst, err := ow.dst.ID(ctx)
	if err != nil {
		return fmt.Errorf("reach cluster %s: %w", ow.dst.Name(), err)
	}
	ours := offsetsync.Claim{Owner: ow.opt.Owner, Link: ow.opt.Link, SourceCluster: src, TargetCluster: dst}
	for {
		won, err := ow.tryOwn(ctx, ours)
		if err != nil {
			return err
		}
		if won {
			ow.standby.Store(nil)
			if r := ow.source.replacement(); r != nil {
				ow.source.showStoppedLanes()
			}
			close(ow.owned)
			return nil
		}
	}
}

// tryOwn claims the link when its present owner is gone. It returns false when there is another owner to be judged.
func (ow *ownership) tryOwn(ctx context.Context, ours offsetsync.Claim) (bool, error) {
	if err := ow.view.Barrier(ctx); err != nil {
		return false, err
	}
	if err := ow.stopError(); err != nil {
		return false, err
	}
	held, found := ow.view.Claim()
	other := found && otherSource(held, ours.SourceCluster)
	if other {
		// The link is ours to look after, but its claim names the old source until an operator accepts the new one.
		ow.source.stopForOtherCluster(otherSourceText(ow.src.Name(), held, ours.SourceCluster))
		ours.SourceCluster = held.SourceCluster
	}
	if found && !held.Released {
		switch {
		case held.Owner == ow.opt.Owner:
			return true, nil
		case ow.opt.TakeOver && ow.opt.Source.IsArchive(): // a restore that is run again
		case ow.opt.TakeOver:
			ow.log.Warn("taking the link over without waiting for its owner's heartbeats to stop", "owner", held.Owner)
		default:
			if gone, err := ow.awaitOwnerGone(ctx, held); err != nil || !gone {
				return false, err
			}
			if err := ow.stopError(); err != nil { // by a failover, while we listened
				return false, err
			}
		}
	}
	return ow.claim(ctx, held, ours)
}

// claim writes the successor of a claim. Of several successors the first in the log is valid.
func (ow *ownership) claim(ctx context.Context, held, ours offsetsync.Claim) (bool, error) {
	ours.ID, ours.Prev, ours.At, ours.AcceptedTerm = uuid.NewString(), held.ID, ow.now(), held.AcceptedTerm
	if err := ow.store.PutClaim(ctx, ours); err != nil {
		return false, fmt.Errorf("claim link: %w", err)
	}
	if err := ow.view.Barrier(ctx); err != nil {
		return false, err
	}
	current, _ := ow.view.Claim()
	switch {
	case current.ID == ours.ID:
		ow.log.Info("claimed the link", "owner", ow.opt.Owner)
		return true, nil
	case current.Owner == ow.opt.Owner, ow.opt.Wait: // another node of this cluster was faster: look again
		return false, nil
	}
	return false, &OwnedError{Link: ow.opt.Link, Owner: current.Owner, Why: "another instance claimed it at the same moment"}
}

// awaitOwnerGone listens to the owner of another claim. It returns true once the owner has been silent for long enough on our own
// clock, false when the claim is not the newest any more or was released. While the owner lives it goes on with
// Options.Wait, else it returns an OwnedError.
func (ow *ownership) awaitOwnerGone(ctx context.Context, held offsetsync.Claim) (gone bool, err error) {
	ow.log.Info("another instance owns the link; checking whether it is alive", "owner", held.Owner, "seconds", heartbeatTimeout.Seconds())
	if ow.opt.Wait {
		ow.standby.Store(&Standby{Owner: held.Owner, Claimed: held.At, Since: ow.now()})
	}
	lastBeat, _ := ow.view.LastBeat()
	alive := false
	for since := ow.now(); ; {
		if ow.now().Sub(since) >= heartbeatTimeout {
			// Who does not hear may be deaf: what was said up to now counts.
			if err := ow.view.Barrier(ctx); err != nil {
				return false, err
			}
		}
		if c, _ := ow.view.Claim(); c.ID != held.ID || c.Released {
			return false, nil
		}
		beat, ok := ow.view.LastBeat()
		switch {
		case ok && !beat.Seen.Equal(lastBeat.Seen) && !ow.opt.Wait:
			return false, &OwnedError{Link: ow.opt.Link, Owner: beat.Owner, Why: "its owner is alive; stop that instance first, or stand by " +
				"until it is gone (run --wait), or take the link away from it (run --take-over)"}
		case ok && !beat.Seen.Equal(lastBeat.Seen):
			lastBeat, since = beat, ow.now()
			if !alive {
				alive = true
				ow.log.Info("the owner is alive; standing by until it is gone", "owner", held.Owner)
			}
		case ow.now().Sub(since) >= heartbeatTimeout:
			ow.log.Warn("the owner sends no heartbeats; taking the link over", "owner", held.Owner)
			return true, nil
		}
		ow.pause(ctx, statePollEvery)
		if ctx.Err() != nil {
			return false, ctx.Err()
		}
	}
}

// Standby says that this instance waits for a link that another one owns.
type Standby struct {
	Owner   string
	Claimed time.Time // when that owner took the link, by its own clock
	Since   time.Time // since when this instance stands by
}

// Standby returns whom this instance waits for, nil when it does not stand by.
func (m *Manager) Standby() *Standby { return m.owner.standby.Load() }

// guard ends the manager as soon as another claim or a stop appears.
func (ow *ownership) guard(ctx context.Context) {
	ow.onChange(ctx, func() {
		if err := ow.superseded(); err != nil {
			ow.fail(err)
		}
	})
}

// sendHeartbeats shows that the owner lives.
func (ow *ownership) sendHeartbeats(ctx context.Context) {
	tick := time.NewTicker(heartbeatEvery)
	defer tick.Stop()
	var failure grace.Failure
	for n := uint64(1); ; n++ {
		claim, _ := ow.view.Claim()
		b := offsetsync.Beat{Claim: claim.ID, Owner: ow.opt.Owner, Node: ow.opt.Process, Seq: n, At: ow.now()}
		err := ow.store.PutBeat(ctx, b)
		switch report, recovered := failure.Observe(ow.now(), err); {
		case ctx.Err() != nil:
			return
		case report:
			ow.log.Warn("write heartbeat", "error", err)
		case recovered:
			ow.log.Info("heartbeats are written again")
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// Superseded says that the link is not ours any more, as far as the state topic was read; nil while it is.
func (m *Manager) Superseded() error { return m.superseded() }

// superseded returns an error when the state topic says that somebody else owns the link, or that it was stopped.
func (lk *link) superseded() error {
	if err := lk.stopError(); err != nil {
		return err
	}
	if c, ok := lk.view.Claim(); ok && c.Owner != lk.opt.Owner {
		return &OwnedError{Link: lk.opt.Link, Owner: c.Owner, Why: "another instance took it over"}
	}
	return nil
}

// stopError returns an error when a stop of the link is in force.
func (lk *link) stopError() error {
	for _, s := range lk.view.Stops() {
		if !s.Lifted && len(s.Topics) == 0 {
			return &OwnedError{Link: lk.opt.Link, Owner: s.By, Why: fmt.Sprintf("it was stopped at %s (%s)", s.At.Format(time.RFC3339), s.Reason), Stop: &s}
		}
	}
	return nil
}

// checkOwner reads the state topic if a batch of one of the lanes was fenced, and stops them all if the link has another owner.
func (op *opener) checkOwner(ctx context.Context, es []*entry) []*entry {
	if !slices.ContainsFunc(es, func(e *entry) bool { return e.fenced }) {
		return es
	}
	if err := op.view.Barrier(ctx); err != nil {
		return op.retryOrStopAll(es, "read the state topic", err)
	}
	if err := op.superseded(); err != nil {
		for _, e := range es {
			e.lane.stop(model.ReasonSuperseded, err.Error())
		}
		op.fail(err)
		return nil
	}
	return es
}

// KeepClaim lets the claim stand when Run ends: the link is about to be started again by its present owner.
func (m *Manager) KeepClaim() { m.owner.keepClaim.Store(true) }

// releaseClaim marks the claim as given up, after everything ended cleanly, so that another instance need not wait.
func (ow *ownership) releaseClaim(ctx context.Context) {
	c, ok := ow.view.Claim()
	if !ok || c.Owner != ow.opt.Owner || ow.keepClaim.Load() {
		return
	}
	c.Released = true
	if err := ow.store.PutClaim(ctx, c); err != nil {
		ow.log.Warn("release the link", "error", err)
	}
}
