package replicator

import (
	"sync/atomic"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator/batch"
)

// topicState is the two partitions that a lane copies between, and what the mirror accepts.
type topicState struct {
	id     model.Lane
	topics atomic.Pointer[model.Identity] // a copy of ident, for readers that do not hold lane.mu

	// lane.mu guards the fields below.
	ident    model.Identity // the topic ids in use, and the mirror's name
	limits   batch.Limits   // the batch sizes, timestamps and keys that the mirror accepts
	newTopic bool           // see Assignment.Born
}

// setTopicsLocked sets the lane's topics. The target topic changes only while the lane has nothing in flight.
func (s *topicState) setTopicsLocked(ident model.Identity) {
	s.ident = ident
	s.topics.Store(&ident)
}

func (s *topicState) srcPart() kafka.Part {
	return kafka.Part{Topic: s.id.Topic, ID: s.topics.Load().Src, Partition: s.id.Partition}
}

func (s *topicState) dstPart() kafka.Part {
	ident := s.topics.Load()
	return kafka.Part{Topic: ident.DstTopic, ID: ident.Dst, Partition: s.id.Partition}
}

// setTargetLimitsLocked applies limits that were read from the target, and keeps those that describe the source topic.
func (s *topicState) setTargetLimitsLocked(limits batch.Limits) {
	limits.SourceMaxBytes, limits.SourceMaxDecompressed = s.limits.SourceMaxBytes, s.limits.SourceMaxDecompressed
	s.limits = limits
}
