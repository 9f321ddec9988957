package failover

import (
	"slices"
	"strings"

	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

const (
	// keyPast ends the key seen/NODE/past. Earlier releases read that record as a report without lanes.
	keyPast = "past"
	// maxPastTopics keeps that record below a megabyte. The oldest topics are dropped.
	maxPastTopics = 3000
)

// pastLanes is what still counts of the lanes that a node no longer reports on: those of waves, of other nodes, and of topics that
// were deleted or deselected.
type pastLanes struct {
	NextProducerID int64    `json:"n,omitempty"`
	Transactional  []string `json:"x,omitempty"` // topics
}

// pastEntries returns the node's record of past lanes if its next report, which has the given lanes, adds to it.
func (s *Sightings) pastEntries(node string, next []Sighting) []statelog.Entry {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.decodeLocked()
	laneOf := func(x Sighting) model.Lane { return model.Lane{Topic: x.Topic, Partition: x.Partition} }
	stays := xslices.Set(next, laneOf)
	key := statelog.Key(kindSeen, node, keyPast)
	was := s.decoded[key].Past
	past := pastLanes{was.NextProducerID, slices.Clip(was.Transactional)}
	for k, r := range s.decoded {
		if !strings.HasPrefix(k, statelog.Key(kindSeen, node)+"/") {
			continue
		}
		for _, x := range xslices.Filter(r.Lanes, func(x Sighting) bool { return !stays[laneOf(x)] }) {
			past.NextProducerID = max(past.NextProducerID, x.Producers.NextID)
			if x.Transactional && !slices.Contains(past.Transactional, x.Topic) {
				past.Transactional = append(past.Transactional, x.Topic)
			}
		}
	}
	if past.NextProducerID == was.NextProducerID && len(past.Transactional) == len(was.Transactional) {
		return nil
	}
	past.Transactional = past.Transactional[max(0, len(past.Transactional)-maxPastTopics):]
	return []statelog.Entry{{Partition: statelog.LinkPartition, Key: key, Value: statelog.Marshal(seenRecord{V: recordVersion, Past: past})}}
}

// TransactionalTopics returns the topics in which a lane has ever fetched transactional records.
func (s *Sightings) TransactionalTopics() map[string]bool {
	return xslices.SetOf(s.everSeen().Transactional)
}

// everSeen joins the past and present lanes of all nodes. A topic may repeat.
func (s *Sightings) everSeen() (all pastLanes) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.decodeLocked()
	for _, r := range s.decoded {
		all.NextProducerID = max(all.NextProducerID, r.Past.NextProducerID)
		all.Transactional = append(all.Transactional, r.Past.Transactional...)
		for i := range r.Lanes {
			all.NextProducerID = max(all.NextProducerID, r.Lanes[i].Producers.NextID)
			if r.Lanes[i].Transactional {
				all.Transactional = append(all.Transactional, r.Lanes[i].Topic)
			}
		}
	}
	return all
}
