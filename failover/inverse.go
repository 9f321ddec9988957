package failover

import (
	"context"
	"fmt"

	"lockstep/checkpoint"
	"lockstep/internal/kafka"
	"lockstep/internal/statelog"
)

// addInverseLanes handles clusters that copy to each other. A group on the source may consume a mirror that an opposite link
// fills from a topic of the target. It has to resume in that original topic, so its offsets are translated backwards, by lanes
// that this function adds to in.Lanes.
// With observed, the offsets were just read on the source, and the opposite links' offset maps are read there too. Otherwise
// the stored translations are kept.
func (s *Standby) addInverseLanes(ctx context.Context, in *checkpoint.Input, observed bool) error {
	if s.Link.ReverseOf != "" {
		return nil
	}
	stored := make(map[checkpoint.Key]bool) // partitions with a base, but no lane of this link
	for _, of := range in.Bases {
		for k := range of {
			if _, own := in.Lanes[k]; !own {
				stored[k] = true
			}
		}
	}
	topics := &checkpoint.InverseTopics{}
	if len(stored) > 0 {
		log := statelog.New(s.Dst, s.Link.Name, statelog.Options{})
		defer log.Close()
		var err error
		if topics, err = checkpoint.ReadInverseTopics(ctx, log); err != nil {
			return fmt.Errorf("read which topics are mirrors of those of cluster %s: %w", s.Dst.Name(), err)
		}
	}
	var unread error
	if observed {
		opposites := checkpoint.NewOpposites(checkpoint.OppositeOptions{Source: s.Src, Target: s.Dst, Topics: topics, Selects: func(topic string) (string, bool) {
			ok, _ := s.Link.Selects(topic)
			return s.Link.TargetTopic(topic), ok
		}})
		defer opposites.Close()
		unread = opposites.Refresh(ctx)
		opposites.AddTo(in.Lanes)
	}
	for k := range stored {
		if _, added := in.Lanes[k]; added {
			continue
		}
		lane, mirror := topics.Lane(k)
		if given, _ := s.Link.Selects(lane.DstTopic); mirror && given {
			lane.Inverse.Err = unread
			in.Lanes[k] = lane
		}
	}
	s.readInverseOffsets(ctx, in.Lanes)
	return nil
}

// readInverseOffsets fills in the original topics' log start offsets, and the high watermarks of the mirrors whose maps were read.
func (s *Standby) readInverseOffsets(ctx context.Context, lanes map[checkpoint.Key]checkpoint.Lane) {
	var originals []kafka.Part
	mapped := make(map[checkpoint.Key]checkpoint.Lane)
	for k, l := range lanes {
		if l.Inverse != nil {
			originals = append(originals, kafka.Part{Topic: l.DstTopic, Partition: k.Partition})
			if l.Map != nil {
				mapped[k] = l
			}
		}
	}
	if len(originals) == 0 {
		return
	}
	if len(mapped) > 0 {
		s.readHighWatermarks(ctx, mapped, nil)
	}
	starts := s.Dst.ListOffsets(ctx, originals, kafka.AtStart, false)
	for k, l := range lanes {
		if l.Inverse == nil {
			continue
		}
		if m, ok := mapped[k]; ok {
			l = m
		}
		if at, ok := starts[kafka.Part{Topic: l.DstTopic, Partition: k.Partition}]; ok && at.Err == nil {
			l.DstStart = at.Offset
		}
		lanes[k] = l
	}
}
