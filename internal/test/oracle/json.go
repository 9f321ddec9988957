package oracle

import (
	"slices"
	"strings"
	"time"
)

// These types have the fields of the commands' JSON that the oracle and the operator read.

// Link is an entry of lockstep status.
type Link struct {
	Name, State, Reason string
	Verdict             struct {
		Answer  string
		Because []string
	} `json:"safe_to_fail_over"`
	RPO struct {
		Records      *int64
		UnknownLanes int `json:"unknown_lanes"`
	}
	Offsets *Shifts
	Causes  []Cause
}

// Cause is one thing that is wrong with a link.
type Cause struct {
	Kind, Severity, Summary, Detail string
	Items                           []string
	Next                            []struct{ Text, Command string }
}

// Plan is the plan of a failover, a failback or a discard.
type Plan struct {
	Link, Kind, Safe string
	Because, Notes   []string
	Options          struct {
		Planned        bool
		Topics         []string
		Tail, Discards string
	}
	Findings []Finding
	Causes   []Cause
	Steps    []struct{ Name, State, Detail string }
	RPO      []struct {
		Topic   string
		Records *int64
		AtLeast bool      `json:"at_least"`
		AsOf    time.Time `json:"as_of"`
	}
	Groups       []Group
	Offsets      *Shifts
	Transactions struct{ Cut *struct{ Whole bool } }
}

// Finding is a reason, a warning or a note of a plan.
type Finding struct {
	Level, Kind, Reason, Detail, Remedy string
	Items                               []string
	Subjects                            []struct {
		Group            string
		Records, Offsets int64 // the second is a bound
	}
}

// Group is a group that does not simply resume.
type Group struct {
	Group, State, Remedy string
	Again                int64
	Skips                struct {
		Records int64
		Count   string
	}
}

// Shifts says which topics have the same offsets on both clusters.
type Shifts struct {
	Topics []struct{ Topic, State string }
}

// Run is an entry of lockstep failover list.
type Run struct {
	ID, State     string
	Began         time.Time
	Plan          Plan
	StoredOffsets StoredOffsets `json:"stored_offsets"`
}

// HasStopped reports whether a failover has reached the step that stops the copy.
func (r Run) HasStopped() bool {
	for _, s := range r.Plan.Steps {
		if s.Name == "stop" {
			return s.State != "waiting"
		}
	}
	return false
}

// stepSays reports whether a clause in the detail of a step has a text, and names a group.
func (r Run) stepSays(text, group string) bool {
	for _, s := range r.Plan.Steps {
		for clause := range strings.SplitSeq(s.Detail, "; ") {
			if strings.Contains(clause, text) && mention([]string{clause}, group) {
				return true
			}
		}
	}
	return false
}

// StoredOffsets is what a run says of the offsets that are stored outside Kafka.
type StoredOffsets struct {
	Doubts []struct{ Topics []string }
}

// Names reports whether a topic is in doubt.
func (s StoredOffsets) Names(topic string) bool {
	return slices.ContainsFunc(s.Doubts, func(d struct{ Topics []string }) bool { return slices.Contains(d.Topics, topic) })
}

// Aftermath is the output of lockstep failover status.
type Aftermath struct {
	Run        Run
	Lost       []Range
	SplitBrain string  `json:"split_brain"`
	Later      []Group `json:"later_commits"`
	Loss       *struct {
		Records *int64
		AtLeast int64 `json:"offsets_at_least"`
		AtMost  bool  `json:"at_most"`
	}
}

// Range is source offsets from From to below To, or to the end if To is nil.
type Range struct {
	Topic     string
	Partition int32
	From      int64
	To        *int64
}

// Equal reports whether a topic is said to have the same offsets on both clusters.
func (s *Shifts) Equal(topic string) bool {
	return s != nil && slices.Contains(s.Topics, struct{ Topic, State string }{topic, "equal"})
}

// Has reports whether the plan has a finding of one of these kinds.
func (p Plan) Has(kinds ...string) bool {
	return slices.ContainsFunc(p.Findings, func(f Finding) bool { return slices.Contains(kinds, f.Kind) })
}

// Repairable returns the groups that are said to have a remedy.
func (p Plan) Repairable() (names []string) {
	for _, g := range p.Groups {
		if g.Remedy != "" {
			names = append(names, g.Group)
		}
	}
	return names
}

// group returns the entry of a group, which is empty if the group simply resumes.
func (p Plan) group(name string) Group {
	for _, g := range p.Groups {
		if g.Group == name {
			return g
		}
	}
	return Group{}
}

// about returns the kinds of the plan's findings that have one of the names among their items.
func (p Plan) about(names ...string) (kinds []string) {
	for _, f := range p.Findings {
		if mention(f.Items, names...) {
			kinds = append(kinds, f.Kind)
		}
	}
	return kinds
}

// aboutLane is about for a lane and its topic.
func (p Plan) aboutLane(l Lane) []string { return p.about(l.Topic, l.String()) }

// mention reports whether one of the names is a word of one of the texts.
func mention(texts []string, names ...string) bool {
	words := strings.FieldsFunc(strings.Join(texts, " "), func(c rune) bool { return strings.ContainsRune(" ,:;()", c) })
	return slices.ContainsFunc(names, func(name string) bool { return slices.Contains(words, name) })
}

// anyBut reports whether there is a kind that is not among the ignored ones. New kinds of findings thus count as reports.
func anyBut(kinds []string, ignored ...string) bool {
	return slices.ContainsFunc(kinds, func(kind string) bool { return !slices.Contains(ignored, kind) })
}

// covered reports whether a range has the offset of a record on a cluster.
func covered(ranges []Range, r *record, c Cluster) bool {
	return slices.ContainsFunc(ranges, func(g Range) bool {
		return g.Topic == r.lane.Topic && g.Partition == r.lane.Partition && r.offset[c] >= g.From && (g.To == nil || r.offset[c] < *g.To)
	})
}
