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
	e := finding.Draft{Kind: finding.Mismatch, Noun: "record range", Text: "verified as different on source and target", Remedy: m.Advice(v.options.Topics)}
	switch {
	case m.Ack != nil:
		e.Kind = finding.MismatchAcknowledged
		e.Key = m.Ack.By + m.Ack.Reason
		e.Remedy = nil
		e.Text += ", acknowledged by " + m.Ack.By + " at " + timeText(m.Ack.At) + ": " + m.Ack.Reason
	case m.Foreign && v.Source != nil && m.Source.From >= l.State.Cursor.Src:
		v.checkForeign(l, model.Foreign{From: m.Target.From, To: m.Target.To, Records: m.Records})
		return
	case v.Source != nil:
		e.Remedy = model.Command{Line: verify.AcknowledgeCommand(v.link, v.options.Topics)}.In("", " accepts the difference")
	}
	s := l.subject().Between(m.Source.From, m.Source.To)
	s.Records = m.Records
	v.Add(e, s.Saying("("+m.Detail()+")"))
}

// checkForeign names other producers' records at the end of a mirror. While the source is down they must not delay a failover,
// since they are most likely from applications that have moved already.
func (v *verdict) checkForeign(l *Lane, f model.Foreign) {
	e := finding.Draft{Kind: finding.ForeignRecords.At(model.LevelWarning), Text: "written by another producer: consumers on the target get records that are not from the source"}
	if v.Source == nil {
		e.Kind.Level = model.LevelUnsafe
		e.Remedy = model.CmdVerify.With(v.link).In("stop that producer, then ", " names the choices").And(v.forceAdvice("or "))
	}
	s := l.subject()
	s.Records = f.Records
	v.Add(e, s.Saying(fmt.Sprintf("(%s from target offset %d on)", phrase.GroupedCount(s.Records, "record"), f.From)))
}
