package failover

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/internal/base/finding"
	"lockstep/internal/model"
	"lockstep/topicsync/drift"
)

// checkPromotion adds findings for the source's topic configs, ACLs and quotas that would be missing or different on the
// target even after a promotion.
func (v *verdict) checkPromotion() {
	diff := model.CmdDiff.With(v.link).In("", " lists them")
	for _, kind := range slices.Sorted(maps.Keys(v.Promotes)) {
		out := v.Promotes[kind]
		switch {
		case out.Lasting:
			v.Add(finding.Draft{Kind: finding.SyncLimited.For(cmp.Or(out.Reason, string(kind))), Text: fmt.Sprintf("%s are not fully synced: %s", kind, out.Why), Remedy: model.AdviceOf(out.Remedy, out.Advice)})
		case out.Blocks():
			remedy := model.AdviceOf(out.Remedy, out.Advice).And(diff)
			v.Add(finding.Draft{Kind: finding.PromotionBlocked.For(string(kind)), Text: fmt.Sprintf("%s cannot all be made ready: %s", kind, out.Why), Remedy: remedy})
		case out.Condition == drift.NotApplicable && kind == drift.ACL:
			v.Add(finding.Draft{Kind: finding.ACLsOff, Text: "no ACLs are synced: " + out.Why})
		}
		for _, i := range out.Items {
			switch {
			case i.Topic != "" && !v.covers(i.Topic):
			case i.Kind == drift.Replication:
				v.checkReplicas(i)
			case kind != drift.Partitions:
				v.checkItem(i, diff)
			}
		}
	}
}

// checkReplicas warns of mirrors with fewer replicas than the target's default, and notes topics with fewer than the source's.
func (v *verdict) checkReplicas(i drift.Item) {
	e := finding.Draft{Kind: finding.ReplicasMissing.At(model.LevelNote), Key: i.Why, Text: "with " + i.Why + " can survive fewer broker failures", Remedy: model.AdviceOf(i.Remedy, i.Advice)}
	switch {
	case i.State != drift.Missing:
		e.Kind = finding.ReplicasLimited
		e.Text = "cannot have as many replicas as on the source: " + i.Why
	case i.BelowDefault:
		e.Kind, e.Key = finding.ReplicasMissing, ""
		e.Text = "with fewer replicas than the target's default can survive fewer broker failures"
	}
	if i.Effect != "" {
		v.Add(e, model.OfTopic(cmp.Or(i.Topic, i.DstTopic)))
	}
}

// checkItem names a config, ACL or quota that the target will not have as the source has it.
func (v *verdict) checkItem(i drift.Item, diff model.Advice) {
	level := model.LevelWarning
	switch i.State {
	case drift.InSync, drift.Pending, drift.Staged, drift.Opened:
		return // equal already, or after the promotion
	case drift.Excluded, drift.Default:
		if i.Effect == "" && !i.Destroys {
			return
		}
		level = model.LevelNote
	case drift.Kept, drift.Held, drift.Refused, drift.Missing, drift.Unavailable:
	}
	remedy := model.AdviceOf(i.Remedy, i.Advice)
	switch {
	case i.Destroys && i.Side == drift.Configuration:
		level = model.LevelWarning
	case i.Destroys:
		level = model.LevelUnsafe
		if !remedy.HasCommand() {
			remedy = remedy.And(diff)
		}
	}
	nouns := map[drift.Kind]string{drift.Config: "topic config", drift.ACL: "ACL", drift.Quota: "quota", drift.User: "SCRAM user"}
	text := "different from the source (" + strings.TrimSuffix(string(i.State)+": "+i.Why, ": ") + ")"
	if i.Effect != "" {
		text += ": " + i.Effect
	}
	key, s := i.Effect, model.Subject{Topic: i.Topic}
	switch i.Kind {
	case drift.Config:
		key += "\x00" + i.Name
		s.Config = i.Name
	case drift.User:
		s = scramSubject(i.Name)
	default:
		s.Name = i.Name
	}
	v.Add(finding.Draft{Kind: finding.ConfigsDiffer.Of(string(i.Kind)).At(level).For(string(i.State)), Key: key, Noun: cmp.Or(nouns[i.Kind], string(i.Kind)), Text: text, Remedy: remedy}, s)
}
