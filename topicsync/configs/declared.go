package configs

import (
	"lockstep/internal/model"
	"lockstep/topicsync/drift"
)

// A tool that manages topics declaratively on both clusters gives the mirror the source's explicit configs, and deletes all
// others. Lockstep writes a standby's values once and then accepts such a revert, since the tool would repeat it.

const whyReverted = "another client reverted it to the source's value"

// reverted reports whether another client has replaced Lockstep's value of a config by the source topic's, or removed one that
// the source topic does not set.
func (s topicState) reverted(key string) bool {
	_, written := s.record.Written[key]
	return written && !s.record.owns(key, s.dstExplicit) && equivalent(key, valueOf(s.dstExplicit, key), valueOf(s.srcExplicit, key))
}

// matchesSource reports whether a config has the same effective value on both clusters.
func (s topicState) matchesSource(key string) bool {
	return s.mirror.dstEffective.has(key) && equivalent(key, valueOf(s.mirror.dstEffective, key), valueOf(merged(s.srcExplicit, s.mirror.inherited), key))
}

// replacesTimestamps reports whether key is message.timestamp.type and the target topic has LogAppendTime.
func (s topicState) replacesTimestamps(key string) bool {
	return key == KeyTimestampType && s.mirror.dstEffective[key] == logAppendTime
}

// acceptsRevert reports whether a config was reverted to the source's effective value, and records are still copied unchanged.
func (s topicState) acceptsRevert(key string) bool {
	return s.reverted(key) && s.matchesSource(key) && !s.replacesTimestamps(key)
}

// overridesDeclared reports whether an exact copy requires overwriting a config that another client set to the source's value.
// The promotion restores that value. While the source's value is unchanged, a reverted config is overwritten only if it limits
// timestamps or sizes and the mirror has rejected a record.
func (s topicState) overridesDeclared(key string) bool {
	if s.reverted(key) && same(valueOf(s.record.Source, key), valueOf(s.srcExplicit, key)) {
		return s.recordRejected && (isBound(key) || isSizeLimit(key))
	}
	return isTimestampKey(key) && values(s.dstExplicit).has(key) && !s.record.owns(key, s.dstExplicit) && s.matchesSource(key) && (s.reverse || !s.mirror.hasForeignRecords)
}

// recordReverts marks the configs that have the source's value in place of Lockstep's. A promotion would have written that
// value, so it records the value as Lockstep's, and the topic gets a standby's configs again after a failback.
func (p *plan) recordReverts(s topicState) {
	for key, b := range p.record.Written {
		b.Reverted = !b.Pending && s.reverted(key) && s.matchesSource(key)
		if b.Reverted && s.mirror.Promoted {
			b = Base{Value: valueOf(s.dstExplicit, key)}
		}
		p.record.Written[key] = b
	}
}

// withToolRemedy extends the remedy of a reverted config by how to stop a declarative tool from reverting it again.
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
