package failover

import (
	"fmt"

	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
	"lockstep/replicator"
	"lockstep/verify"
)

// checkMismatches adds findings for the differences that verifications found in records that the mirrors still hold, and for
// other producers' records that no verification has reported yet.
func (v *verdict) checkMismatches() {
	known := verify.ByLane(v.Mismatches)
	for i := range v.Lanes {
		l := &v.Lanes[i]
		if !v.covers(l.Topic) || v.Ended(l) || l.Found && replicator.Ended(l.State) {
			continue
		}
		for _, m := range known[l.Lane] {
			if !m.Deleted(l.TargetStart) && (!m.Hole || m.Source.To > l.Seen.Start) {
				v.checkMismatch(l, m)
			}
		}
		v.checkUndeleted(l, known[l.Lane])
		if f := verify.Unreported(l.State.Foreign, known[l.Lane]); f.Records > 0 && !v.Ended(l) {
			v.checkForeign(l, f)
		}
	}
}

func (v *verdict) checkMismatch(l *Lane, m verify.Mismatch) {
	e := draft{kind: finding.Mismatch, noun: "record range", text: "verified as different on source and target", remedy: m.Advice(v.options.Topics)}
	switch {
	case m.Ack != nil:
		e.kind = finding.MismatchAcknowledged
		e.key = m.Ack.By + m.Ack.Reason
		e.remedy = nil
		e.text += ", acknowledged by " + m.Ack.By + " at " + timeText(m.Ack.At) + ": " + m.Ack.Reason
	case m.Foreign && v.Source != nil && m.Source.From >= l.State.Cursor.Src:
		v.checkForeign(l, model.Foreign{From: m.Target.From, To: m.Target.To, Records: m.Records})
		return
	case v.Source != nil:
		e.remedy = model.Command{Line: verify.AcknowledgeCommand(v.link, v.options.Topics)}.In("", " accepts the difference")
	}
	v.add(e, l.name()+" ("+m.Detail()+")")
}

// checkForeign names other producers' records at the end of a mirror. While the source is down they must not delay a failover,
// since they are most likely from applications that have moved already.
func (v *verdict) checkForeign(l *Lane, f model.Foreign) {
	e := draft{kind: finding.ForeignRecords.At(model.LevelWarning), noun: "lane", text: "written by another producer: consumers on the target get records that are not from the source"}
	if v.Source == nil {
		e.kind.Level = model.LevelUnsafe
		e.remedy = model.CmdVerify.With(v.link).In("stop that producer, then ", " names the choices").And(v.forceAdvice("or "))
	}
	v.add(e, fmt.Sprintf("%s (%s from target offset %d on)", l.name(), phrase.GroupedCount(f.Records, "record"), f.From))
}

// inHoles counts the records from a source offset on that the source has and the adopted copy lacks.
func (l *Lane) inHoles(from int64) (n int64) {
	for _, g := range l.State.Holes(l.Seen.Start) {
		n += g.MissingFrom(max(from, l.Seen.Start))
	}
	return n
}
