package checkpoint

import (
	"slices"
	"time"
)

// Summary aggregates the rows of one group.
type Summary struct {
	Group, DstGroup string
	Type            GroupType
	State           State  // the worst of the rows'
	Detail          string // of the first row in that state
	SrcState        string // Group.State on the source, as DstState is on the target; "" if unknown
	DstState        string
	// Positions counts the group's partitions in the link's topics, by state.
	Positions map[State]int
	// LagRecords is the group's total lag on the source, in offsets. It is -1 if any partition's lag is unknown, since a partial
	// sum would understate it. Topics that have failed over count only if the group has no others.
	LagRecords int64
	// LagSeconds is how long the oldest unread record has been readable; -1 if unknown. With LagAtLeast it is a lower bound.
	LagSeconds float64
	LagAtLeast bool
	// Again is how many records the group would read a second time if it moved to the target now.
	Again int64
	// Read is when the offsets were last read on the source; zero if never.
	Read time.Time
	Rows []Row
}

// Summaries returns the groups of a pass in order. ages may be nil: then seconds are not known.
func (p Pass) Summaries(ages Ages) []Summary {
	var out []Summary
	for rows := range eachGroup(p.Rows) {
		out = append(out, p.summarize(rows, ages))
	}
	return out
}

// Summary returns one group of a pass.
func (p Pass) Summary(group string, ages Ages) (Summary, bool) {
	for rows := range eachGroup(p.Rows) {
		if rows[0].Group == group {
			return p.summarize(rows, ages), true
		}
	}
	return Summary{}, false
}

func (p Pass) summarize(rows []Row, ages Ages) Summary {
	first := rows[0]
	s := Summary{Group: first.Group, DstGroup: first.DstGroup, Positions: make(map[State]int), LagRecords: -1, LagSeconds: -1, Read: p.At, Rows: rows}
	s.Type = p.Groups[s.Group].Type
	s.SrcState = p.Groups[s.Group].State
	s.DstState = p.Target[s.DstGroup].State
	s.State, s.Detail = worstState(rows)
	if t, stale := p.Stale[s.Group]; stale {
		s.Read = t
	}
	known := true
	stays := slices.ContainsFunc(rows, func(r Row) bool { return r.Key != Key{} && r.State != StateFailedOver })
	for i := range rows {
		if rows[i].Key == (Key{}) {
			continue
		}
		s.Positions[rows[i].State]++
		s.Again += max(0, rows[i].Again)
		if stays && rows[i].State == StateFailedOver {
			continue
		}
		records, seconds, atLeast := p.Lag(rows[i], ages)
		known = known && records >= 0
		s.LagRecords = max(0, s.LagRecords) + records
		s.LagSeconds = max(s.LagSeconds, seconds)
		s.LagAtLeast = s.LagAtLeast || atLeast
	}
	if !known {
		s.LagRecords = -1
		s.LagSeconds = -1
		s.LagAtLeast = false
	}
	return s
}

// Lag is [Lag] for a row of the pass, with -1 for unknown values. Both are unknown for a stale group, whose old offset says
// nothing about its current lag.
func (p Pass) Lag(r Row, ages Ages) (records int64, seconds float64, atLeast bool) {
	lane, ok := p.Lanes[r.Key]
	if _, stale := p.Stale[r.Group]; stale || !ok {
		return -1, -1, false
	}
	records, age, atLeast, known := Lag(r, lane, ages)
	switch {
	case !known:
		return -1, -1, false
	case ages == nil:
		return records, -1, false
	}
	return records, age.Seconds(), atLeast
}

// Shown reports whether the group is listed by default. Those that are excluded or have no mirrored topics are listed only on request.
func (s Summary) Shown() bool { return s.State != StateExcluded && s.State != StateNoMirroredTopics }
