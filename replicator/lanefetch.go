package replicator

import (
	"sync"
	"time"

	"lockstep/internal/model"
)

// fetchState is what the lane fetches next, and from which broker.
type fetchState struct {
	mu *sync.Mutex // lane.mu

	via            *fetcher // nil: the lane is at no fetcher
	replica        replicaState
	next           int64 // source offset to fetch
	epoch          int32 // leader epoch of the batch before next; -1: unknown
	maxBytes       int32
	idleAt         int64     // the offset at which a whole poll returned nothing; -1: none
	checkingOffset bool      // next was reported as out of range or diverged, and that is being checked
	truncated      bool      // the source's log may no longer hold the fetched records: the lane sends no more, and is reopened
	errors         int       // fetch errors in a row
	corrupt        int       // how many of them were CORRUPT_MESSAGE
	respondedAt    time.Time // when a fetch response last included the lane
	behindSince    time.Time // since when the lane is known to be behind without such a response
	pauseUntil     time.Time // the lane is omitted from fetches until then
	pauseShort     bool      // that pause is so short that the fetcher should not start a long poll
}

// resetLocked starts fetching at the origin of an opening.
func (s *fetchState) resetLocked(at model.Cursor, now time.Time) {
	s.next = at.Src
	s.epoch = at.SrcEpoch
	s.respondedAt = now
	s.checkingOffset = false
	s.truncated = false
}

// noteEmptyPoll records that a poll at off returned nothing: the offsets from off to the readable end may hold no records.
func (s *fetchState) noteEmptyPoll(off int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next == off {
		s.idleAt = off
	}
}

// backOff omits the lane from fetches, twice as long with each error in a row.
func (s *fetchState) backOff(first time.Duration, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	d := min(first<<min(s.errors, 10), maxFetchPause)
	s.errors++
	s.pauseUntil = now.Add(d)
	s.pauseShort = d < pauseForFault && s.errors <= shortPauses
}

func (s *fetchState) fetcher() *fetcher {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.via
}

// movedFrom reports whether the lane has moved to another fetcher than f.
func (s *fetchState) movedFrom(f *fetcher) bool {
	current := s.fetcher()
	return current != nil && current != f
}

func (s *fetchState) setFetcher(f *fetcher) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.via = f
}

// pauseLocked omits the lane from fetches for pauseForFault.
func (s *fetchState) pauseLocked(now time.Time) {
	s.pauseUntil = now.Add(pauseForFault)
	s.pauseShort = false
}

// wantsLeader reports whether the lane's fetches must name no rack, so that the leader does not redirect them to a follower.
func (s *fetchState) wantsLeader(now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return now.Before(s.replica.leaderUntil)
}

func (s *fetchState) usesReplica() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.replica.inUse
}

func (s *fetchState) nextOffset() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.next
}
