package soakcheck

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Report is what a node or a command told the operator.
type Report struct {
	Asked, Answered time.Time
	By              string
	Verdict         string // yes, no or unknown
	Because         []string
	SuspectGroups   int
	LagRecords      *int64 // of the link; nil if unknown
	Lanes           []LaneReport
}

// LaneReport is the status of a lane.
type LaneReport struct {
	Lane
	State, Reason, Detail string
	WaitsForCut           bool   // its bottleneck says so
	SourceOffset          int64  // the next one to copy
	LagRecords            *int64 // nil if unknown
}

// How long Lockstep may take to notice something.
const (
	VerdictGrace = 15 * time.Second // that the target cannot finish a failover
	lagGrace     = 20 * time.Second // records on the source; it calls lag unknown after 15 seconds without an end offset
	statusGrace  = 25 * time.Second // that a lane is stalled, or has a leader again
	cutGrace     = 35 * time.Second // that a lane waits for a cut; docs/lag.md promises it after 30 seconds
	// A new leader's high watermark can be behind the old one's for a moment.
	watermarkGrace = 5 * time.Second
)

// CheckReports compares every report with what really was.
func (h *History) CheckReports() []Problem {
	var p problems
	waits := map[Lane][]wait{}
	for lane := range h.Source {
		waits[lane] = h.waits(lane)
	}
	copyingSince := map[Lane]time.Time{}
	for _, r := range h.Reports {
		add := func(kind Kind, detail string) { p.add(kind, fmt.Sprintf("%s at %s: %s", r.By, clock(r.Asked), detail)) }
		h.checkVerdict(r, add)
		for _, loss := range h.Losses {
			loss.check(r, add)
		}
		var overdue int64
		for _, l := range r.Lanes {
			h.checkState(r, l, add)
			if h.Damaged(l.Lane, r.Asked) { // the report is about logs that the history no longer has
				continue
			}
			overdue += h.checkLag(r, l, waits[l.Lane], add)
			if since, ok := copyingSince[l.Lane]; !ok || l.State != "copying" {
				copyingSince[l.Lane] = r.Asked
			} else if r.Asked.Sub(since) >= statusGrace {
				h.checkCopying(r, l, waits[l.Lane], add)
			}
		}
		if r.LagRecords != nil && *r.LagRecords < overdue {
			add(FalseLag, fmt.Sprintf("the link lags by %d records, but %d have waited for %s", *r.LagRecords, overdue, lagGrace))
		}
	}
	return p.list
}

func (h *History) checkVerdict(r Report, add func(Kind, string)) {
	if r.Verdict == "yes" && h.throughout(r.Asked.Add(-VerdictGrace), r.Answered, func(m Moment) bool { return m.TargetDown }) {
		add(FalseYes, fmt.Sprintf("safe to fail over, but the target has been below min ISR for %s", VerdictGrace))
	}
	if r.Verdict != "yes" && h.throughout(r.Asked, r.Answered, func(m Moment) bool { return m.Routine }) {
		add(FalseAlarm, fmt.Sprintf("the verdict is %q in a routine step: %q", r.Verdict, r.Because))
	}
	claimsMinISR := slices.ContainsFunc(r.Because, func(s string) bool { return strings.Contains(s, "below min ISR on the target") })
	if claimsMinISR && !h.recently(r, func(m Moment) bool { return m.BelowMinISR }) {
		add(FalseAlarm, fmt.Sprintf("every partition has two replicas in sync, but the verdict says %q", r.Because))
	}
	if r.SuspectGroups > 0 && !slices.ContainsFunc(h.Losses, func(l Loss) bool { return !l.OnTarget && l.explains(r) }) {
		add(FalseAlarm, "a group is suspect, but none rewound")
	}
}

// throughout reports whether a condition held between two times, and at the polls just before and after.
func (h *History) throughout(from, until time.Time, holds func(Moment) bool) bool {
	first := slices.IndexFunc(h.Moments, func(m Moment) bool { return m.At.After(from) }) - 1
	last := slices.IndexFunc(h.Moments, func(m Moment) bool { return !m.At.Before(until) })
	return first >= 0 && last >= 0 && !slices.ContainsFunc(h.Moments[first:last+1], func(m Moment) bool { return !holds(m) })
}

