package topicsync

import (
	"maps"
	"slices"
	"strings"

	"lockstep/internal/kafka"
	"lockstep/topicsync/drift"
)

// Scope returns what the newest pass saw of the topics that the link copies, for those who look after more than their
// names; false before the first pass.
func (s *Syncer) Scope() (drift.Scope, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.scope == nil {
		return drift.Scope{}, false
	}
	return *s.scope, true
}

// scopeOf takes a scope out of a look.
func scopeOf(l *passState) drift.Scope {
	s := drift.Scope{Link: l.link}
	isMirror := make(map[string]bool, len(l.wanted))
	for _, w := range l.wanted {
		isMirror[w.Dst.Name] = !isClaimRefusal(l.errs[w.Src.Name])
		if !w.Exists || w.Src.Err != nil || w.Dst.Err != nil || l.errs[w.Src.Name] != nil {
			continue
		}
		s.Topics = append(s.Topics, w.topic())
	}
	for _, name := range slices.Sorted(maps.Keys(l.dst.Topics)) {
		switch {
		case isMirror[name]:
		case isInternalTopic(l.dst.Topics[name]):
			s.Own = append(s.Own, name)
		default:
			s.Foreign = append(s.Foreign, name)
		}
	}
	return s
}

func (w Wanted) topic() drift.Topic {
	src, _ := w.Src.SettledReplicas() // with 0, the stored factor counts
	dst, inSync := w.Dst.Replicas()
	return drift.Topic{Src: w.Src.Name, Dst: w.Dst.Name, SrcID: w.Src.ID, DstID: w.Dst.ID,
		Partitions: len(w.Src.Parts), DstPartitions: len(w.Dst.Parts), Replicas: src, DstReplicas: dst, DstInSync: inSync}
}

// isInternalTopic reports whether a topic is the brokers' or lockstep's.
func isInternalTopic(t kafka.TopicMeta) bool {
	return t.Internal || strings.HasPrefix(t.Name, "__") || strings.HasPrefix(t.Name, "lockstep.")
}
