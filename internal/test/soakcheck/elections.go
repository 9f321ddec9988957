package soakcheck

import (
	"fmt"
	"slices"
	"time"
)

// Loss is an unclean election that removed acknowledged records from some lanes.
type Loss struct {
	Lanes []Lane
	// Lacking are the mirrors that lacked records until the repair. A lane whose state was lost too may copy them again.
	Lacking []Lane
	// FirstLost is the source offset of the oldest record that such a mirror lacked.
	FirstLost map[Lane]int64
	Rebuilt   []Lane // by the operator; a compacted mirror can only be rebuilt as a whole
	OnTarget  bool
	InState   bool      // the state topic lost records too, so any lane may need an operator
	Began     time.Time // before the old leader was killed
	Elected   time.Time
	Repair    time.Time // when the operator began to repair the mirrors
	Ended     time.Time
}

func (l Loss) changed(lane Lane) bool {
	return slices.Contains(l.Lanes, lane) || slices.Contains(l.Rebuilt, lane)
}

// explains reports whether a report may show the effects of the loss.
func (l Loss) explains(r Report) bool {
	return r.Answered.After(l.Began) && r.Asked.Before(l.Ended.Add(statusGrace))
}

// leaderless reports whether a report may show a lane without a leader. Kafka holds an unclean election only for such a partition,
// and the polls can miss that moment.
func (l Loss) leaderless(r Report, lane Lane) bool {
	return slices.Contains(l.Lanes, lane) && r.Answered.After(l.Began) && r.Asked.Before(l.Elected.Add(statusGrace))
}

// stops reports whether the loss is a reason for a report to show a lane as stopped.
func (l Loss) stops(r Report, lane Lane) bool {
	return l.OnTarget && l.explains(r) && (l.InState || slices.Contains(l.Lanes, lane) || l.changed(lane) && r.Answered.After(l.Repair))
}

// wentBack reports whether a lane has lost its state with its records, and shows that it has yet to copy them. It may wait for a cut.
func (l Loss) wentBack(lane LaneReport) bool {
	first, known := l.FirstLost[lane.Lane]
	return l.InState && known && lane.SourceOffset <= first
}

// check wants a report to show records that the target has lacked for the grace period.
func (l Loss) check(r Report, add func(Kind, string)) {
	if len(l.Lacking) == 0 || r.Asked.Before(l.Elected.Add(VerdictGrace)) || r.Answered.After(l.Repair) {
		return
	}
	if r.Verdict == "yes" {
		add(FalseYes, fmt.Sprintf("safe to fail over, but the mirrors of %v lost records at %s", l.Lacking, clock(l.Elected)))
	}
	for _, lane := range r.Lanes {
		if lane.State == "copying" && slices.Contains(l.Lacking, lane.Lane) && !l.wentBack(lane) {
			add(FalseStatus, fmt.Sprintf("%s is copying, but its mirror lost records at %s", lane.Lane, clock(l.Elected)))
		}
	}
}

// Vanished returns the records that a log had and lacks now. In a compacted log, a later record with its key replaces one.
func Vanished(had, log []Record, compacted bool) []Record {
	kept, latest := map[int]bool{}, map[string]int{}
	for _, r := range log {
		kept[r.ID] = true
		latest[r.Key] = r.ID
	}
	return slices.DeleteFunc(slices.Clone(had), func(r Record) bool { return kept[r.ID] || compacted && latest[r.Key] > r.ID })
}

// Truncate marks the records of a lane that its log lacks after an unclean election, and returns how many there are.
// sent is the ledger's length at the election.
func (l *Ledger) Truncate(lane Lane, sent int, log []Record) (lost int) {
	kept := map[int]bool{}
	for _, r := range log {
		kept[r.ID] = true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range sent {
		if e := &l.entries[i]; e.Lane == lane && e.Outcome == Committed && !kept[e.ID] {
			e.Outcome = Truncated
			lost++
		}
	}
	return lost
}

// Range is the offsets [From, To).
type Range struct{ From, To int64 }

func (r Range) has(offset int64) bool { return r.From <= offset && offset < r.To }

// Leftover is Lockstep's report that a mirror holds records which the source has lost.
type Leftover struct{ Source, Target Range }

// CheckLeftovers wants the reports to name exactly the truncated records of a mirror. It returns the other records.
func (l *Ledger) CheckLeftovers(lane Lane, mirror []Record, reported []Leftover) (rest []Record, found []Problem) {
	var p problems
	seen := map[int]bool{}
	for _, r := range mirror {
		e := l.Entry(r.ID)
		i := slices.IndexFunc(reported, func(left Leftover) bool { return left.Target.has(r.Offset) })
		if e.Outcome != Truncated {
			rest = append(rest, r)
			if i >= 0 {
				p.add(FalseAlarm, r.in(lane)+" is reported as lost on the source, which has it")
			}
			continue
		}
		if seen[r.ID] {
			p.add(Duplicate, r.in(lane)+" was copied twice")
		}
		if i < 0 || !reported[i].Source.has(e.Offset) {
			p.add(Unreported, fmt.Sprintf("the source lost %s from its offset %d, but the gaps are %v", r.in(lane), e.Offset, reported))
		}
		seen[r.ID] = true
	}
	return rest, p.list
}
