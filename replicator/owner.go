package replicator

import (
	"cmp"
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
	// heartbeatEvery is how often the owner writes a heartbeat. Another instance takes the link over once it has seen none for
	// heartbeatTimeout, by its own clock.
	heartbeatEvery   = 3 * time.Second
	heartbeatTimeout = 30 * time.Second
	statePollEvery   = 100 * time.Millisecond
	mayClaimEvery    = 250 * time.Millisecond
)

// OwnedError says that the link may not be run here, and why.
type OwnedError struct {
	Link, Owner string
	Why         string
	Stop        *offsetsync.Stop // the failover's stop that ended the link; nil if another instance owns it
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

	owned     chan struct{}           // closed once the link is claimed
	standby   atomic.Pointer[Standby] // nil unless this instance waits for another owner to go
	keepClaim atomic.Bool             // the claim outlives Run
}

// Owned is closed once this process owns the link: nothing may be changed on the target before.
func (m *Manager) Owned() <-chan struct{} { return m.owner.owned }

// own makes this instance the link's owner, or returns an OwnedError. While another owner sends heartbeats, it writes nothing
// and requests no producer id, unless Options.TakeOver is set. With Options.Wait it stands by until that owner is gone.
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
			ow.checkSource(ctx)
			close(ow.owned)
			return nil
		}
	}
}

// checkSource stops the link if its source is not the claim's. It reads the cluster's id again, since the wait for the claim may
// have taken months. A source that does not respond is checked later, as under any running link.
func (ow *ownership) checkSource(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, restoreCheckTimeout)
	defer cancel()
	_ = ow.source.compareID(ctx)
	if ow.source.replacement() != nil {
		ow.source.showStoppedLanes()
	}
}

// tryOwn claims the link if its owner is gone. It returns false if the claim must be read again.
func (ow *ownership) tryOwn(ctx context.Context, ours offsetsync.Claim) (bool, error) {
	if err := ow.view.Barrier(ctx); err != nil {
		return false, err
	}
	if err := ow.stopError(); err != nil {
		return false, err
	}
	held, found := ow.view.Claim()
	if found && !held.Released {
		switch {
		case held.Owner == ow.opt.Owner:
			return true, nil
		case !ow.opt.TakeOver:
			if gone, err := ow.awaitOwnerGone(ctx, held); err != nil || !gone {
				return false, err
			}
			return ow.claim(ctx, held, ours)
		case ow.mayClaim() && !ow.opt.Source.IsArchive(): // with an archive, it is a restore that is run again
			ow.log.Warn("taking the link over without waiting for its owner's heartbeats to stop", "owner", held.Owner)
		}
	}
	if !ow.mayClaim() {
		ow.standby.Store(nil)
		ow.pause(ctx, mayClaimEvery)
		return false, ctx.Err()
	}
	return ow.claim(ctx, held, ours)
}

func (ow *ownership) mayClaim() bool { return ow.opt.MayClaim == nil || ow.opt.MayClaim() }

// claim writes the successor of a claim. Of several successors the first in the log is valid.
func (ow *ownership) claim(ctx context.Context, held, ours offsetsync.Claim) (bool, error) {
	ours.ID = uuid.NewString()
	ours.Prev = held.ID
	ours.At = ow.now()
	ours.AcceptedTerm = held.AcceptedTerm
	ours.SourceCluster = cmp.Or(held.SourceCluster, ours.SourceCluster) // until an operator accepts another source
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
	case current.Owner == ow.opt.Owner, ow.opt.Wait: // another node or instance was faster: read its claim
		return false, nil
	}
	return false, &OwnedError{Link: ow.opt.Link, Owner: current.Owner, Why: "another instance claimed it at the same moment"}
}

// awaitOwnerGone watches the heartbeats of a claim's owner. It returns true after heartbeatTimeout without one, and false if
// the claim is replaced or released, or the link is stopped. On a heartbeat it returns an OwnedError, or keeps waiting with Options.Wait.
func (ow *ownership) awaitOwnerGone(ctx context.Context, held offsetsync.Claim) (gone bool, err error) {
	ow.log.Info("another instance owns the link; checking whether it is alive", "owner", held.Owner, "seconds", heartbeatTimeout.Seconds())
	if ow.opt.Wait {
		ow.standby.Store(&Standby{Owner: held.Owner, Claimed: held.At, Since: ow.now()})
	}
	lastBeat, _ := ow.view.LastBeat()
	alive := false
	for since := ow.now(); ; {
		expired := ow.now().Sub(since) >= heartbeatTimeout && ow.mayClaim()
		if expired {
			// This process may lag in reading the state topic, so read it to its end before deciding.
			if err := ow.view.Barrier(ctx); err != nil {
				return false, err
			}
		}
		if c, _ := ow.view.Claim(); c.ID != held.ID || c.Released || ow.stopError() != nil {
			return false, nil
		}
		beat, ok := ow.view.LastBeat()
		switch {
		case ok && !beat.Seen.Equal(lastBeat.Seen) && !ow.opt.Wait:
			return false, &OwnedError{Link: ow.opt.Link, Owner: beat.Owner, Why: "its owner is alive (last seen at " + beat.At.UTC().Format(time.RFC3339) +
				"); stop that instance first, or stand by until it is gone (run --wait), or take the link away from it (run --take-over)"}
		case ok && !beat.Seen.Equal(lastBeat.Seen):
			lastBeat = beat
			since = ow.now()
			if !alive {
				alive = true
				ow.log.Info("the owner is alive; standing by until it is gone", "owner", held.Owner)
			}
		case expired:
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

// Standby returns the owner that this instance waits for, or nil.
func (m *Manager) Standby() *Standby { return m.owner.standby.Load() }

// guard ends the manager as soon as another claim or a stop appears.
func (ow *ownership) guard(ctx context.Context) {
	ow.onChange(ctx, func() {
		if err := ow.superseded(); err != nil {
			ow.fail(err)
		}
	})
}

// sendHeartbeats writes a heartbeat to the state topic every heartbeatEvery, until ctx ends.
func (ow *ownership) sendHeartbeats(ctx context.Context) {
	tick := time.NewTicker(heartbeatEvery)
	defer tick.Stop()
	var failure grace.Failure
	for n := uint64(1); ; n++ {
		claim, _ := ow.view.Claim()
		b := offsetsync.Beat{Claim: claim.ID, Owner: ow.opt.Owner, Node: ow.opt.Process, Seq: n, At: ow.now()}
		b.Idle = ow.opt.Idle != nil && ow.opt.Idle()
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

// Superseded returns an OwnedError if another instance owns the link or a failover has stopped it, as far as the state topic was read.
func (m *Manager) Superseded() error { return m.superseded() }

func (lk *link) superseded() error {
	if err := lk.stopError(); err != nil {
		return err
	}
	if c, ok := lk.view.Claim(); ok && c.Owner != lk.opt.Owner {
		return &OwnedError{Link: lk.opt.Link, Owner: c.Owner, Why: "another instance took it over"}
	}
	return nil
}

// stopError returns an OwnedError if a stop of the whole link is active.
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

// KeepClaim keeps the link claimed when Run ends, because the same owner is about to restart it.
func (m *Manager) KeepClaim() { m.owner.keepClaim.Store(true) }

// releaseClaim gives the link up after a clean shutdown, so that another instance need not wait for the heartbeat timeout.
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
