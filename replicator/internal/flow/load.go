// Package flow sizes a link's fetches, buffers and produce requests from round trips, rates and the memory budget. It holds
// only measurements and limits, knows no lanes, and does no I/O apart from [Path.Measure]. Start with load.go; "Flow control"
// in replicator/DESIGN.md lists the rules.
//
// A cluster is near if its round trip is negligible. A lane is busy if its backlog is at least [BacklogBytes], and otherwise
// quiet. A connection is slow if its requests take longer than the round trip explains.
package flow

import (
	"sync/atomic"
	"time"
)

const (
	// LineRate is the rate, in bytes per second, for which a link's buffers, fetches and merges are sized.
	LineRate = 160 << 20
	// nearWindow and nearBuffer are the bytes that a link and one lane may buffer when both clusters are near.
	nearWindow = 24 << 20
	nearBuffer = 6 << 20
	// LaneFetch is the fetch size per lane when the source is near. A larger one is not faster there, and costs memory.
	LaneFetch = 512 << 10
	// BacklogBytes is how much must wait in a lane, fetched or still on the source, for it to count as busy.
	BacklogBytes = 256 << 10
)

// Load tracks the bytes that a link's lanes buffer, and computes their limits. Its methods are safe for concurrent use.
type Load struct {
	Budget         interface{ Limit() int64 } // of the process, in bytes
	Source, Target Path
	Busy           atomic.Int64 // lanes with a backlog
	Held, Stalled  atomic.Int64 // bytes buffered by all lanes, and by the lanes that make no progress
}

// Window returns how many bytes the link's lanes should buffer together to reach LineRate, within the memory budget. A batch
// is buffered for up to two round trips to the source (it is fetched while the previous one is sent) and three to the target
// (storing the plan, waiting for the send window, producing).
func (l *Load) Window() int64 {
	return min(nearWindow+l.inTransit(), l.Budget.Limit()*2/3)
}

func (l *Load) inTransit() int64 {
	return bytesIn(2*l.Source.RoundTrip() + 3*l.Target.RoundTrip())
}

// bytesIn returns the bytes that are transferred in d at LineRate.
func bytesIn(d time.Duration) int64 { return int64(LineRate * d.Seconds()) }

// LaneShare is a busy lane's part of the link's window. Quiet lanes take nothing from it.
func (l *Load) LaneShare() int64 {
	return min(nearBuffer+l.inTransit(), l.Window()/max(1, l.Busy.Load()))
}

// FetchSize returns the fetch size per lane. A partition has one fetch in flight, so this bounds its bytes per round trip.
func (l *Load) FetchSize() int64 {
	return max(BacklogBytes, min(LaneFetch+bytesIn(l.Source.RoundTrip()), l.LaneShare()/2))
}

// Room returns how many more bytes the link may fetch, up to one and a half windows; it can be negative. This bound is needed
// because [Load.Full] lets every lane buffer BacklogBytes regardless of its share, which adds up over thousands of busy lanes.
// Stalled lanes do not count: a broker that is down must not stop the lanes of other brokers.
func (l *Load) Room() int64 {
	return l.Window()*3/2 - max(0, l.Held.Load()-l.Stalled.Load())
}

// Full reports whether a lane that buffers held bytes has no room for another fetch.
func (l *Load) Full(held int64) bool {
	return held >= BacklogBytes && held+l.FetchSize() > l.LaneShare()
}

// ShortOfMemory reports whether the budget is too small for the round trips.
func (l *Load) ShortOfMemory() bool { return l.Window() < nearWindow+l.inTransit() }
