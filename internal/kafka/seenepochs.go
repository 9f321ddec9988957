package kafka

import (
	"maps"
	"sync"
	"time"

	"lockstep/internal/model"
)

// epochsValid is how long leader epochs count after metadata last showed them. It bounds the wait for a cluster that was restored
// from a copy and has an unreachable broker.
const epochsValid = 2 * time.Minute

// seenEpochs remembers the leader epochs of accepted metadata. Topics without an id are omitted: their epochs start again when
// they are recreated. The zero value is ready to use.
type seenEpochs struct {
	mu     sync.Mutex // guards the fields below
	topics map[model.TopicID]topicEpochs
	pruned time.Time
}

type topicEpochs struct {
	sum int64
	at  time.Time
}

// epochSum grows with every new leader epoch and every new partition of a topic. All brokers apply the same changes in the same
// order, so the sum orders their views.
func epochSum(t TopicMeta) (sum int64) {
	for i := range t.Parts {
		sum += int64(t.Parts[i].Epoch) + 1
	}
	return sum
}

// older reports whether metadata has older leader epochs than were seen before.
func (s *seenEpochs) older(m Meta) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range m.Topics {
		if seen, ok := s.topics[t.ID]; ok && t.Err == nil && epochSum(t) < seen.sum && time.Since(seen.at) < epochsValid {
			return true
		}
	}
	return false
}

// note records accepted metadata.
func (s *seenEpochs) note(m Meta) {
	now := time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.topics == nil {
		s.topics = map[model.TopicID]topicEpochs{}
	}
	for _, t := range m.Topics {
		if !t.ID.IsZero() && t.Err == nil {
			s.topics[t.ID] = topicEpochs{epochSum(t), now}
		}
	}
	if now.Sub(s.pruned) >= epochsValid {
		s.pruned = now
		maps.DeleteFunc(s.topics, func(_ model.TopicID, t topicEpochs) bool { return now.Sub(t.at) >= epochsValid })
	}
}
