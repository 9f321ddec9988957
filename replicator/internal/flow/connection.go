package flow

import (
	"slices"
	"sync/atomic"
	"time"
)

// One connection carries one socket buffer per round trip, and a broker works on one of its requests at a time. So lanes move from
// a connection that limits them to extra ones, and back when those are idle. A lane moves only with nothing in flight.

const (
	// MaxExtra is how many extra connections a link opens to one broker, on each side.
	MaxExtra = 15
	// A connection is split into four at most, and only so far that each part keeps splitRate bytes per second if the limit
	// turns out to be the network that they share. Below that rate a large batch would run into the client's timeouts.
	splitInto = 4
	splitRate = 200 << 10
	// spreadEvery is the least time between two moves away from one connection.
	spreadEvery = 250 * time.Millisecond
	// An extra connection that carries less than idleBytes in idleAfter is closed. One connection can carry what MaxExtra
	// such connections did.
	idleAfter = 30 * time.Second
	idleBytes = 2 << 20
)

// Usage is what one connection carried. The zero value is ready to use.
type Usage struct {
	Bytes       atomic.Int64 // since period
	periodStart atomic.Int64 // unix nanoseconds; 0 until it is first looked at
	Rate        atomic.Int64 // bytes per second when it was last slow
	SlowAt      Moment
	Worked      atomic.Bool  // it has had a response
	Failed      atomic.Bool  // a request got none
	lastMove    atomic.Int64 // unix nanoseconds: when lanes were last moved away
}

// SlowShown is how long a connection counts as slow after a response showed it.
const SlowShown = 5 * time.Second

// SlowRate returns the rate of a connection that was slow a moment ago.
func (u *Usage) SlowRate(now time.Time) (int64, bool) {
	return u.Rate.Load(), u.SlowAt.Within(now, SlowShown)
}

// Limited records that the connection limits its lanes to a rate, and whether it is slow. It reports whether lanes may be moved away
// now, and if so notes that they are.
func (u *Usage) Limited(rate int64, slow bool, now time.Time) bool {
	if u.Rate.Store(rate); slow {
		u.SlowAt.Set(now)
	}
	last := u.lastMove.Load()
	return now.Sub(time.Unix(0, last)) >= spreadEvery && u.lastMove.CompareAndSwap(last, now.UnixNano())
}

// Spent reports whether an extra connection is to be closed: it failed, or a period has just ended in which it carried next to
// nothing. One that never worked may have met the broker's limit of connections, so no others are opened for a while.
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
	return began != 0 && (u.Bytes.Swap(0) < idleBytes || stress)
}

// Move says that a lane goes to a connection, by its index among the broker's extra ones.
type Move[L any] struct {
	Lane L
	To   int
}

// PlanSpread evens out the load between a connection that limits its lanes and the broker's extra ones. An index beyond others
// means a new connection; the plan has at most canOpen of those.
//
// Busy lanes move, so that quiet ones stay together and do not wait behind them. Where the quiet ones are so many that they fill
// the connection alone, those move that have records waiting.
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

// CanOpen is how many connections may be opened for the lanes of one that is slow at a rate.
func (p *Path) CanOpen(extra int, rate int64, now time.Time, stress bool) int {
	if p.Refused.Within(now, idleAfter) {
		return 0
	}
	if stress {
		rate = splitInto * splitRate
	}
	return max(0, min(MaxExtra-extra, splitInto-1, int(rate/splitRate)-1))
}
