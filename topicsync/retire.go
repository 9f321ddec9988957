package topicsync

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/base/pause"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// Retirer is implemented by Lanes that keep state of topics beyond one run. It needs Options.Known and Options.Stored.
type Retirer interface {
	// Retire deletes the stored state of lanes whose topics no longer exist. Leave was called for them.
	Retire(ctx context.Context, lanes []model.Lane) error
	// DeletedEarlier reports the lanes of source topics that were deleted before this run.
	DeletedEarlier(ctx context.Context, lanes []model.Lane)
	// Abandon sets the source topics' configs on mirrors that are unused after a change of renaming. After an error, the pass is retried.
	Abandon(ctx context.Context, wanted []Wanted, dst kafka.Meta) error
}

// unauthorizedBackoff is how long retire skips a topic after TOPIC_AUTHORIZATION_FAILED.
const unauthorizedBackoff = time.Minute

// goneOrRecreated reports whether metadata lacks a topic, or has it with another id. A list of all topics also omits those
// that the user may not describe, so only a request by name proves a deletion.
func goneOrRecreated(m kafka.Meta, name string, id model.TopicID) bool {
	t, ok := m.Topics[name]
	return !ok || errors.Is(t.Err, kerr.UnknownTopicOrPartition) || t.Err == nil && id.Differs(t.ID)
}

// isObsolete reports whether a lane has lost its mirror, and its source topic is gone too or no longer selected.
func (p *passState) isObsolete(lane model.Lane, was model.Identity) bool {
	return goneOrRecreated(p.dst, was.DstTopic, was.Dst) && (goneOrRecreated(p.src, lane.Topic, was.Src) || !selects(p.link, lane.Topic))
}

// retire deletes the state of obsolete lanes, so that a later topic of the same name starts as a new one.
func (s *Syncer) retire(ctx context.Context, pass *passState, r Retirer) error {
	obsolete := s.obsoleteLanes(pass)
	for i := 0; i < missingThreshold && len(obsolete) > 0; i++ {
		if i > 0 {
			pause.For(ctx, s.o.Interval/2) // a broker's metadata may be stale
		}
		if err := s.confirmObsolete(ctx, pass, obsolete); err != nil {
			return err
		}
	}
	if len(obsolete) == 0 {
		return nil
	}
	lanes := slices.SortedFunc(maps.Keys(obsolete), model.Lane.Compare)
	topics := topicsOf(lanes)
	s.stopMirrorless(ctx, pass, topics)
	s.o.Lanes.Leave(ctx, topics)
	s.mu.Lock()
	for _, name := range topics {
		delete(s.topics, name)
	}
	s.mu.Unlock()
	if err := r.Retire(ctx, lanes); err != nil {
		return err
	}
	s.log.Info("removed the lanes of deleted topics", "first", topics[0], "lanes", len(lanes))
	return nil
}

// stopMirrorless reports the topics' lanes that have lost their mirror as gone. Leave would wait for them to finish their
// writes, which they cannot.
func (s *Syncer) stopMirrorless(ctx context.Context, pass *passState, topics []string) {
	stop := make(map[model.Reason][]model.Lane)
	for _, name := range topics {
		s.withTopic(name, func(t *trackedTopic) {
			for p, was := range t.offered {
				switch lane := (model.Lane{Link: pass.link.Name, Topic: name, Partition: p}); {
				case pass.isObsolete(lane, was):
					stop[model.ReasonSourceDeleted] = append(stop[model.ReasonSourceDeleted], lane)
				case goneOrRecreated(pass.dst, was.DstTopic, was.Dst):
					stop[model.ReasonTargetLost] = append(stop[model.ReasonTargetLost], lane)
				}
			}
		})
	}
	for why, lanes := range stop {
		s.o.Lanes.Gone(ctx, lanes, why)
	}
}

// topicsOf returns the topics of sorted lanes.
func topicsOf(lanes []model.Lane) []string {
	return xslices.SortedKeys(lanes, func(l model.Lane) string { return l.Topic })
}

// obsoleteLanes returns the lanes that appear obsolete in the pass's metadata, except during unauthorizedBackoff. A deleted
// topic that has a status but no stored lane is represented by its partition 0.
func (s *Syncer) obsoleteLanes(pass *passState) map[model.Lane]model.Identity {
	obsolete := s.o.Stored(pass.isObsolete)
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, t := range s.topics {
		lane := model.Lane{Link: pass.link.Name, Topic: name}
		was := model.Identity{DstTopic: t.status.DstTopic}
		if (t.mirrorLost || t.status.State == TopicSourceDeleted) && pass.isObsolete(lane, was) {
			if _, stored := s.o.Known(lane); !stored {
				obsolete[lane] = was
			}
		}
	}
	maps.DeleteFunc(s.unauthorizedAt, func(_ string, since time.Time) bool { return time.Since(since) > unauthorizedBackoff })
	maps.DeleteFunc(obsolete, func(lane model.Lane, _ model.Identity) bool { return !s.unauthorizedAt[lane.Topic].IsZero() })
	return obsolete
}

// confirmObsolete requests the lanes' topics by name, and removes from obsolete the lanes that the responses do not confirm.
func (s *Syncer) confirmObsolete(ctx context.Context, pass *passState, obsolete map[model.Lane]model.Identity) error {
	sources, mirrors := make(map[string]bool), make(map[string]bool)
	for lane, was := range obsolete {
		sources[lane.Topic], mirrors[was.DstTopic] = true, true
	}
	src, srcErr := s.o.Src.Metadata(ctx, sortedKeys(sources)...)
	dst, dstErr := s.o.Dst.Metadata(ctx, sortedKeys(mirrors)...)
	if err := errors.Join(srcErr, dstErr); err != nil {
		return err
	}
	named := &passState{link: pass.link, src: src, dst: dst}
	for lane, was := range obsolete {
		if named.isObsolete(lane, was) {
			continue
		}
		delete(obsolete, lane)
		if errors.Is(errors.Join(src.Topics[lane.Topic].Err, dst.Topics[was.DstTopic].Err), kerr.TopicAuthorizationFailed) {
			s.unauthorizedAt[lane.Topic] = time.Now()
		}
	}
	return s.checkClusterIDs(named)
}

// loadDeletedTopics sets the status of topics that were deleted on the source before this run and still have a mirror, and
// returns their lanes. It does so once per run.
func (s *Syncer) loadDeletedTopics(ctx context.Context, pass *passState) []model.Lane {
	if s.o.Stored == nil || s.deletedLoaded {
		return nil
	}
	s.deletedLoaded = true
	stored := s.o.Stored(func(lane model.Lane, was model.Identity) bool {
		return goneOrRecreated(pass.src, lane.Topic, model.TopicID{}) && !goneOrRecreated(pass.dst, was.DstTopic, was.Dst) && selects(pass.link, lane.Topic)
	})
	lanes := slices.SortedFunc(maps.Keys(stored), model.Lane.Compare)
	deleted := confirmAbsent(ctx, s.o.Src, topicsOf(lanes))
	return slices.DeleteFunc(lanes, func(lane model.Lane) (offered bool) {
		if _, ok := slices.BinarySearch(deleted, lane.Topic); !ok {
			return true
		}
		s.withTopic(lane.Topic, func(t *trackedTopic) {
			offered = len(t.offered) > 0
			if !offered { // stopDeletedTopics handles offered lanes
				t.status = TopicStatus{Link: lane.Link, Topic: lane.Topic, DstTopic: stored[lane].DstTopic}
				t.status.setSourceDeleted()
			}
		})
		return offered
	})
}
