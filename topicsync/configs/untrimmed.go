package configs

import (
	"fmt"

	"lockstep/internal/model"
	"lockstep/topicsync/drift"
)

const whyGrows = "the mirror grows without limit, since Lockstep deletes nothing from a topic that it did not create"

// withTrimRemedy rewrites a retention item of a mirror that grows without limit while its source deletes records. The remedy
// is to let Lockstep trim the mirror.
func (s topicState) withTrimRemedy(i drift.Item) drift.Item {
	if i.Why != whyNotShortened || i.Does != "" || i.Name != KeyRetention && i.Name != KeyRetentionBytes {
		return i
	}
	target := s.mirror.dstEffective
	outgrowsSource := target.deletes() && !target.expires() && merged(s.srcExplicit, s.mirror.inherited).expires()
	if !outgrowsSource || s.mirror.Exclude(KeyRetention) || s.mirror.Exclude(KeyRetentionBytes) {
		return i
	}
	i.Why = whyGrows
	if s.adopted && i.State != drift.Kept { // the target's default or the former replicator made retention unlimited, perhaps on purpose
		i.State, i.Warning = drift.Kept, true
	}
	if !s.mirror.Promoted { // the command needs the source
		i.Remedy, i.Advice = model.CmdTrim.With(s.mirror.Link+":"+s.Src).In("to delete what the source has deleted, ", "").And(acceptUntrimmed(i.Name)).Fields()
	}
	return i
}

// Deletes reports whether the topic's effective cleanup.policy includes delete, whatever its retention.
func (s Settings) Deletes() bool { return values(s.Effective).deletes() }

func acceptUntrimmed(key string) model.Advice {
	return model.Say(fmt.Sprintf("to accept it, set configs.exclude: [%q], which ends trimming for all mirrors of the link", key))
}
