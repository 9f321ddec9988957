package topicsync

import (
	"context"
	"maps"
	"slices"
	"time"

	"lockstep/topicsync/configs"
)

// createAndGrow creates missing mirrors, adds missing partitions, and refreshes the metadata of those topics.
func (s *Syncer) createAndGrow(ctx context.Context, pass *passState) {
	now := time.Now()
	s.updateBrokerCount(len(pass.dst.Brokers))
	in := Input{
		Link: pass.link, Brokers: len(pass.dst.Brokers), Refused: s.copyUnknownConfigs(), Mirror: s.mirrorPolicy(ctx, pass),
		Lost: make(map[string]bool),
	}
	missing := s.topicsToCreate(pass, now)
	for name, err := range in.readSourceConfigs(ctx, s.o.Src, missing) {
		pass.fail(name, err)
	}
	for _, w := range pass.unmoved() {
		if !s.retryDue(w.Src.Name, now) {
			continue
		}
		in.Wanted = append(in.Wanted, w)
		in.Lost[w.Dst.Name] = pass.errs[w.Src.Name] != nil
	}
	if err := in.countBrokers(ctx, s.o.Src, s.o.Dst); err != nil {
		for _, name := range missing {
			pass.fail(name, err)
		}
		clear(in.Explicit) // so that nothing is created
	}
	actions := Plan(in)
	if len(actions) == 0 {
		return
	}
	if err := s.recordIntent(ctx, in, actions); err != nil {
		for _, a := range actions {
			pass.fail(a.Topic, err)
		}
		return
	}
	var changed []string
	results := creator{dst: s.o.Dst, batchSize: &s.batchSize, recordIntent: func(changed []Action) error { return s.recordIntent(ctx, in, changed) }}.apply(ctx, actions)
	for _, r := range results {
		s.handleResult(pass, r, now)
		changed = append(changed, r.DstTopic)
	}
	s.refreshTargetMetadata(ctx, pass, changed)
	s.recordCreated(ctx, pass, in, results)
}

// mirrorPolicy returns the rules for the configs of new mirrors. It sends no request if no mirror is missing.
func (s *Syncer) mirrorPolicy(ctx context.Context, pass *passState) configs.Mirror {
	if !slices.ContainsFunc(pass.wanted, func(w Wanted) bool { return !w.Exists && !pass.moved[w.Src.Name] }) {
		return configs.Mirror{}
	}
	return newMirrorPolicy(ctx, pass.link, s.o.Dst, s.defaults, s.o.Open != nil && s.o.Open())
}

// recordIntent journals the topics that are about to be created. It must succeed first, or Lockstep could not tell its own
// topics from other clients' after a crash.
func (s *Syncer) recordIntent(ctx context.Context, in Input, actions []Action) error {
	if s.o.Journal == nil {
		return nil
	}
	var cs []configs.Creation
	for _, a := range actions {
		if a.Kind == Create {
			cs = append(cs, configs.Creation{Topic: a.Topic, Dst: a.DstTopic, Settings: mapOf(a.Settings), Source: in.Explicit[a.Topic]})
		}
	}
	if len(cs) == 0 {
		return nil
	}
	return s.o.Journal.Intend(ctx, cs)
}

// recordCreated journals the created topics with their ids. If that fails, the recorded intent still identifies a topic while
// its configs are unchanged.
func (s *Syncer) recordCreated(ctx context.Context, pass *passState, in Input, results []Result) {
	if s.o.Journal == nil {
		return
	}
	var cs []configs.Creation
	for _, r := range results {
		id := r.ID
		if id.IsZero() {
			id = pass.dst.Topics[r.DstTopic].ID
		}
		if r.Kind == Create && r.Err == nil && !r.Existed {
			cs = append(cs, configs.Creation{Topic: r.Topic, Dst: r.DstTopic, Settings: mapOf(r.Settings), Source: in.Explicit[r.Topic], ID: id})
		}
	}
	if len(cs) == 0 {
		return
	}
	if err := s.o.Journal.Created(ctx, cs); err != nil {
		s.log.Warn("cannot record that topics were created", "error", err)
	}
}

// updateBrokerCount resets every topic's backoff when the target's broker count changes: a rejected topic may have needed more
// brokers.
func (s *Syncer) updateBrokerCount(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.dstBrokers == n {
		return
	}
	s.dstBrokers = n
	for _, t := range s.topics {
		t.retry = retry{}
	}
}

// topicsToCreate returns the source topics whose mirrors are to be created in this pass.
func (s *Syncer) topicsToCreate(pass *passState, now time.Time) (names []string) {
	for _, w := range pass.unmoved() {
		if !w.Exists && pass.errs[w.Src.Name] == nil && s.retryDue(w.Src.Name, now) {
			names = append(names, w.Src.Name)
		}
	}
	return names
}

// retryDue reports whether a topic's backoff, if any, has expired.
func (s *Syncer) retryDue(name string, now time.Time) (due bool) {
	s.withTopic(name, func(t *trackedTopic) { due = t.retry.due(now) })
	return due
}

// handleResult updates the topic's backoff after an action, and records the error or logs the change.
func (s *Syncer) handleResult(pass *passState, r Result, now time.Time) {
	s.withTopic(r.Topic, func(t *trackedTopic) {
		if r.Err != nil {
			t.retry.recordFailure(now, s.o.Interval)
			return
		}
		t.retry = retry{}
		if r.Kind == Create && !r.Existed {
			t.skippedConfigs = r.Left
		}
	})
	s.addUnknownConfigs(r.Unknown)
	if r.Err != nil {
		pass.fail(r.Topic, r.Err)
		return
	}
	if !r.Existed {
		s.log.Info("changed target topic", "action", r.Kind, "topic", r.Topic, "dst_topic", r.DstTopic,
			"partitions", r.Partitions, "replication", r.Replication, "left_out", len(r.Left), "reason", r.Reason)
	}
}

// refreshTargetMetadata updates the pass with the changed topics' metadata. If the request fails, the next pass sees the changes.
func (s *Syncer) refreshTargetMetadata(ctx context.Context, pass *passState, names []string) {
	meta, err := s.o.Dst.Metadata(ctx, names...)
	if err != nil {
		return
	}
	maps.Copy(pass.dst.Topics, meta.Topics)
	s.selectTopics(pass)
	for _, w := range pass.wanted {
		if w.Exists && w.Dst.Err != nil {
			pass.fail(w.Src.Name, topicError("describe", w.Dst.Name, s.o.Dst.Name(), "Describe", w.Dst.Err))
		}
	}
}

func (s *Syncer) copyUnknownConfigs() map[string]string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.unknownConfigs)
}

func (s *Syncer) addUnknownConfigs(unknown map[string]string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.Copy(s.unknownConfigs, unknown)
}
