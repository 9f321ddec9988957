package topicsync

import (
	"context"
	"fmt"
	"slices"

	"lockstep/config"
	"lockstep/internal/base/pause"
)

// Narrow is the first step of a configuration change. It stops the lanes of topics that next does not select, and waits for
// them. Until SetLink, the link copies only topics that both configurations select, so a topic that moves between two links is
// never copied by both. An error means that ctx was done while a pass was running; the next pass then stops the lanes.
func (s *Syncer) Narrow(ctx context.Context, next config.Link) error {
	s.mu.Lock()
	s.nextLink = &next
	s.linkChanged = true
	s.mu.Unlock()
	select {
	case s.passLock <- struct{}{}:
		defer func() { <-s.passLock }()
	case <-ctx.Done():
		return fmt.Errorf("wait for a pass over the topics: %w", context.Cause(ctx))
	}
	s.stopDeselected(ctx)
	return nil
}

// SetLink applies a changed configuration of the link, and the new list of all links. Name, source, target, isolation and
// renaming must not change. A pass starts immediately, and retries the topics that the target rejected.
func (s *Syncer) SetLink(link config.Link, links []config.Link) {
	s.mu.Lock()
	if s.previousLink == nil { // otherwise no pass has used the configuration that is being replaced
		s.previousLink = new(s.link)
	}
	s.link = link
	s.links = slices.Clone(links)
	s.nextLink = nil
	s.linkChanged = true
	for _, t := range s.topics {
		t.retry = retry{}
	}
	s.mu.Unlock()
	pause.Wake(s.wake)
}

// newPassState captures the current configuration for one pass.
func (s *Syncer) newPassState() *passState {
	s.mu.Lock()
	defer s.mu.Unlock()
	return &passState{link: s.link, links: s.links, nextLink: s.nextLink, errs: make(map[string]error)}
}

// stopDeselected stops the lanes of topics that are no longer selected.
func (s *Syncer) stopDeselected(ctx context.Context) {
	topics := s.takeDeselected()
	if len(topics) == 0 {
		return
	}
	s.log.Info("topics are not selected any more", "topics", len(topics))
	s.o.Lanes.Leave(ctx, topics)
}

// takeDeselected returns the topics that have lanes and are no longer selected, and resets their state.
func (s *Syncer) takeDeselected() (topics []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.linkChanged {
		return nil
	}
	s.linkChanged = false
	for name, t := range s.topics {
		hasLanes := len(t.offered) > 0 || t.mirrorLost || t.refused.count > 0 || t.status.State == TopicSourceDeleted
		if !hasLanes || stillSelects(s.link, s.nextLink, name) {
			continue
		}
		clear(t.offered)
		t.mirrorLost = false
		t.retry = retry{}
		t.refused = refusedLanes{}
		t.status = TopicStatus{}
		topics = append(topics, name)
	}
	slices.Sort(topics)
	return topics
}

func selects(link config.Link, topic string) bool {
	ok, _ := link.Selects(topic)
	return ok
}
