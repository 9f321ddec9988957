package archive

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"lockstep/internal/base/phrase"
)

// Period is a time in which a topic kept its runs. From and Until are the first and last commit that have all its records; they
// are zero if none has.
type Period struct {
	From  time.Time `json:"from,omitzero"`
	Until time.Time `json:"until,omitzero"`
	// Last is the last commit of a period that has ended, if that is later than Until.
	Last       time.Time `json:"last,omitzero"`
	Ended      bool      `json:"ended"`
	Partitions int       `json:"partitions"`
	Records    int64     `json:"records"`
	Bytes      int64     `json:"bytes"`

	BeganBy Reason    `json:"began_by,omitempty"`
	EndedBy Reason    `json:"ended_by,omitempty"`
	EndedAt time.Time `json:"ended_at,omitzero"` // the commit that recorded EndedBy
	// BeganEmpty says that its first commit had all its records, which were none.
	BeganEmpty bool `json:"began_empty,omitempty"`
	// HalfRestored says that a restore into the topic had not finished at its last commit.
	HalfRestored bool `json:"half_restored,omitempty"`
}

// Reason says why a period began or ended. It may be empty where 0.5.0 or an earlier release wrote the commit or a later state.
type Reason string

// The reasons. A topic that is selected or restored brings records that were written before its period.
const (
	ReasonCreated    Reason = "created"
	ReasonSelected   Reason = "selected"
	ReasonRestored   Reason = "restored" // from this archive
	ReasonTruncated  Reason = "truncated"
	ReasonDeleted    Reason = "deleted"
	ReasonUnselected Reason = "unselected"
)

// Text describes what happened to a topic that the archive has had before. It is empty if that is not known.
func (r Reason) Text() string {
	return map[Reason]string{
		ReasonCreated: "recreated", ReasonSelected: "selected again", ReasonRestored: "restored from this archive", ReasonTruncated: "truncated",
		ReasonDeleted: "deleted on the source", ReasonUnselected: "no longer selected",
	}[r]
}

// applyTopics ends and begins the periods of the topics that a commit changes. previous is the time of the commit before.
func (s *State) applyTopics(c *commit, previous time.Time) {
	for name, now := range c.Topics {
		was, continues := s.Topics[name]
		beganBy, endedBy := c.Reasons[name], c.Reasons[name]
		if continues && now != nil {
			beganBy, endedBy = replacedBy(was, *now)
		}
		for p, id := range was.Runs {
			if now == nil || p >= len(now.Runs) || now.Runs[p] != id {
				delete(s.Runs, id)
				s.period(name).end(endedBy, previous, c.Time)
				continues = false
			}
		}
		if now != nil && !continues {
			s.Periods[name] = append(s.Periods[name], Period{BeganBy: beganBy})
		}
	}
	applyChanges(s.Topics, c.Topics)
}

// replacedBy says why a topic has other runs than in the commit before.
func replacedBy(was, now Topic) (began, ended Reason) {
	if was.ID.Differs(now.ID) || len(now.Runs) < len(was.Runs) {
		return ReasonCreated, ReasonDeleted
	}
	return ReasonTruncated, ReasonTruncated
}

func (p *Period) end(why Reason, last, at time.Time) {
	p.Ended = true
	if why != "" {
		p.EndedBy = why
		p.EndedAt = at
	}
	if last.After(p.Until) {
		p.Last = last
	}
}

func (s *State) period(topic string) *Period { return &s.Periods[topic][len(s.Periods[topic])-1] }

// LastPeriod returns the newest period of a topic of Periods.
func (s *State) LastPeriod(topic string) Period { return *s.period(topic) }

func (s *State) extendPeriods() {
	for name, t := range s.Topics {
		p, whole := s.period(name), true
		p.Partitions, p.Records, p.Bytes = len(t.Runs), 0, 0
		for _, id := range t.Runs {
			r := s.Runs[id]
			p.Records, p.Bytes, whole = p.Records+r.Records, p.Bytes+r.Bytes, whole && r.CaughtUp.Equal(s.Time)
		}
		if p.From.After(s.Time) { // it is wrongly dated
			p.From, p.Until = time.Time{}, time.Time{}
		}
		if whole {
			p.From, p.Until = cmp.Or(p.From, s.Time), s.Time
		}
		if first := len(t.Runs) > 0 && s.Runs[t.Runs[0]].Began.Equal(s.Time); first {
			p.BeganEmpty = whole && p.Records == 0
		}
		_, p.HalfRestored = t.openRestore()
		if s.beganByRestore(name) {
			p.BeganBy = ReasonRestored
		}
	}
}

// beganByRestore reports whether a restore has brought the first records of a topic's period. A topic that is selected again may
// have been restored before its last period.
func (s *State) beganByRestore(topic string) bool {
	t, periods := s.Topics[topic], s.Periods[topic]
	if len(t.Restores) == 0 || t.Restores[0].At.Before(s.Kept.From) || !s.Runs[t.Runs[0]].Began.After(t.Restores[0].At) {
		return false
	}
	p := s.period(topic)
	selectedAgain := p.BeganBy == ReasonSelected && len(periods) > 1 && periods[len(periods)-2].EndedBy == ReasonUnselected
	return p.BeganBy != ReasonTruncated && (!selectedAgain || p.BeganEmpty)
}

// broughtOlderRecords reports whether a topic has begun since an earlier state, with records that were written before it began.
// known is false if the archive does not say.
func (s *State) broughtOlderRecords(topic string, earlier *State) (older, known bool) {
	if was, ok := earlier.Topics[topic]; ok && !was.ID.Differs(s.Topics[topic].ID) {
		return false, true
	}
	for _, p := range slices.Backward(s.Periods[topic]) {
		if p.BeganBy != ReasonTruncated {
			return p.BeganBy == ReasonSelected && !p.BeganEmpty || p.BeganBy == ReasonRestored, p.BeganBy != ""
		}
	}
	return false, false
}

// Absent describes those of some topics of Periods that the commit no longer has, with the times that have them. The newest come first.
func (s *State) Absent(topics []string) (lines []string) {
	type end struct {
		at  time.Time
		why Reason
	}
	var ends []end
	names := make(map[end][]string)
	for _, name := range topics {
		if _, present := s.Topics[name]; present || len(s.Periods[name]) == 0 {
			continue
		}
		p := bestPeriod(s.Periods[name])
		e := end{cmp.Or(p.Until, p.Last), p.EndedBy}
		if names[e] == nil {
			ends = append(ends, e)
		}
		names[e] = append(names[e], name)
	}
	slices.SortStableFunc(ends, func(a, b end) int { return b.at.Compare(a.at) })
	for _, e := range ends {
		verb := "was"
		if len(names[e]) > 1 {
			verb = "were"
		}
		line := fmt.Sprintf("%s %s last archived at %s, and then %s: give that time as --at", phrase.ListUpTo(problemsShown, names[e]), verb, TimeText(e.at),
			cmp.Or(e.why.Text(), "deleted or no longer selected"))
		if slices.ContainsFunc(names[e], func(name string) bool { return len(s.Periods[name]) > 1 }) {
			line += ", or another one from lockstep archive list"
		}
		lines = append(lines, line)
	}
	return lines
}

// bestPeriod returns the newest period that ends with a topic's records, rather than with a restore that was given up.
func bestPeriod(periods []Period) Period {
	for _, p := range slices.Backward(periods) {
		if !p.HalfRestored && !p.Until.IsZero() && p.Records > 0 {
			return p
		}
	}
	return periods[len(periods)-1]
}
