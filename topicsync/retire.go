package topicsync

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// Retirer is implemented by Lanes that keep state of topics beyond one run. It needs Options.Known and Options.Stored.
type Retirer interface {
	// Retire removes what is stored of lanes that have no topics any more. Leave was called for them.
	Retire(ctx context.Context, lanes []model.Lane) error
	// DeletedEarlier shows the lanes of source topics that were deleted before this run.
	DeletedEarlier(ctx context.Context, lanes []model.Lane)
	// Abandon gives mirrors that a changed rename leaves behind the configs of their source topics. With an error, the pass is retried.
	Abandon(ctx context.Context, wanted []Wanted, dst kafka.Meta) error
}

// hiddenPause is how long a topic that a cluster neither lists nor reports as unknown is not requested by name again.
const hiddenPause = time.Minute

// lacks reports whether metadata shows that a topic is gone, or is another one. A list of all topics also omits those that the user
// may not describe, so only a response to a request by name proves it.
func lacks(m kafka.Meta, name string, id model.TopicID) bool {
	t, ok := m.Topics[name]
	return !ok || errors.Is(t.Err, kerr.UnknownTopicOrPartition) || t.Err == nil && id.Differs(t.ID)
}

// ended reports whether a lane has lost its mirror, and its source topic is gone too or no longer selected.
func (l *look) ended(lane model.Lane, was model.Identity) bool {
	return lacks(l.dst, was.DstTopic, was.Dst) && (lacks(l.src, lane.Topic, was.Src) || !selects(l.link, lane.Topic))
}

// retire forgets the lanes that have ended, so that a later topic of the same name is a new one.
func (s *Syncer) retire(ctx context.Context, l *look, r Retirer) error {
	ended := s.endedLanes(l)
	for i := 0; i < goneAfter && len(ended) > 0; i++ {
		if i > 0 {
			pause.For(ctx, s.o.Interval/2) // a broker's metadata may be late
		}
		if err := s.confirmEnded(ctx, l, ended); err != nil {
			return err
		}
	}
	if len(ended) == 0 {
		return nil
	}
	lanes := slices.SortedFunc(maps.Keys(ended), model.Lane.Compare)
	topics := topicsOf(lanes)
	s.stopMirrorless(ctx, l, topics)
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

// stopMirrorless stops the topics' lanes that have lost their mirror, since they could not drain.
func (s *Syncer) stopMirrorless(ctx context.Context, l *look, topics []string) {
	stop := make(map[model.Reason][]model.Lane)
	for _, name := range topics {
		s.with(name, func(t *topic) {
			for p, was := range t.offered {
				switch lane := (model.Lane{Link: l.link.Name, Topic: name, Partition: p}); {
				case l.ended(lane, was):
					stop[model.ReasonSourceDeleted] = append(stop[model.ReasonSourceDeleted], lane)
				case lacks(l.dst, was.DstTopic, was.Dst):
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
func topicsOf(lanes []model.Lane) (topics []string) {
	for _, l := range lanes {
		topics = append(topics, l.Topic)
	}
	return slices.Compact(topics)
}

// endedLanes returns the lanes that have ended by the lists of all topics: the stored ones, and one of each topic that was never copied.
func (s *Syncer) endedLanes(l *look) map[model.Lane]model.Identity {
	ended := s.o.Stored(l.ended)
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, t := range s.topics {
		lane, was := model.Lane{Link: l.link.Name, Topic: name}, model.Identity{DstTopic: t.status.DstTopic}
		if (t.lost || t.status.State == TopicSourceDeleted) && l.ended(lane, was) {
			if _, stored := s.o.Known(lane); !stored {
				ended[lane] = was
			}
		}
	}
	maps.DeleteFunc(s.hidden, func(_ string, since time.Time) bool { return time.Since(since) > hiddenPause })
	maps.DeleteFunc(ended, func(lane model.Lane, _ model.Identity) bool { return !s.hidden[lane.Topic].IsZero() })
	return ended
}

// confirmEnded requests the lanes' topics by name, and removes the lanes that the responses do not show to have ended.
func (s *Syncer) confirmEnded(ctx context.Context, l *look, ended map[model.Lane]model.Identity) error {
	sources, mirrors := make(map[string]bool), make(map[string]bool)
	for lane, was := range ended {
		sources[lane.Topic], mirrors[was.DstTopic] = true, true
	}
	src, srcErr := s.o.Src.Metadata(ctx, sorted(sources)...)
	dst, dstErr := s.o.Dst.Metadata(ctx, sorted(mirrors)...)
	if err := errors.Join(srcErr, dstErr); err != nil {
		return err
	}
	named := &look{link: l.link, src: src, dst: dst}
	for lane, was := range ended {
		if named.ended(lane, was) {
			continue
		}
		delete(ended, lane)
		if errors.Is(errors.Join(src.Topics[lane.Topic].Err, dst.Topics[was.DstTopic].Err), kerr.TopicAuthorizationFailed) {
			s.hidden[lane.Topic] = time.Now()
		}
	}
	return s.sameClusters(named)
}

// recallDeleted shows the topics that were deleted on the source before this run and still have a mirror, and returns their lanes.
func (s *Syncer) recallDeleted(ctx context.Context, l *look) []model.Lane {
	if s.o.Stored == nil || s.recalled {
		return nil
	}
	s.recalled = true
	stored := s.o.Stored(func(lane model.Lane, was model.Identity) bool {
		return lacks(l.src, lane.Topic, model.TopicID{}) && !lacks(l.dst, was.DstTopic, was.Dst) && selects(l.link, lane.Topic)
	})
	lanes := slices.SortedFunc(maps.Keys(stored), model.Lane.Compare)
	deleted := unknown(ctx, s.o.Src, topicsOf(lanes))
	return slices.DeleteFunc(lanes, func(lane model.Lane) (shown bool) {
		if _, ok := slices.BinarySearch(deleted, lane.Topic); !ok {
			return true
		}
		s.with(lane.Topic, func(t *topic) {
			if shown = len(t.offered) > 0; !shown { // otherwise gone ends them
				t.status = TopicStatus{Link: lane.Link, Topic: lane.Topic, DstTopic: stored[lane].DstTopic}
				t.status.sourceDeleted()
			}
		})
		return shown
	})
}
