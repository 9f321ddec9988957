package flow

import "time"

// A broker reads every partition of a fetch session for each poll. Under light traffic, both clusters and Lockstep pay much
// more per partition with records than per byte. So a fetcher that has caught up pauses, to let records accumulate. A share is
// the data of one partition in a response.
const (
	// pausePerLane, times the lanes in a session, is the least time from a poll that returns records to the next: 20 ms for 256.
	pausePerLane = 80 * time.Microsecond
	// pausePerShare, times the small shares of a scattered response, is the pause after that response. From 1,000 batches a
	// second, the pause therefore grows until every active lane has a share.
	pausePerShare = time.Millisecond
	// maxPause bounds that pause. Records wait half of it on average.
	maxPause = 80 * time.Millisecond
	// SmallShare is the size below which a partition's share of a response is small.
	SmallShare = 32 << 10
	// scatteredFrom is how many small shares make a response scattered.
	scatteredFrom = 8
)

// Poll summarizes a fetch request and its response.
type Poll struct {
	Lanes   int           // in the session
	Limit   int64         // of the response's size
	Took    time.Duration // until the response
	Size    int64         // of all shares
	Small   int           // the number of small shares
	InSmall int64         // their total size
	Backlog bool          // a lane in the response has a backlog on the source
}

// Add counts a partition's share of the response.
func (p *Poll) Add(size int) {
	p.Size += int64(size)
	if 0 < size && size < SmallShare {
		p.Small++
		p.InSmall += int64(size)
	}
}

// Scattered reports whether the response brought a few records each for many lanes, as steady traffic does.
func (p *Poll) Scattered() bool { return p.Small >= scatteredFrom && !p.Backlog }

// UntilNext returns how long the fetcher waits, given the time since it sent the request. Records collect during a round trip too.
// A shorter wait than a millisecond would cost more than it saves.
func (p *Poll) UntilNext(sinceSent, roundTrip time.Duration) time.Duration {
	if p.Size == 0 || p.Backlog {
		return 0
	}
	next := time.Duration(p.Lanes) * pausePerLane
	full := p.Size+SmallShare > p.Limit // more may be waiting
	heavy := p.Size > 2*p.InSmall       // a pause would give some lanes a backlog
	if p.Scattered() && !full && !heavy {
		next = max(next, p.Took-roundTrip+min(time.Duration(p.Small)*pausePerShare, maxPause))
	}
	return max(0, next-sinceSent).Truncate(time.Millisecond)
}
