package topicsync

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// missingThreshold is how many consecutive Metadata responses must lack a topic or partition before its lanes are stopped.
const missingThreshold = 2

// stopDeletedTopics stops the lanes of topics that were deleted on the source or on the target.
func (s *Syncer) stopDeletedTopics(ctx context.Context, pass *passState) {
	s.trackAssignedLanes(pass)
	s.stopMissingTopics(ctx, s.o.Src, s.missingOnSource(pass), model.ReasonSourceDeleted)
	s.stopMissingTopics(ctx, s.o.Dst, s.missingOnTarget(pass), model.ReasonTargetLost)
}

// trackAssignedLanes records lanes that another node offered, if the source does not list their topic, so that they can be
// stopped. The topic may have been deleted before this Syncer saw it, for example while Lockstep's leader changed.
func (s *Syncer) trackAssignedLanes(pass *passState) {
	if s.o.Assigned == nil {
		return
	}
	for _, lane := range s.o.Assigned(func(name string) bool { _, ok := pass.src.Topics[name]; return !ok }) {
		s.withTopic(lane.Topic, func(t *trackedTopic) {
			if t.status.Topic == "" {
				t.status = TopicStatus{Link: lane.Link, Topic: lane.Topic, DstTopic: pass.link.TargetTopic(lane.Topic), State: TopicWaiting,
					Detail: "the source does not list the topic", Since: time.Now()}
			}
			if _, ok := t.offered[lane.Partition]; !ok {
				t.offered[lane.Partition] = model.Identity{} // matches no topic, so the lane is offered if the topic is listed again
			}
		})
	}
}

// missingOnSource returns the tracked topics that the source does not list, each mapped to its own name, except those already
// reported as deleted. It resets the count of listed topics.
func (s *Syncer) missingOnSource(pass *passState) map[string]string {
	missing := make(map[string]string)
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, t := range s.topics {
		if src, ok := pass.src.Topics[name]; ok && !errors.Is(src.Err, kerr.UnknownTopicOrPartition) {
			t.srcMissing = 0
		} else if len(t.offered) > 0 || t.status.State != TopicSourceDeleted {
			missing[name] = name
		}
	}
	return missing
}

// missingOnTarget returns the mirrors with offered lanes that the target does not list, mapped to their source names. It
// resets the count of listed mirrors.
func (s *Syncer) missingOnTarget(pass *passState) map[string]string {
	missing := make(map[string]string)
	for _, w := range pass.wanted {
		s.withTopic(w.Src.Name, func(t *trackedTopic) {
			if w.Exists {
				t.dstMissing = 0
			} else if len(t.offered) > 0 {
				missing[w.Dst.Name] = w.Src.Name
			}
		})
	}
	return missing
}

// stopMissingTopics counts each topic that c confirms as absent, and stops its lanes at missingThreshold. missing maps names
// on c to names on the source.
func (s *Syncer) stopMissingTopics(ctx context.Context, c *kafka.Cluster, missing map[string]string, why model.Reason) {
	var lanes []model.Lane
	for _, name := range confirmAbsent(ctx, c, sortedKeys(missing)) {
		lanes = append(lanes, s.countMissing(missing[name], why)...)
	}
	if len(lanes) == 0 {
		return
	}
	slices.SortFunc(lanes, model.Lane.Compare)
	s.log.Warn("topics are gone", "cluster", c.Name(), "first", lanes[0].Topic, "lanes", len(lanes), "reason", why)
	s.o.Lanes.Gone(ctx, lanes, why)
}

// confirmAbsent requests topics by name, and returns those reported as unknown; none if the request fails. A list of all
// topics is no proof, since it omits those that the user may not describe.
func confirmAbsent(ctx context.Context, c *kafka.Cluster, names []string) []string {
	if len(names) == 0 {
		return nil // an empty list would request all topics
	}
	meta, err := c.Metadata(ctx, names...)
	if err != nil {
		return nil
	}
	return slices.DeleteFunc(names, func(name string) bool {
		return !errors.Is(meta.Topics[name].Err, kerr.UnknownTopicOrPartition)
	})
}

// unconfirmedLosses requests by name the mirrors that the target has stopped listing. It returns an error for each that may still exist,
// such as one that an ACL hides.
func (s *Syncer) unconfirmedLosses(ctx context.Context, pass *passState) map[string]error {
	var names []string
	for _, w := range pass.unmoved() {
		if !w.Exists && s.mirrorExisted(w) {
			s.withTopic(w.Src.Name, func(t *trackedTopic) {
				if !t.mirrorLost {
					names = append(names, w.Dst.Name)
				}
			})
		}
	}
	if len(names) == 0 {
		return nil
	}
	meta, failed := s.o.Dst.Metadata(ctx, names...)
	errs := make(map[string]error)
	for _, name := range names {
		switch err := cmp.Or(failed, meta.Topics[name].Err); {
		case err == nil: // the list was out of date; this error is retried
			errs[name] = kerr.UnknownTopicOrPartition
		case !errors.Is(err, kerr.UnknownTopicOrPartition):
			errs[name] = err
		}
	}
	return errs
}

// countMissing counts one more response without a topic. At missingThreshold it updates the topic's state and returns the
// lanes to stop.
func (s *Syncer) countMissing(name string, why model.Reason) (lanes []model.Lane) {
	s.withTopic(name, func(t *trackedTopic) {
		count := &t.srcMissing
		if why == model.ReasonTargetLost {
			count = &t.dstMissing
		}
		*count++
		if *count < missingThreshold {
			return
		}
		for p := range t.offered {
			lanes = append(lanes, model.Lane{Link: s.o.Link.Name, Topic: name, Partition: p})
		}
		for p := range int32(t.refused.count) {
			lanes = append(lanes, model.Lane{Link: s.o.Link.Name, Topic: name, Partition: p})
		}
		clear(t.offered)
		t.refused = refusedLanes{}
		if why == model.ReasonTargetLost {
			t.mirrorLost = true
			return
		}
		if t.status.State == TopicSkipped || len(lanes) == 0 && !t.mirrorLost {
			delete(s.topics, name)
			return
		}
		t.status.setSourceDeleted()
	})
	return lanes
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
