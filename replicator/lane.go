package replicator

import (
	"math"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/internal/flow"
)

// lane is the replication of one partition in this process. It has no goroutine and does no I/O: the manager's workers call it.
//
// Its state is divided into parts, which share one lock. A method that needs one part belongs to that part's type, and those
// of lane join parts. A method whose name ends in Locked needs that lock held, except for a few methods of link, fetchers and
// senders, which need the lock of their own maps.
type lane struct {
	topicState

	m           *Manager
	slot        atomic.Int32  // the route.slot of its connection to the target leader; all lanes start on 0
	lastRequest atomic.Uint64 // the number of the last produce request that took one of its batches
	restamps    atomic.Bool   // the target replaces the records' timestamps; see checkAppendTime
	padding     atomic.Bool   // a task pads the mirror

	mu  sync.Mutex // guards everything below, in all parts, and topicState as it says; never held across I/O
	gen uint32     // incremented when buffered batches are dropped; chunks of an older generation are discarded

	lifecycle
	fault   faultState
	control controlState
	opening openingState
	dense   denseState
	shift   shiftState
	fetch   fetchState
	source  sourceState
	prepare prepareState
	load    loadState
	send    sendState
	holes   holeState
	plan    planState
	landing landingState
	target  targetState
	names   nameState
	recheck recheckState
	rules   *ruleState // nil if the lane never had rules
	stopAt  *stopState // nil without stop_at
}

func newLane(m *Manager, a Assignment, now time.Time) *lane {
	l := new(lane)
	*l = lane{
		topicState: topicState{id: a.Lane, limits: a.Limits, newTopic: a.Born},
		m:          m,

		lifecycle: lifecycle{mu: &l.mu, state: model.StateWaiting, since: now},
		fault:     faultState{mu: &l.mu},
		control:   controlState{mu: &l.mu, offered: a.Identity, assigned: a.Epoch},
		opening:   openingState{mu: &l.mu, marker: -1},
		shift:     shiftState{mu: &l.mu},
		fetch:     fetchState{mu: &l.mu, maxBytes: flow.LaneFetch, idleAt: -1, replica: replicaState{broker: -1}},
		source:    sourceState{mu: &l.mu, readUncommitted: m.opt.ReadUncommitted, start: -1, stable: -1, end: -1},
		prepare:   prepareState{mu: &l.mu},
		load:      loadState{link: &m.load, bytesPerOffset: initialBytesPerOffset},
		send:      sendState{mu: &l.mu, cut: cutState{cuts: m.opt.Cuts, budget: m.budget, topics: &l.topicState}},
		landing:   landingState{mu: &l.mu},
		target:    targetState{mu: &l.mu, end: -1},
	}
	l.setTopicsLocked(a.Identity)
	return l
}

// dropBuffersLocked discards what was fetched and not sent; the lane will fetch it again. Nothing may be in flight.
func (l *lane) dropBuffersLocked() {
	l.gen++
	l.prepare.dropLocked()
	l.releaseHeldLocked(math.MaxInt64)
	l.send.dropLocked()
	l.plan.pending = nil
	l.load.addLocked(-l.load.buffered, l.fetch.via)
	l.fetch.idleAt = -1
	l.updateBusyLocked()
}

// resetLocked moves the lane to the origin of a stored opening.
func (l *lane) resetLocked(o offsetsync.Opening) {
	l.dropBuffersLocked()
	l.control.match = nil
	if o.Continued && o.Origin.Count > l.landing.cursor.Count { // another writer was faster, which explains the errors
		l.send.sequenceErrors = 0
	}
	l.opening.resetLocked(o)
	l.dense.resetLocked(o, l.m.now())
	l.shift.resetLocked()
	l.fetch.resetLocked(o.Origin, l.m.now())
	l.prepare.resetLocked(o.Origin, o.Epochs)
	l.plan.resetLocked(len(o.Epochs))
	l.send.resetLocked(o.Origin)
	l.landing.resetLocked(o.Origin)
	l.holes.resetLocked(o)
	l.m.slicer.beginStopLocked(l)
}
