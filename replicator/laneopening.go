package replicator

import (
	"sync"

	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// openingState is the lane's current opening (one start of the lane), and the conditions for the next one.
type openingState struct {
	mu *sync.Mutex // lane.mu

	n        uint64 // the opening's number; 0: the lane has none
	term     model.Term
	local    bool    // this process stored the opening, and so may store its progress
	marker   int64   // offset of the marker that started the term; -1: none
	dstEpoch int32   // the target's leader epoch up to which its log has been verified
	prior    []int64 // producer ids whose source batches are skipped after a failback; see offsetsync.Prior

	groups       int    // how many calls of opener.open are working on the lane
	termAbove    uint64 // the next opening needs a term above this one; 0: any
	rejectedSize int32  // a batch of this size was rejected, so read the topic's limits first; 0: none was
	checkOwner   bool   // a batch was fenced, so check for a stop or a newer owner first
	unsealed     bool   // an older term must be sealed before anything is written
	sealKnown    bool   // unsealed has been looked up in the state topic
}

// resetLocked makes o the current opening, and clears the conditions that it has met.
func (s *openingState) resetLocked(o offsetsync.Opening) {
	s.n = o.N
	s.term = o.Term
	s.local = true
	s.termAbove = 0
	s.checkOwner = false
	s.unsealed = false
	s.prior = nil
	if o.Prior != nil {
		s.prior = o.Prior.Producers
	}
}

// requireTermAbove requires a term above n for the next opening, and a check of the link's owner before it.
func (s *openingState) requireTermAbove(n uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.termAbove = max(s.termAbove, n)
	s.checkOwner = true
}

// setUnsealed records whether the lane's older term must still be sealed before anything is written.
func (s *openingState) setUnsealed(unsealed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unsealed = unsealed
}
