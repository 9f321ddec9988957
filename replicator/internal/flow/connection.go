package flow

import (
	"slices"
	"sync/atomic"
	"time"
)

// A connection carries one socket buffer per round trip, and a broker handles its requests one at a time. So lanes move from a
// saturated connection to extra connections, and back when those are idle. A lane moves only with nothing in flight.

const (
	// MaxExtra is how many extra connections a link may open to one source or target broker.
	MaxExtra = 15
	// At most splitInto-1 connections are opened at a time to relieve one, and only so many that each keeps splitRate bytes per
	// second if the bottleneck turns out to be their shared network. Below that rate, a large batch would run into the client's timeouts.
	splitInto = 4
	splitRate = 200 << 10
	// spreadEvery is the least time between two moves away from one connection.
	spreadEvery = 250 * time.Millisecond
	// An extra connection that carries less than idleBytes in idleAfter is closed. One connection can carry what MaxExtra
	// such connections did.
	idleAfter = 30 * time.Second
	idleBytes = 2 << 20
)

// Usage tracks the traffic and health of one connection. The zero value is ready to use.
type Usage struct {
	Bytes       atomic.Int64 // since periodStart
	periodStart atomic.Int64 // unix nanoseconds; 0 until the first call of Spent
	Rate        atomic.Int64 // bytes per second at the last call of Limited
	SlowAt      Moment       // when a response last showed that the connection is slow
	Worked      atomic.Bool  // a request got a response
	Failed      atomic.Bool  // a request got no response
	lastMove    atomic.Int64 // unix nanoseconds: when lanes were last moved away
}

// SlowShown is how long a connection counts as slow after a response showed it.
const SlowShown = 5 * time.Second

// SlowRate returns the connection's last rate, and whether the connection was slow within SlowShown.
func (u *Usage) SlowRate(now time.Time) (int64, bool) {
	return u.Rate.Load(), u.SlowAt.Within(now, SlowShown)
}

// Limited records that the connection limits its lanes to rate, and whether it is slow. It reports whether the caller may move
// lanes away now, which it allows once per spreadEvery.
func (u *Usage) Limited(rate int64, slow bool, now time.Time) bool {
	u.Rate.Store(rate)
	if slow {
		u.SlowAt.Set(now)
	}
	last := u.lastMove.Load()
	if now.Sub(time.Unix(0, last)) < spreadEvery {
		return false
	}
	return u.lastMove.CompareAndSwap(last, now.UnixNano())
}

// Spent reports whether an extra connection should be closed: it failed, or was nearly idle in the period that has just ended.
// One that never got a response may have hit the broker's connection limit, so Spent sets p.Refused, which blocks new
// connections for a while. With stress, which tests set, an extra connection is closed after a second.
func (u *Usage) Spent(p *Path, now time.Time, stress bool) bool {
	if u.Failed.Load() {
		if !u.Worked.Load() {
			p.Refused.Set(now)
		}
		return true
	}
	length := idleAfter
	if stress {
		length = time.Second
	}
	began := u.periodStart.Load()
	if began != 0 && now.Sub(time.Unix(0, began)) < length {
		return false
	}
	u.periodStart.Store(now.UnixNano())
	if began == 0 {
		return false
	}
	carried := u.Bytes.Swap(0)
	return carried < idleBytes || stress
}

// Move assigns a lane to a connection. To is an index among the broker's extra connections.
type Move[L any] struct {
	Lane L
	To   int
}

// PlanSpread balances lanes between a saturated connection and the broker's extra ones. from and others are their current
// lanes. An index beyond others means a new connection; at most canOpen of those are used.
//
// Busy lanes move, so that quiet ones stay together and do not queue after them. If quiet lanes alone saturate the connection,
// those with any backlog move.
func PlanSpread[L any](from []L, others [][]L, backlog func(L) int64, canOpen int) (moves []Move[L]) {
	threshold := int64(BacklogBytes)
	movable, load := loadOf(from, backlog, threshold)
	if len(movable) == 0 {
		threshold = 1
		movable, load = loadOf(from, backlog, threshold)
	}
	loads := make([]int, len(others)+canOpen)
	for i, lanes := range others {
		_, loads[i] = loadOf(lanes, backlog, threshold)
	}
	for _, l := range movable {
		if len(loads) == 0 || load-slices.Min(loads) < 2 {
			break
		}
		to := slices.Index(loads, slices.Min(loads))
		moves = append(moves, Move[L]{l, to})
		loads[to]++
		load--
	}
	return moves
}

// loadOf returns the lanes with a backlog of at least threshold bytes, and a connection's load: one for each of them, and one for
// all others together.
func loadOf[L any](lanes []L, backlog func(L) int64, threshold int64) (backlogged []L, load int) {
	for _, l := range lanes {
		if backlog(l) >= threshold {
			backlogged = append(backlogged, l)
		}
	}
	if len(backlogged) < len(lanes) {
		return backlogged, len(backlogged) + 1
	}
	return backlogged, len(backlogged)
}

// CanOpen returns how many connections may be added to relieve one that carries rate bytes per second. extra is the number of
// extra connections that the broker already has.
func (p *Path) CanOpen(extra int, rate int64, now time.Time, stress bool) int {
	if p.Refused.Within(now, idleAfter) {
		return 0
	}
	if stress {
		rate = splitInto * splitRate
	}
	return max(0, min(MaxExtra-extra, splitInto-1, int(rate/splitRate)-1))
}
