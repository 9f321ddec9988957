package checkpoint

import (
	"fmt"
	"time"

	"lockstep/internal/model"
)

// holdIfSuspect keeps the target's offset if the source's looks like a mistake. It reports whether the row is decided; if not,
// the caller syncs the offset.
func (pp *partitionPlan) holdIfSuspect() bool {
	r := pp.row
	if r.Source < 0 && (pp.group.accept || pp.group.moved) {
		pp.forgetBase()
		return true
	}
	why := pp.findAnomaly()
	if why == "" && pp.base.Suspect != nil {
		r.Base.Suspect, r.Save = nil, true // the offset is plausible again
		pp.noteJump()
	}
	if why == "" || pp.group.accept {
		return false
	}
	s := pp.suspicion(why)
	if !s.Forever && pp.planner.Now.Sub(s.Since) >= pp.planner.Rules.RewindHold {
		return false
	}
	if why.isStored() && (pp.base.Suspect == nil || pp.base.Suspect.Forever != s.Forever || pp.base.Suspect.Source < 0 && r.Source >= 0) {
		pp.newlySuspect = pp.base.Suspect == nil
		r.Base.Suspect, r.Save = s, true
	}
	if r.Source < 0 {
		pp.fillFromBase()
		r.Source = -1
		r.State = StateSuspectSource
		r.Detail = s.Why
		return true
	}
	pp.keepTarget(StateSuspectSource, s.Why+pp.holdEndText(s))
	return true
}

// holdEndText returns the clause that says when a suspect offset is synced automatically; "" if never.
func (pp *partitionPlan) holdEndText(s *Suspicion) string {
	if s.Forever {
		return ""
	}
	return ", and is synced from " + s.Since.Add(pp.planner.Rules.RewindHold).UTC().Format(time.RFC3339) + " on"
}

// anomaly is the reason why a source offset is suspect; "" if it is not.
type anomaly string

const (
	vanished     anomaly = "vanished"
	beyondLogEnd anomaly = "beyond the end"
	rewound      anomaly = "rewound"
)

// isStored reports whether the anomaly is recorded in the base. An offset beyond the log end is detected again in each plan instead.
func (a anomaly) isStored() bool { return a == vanished || a == rewound }

func (pp *partitionPlan) findAnomaly() anomaly {
	switch {
	case pp.row.Source < 0:
		return vanished
	case pp.lane.SrcEnd >= 0 && pp.row.Source > pp.lane.SrcEnd && !(pp.sourceUnchanged() && pp.base.Ahead): // unless this offset was already synced ahead of the cursor, as after Accept
		return beyondLogEnd
	case pp.hasBase && pp.base.Expired.IsZero() && pp.base.Source-pp.row.Source > pp.planner.Rules.MaxRewind:
		return rewound
	}
	return ""
}

// sourceUnchanged reports whether the source's offset is the one that was synced last.
func (pp *partitionPlan) sourceUnchanged() bool {
	return pp.hasBase && pp.base.Expired.IsZero() && pp.base.Source == pp.row.Source
}

// mayExceedLogEnd reports whether a new offset is beyond the cursor while the source's log end is unknown, and is not accepted.
func (pp *partitionPlan) mayExceedLogEnd() bool {
	copied, _ := pp.lane.Map.End()
	return pp.lane.SrcEnd < 0 && pp.row.Source > copied && !pp.sourceUnchanged() && !pp.group.accept
}

// suspicion returns the Suspicion for an anomaly. A stored one passes on its Since and Forever, even if the offset has changed again.
func (pp *partitionPlan) suspicion(why anomaly) *Suspicion {
	r := pp.row
	s := &Suspicion{Source: r.Source, Since: pp.planner.Now, Forever: true}
	switch why {
	case vanished:
		s.Why = fmt.Sprintf("it vanished from the source, where it stood at %d", pp.base.Source)
	case beyondLogEnd:
		s.Why = fmt.Sprintf("%d is beyond the end of the source's log, %d", r.Source, pp.lane.SrcEnd)
	case rewound:
		s.Forever = r.Source <= max(pp.lane.SrcStart, 0)
		s.Why = fmt.Sprintf("it went back by %d, from %d to %d", pp.base.Source-r.Source, pp.base.Source, r.Source)
		if s.Forever {
			s.Why += ", where the source's log begins"
		}
	}
	if old := pp.base.Suspect; old != nil && why.isStored() {
		s.Since = old.Since
		s.Forever = s.Forever || old.Forever
	}
	return s
}

// forgetBase plans to remove the base of a vanished offset. The target keeps its committed offset.
func (pp *partitionPlan) forgetBase() {
	r := pp.row
	r.Forget = pp.planner.Rules.Sync || pp.group.accept
	r.Translated = pp.base.Next
	r.State, r.Detail = StatePending, "accepted: the offset is no longer synced; the target keeps its committed offset"
	if pp.group.moved {
		r.Translated = r.Target
		r.State, r.Detail = StateSynced, "the group has moved to the target, and its offset on the source was deleted"
	}
}

// hasMoved reports whether a group's consumers have left the source for the target: they are members there, or have been and
// the offsets have changed. A tool's commit is no evidence, and neither are members that may read only the topics of a wave.
func (p *planner) hasMoved(g *groupInput) bool {
	if g.src.Name != "" && !g.src.Idle() || g.target.Protocol == "" {
		return false
	}
	members := g.blocked == StateActiveOnTarget && g.target.State != ""
	for k, b := range g.bases {
		c, committed := g.target.Offsets[Key{p.Lanes[k].DstTopic, k.Partition}]
		if p.Lanes[k].Held == model.ReasonFailedOver {
			members = false
		} else if committed && !b.isOwnCommit(c.Offset, p.Now) {
			return true
		}
	}
	return members
}

// holdMassSuspects makes the new suspicions wait for an operator, without a time limit, if so many groups became suspect at
// once that the cause is probably the source cluster itself.
func (p *planner) holdMassSuspects() {
	if !manyGroups(p.newSuspectGroups, max(p.Known, len(p.Bases))) {
		return
	}
	for _, i := range p.newSuspectRows {
		r := &p.rows[i]
		s := *r.Base.Suspect
		if !s.Forever {
			s.Forever = true
			s.Why += fmt.Sprintf(", and %d groups became suspect at once", p.newSuspectGroups)
		}
		r.Base.Suspect = &s
		r.Detail = s.Why
	}
}

// manyGroups reports whether n of all groups are too many for a coincidence.
func manyGroups(n, all int) bool { return n >= 3 && 10*n > all }
