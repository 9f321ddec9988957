package standby

import (
	"lockstep/api"
	"lockstep/config"
	"lockstep/internal/feature/shifts"
	"lockstep/internal/model"
	"lockstep/topicsync"
)

// Offsets compares the offsets of a running link's topics. It returns nil if the link maps offsets.
func (s *State) Offsets(link config.Link, lanes []model.LaneStatus) *model.Offsets {
	if !link.PreservesOffsets() {
		return nil
	}
	return s.AnyOffsets(link, lanes)
}

// AnyOffsets is Offsets also for a link that maps offsets.
func (s *State) AnyOffsets(link config.Link, lanes []model.LaneStatus) *model.Offsets {
	partitions, observed := make(map[string]int), make(map[model.Lane]shifts.Observed, len(lanes))
	for name, t := range s.Inventory.Stored().Topics {
		partitions[name] = t.Partitions
	}
	for i := range lanes {
		observed[lanes[i].Lane] = shifts.Observed{Reason: lanes[i].Reason}
	}
	return s.Shifts.CompareAny(link, partitions, observed)
}

// reportedLanes returns a lane for each partition of the topics, with the reason that a node reported last or that the topic implies.
func (s *State) reportedLanes(link string, topics []topicsync.TopicStatus) (lanes []model.LaneStatus) {
	seen := s.Seen.All(link)
	for _, t := range topics {
		for p := range int32(t.Partitions) {
			l := model.LaneStatus{Lane: model.Lane{Link: link, Topic: t.Topic, Partition: p}}
			l.Reason = seen[l.Lane].Reason
			if t.State != topicsync.TopicCopied {
				l.Reason = model.ReasonTargetLost
			}
			lanes = append(lanes, l)
		}
	}
	return lanes
}

// WithOffsets gives each topic its entry of o, which may be nil.
func WithOffsets(topics []api.Topic, o *model.Offsets) []api.Topic {
	if o == nil {
		return topics
	}
	byName := make(map[string]*model.TopicOffsets, len(o.Topics))
	for i, t := range o.Topics {
		byName[t.Topic] = &o.Topics[i]
	}
	for i, t := range topics {
		if t.State != api.TopicSkipped && t.State != string(topicsync.TopicSourceDeleted) {
			topics[i].Offsets = byName[t.Topic]
		}
	}
	return topics
}
