package replicator

import (
	"context"
	"sync/atomic"
	"time"

	"lockstep/replicator/internal/flow"
)

// loadState is the size of a lane's backlog.
type loadState struct {
	link *flow.Load // the sums over all lanes

	buffered       int64       // bytes of the lane's chunks and unacknowledged batches
	bytesPerOffset int64       // bytes per source offset in the last fetch response
	busy           atomic.Bool // the lane is counted in flow.Load.Busy; may be read without the lane's lock
	wasFull        bool        // the fetcher omitted the lane for lack of room, and is woken when there is some
	// fallingBehind says that the lag grew while the lane was busy, which makes it merge more. It stays set until the backlog is
	// gone; otherwise merging would end as soon as it helped.
	fallingBehind      bool
	fallingBehindRate  int64 // the lowest copy rate, in bytes per second, that did not keep the lag from growing
	lagMark            int64 // the lag in offsets at markedAt
	bytesMark          int64 // the bytes copied at markedAt
	markedAt           time.Time
	recordsAtLastCheck int64 // records copied at the last call of watchLoad
}

// initialBytesPerOffset is the estimate before the first fetch response.
const initialBytesPerOffset = 1 << 10

// addLocked changes the bytes that the lane buffers, and wakes its fetcher, if it has one, when it has room again.
func (s *loadState) addLocked(change int64, via *fetcher) {
	s.buffered += change
	s.link.Held.Add(change)
	if s.wasFull && !s.fullLocked() && via != nil {
		s.wasFull = false
		via.signal()
	}
}

func (l *lane) backlog() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.backlogLocked()
}

// backlogLocked estimates the bytes that wait to be copied, in the lane and on the source.
func (l *lane) backlogLocked() int64 {
	if !l.phase.open() {
		return 0
	}
	return l.load.buffered + l.unfetchedLocked()
}

func (l *lane) unfetched() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.unfetchedLocked()
}

// unfetchedLocked estimates the bytes that wait on the source.
func (l *lane) unfetchedLocked() int64 {
	if l.stopAt.ended() {
		return 0
	}
	return min(max(0, l.source.readableLocked()-l.fetch.next), 1<<32) * l.load.bytesPerOffset
}

// updateBusyLocked counts the lane in flow.Load.Busy while it has a backlog.
func (l *lane) updateBusyLocked() {
	l.load.setBusyLocked(l.backlogLocked() >= flow.BacklogBytes)
}

func (s *loadState) setBusyLocked(busy bool) {
	if busy == s.busy.Load() {
		return
	}
	s.busy.Store(busy)
	if busy {
		s.link.Busy.Add(1)
		return
	}
	s.link.Busy.Add(-1)
	s.fallingBehind = false
	s.markedAt = time.Time{}
}

// lagTrendWindow is the time over which a lane's lag is compared.
const lagTrendWindow = 5 * time.Second

// watchLoad notes which lanes fall behind, and how many bytes stalled lanes buffer. It is called every watchEvery.
func (m *Manager) watchLoad(context.Context) {
	now, stalled := m.now(), int64(0)
	m.cpu.Sample(now)
	if m.load.Busy.Load() > 0 || m.load.Held.Load() >= flow.BacklogBytes {
		for _, l := range m.all() {
			stalled += l.watchLoad(now)
		}
	}
	m.load.Stalled.Store(stalled)
}

// watchLoad returns the bytes that the lane holds if it has copied nothing since the last call, else 0.
func (l *lane) watchLoad(now time.Time) (stalled int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.updateBusyLocked()
	if l.load.busy.Load() && now.Sub(l.load.markedAt) >= lagTrendWindow {
		lag := l.source.readableLocked() - l.landing.cursor.Src
		if !l.load.markedAt.IsZero() && lag > l.load.lagMark && len(l.send.inflight) >= l.send.windowLocked(l.m.senders) {
			rate := int64(float64(l.landing.copied.bytes-l.load.bytesMark) / now.Sub(l.load.markedAt).Seconds())
			if !l.load.fallingBehind || rate < l.load.fallingBehindRate {
				l.load.fallingBehind = true
				l.load.fallingBehindRate = rate
			}
		}
		l.load.lagMark = lag
		l.load.bytesMark = l.landing.copied.bytes
		l.load.markedAt = now
	}
	if l.landing.copied.records == l.load.recordsAtLastCheck {
		stalled = l.load.buffered
	}
	l.load.recordsAtLastCheck = l.landing.copied.records
	return stalled
}

// fullLocked reports whether the lane holds so many bytes that it is omitted from fetches.
func (s *loadState) fullLocked() bool { return s.link.Full(s.buffered) }
