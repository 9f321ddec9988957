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

// readyTimeout bounds the requests that precede an offer, so that a hung broker does not delay new topics on other brokers.
const readyTimeout = 3 * time.Second

// offerLanes offers every lane that is new or has a new identity, once its target leader responds. A leader that serves
// ListOffsets also accepts Produce, whereas metadata names a new topic's leader up to 0.2 s too early.
func (s *Syncer) offerLanes(ctx context.Context, pass *passState) {
	candidates := s.candidates(pass)
	if len(candidates) == 0 {
		return
	}
	reachable := s.checkLeaders(ctx, pass, candidates)
	reachable = s.prepareMirrors(ctx, pass, reachable)
	if len(reachable) == 0 {
		return
	}
	ready := s.withLimits(ctx, reachable)
	// Lanes are allocated in this order, so loops that visit them in order get far fewer CPU cache misses.
	slices.SortFunc(ready, func(a, b Ready) int { return a.Lane.Compare(b.Lane) })
	if err := s.o.Lanes.Offer(ctx, s.o.Link.Name, ready); err != nil {
		for _, r := range ready {
			pass.fail(r.Lane.Topic, err)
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
	// Prepare returns the errors by source topic. After a retriable error, the topic's lanes wait for the next pass.
	Prepare(ctx context.Context, s drift.Scope) map[string]error
}

// prepareMirrors calls the Preparer, if any, and returns the lanes that may be offered. A permanent error, such as a missing
// ACL, does not delay a lane: the Keeper reports the error and its effect.
func (s *Syncer) prepareMirrors(ctx context.Context, pass *passState, ready []Ready) []Ready {
	p, ok := s.o.Lanes.(Preparer)
	if !ok || len(ready) == 0 {
		return ready
	}
	offered := xslices.Set(ready, func(r Ready) string { return r.Lane.Topic })
	scope := drift.Scope{Link: pass.link, Now: time.Now()}
	for _, w := range pass.wanted {
		if offered[w.Src.Name] {
			scope.Topics = append(scope.Topics, w.topic())
		}
	}
	for topic, err := range p.Prepare(ctx, scope) {
		if kafka.Retriable(err) && pass.link.Configs.Sync {
			pass.fail(topic, err)
			offered[topic] = false
		}
	}
	return slices.DeleteFunc(ready, func(r Ready) bool { return !offered[r.Lane.Topic] })
}

// candidates returns the claimed lanes that exist on both clusters and are not offered yet, by target partition.
func (s *Syncer) candidates(pass *passState) map[kafka.Part]Ready {
	out := make(map[kafka.Part]Ready)
	for _, w := range pass.wanted {
		id, ok := w.Identity()
		if !ok || pass.unclaimed[w.Src.Name] != nil {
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

// notOffered returns the partitions that exist on both clusters and were not offered with this identity.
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

// offerIsCurrent reports whether an offered identity matches the current one. A zero id in now matches any: during a cluster's
// upgrade, only some brokers report topic ids.
func offerIsCurrent(offered, now model.Identity) bool {
	return offered == model.Identity{DstTopic: now.DstTopic, Src: cmp.Or(now.Src, offered.Src), Dst: cmp.Or(now.Dst, offered.Dst)}
}

// checkLeaders sends one ListOffsets request per target leader, and returns the candidates that succeed. It also returns those
// that the link has copied before: they wait for their leader as lanes, visible in status and metrics.
func (s *Syncer) checkLeaders(ctx context.Context, pass *passState, candidates map[kafka.Part]Ready) []Ready {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	parts := slices.Collect(maps.Keys(candidates))
	var out []Ready
	for part, end := range s.o.Dst.ListOffsets(ctx, parts, kafka.AtEnd, false) {
		c := candidates[part]
		if end.Err != nil && !s.copiedBefore(c) {
			pass.fail(c.Lane.Topic, topicError("list end offsets of", part.Topic, s.o.Dst.Name(), "Describe", end.Err))
			continue
		}
		out = append(out, c)
	}
	return out
}

// copiedBefore reports whether an earlier run copied the lane between the same two topics.
func (s *Syncer) copiedBefore(r Ready) bool {
	if s.o.Known == nil {
		return false
	}
	id, ok := s.o.Known(r.Lane)
	return ok && !id.Differs(r.Identity)
}

// withLimits adds each lane's TopicLimits. If they cannot be read, the lane is offered without them, and the broker rejects
// batches that exceed them.
func (s *Syncer) withLimits(ctx context.Context, ready []Ready) []Ready {
	names := xslices.SortedKeys(ready, func(r Ready) string { return r.Identity.DstTopic })
	sources := xslices.SortedKeys(ready, func(r Ready) string { return r.Lane.Topic })
	var srcLimits map[string]TopicLimits
	var wg sync.WaitGroup
	wg.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, readyTimeout)
		defer cancel()
		srcLimits, _ = ReadLimits(ctx, s.o.Src, sources) // config sync reports a source that cannot be read
	})
	limits, errs := ReadLimits(ctx, s.o.Dst, names)
	wg.Wait()
	for name, err := range errs {
		if kafka.Transient(err) { // a lane rereads the limits if a batch is rejected as too large
			s.log.Debug("limits of target topic not known", "dst_topic", name, "error", err)
		} else {
			s.log.Warn("limits of target topic not known", "dst_topic", name, "error", err)
		}
	}
	for i := range ready {
		ready[i].Limits = limits[ready[i].Identity.DstTopic]
		source := srcLimits[ready[i].Lane.Topic]
		ready[i].Limits.SourceMaxBytes = source.MaxMessageBytes
		ready[i].Limits.SourceMaxDecompressed = source.MaxDecompressed
	}
	return ready
}
