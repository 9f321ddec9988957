package failover

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/internal/model"
	"lockstep/topicsync/drift"
)

// checkPromotion accounts for the topic configs, ACLs and quotas of the source.
func (v *verdict) checkPromotion() {
	diff := "lockstep topics diff " + v.link
	for _, kind := range slices.Sorted(maps.Keys(v.Promotes)) {
		out := v.Promotes[kind]
		switch {
		case out.Lasting:
			v.add(entry{level: model.LevelWarning, kind: "sync_limited", key: string(kind), text: fmt.Sprintf("%s are not fully synced: %s", kind, out.Why), remedy: out.Remedy}, "")
		case out.Blocks():
			remedy := diff + " lists them"
			if out.Remedy != "" {
				remedy = out.Remedy + "; " + remedy
			}
			v.add(entry{level: model.LevelUnsafe, kind: "promotion_blocked", key: string(kind), text: fmt.Sprintf("%s cannot all be made ready: %s", kind, out.Why), remedy: remedy}, "")
		case out.Condition == drift.Off && kind == drift.ACL:
			v.add(entry{level: model.LevelNote, kind: "acls_off", text: "acls.sync is false: no ACL of the source is on the target, so applications need their own there if the target has an authorizer"}, "")
		case out.Condition == drift.NotApplicable && kind == drift.ACL:
			v.add(entry{level: model.LevelNote, kind: "acls_off", text: "no ACLs are synced: " + out.Why}, "")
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

// checkReplicas notes a mirror or state topic with fewer replicas than the source's topics.
func (v *verdict) checkReplicas(i drift.Item) {
	e := entry{level: model.LevelNote, kind: "replicas_missing", key: i.Why, noun: "topic", text: "with " + i.Why + " can survive fewer broker failures", remedy: i.Remedy}
	if i.State != drift.Missing {
		e.kind, e.text = "replicas_limited", "cannot have as many replicas as on the source: "+i.Why
	}
	if i.Effect != "" {
		v.add(e, cmp.Or(i.Topic, i.DstTopic))
	}
}

// checkItem names a config, ACL or quota that the target will not have as the source has it.
func (v *verdict) checkItem(i drift.Item, diff string) {
	level := model.LevelWarning
	switch i.State {
	case drift.InSync, drift.Pending, drift.Staged, drift.Opened:
		return // the promotion writes it
	case drift.Excluded, drift.Default:
		if i.Effect == "" && !i.Destroys {
			return
		}
		level = model.LevelNote
	case drift.Kept, drift.Held, drift.Refused, drift.Missing, drift.Unavailable:
	}
	remedy := i.Remedy
	switch {
	case i.Destroys && i.Side == drift.Configuration:
		level = model.LevelWarning
	case i.Destroys:
		if level = model.LevelUnsafe; !strings.Contains(remedy, "lockstep ") && !strings.Contains(remedy, ".sh ") {
			remedy = strings.TrimPrefix(remedy+"; "+diff+" lists them", "; ")
		}
	}
	nouns := map[drift.Kind]string{drift.Config: "topic config", drift.ACL: "ACL", drift.Quota: "quota", drift.User: "SCRAM user"}
	text := "different from the source (" + strings.TrimSuffix(string(i.State)+": "+i.Why, ": ") + ")"
	if i.Effect != "" {
		text += ": " + i.Effect
	}
	key := strings.Join([]string{string(i.State), i.Effect}, "\x00")
	if i.Kind == drift.Config {
		key += "\x00" + i.Name
	}
	v.add(entry{level: level, kind: string(i.Kind) + "_differ", key: key, noun: cmp.Or(nouns[i.Kind], string(i.Kind)), text: text, remedy: remedy},
		strings.TrimSpace(i.Topic+" "+i.Name))
}
