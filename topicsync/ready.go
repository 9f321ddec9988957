package topicsync

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/topicsync/drift"
)

// readyTimeout bounds asking leaders in one pass: a broker that hangs must not hold back new topics on others.
const readyTimeout = 3 * time.Second

// offerLanes hands over every lane that is new or has another identity than before and whose target leader answers. From
// the moment that ListOffsets at the leader answers, produce is accepted there; metadata names a new topic's leader up
// to 0.2 s earlier.
func (s *Syncer) offerLanes(ctx context.Context, l *passState) {
	candidates := s.candidates(l)
	if len(candidates) == 0 {
		return
	}
	reachable := s.checkLeaders(ctx, l, candidates)
	if reachable = s.prepareMirrors(ctx, l, reachable); len(reachable) == 0 {
		return
	}
	ready := s.withLimits(ctx, reachable)
	// Lanes are allocated in this order, and loops that visit them in it are much kinder to the processor's caches.
	slices.SortFunc(ready, func(a, b Ready) int { return a.Lane.Compare(b.Lane) })
	if err := s.o.Lanes.Offer(ctx, s.o.Link.Name, ready); err != nil {
		for _, r := range ready {
			l.fail(r.Lane.Topic, err)
		}
		return
	}
	for _, r := range ready {
		s.withTopic(r.Lane.Topic, func(t *trackedTopic) { t.offered[r.Lane.Partition] = r.Identity })
	}
	s.log.Debug("offered lanes", "lanes", len(ready))
}

// Preparer is implemented by Lanes that set the configs of target topics before their lanes are offered.
type Preparer interface {
	// Prepare returns what failed, by source topic. After an error that a retry can end, the topic's lanes wait for the next pass.
	Prepare(ctx context.Context, s drift.Scope) map[string]error
}

// prepareMirrors returns the lanes whose target topics are ready for their first record. A lasting error, such as a missing ACL, does
// not hold a lane back: the Keeper reports it with its effect.
func (s *Syncer) prepareMirrors(ctx context.Context, l *passState, ready []Ready) []Ready {
	p, ok := s.o.Lanes.(Preparer)
	if !ok || len(ready) == 0 {
		return ready
	}
	offered := xslices.Set(ready, func(r Ready) string { return r.Lane.Topic })
	scope := drift.Scope{Link: l.link, Now: time.Now()}
	for _, w := range l.wanted {
		if offered[w.Src.Name] {
			scope.Topics = append(scope.Topics, w.topic())
		}
	}
	for topic, err := range p.Prepare(ctx, scope) {
		if kafka.Retriable(err) && l.link.Configs.Sync {
			l.fail(topic, err)
			offered[topic] = false
		}
	}
	return slices.DeleteFunc(ready, func(r Ready) bool { return !offered[r.Lane.Topic] })
}

// candidates returns the lanes that both sides have and that were not offered yet, by target partition.
func (s *Syncer) candidates(l *passState) map[kafka.Part]Ready {
	out := make(map[kafka.Part]Ready)
	for _, w := range l.wanted {
		id, ok := w.Identity()
		if !ok || l.unclaimed[w.Src.Name] != nil {
			continue
		}
		for _, p := range s.notOffered(w, id) {
			part := kafka.Part{Topic: w.Dst.Name, ID: w.Dst.ID, Partition: p}
			born, chosen := s.compareWithBaseline(w.Src, p)
			out[part] = Ready{Lane: s.lane(w, p), Identity: id, BornAfterStart: born, Chosen: chosen}
		}
	}
	return out
}

// notOffered returns the partitions that both sides have and that were not offered with this identity.
func (s *Syncer) notOffered(w Wanted, id model.Identity) (partitions []int32) {
	s.withTopic(w.Src.Name, func(t *trackedTopic) {
		for _, p := range w.Src.Parts {
			if int(p.Partition) < len(w.Dst.Parts) && !offerIsCurrent(t.offered[p.Partition], id) {
				partitions = append(partitions, p.Partition)
			}
		}
	})
	return partitions
}

// offerIsCurrent reports whether an offer says all that a later look at the topics does. While a cluster is being upgraded, only some of its
// brokers report ids.
func offerIsCurrent(offered, now model.Identity) bool {
	return offered == model.Identity{DstTopic: now.DstTopic, Src: cmp.Or(now.Src, offered.Src), Dst: cmp.Or(now.Dst, offered.Dst)}
}

// checkLeaders returns the candidates whose leader answers ListOffsets, asked by one request per leader, and those that
// this link has copied before: they wait for their leader as lanes, which are seen and counted.
func (s *Syncer) checkLeaders(ctx context.Context, l *passState, candidates map[kafka.Part]Ready) []Ready {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	parts := slices.Collect(maps.Keys(candidates))
	var out []Ready
	for part, end := range s.o.Dst.ListOffsets(ctx, parts, kafka.AtEnd, false) {
		c := candidates[part]
		if end.Err != nil && !s.copiedBefore(c) {
			l.fail(c.Lane.Topic, topicError("list end offsets of", part.Topic, s.o.Dst.Name(), "Describe", end.Err))
			continue
		}
		out = append(out, c)
	}
	return out
}

// copiedBefore reports whether an earlier run joined the very two topics of a lane.
func (s *Syncer) copiedBefore(r Ready) bool {
	if s.o.Known == nil {
		return false
	}
	id, ok := s.o.Known(r.Lane)
	return ok && !id.Differs(r.Identity)
}

// withLimits adds what the target topics accept. Where that may not be read, the lane goes along without: the broker
// refuses what does not fit.
func (s *Syncer) withLimits(ctx context.Context, ready []Ready) []Ready {
	names, sources := make(map[string]struct{}), make(map[string]struct{})
	for _, r := range ready {
		names[r.Identity.DstTopic], sources[r.Lane.Topic] = struct{}{}, struct{}{}
	}
	var srcLimits map[string]TopicLimits
	var wg sync.WaitGroup
	wg.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, readyTimeout)
		defer cancel()
		srcLimits, _ = ReadLimits(ctx, s.o.Src, sortedKeys(sources)) // config sync reports a source that cannot be read
	})
	limits, errs := ReadLimits(ctx, s.o.Dst, sortedKeys(names))
	wg.Wait()
	for name, err := range errs {
		if kafka.Transient(err) { // a lane reads them again if a batch is rejected as too large
			s.log.Debug("limits of target topic not known", "dst_topic", name, "error", err)
		} else {
			s.log.Warn("limits of target topic not known", "dst_topic", name, "error", err)
		}
	}
	for i := range ready {
		ready[i].Limits = limits[ready[i].Identity.DstTopic]
		source := srcLimits[ready[i].Lane.Topic]
		ready[i].Limits.SourceMaxBytes, ready[i].Limits.SourceMaxDecompressed = source.MaxMessageBytes, source.MaxDecompressed
	}
	return ready
}
