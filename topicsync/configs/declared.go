package configs

import (
	"lockstep/internal/model"
	"lockstep/topicsync/drift"
)

// A tool that declares a topic on both clusters gives the mirror the source's explicit configs, and deletes all others.
// Lockstep writes a standby's values once. It accepts their revert, since the tool would repeat it.

const whyReverted = "another client reverted it to the source's value"

// reverted reports whether another client has replaced Lockstep's value of a config by the source topic's, or removed one that
// the source topic does not set.
func (s topicState) reverted(key string) bool {
	_, written := s.record.Written[key]
	return written && !s.record.owns(key, s.target) && equivalent(key, valueOf(s.target, key), valueOf(s.source, key))
}

// matchesSource reports whether a config has the same effective value on both clusters.
func (s topicState) matchesSource(key string) bool {
	return s.mirror.target.has(key) && equivalent(key, valueOf(s.mirror.target, key), valueOf(merged(s.source, s.mirror.inherited), key))
}

// replacesTimestamps reports whether a config has the target replace the timestamps of copied records.
func (s topicState) replacesTimestamps(key string) bool {
	return key == KeyTimestampType && s.mirror.target[key] == logAppendTime
}

// acceptsRevert reports whether a config was reverted, and records are copied exactly all the same.
func (s topicState) acceptsRevert(key string) bool {
	return s.reverted(key) && s.matchesSource(key) && !s.replacesTimestamps(key)
}

// overridesDeclared reports whether an exact copy needs a config overwritten that only repeats the source's definition. The
// promotion restores it.
func (s topicState) overridesDeclared(key string) bool {
	if s.reverted(key) && same(valueOf(s.record.Source, key), valueOf(s.source, key)) {
		return s.recordRejected && (isBound(key) || isSizeLimit(key))
	}
	return isTimestampKey(key) && values(s.target).has(key) && !s.record.owns(key, s.target) && s.matchesSource(key) && (s.reverse || !s.mirror.hasForeignRecords)
}

// recordReverts records which configs have the source's value in place of Lockstep's. A promotion would have written that value,
// so it takes it as its own, and the topic gets a standby's configs again after a failback.
func (p *plan) recordReverts(s topicState) {
	for key, b := range p.record.Written {
		b.Reverted = !b.Pending && s.reverted(key) && s.matchesSource(key)
		if b.Reverted && s.mirror.Promoted {
			b = Base{Value: valueOf(s.target, key)}
		}
		p.record.Written[key] = b
	}
}

// withToolRemedy adds to the remedy of a reverted config what keeps a tool from reverting it again.
func (s topicState) withToolRemedy(i drift.Item) drift.Item {
	const ifDeclared = "if a tool declares the topic on the target, "
	switch {
	case i.State != drift.Kept || !s.reverted(i.Name) || i.Source == nil:
	case s.replacesTimestamps(i.Name) && s.matchesSource(i.Name):
		i.Why = whyReverted
		i.Remedy, i.Advice = model.AdviceOf(i.Remedy, i.Advice).Prefixed(ifDeclared + "have it ignore " + i.Name + " first: ").Fields()
	default:
		i.Remedy, i.Advice = model.AdviceOf(i.Remedy, i.Advice).Prefixed(ifDeclared + "add " + i.Name + "=" + *i.Source + " to its definition; otherwise ").Fields()
	}
	return i
}
