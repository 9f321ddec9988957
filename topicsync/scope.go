package topicsync

import (
	"maps"
	"slices"
	"strings"

	"lockstep/internal/kafka"
	"lockstep/topicsync/drift"
)

// Scope returns the link's topics as of the latest pass (one run of the topic sync), for syncing their configs and ACLs; false
// before the first pass.
func (s *Syncer) Scope() (drift.Scope, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.scope == nil {
		return drift.Scope{}, false
	}
	return *s.scope, true
}

// scopeOf lists the error-free mirrors of the topics that the link selects (wanted), and divides the target's unrelated topics
// into internal and foreign ones. A target topic that this link may not write (isClaimRefusal) counts as unrelated.
func scopeOf(pass *passState) drift.Scope {
	s := drift.Scope{Link: pass.link}
	isMirror := make(map[string]bool, len(pass.wanted))
	for _, w := range pass.wanted {
		isMirror[w.Dst.Name] = !isClaimRefusal(pass.errs[w.Src.Name])
		if !w.Exists || w.Src.Err != nil || w.Dst.Err != nil || pass.errs[w.Src.Name] != nil {
			continue
		}
		s.Topics = append(s.Topics, w.topic())
	}
	for _, name := range slices.Sorted(maps.Keys(pass.dst.Topics)) {
		switch {
		case isMirror[name]:
		case isInternalTopic(pass.dst.Topics[name]):
			s.Own = append(s.Own, name)
		default:
			s.Foreign = append(s.Foreign, name)
		}
	}
	return s
}

func (w Wanted) topic() drift.Topic {
	src, _ := w.Src.SettledReplicas() // 0 if no partition has a full ISR; the factor in the state topic is used then
	dst, inSync := w.Dst.Replicas()
	return drift.Topic{Src: w.Src.Name, Dst: w.Dst.Name, SrcID: w.Src.ID, DstID: w.Dst.ID,
		Partitions: len(w.Src.Parts), DstPartitions: len(w.Dst.Parts), Replicas: src, DstReplicas: dst, DstInSync: inSync}
}

// isInternalTopic reports whether a topic belongs to Kafka or to Lockstep.
func isInternalTopic(t kafka.TopicMeta) bool {
	return t.Internal || strings.HasPrefix(t.Name, "__") || strings.HasPrefix(t.Name, "lockstep.")
}