// pending returns the waits of the records that were not on the target at a time.
func pending(waits []wait, at time.Time) []wait {
	i, _ := slices.BinarySearchFunc(waits, at, func(w wait, t time.Time) int { return w.until.Compare(t) })
	return waits[i:]
}

// checkLag returns how many records of the lane have waited for so long that Lockstep must know of them.
func (h *History) checkLag(r Report, l LaneReport, waits []wait, add func(Kind, string)) (overdue int64) {
	waits = pending(waits, r.Answered)
	for _, w := range waits {
		if r.Asked.Sub(w.from) < lagGrace {
			break
		}
		if w.offset >= l.SourceOffset {
			overdue++
		}
	}
	if l.LagRecords != nil && *l.LagRecords < overdue {
		add(FalseLag, fmt.Sprintf("%s lags by %d records, but %d have waited for %s", l.Lane, *l.LagRecords, overdue, lagGrace))
	}
	for _, w := range waits {
		if w.offset >= l.SourceOffset {
			break
		}
		if span(h.undisturbed(l.Lane, r.Answered, w.until)) > watermarkGrace {
			add(FalseStatus, fmt.Sprintf("%s is at source offset %d, but the target lacks offset %d", l.Lane, l.SourceOffset, w.offset))
			break
		}
	}
	return overdue
}

// recently reports whether a condition held at any poll in the grace period before a report.
func (h *History) recently(r Report, held func(Moment) bool) bool {
	return slices.ContainsFunc(h.between(r.Asked.Add(-statusGrace), r.Answered.Add(watermarkGrace)), held)
}

func (h *History) checkState(r Report, l LaneReport, add func(Kind, string)) {
	if at, deleted := h.Deleted[l.Topic]; deleted && at.Before(r.Answered) {
		return
	}
	said := fmt.Sprintf("%s is %s (%s: %s)", l.Lane, l.State, l.Reason, l.Detail)
	moved := l.Topic == h.Wave.Topic && r.Answered.After(h.Wave.Began)
	mayStop := moved && l.Reason == "failed_over" || slices.ContainsFunc(h.Losses, func(loss Loss) bool { return loss.stops(r, l.Lane) })
	if l.State == "stopped" && !mayStop {
		add(FalseAlarm, said+", but nothing happened to it that needs an operator")
	}
	if l.State == "copying" && moved && r.Asked.After(h.Wave.Ended.Add(statusGrace)) {
		add(FalseStatus, said+", but it was failed over")
	}
	deniesLeader := strings.Contains(l.Detail, "no known leader") || strings.Contains(l.Detail, "has no leader")
	elected := slices.ContainsFunc(h.Losses, func(loss Loss) bool { return loss.leaderless(r, l.Lane) })
	if deniesLeader && !elected && !h.recently(r, func(m Moment) bool { return m.Leaderless }) {
		add(FalseStatus, said+", but every partition has a leader")
	}
}

// checkCopying checks a lane that has been shown as copying for the whole grace period.
func (h *History) checkCopying(r Report, l LaneReport, waits []wait, add func(Kind, string)) {
	grace := statusGrace
	if l.Topic == h.CutTopic {
		if l.WaitsForCut {
			return
		}
		grace = cutGrace
	}
	since, left := r.Asked.Add(-grace), pending(waits, r.Answered)
	copied := waits[:len(waits)-len(left)]
	stalled := len(left) > 0 && left[0].from.Before(since) && (len(copied) == 0 || copied[len(copied)-1].until.Before(since))
	moved := h.recently(r, func(m Moment) bool { return m.NodeAway }) // its new node counts from the start
	if stalled && !moved {
		add(FalseStatus, fmt.Sprintf("%s is copying, but it has not copied offset %d for %s", l.Lane, left[0].offset, grace))
	}
}
