package topicsync

import (
	"slices"
	"time"
)

// publishStatus sets every topic's status, logs state changes, and returns the number of topics in TopicWaiting.
func (s *Syncer) publishStatus(pass *passState) (waiting int) {
	now := time.Now()
	for _, k := range pass.skipped {
		st := TopicStatus{Topic: k.Topic, DstTopic: pass.link.TargetTopic(k.Topic), State: TopicSkipped, Detail: k.Why}
		if k.Fault {
			st.State, st.Remedy = TopicFailed, "change "+pass.link.RenameKey()+", or exclude the topic with topics.exclude"
		}
		if s.setStatus(st, now) && k.Fault {
			s.logState(st)
		}
	}
	for _, w := range pass.wanted {
		st := statusOf(s.o.Link.Name, w, s.countOffered(w), pass.errs[w.Src.Name])
		if pass.moved[w.Src.Name] { // after its failover, a topic's errors no longer concern the link
			st.State = TopicCopied
			st.Detail = ""
			st.Remedy = ""
			st.Err = nil
		}
		if st.State == TopicWaiting && st.Err == nil && !s.retryDue(w.Src.Name, now) {
			st = s.withLastError(w.Src.Name, st)
		}
		if st.State == TopicWaiting {
			waiting++
		}
		if s.setStatus(st, now) && !pass.moved[w.Src.Name] {
			s.logState(st)
		}
	}
	return waiting
}

// withLastError returns st with the state and error of the last attempt, for a topic that this pass skipped because of its backoff.
func (s *Syncer) withLastError(name string, st TopicStatus) TopicStatus {
	s.withTopic(name, func(t *trackedTopic) {
		if t.status.Err != nil {
			st.State = t.status.State
			st.Detail = t.status.Detail
			st.Remedy = t.status.Remedy
			st.Err = t.status.Err
		}
	})
	return st
}

// countOffered counts the lanes of a topic that were offered with its current identity.
func (s *Syncer) countOffered(w Wanted) (n int) {
	id, ok := w.Identity()
	if !ok {
		return 0
	}
	s.withTopic(w.Src.Name, func(t *trackedTopic) {
		for p, offered := range t.offered {
			if offerIsCurrent(offered, id) && int(p) < len(w.Src.Parts) {
				n++
			}
		}
	})
	return n
}

// setStatus stores a status, and reports whether its state has changed.
func (s *Syncer) setStatus(st TopicStatus, now time.Time) bool {
	st.Link = s.o.Link.Name
	st.Since = now
	var was TopicStatus
	s.withTopic(st.Topic, func(t *trackedTopic) {
		was = t.status
		if was.State == st.State {
			st.Since = was.Since
		}
		st.Left = slices.Clone(t.skippedConfigs)
		t.status = st
	})
	return was.State != st.State
}

func (s *Syncer) logState(st TopicStatus) {
	log := s.log.Info
	if st.State == TopicFailed || st.State == TopicTargetLost {
		log = s.log.Warn
	}
	log("topic state", "topic", st.Topic, "dst_topic", st.DstTopic, "state", st.State, "detail", st.Detail)
}
