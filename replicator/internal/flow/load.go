// Package flow sizes what a link fetches, holds and sends, from round trips, rates and the memory budget. It knows no lanes, and
// does no I/O apart from [Path.Measure]. "Flow control" in replicator/DESIGN.md lists the rules.
package flow

import (
	"sync/atomic"
	"time"
)

const (
	// LineRate is the rate, in bytes per second, for which a link's buffers, fetches and merges are sized.
	LineRate = 160 << 20
	// nearWindow and nearBuffer are what a link and one lane hold when both clusters are near.
	nearWindow = 24 << 20
	nearBuffer = 6 << 20
	// LaneFetch is what one fetch asks for a lane when the source is near. Larger is not faster there, and costs memory.
	LaneFetch = 512 << 10
	// BacklogBytes is how much must wait in a lane, fetched or still on the source, for it to count as busy.
	BacklogBytes = 256 << 10
)

// Load is what a link's lanes hold, and what they may hold. Its methods may be called from any goroutine.
type Load struct {
	Budget         interface{ Limit() int64 } // of the process, in bytes
	Source, Target Path
	Busy           atomic.Int64 // lanes with a backlog
	Held, Stalled  atomic.Int64 // bytes that all lanes hold, and those of them that copy nothing
}

// Window is how many bytes the link's lanes should hold together: what LineRate needs over the round trips. A batch is held
// for up to two to the source (its own fetch is under way while the one before is sent) and three to the target (plan, wait for the
// window, produce).
func (l *Load) Window() int64 {
	return min(nearWindow+l.inTransit(), l.Budget.Limit()*2/3)
}

func (l *Load) inTransit() int64 {
	return bytesIn(2*l.Source.RoundTrip() + 3*l.Target.RoundTrip())
}

// bytesIn is what LineRate moves in d.
func bytesIn(d time.Duration) int64 { return int64(LineRate * d.Seconds()) }

// LaneShare is a busy lane's part of the link's window. Quiet lanes take nothing from it.
func (l *Load) LaneShare() int64 {
	return min(nearBuffer+l.inTransit(), l.Window()/max(1, l.Busy.Load()))
}

// FetchSize is the most that one fetch asks for a lane. A partition has one fetch in flight, so this is what it moves per round trip.
func (l *Load) FetchSize() int64 {
	return max(BacklogBytes, min(LaneFetch+bytesIn(l.Source.RoundTrip()), l.LaneShare()/2))
}

// Room is how much more the link may fetch. Every lane may hold a little whatever its share, and with thousands of busy lanes that
// would add up. What stalled lanes hold does not count: one broker that is down must not stop the lanes of the others.
func (l *Load) Room() int64 {
	return l.Window()*3/2 - max(0, l.Held.Load()-l.Stalled.Load())
}

// Full reports whether a lane that holds so many bytes has no room for another fetch.
func (l *Load) Full(held int64) bool {
	return held >= BacklogBytes && held+l.FetchSize() > l.LaneShare()
}

// ShortOfMemory reports whether the budget is too small for the round trips.
func (l *Load) ShortOfMemory() bool { return l.Window() < nearWindow+l.inTransit() }
