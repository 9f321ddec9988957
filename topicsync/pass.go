package topicsync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"lockstep/config"
	"lockstep/internal/base/ownership"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// passState holds the configuration, metadata and errors of one pass.
type passState struct {
	link     config.Link // fixed for the whole pass
	links    []config.Link
	nextLink *config.Link // see Narrow; nil if no change is under way
	src, dst kafka.Meta
	wanted   []Wanted
	skipped  []Skipped
	errs     map[string]error // by source topic
	// unclaimed holds the source topics whose claims are refused or still pending. The link may not write their mirrors.
	unclaimed map[string]error
	moved     ownership.Moved // source topics that have failed over
}

// fail records a topic's error, unless it already has one in this pass.
func (p *passState) fail(topic string, err error) {
	if _, ok := p.errs[topic]; !ok {
		p.errs[topic] = err
	}
}

// unmoved returns the wanted topics that no partial failover has moved to the target.
func (p *passState) unmoved() []Wanted {
	return xslices.Filter(p.wanted, func(w Wanted) bool { return !p.moved[w.Src.Name] })
}

// runPass runs one pass: it claims, creates and grows mirrors, offers new lanes, and stops those of deleted topics. It returns
// the number of topics in TopicWaiting.
func (s *Syncer) runPass(ctx context.Context) (waiting int, err error) {
	select {
	case s.passLock <- struct{}{}:
		defer func() { <-s.passLock }()
	case <-ctx.Done():
		return 0, context.Cause(ctx)
	}
	s.stopDeselected(ctx)
	pass, err := s.observe(ctx)
	if err != nil {
		return 0, err
	}
	r, retires := s.o.Lanes.(Retirer)
	if retires {
		retireErr := s.retire(ctx, pass, r)
		abandonErr := r.Abandon(ctx, pass.unmoved(), pass.dst)
		if err := errors.Join(retireErr, abandonErr); err != nil {
			return 0, fmt.Errorf("retire topics: %w", err)
		}
	}
	s.claimMirrors(ctx, pass)
	s.markLost(ctx, pass)
	s.createAndGrow(ctx, pass)
	s.offerLanes(ctx, pass)
	s.stopDeletedTopics(ctx, pass)
	if retires {
		r.DeletedEarlier(ctx, s.loadDeletedTopics(ctx, pass))
	}
	s.stopRemovedPartitions(ctx, pass)
	s.saveScope(pass)
	s.trackUnmatched(pass)
	return s.publishStatus(pass), ctx.Err()
}

// saveScope stores the pass's topics for Scope.
func (s *Syncer) saveScope(pass *passState) {
	scope := scopeOf(pass)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.scope = &scope
}

// observe starts a pass: it fetches all topic metadata from both clusters concurrently, and selects the link's topics.
func (s *Syncer) observe(ctx context.Context) (*passState, error) {
	pass := s.newPassState()
	var errs [2]error
	var wg sync.WaitGroup
	wg.Go(func() { pass.src, errs[0] = s.o.Src.Metadata(ctx) })
	wg.Go(func() { pass.dst, errs[1] = s.o.Dst.Metadata(ctx) })
	wg.Wait()
	if err := cmp.Or(errs[:]...); err != nil {
		return nil, fmt.Errorf("check topics: %w", err)
	}
	if err := s.checkClusterIDs(pass); err != nil {
		return nil, err
	}
	if s.claims != nil && len(pass.dst.Topics) == 0 { // a starting ZooKeeper-mode controller announces the brokers before the topics
		return nil, fmt.Errorf("check topics: cluster %s lists no topic, not even the link's state topic", s.o.Dst.Name())
	}
	s.partitionCount.Store(countPartitions(pass.src) + countPartitions(pass.dst))
	s.recordBaseline(pass)
	if s.o.Moved != nil {
		pass.moved = s.o.Moved()
	}
	s.selectTopics(pass)
	for _, w := range pass.wanted {
		if w.Src.Err != nil {
			pass.fail(w.Src.Name, topicError("describe", w.Src.Name, s.o.Src.Name(), "Describe", w.Src.Err))
		}
		if w.Dst.Err != nil {
			pass.fail(w.Src.Name, topicError("describe", w.Dst.Name, s.o.Dst.Name(), "Describe", w.Dst.Err))
		}
	}
	return pass, nil
}

func countPartitions(m kafka.Meta) (n int64) {
	for _, t := range m.Topics {
		n += int64(len(t.Parts))
	}
	return n
}

// checkClusterIDs records both cluster ids, and returns ErrClusterChanged if one differs from the recorded id.
func (s *Syncer) checkClusterIDs(pass *passState) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, id := range []string{pass.src.ClusterID, pass.dst.ClusterID} {
		if s.clusterIDs[i] != "" && id != s.clusterIDs[i] {
			return fmt.Errorf("check topics: %w: id %s, before %s", ErrClusterChanged, id, s.clusterIDs[i])
		}
		s.clusterIDs[i] = id
	}
	return nil
}

// selectTopics sets wanted and skipped from the pass's metadata.
func (s *Syncer) selectTopics(pass *passState) {
	pass.wanted, pass.skipped = Select(pass.link, pass.src.Topics, pass.dst.Topics, s.collisions.get(pass.link, pass.links, pass.src.Topics, s.claims))
	if pass.nextLink == nil {
		return
	}
	pass.wanted = slices.DeleteFunc(pass.wanted, func(w Wanted) bool {
		ok, why := pass.nextLink.Selects(w.Src.Name)
		if !ok {
			pass.skipped = append(pass.skipped, Skipped{Topic: w.Src.Name, Why: why})
		}
		return !ok
	})
}

