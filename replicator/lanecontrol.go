package replicator

import (
	"sync"

	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// controlState is what operators and the assignment of lanes require of the lane.
type controlState struct {
	mu *sync.Mutex // lane.mu

	offered       model.Identity // the topics of the last offer; lane.ident has those in use
	assigned      uint64         // see Assignment.Epoch
	supersededBy  uint64         // a later assignment under which another worker opened the lane; 0: none is known
	intent        *intent        // an operator's command for the next opening
	match         *matchJob      // the newest comparison of another program's copy with the source; nil once the lane has started
	wasOffered    bool           // false for a lane that exists only to be shown in the status
	tracksLeaders bool           // the leaders of its partitions are being tracked
}

// assignment returns the number of the assignment under which this worker has the lane.
func (s *controlState) assignment() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.assigned
}

// noteSuperseded reports whether an opening belongs to a later assignment of the same owner, and remembers that assignment.
func (s *controlState) noteSuperseded(o offsetsync.Opening, owner string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if o.Term.Owner != owner || o.Assigned <= s.assigned {
		return false
	}
	s.supersededBy = max(s.supersededBy, o.Assigned)
	return true
}

// finishIntent reports an intent's outcome to the command that waits for it.
func (s *controlState) finishIntent(it *intent, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.finishIntentLocked(it, err)
}

func (s *controlState) finishIntentLocked(it *intent, err error) {
	if it == nil || s.intent != it {
		return
	}
	s.intent = nil
	it.result <- err
}

// awaitsTopicLocked reports whether a rebuild has the lane wait for its target topic to be created. Errors of requests for the lost
// topic are ignored meanwhile.
func (s *controlState) awaitsTopicLocked() bool {
	return s.intent != nil && s.intent.awaitsTopic
}
