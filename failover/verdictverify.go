package failover

import (
	"lockstep/internal/model"
	"lockstep/replicator"
	"lockstep/verify"
)

// checkMismatches names what verifications found in the records that the mirrors still hold.
func (v *verdict) checkMismatches() {
	if len(v.Mismatches) == 0 {
		return
	}
	lanes := make(map[model.Lane]*Lane, len(v.Lanes))
	for i := range v.Lanes {
		lanes[v.Lanes[i].Lane] = &v.Lanes[i]
	}
	for _, m := range v.Mismatches {
		l := lanes[m.Lane]
		if l == nil || !v.covers(l.Topic) || l.Found && replicator.Ended(l.State) || m.Deleted(l.TargetStart) {
			continue
		}
		e := entry{level: model.LevelUnsafe, kind: "mismatch", noun: "record range", text: "verified as different on source and target",
			remedy: verify.Remedy(m.Lane, v.options.Topics)}
		switch {
		case m.Ack != nil:
			e.level, e.kind, e.key, e.remedy = model.LevelNote, "mismatch_acknowledged", m.Ack.By+m.Ack.Reason, ""
			e.text += ", acknowledged by " + m.Ack.By + " at " + timeText(m.Ack.At) + ": " + m.Ack.Reason
		case v.Source != nil:
			e.remedy = verify.AcknowledgeCommand(v.link, v.options.Topics) + " accepts the difference"
		}
		v.add(e, l.name()+" ("+m.Detail()+")")
	}
}