// recordBaseline records the source's topics in the first pass, and the newly selected topics in the first pass after SetLink.
// Partitions that are not in this baseline are new, and are copied from their first record; see Ready.BornAfterStart.
func (s *Syncer) recordBaseline(pass *passState) {
	s.mu.Lock()
	defer s.mu.Unlock()
	first := s.baseline == nil
	if first {
		s.baseline = make(map[string]baselineTopic, len(pass.src.Topics))
	}
	for name, t := range pass.src.Topics {
		chosen := s.previousLink != nil && !selects(*s.previousLink, name) && selects(pass.link, name)
		if chosen {
			s.topicLocked(name).newlySelected = true
		}
		if first || chosen {
			s.baseline[name] = baselineTopic{t.ID, len(t.Parts)}
		}
	}
	s.previousLink = nil
}

// compareWithBaseline reports whether a partition was created after the baseline (born), or else whether SetLink selected its
// topic (chosen). No partition counts as new if its topic could not be described for the baseline.
func (s *Syncer) compareWithBaseline(t kafka.TopicMeta, partition int32) (born, chosen bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	was, ok := s.baseline[t.Name]
	known := ok && (was.parts == 0 || !was.id.Differs(t.ID) && int(partition) < was.parts)
	return !known, known && s.topicLocked(t.Name).newlySelected
}

// markLost fails the topics whose mirrors were deleted, or recreated with too few partitions. If this Syncer never offered a
// deleted mirror's lanes, it reports the stored ones as gone, so that they show in the status.
func (s *Syncer) markLost(ctx context.Context, pass *passState) {
	var toStop []model.Lane
	unconfirmed := s.unconfirmedLosses(ctx, pass)
	for _, w := range pass.unmoved() {
		if pass.unclaimed[w.Src.Name] != nil {
			continue
		}
		if err := unconfirmed[w.Dst.Name]; err != nil {
			pass.fail(w.Src.Name, topicError("describe", w.Dst.Name, s.o.Dst.Name(), "Describe", err))
			continue
		}
		lost := !w.Exists && s.mirrorExisted(w)
		s.withTopic(w.Src.Name, func(t *trackedTopic) {
			if lost && !t.mirrorLost && len(t.offered) == 0 {
				toStop = append(toStop, s.knownLanes(w)...)
			}
			t.mirrorLost = lost
		})
		if lost {
			pass.fail(w.Src.Name, errTargetLost)
		} else if s.mirrorRecreatedSmaller(w) {
			pass.fail(w.Src.Name, errTargetSmaller)
		}
	}
	if len(toStop) > 0 {
		s.o.Lanes.Gone(ctx, toStop, model.ReasonTargetLost)
	}
}

// knownLanes returns the lanes of a topic that an earlier run copied.
func (s *Syncer) knownLanes(w Wanted) (lanes []model.Lane) {
	for _, p := range w.Src.Parts {
		l := s.lane(w, p.Partition)
		if id, ok := s.o.Known(l); ok && id.DstTopic == w.Dst.Name {
			lanes = append(lanes, l)
		}
	}
	return lanes
}

// mirrorExisted reports whether the mirror existed in this run or, according to the state topic, in an earlier one. It is
// false after Remake.
func (s *Syncer) mirrorExisted(w Wanted) bool {
	if s.mayRecreate(w) {
		return false
	}
	var before bool
	s.withTopic(w.Src.Name, func(t *trackedTopic) { before = t.mirrorLost || len(t.offered) > 0 })
	if before || s.o.Known == nil {
		return before
	}
	return len(s.knownLanes(w)) > 0
}

// mirrorRecreatedSmaller reports whether the target topic has too few partitions and is not the one that the lanes copied to,
// in this run or an earlier one. Another client created it, so Lockstep does not grow it.
func (s *Syncer) mirrorRecreatedSmaller(w Wanted) (other bool) {
	if !w.Exists || len(w.Dst.Parts) >= len(w.Src.Parts) || s.mayRecreate(w) {
		return false
	}
	s.withTopic(w.Src.Name, func(t *trackedTopic) {
		for _, id := range t.offered {
			other = other || id.Dst.Differs(w.Dst.ID)
		}
	})
	if other || s.o.Known == nil {
		return other
	}
	id, ok := s.o.Known(s.lane(w, 0))
	return ok && id.DstTopic == w.Dst.Name && id.Dst.Differs(w.Dst.ID) || s.dstShrunk(w)
}

func (s *Syncer) lane(w Wanted, partition int32) model.Lane {
	return model.Lane{Link: s.o.Link.Name, Topic: w.Src.Name, Partition: partition}
}

// withTopic calls fn under the lock with a source topic's state, which it creates if needed.
func (s *Syncer) withTopic(name string, fn func(*trackedTopic)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fn(s.topicLocked(name))
}

func (s *Syncer) topicLocked(name string) *trackedTopic {
	t := s.topics[name]
	if t == nil {
		t = &trackedTopic{offered: make(map[int32]model.Identity)}
		s.topics[name] = t
	}
	return t
}
