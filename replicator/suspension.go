package replicator

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/internal/base/pause"
	"lockstep/internal/model"
)

const (
	// aliveEvery is how often the process records that it runs. After a gap of suspendedAfter it may have lost the link.
	aliveEvery     = time.Second
	suspendedAfter = 5 * time.Second
	// ownershipCheckTimeout bounds one attempt to read the state topic after a suspension.
	ownershipCheckTimeout = 3 * time.Second
)

// suspendGuard detects that this process was suspended, and blocks sending until the link's ownership has been checked. It
// watches two clocks. The monotonic clock stops while a virtual machine is suspended. The wall clock does not, but may be set
// by hand, which costs one needless check.
//
// It is a best effort: a process may be suspended between reading a clock and sending. Only the seal guarantees that a stale
// owner writes nothing.
type suspendGuard struct {
	clocks     func() (mono, wall time.Duration)
	mono, wall atomic.Int64 // when the process was last seen running
	blocked    atomic.Bool  // ownership must be checked before anything is sent

	mu          sync.Mutex // orders tick and unblock
	suspensions int        // how often the process was suspended
}

func newSuspendGuard() *suspendGuard {
	base := time.Now()
	p := &suspendGuard{clocks: func() (mono, wall time.Duration) {
		return time.Since(base), time.Duration(time.Now().UnixNano())
	}}
	p.markAlive()
	return p
}

// markAlive records that the process runs now.
func (p *suspendGuard) markAlive() {
	mono, wall := p.clocks()
	p.mono.Store(int64(mono))
	p.wall.Store(int64(wall))
}

// sinceAlive is how long the process has not been seen running, by the clock that shows more.
func (p *suspendGuard) sinceAlive() time.Duration {
	mono, wall := p.clocks()
	return max(mono-time.Duration(p.mono.Load()), (wall - time.Duration(p.wall.Load())).Abs())
}

// awake reports whether sending is allowed.
func (p *suspendGuard) awake() bool { return !p.blocked.Load() && p.sinceAlive() <= suspendedAfter }

// tick records that the process runs. It returns how long it was suspended, or 0, and whether this call blocked sending.
func (p *suspendGuard) tick() (slept time.Duration, closing bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if was := p.sinceAlive(); was > suspendedAfter {
		slept = was
		closing = !p.blocked.Swap(true) // block before markAlive resets the clocks
		p.suspensions++
	}
	p.markAlive()
	return slept, closing
}

// unblock allows sending again, unless the process was suspended again since count returned n.
func (p *suspendGuard) unblock(n int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.suspensions == n {
		p.blocked.Store(false)
	}
	return p.suspensions == n
}

func (p *suspendGuard) count() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.suspensions
}

// await returns once sending is allowed, or false when ctx has ended. A nil guard, as before Run, always allows it.
func (p *suspendGuard) await(ctx context.Context) bool {
	for p != nil && !p.awake() {
		if !pause.For(ctx, statePollEvery) {
			return false
		}
	}
	return true
}

// watchSuspension ticks the guard. After a suspension it closes the connections to the target, whose requests may have been
// queued before it, and checks in the state topic that this instance still owns the link.
func (ow *ownership) watchSuspension(ctx context.Context) {
	var checking sync.WaitGroup
	defer checking.Wait()
	every(ctx, aliveEvery, func(ctx context.Context) {
		d, closing := ow.suspension.tick()
		if d == 0 {
			return
		}
		ow.log.Warn("this process did not run for a while; nothing is sent until ownership is checked", "seconds", d.Seconds())
		ow.senders.disconnectAll()
		if closing {
			checking.Go(func() { ow.checkOwnership(ctx, d) })
		}
	})
}

// checkOwnership retries until it has read the state topic, and then lets senders resume or stops the manager.
func (ow *ownership) checkOwnership(ctx context.Context, d time.Duration) {
	b := newBackoff()
	for ctx.Err() == nil {
		n := ow.suspension.count()
		err := ow.reread(ctx)
		switch {
		case err == nil && ow.superseded() != nil:
			ow.fail(ow.superseded())
			return
		case err == nil && ow.suspension.unblock(n):
			ow.log.Info("the link is still ours")
			return
		case err != nil:
			ow.waitForState(fmt.Sprintf("ownership cannot be checked after a suspension of %s: %v", d.Round(time.Second), err))
		}
		b.Wait(ctx)
	}
}

func (ow *ownership) reread(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, ownershipCheckTimeout)
	defer cancel()
	return ow.view.Barrier(ctx)
}

// waitForState shows lanes that have something to send as held back by the state topic.
func (ow *ownership) waitForState(why string) {
	for _, l := range ow.all() {
		if l.sendable() {
			l.noteFault(model.ReasonStateTopic, why)
		}
	}
}
