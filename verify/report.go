package verify

import (
	"time"

	"lockstep/internal/model"
)

// Result is the outcome of a run.
type Result string

// The results. Different takes precedence over Incomplete.
const (
	// Equal: all that was selected and can be compared is equal.
	Equal Result = "equal"
	// Different: there is at least one finding.
	Different Result = "different"
	// Incomplete: there is no finding, but a lane failed, the byte limit was reached, or no record could be compared.
	Incomplete Result = "incomplete"
)

// Report is what a run found. It holds no record contents.
type Report struct {
	Link   string    `json:"link"`
	Result Result    `json:"result"`
	Began  time.Time `json:"began"`
	Ended  time.Time `json:"ended"`
	Since  time.Time `json:"since,omitzero"`
	Sample float64   `json:"sample,omitempty"`
	// Records is the number of equal records, and Bytes what was read from both clusters together.
	Records int64  `json:"records"`
	Bytes   int64  `json:"bytes"`
	Counts  Counts `json:"counts"`
	// Limited is set if Options.MaxBytes ended the run.
	Limited bool   `json:"limited,omitempty"`
	Lanes   []Lane `json:"lanes"`
}

// Lane is the part of a report about one partition.
type Lane struct {
	Topic       string `json:"topic"`
	Partition   int32  `json:"partition"`
	TargetTopic string `json:"target_topic,omitempty"`
	// Source and Target are the offsets that the run covered, apart from those in NotCompared.
	Source  Range `json:"source"`
	Target  Range `json:"target"`
	Records int64 `json:"records"`
	// ByKey is set for a compacted topic: a record that only one side has counts only if it is the latest of its key.
	ByKey bool `json:"by_key,omitempty"`
	// Complete is set if the run compared all that can be compared, from the log start on: no Since, Sample, Resume, limit or error
	// left anything out.
	Complete bool `json:"complete"`
	// Counts includes the findings that the list has no room for.
	Counts      Counts        `json:"counts"`
	Findings    []Finding     `json:"findings,omitempty"`
	NotCompared []NotCompared `json:"not_compared,omitempty"`
	Notes       []string      `json:"notes,omitempty"`
	// Error says why the lane could not be compared to its end.
	Error string `json:"error,omitempty"`
	// TargetStart is the mirror's log start offset, or 0 if the lane was not compared.
	TargetStart int64 `json:"-"`
	// Next is where a later run resumes. It is nil if this run gives no reason to change the stored position.
	Next *Position `json:"-"`
}

// Position is how far a lane has been compared. A run ignores a position that does not fit the lane any more.
type Position struct {
	Src      int64          `json:"src"`
	Dst      int64          `json:"dst"`
	Identity model.Identity `json:"identity"`
	// At is when the position was reached. Lanes with older positions are compared first, so that a byte limit starves none.
	At time.Time `json:"at"`
}

// Range is the offsets [From, To).
type Range struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
}

// Len returns the number of offsets.
func (r Range) Len() int64 { return max(0, r.To-r.From) }

func (r Range) holds(offset int64) bool { return r.From <= offset && offset < r.To }

// Kind is the kind of a finding.
type Kind string

// The kinds of findings.
const (
	Missing   Kind = "missing"   // on the source only
	Extra     Kind = "extra"     // on the target only
	Changed   Kind = "changed"   // on both sides, with different fields
	Reordered Kind = "reordered" // on both sides, at another place in the order
)

// Finding is one difference, of one record or of consecutive ones. On the side that lacks the records, the range is empty and
// says where they would be.
type Finding struct {
	Kind    Kind  `json:"kind"`
	Source  Range `json:"source"`
	Target  Range `json:"target"`
	Records int64 `json:"records"`
	// Fields are what differs in changed records: key, value, headers, timestamp, or offset if only the offset map is wrong.
	Fields []string `json:"fields,omitempty"`
}

// Counts are numbers of records, by kind of finding.
type Counts struct {
	Missing   int64 `json:"missing"`
	Extra     int64 `json:"extra"`
	Changed   int64 `json:"changed"`
	Reordered int64 `json:"reordered"`
}

// Total returns the sum of all kinds.
func (c Counts) Total() int64 { return c.Missing + c.Extra + c.Changed + c.Reordered }

// Plus returns the sum of two counts.
func (c Counts) Plus(o Counts) Counts {
	return Counts{c.Missing + o.Missing, c.Extra + o.Extra, c.Changed + o.Changed, c.Reordered + o.Reordered}
}

func (c *Counts) add(k Kind, n int64) {
	switch k {
	case Missing:
		c.Missing += n
	case Extra:
		c.Extra += n
	case Changed:
		c.Changed += n
	case Reordered:
		c.Reordered += n
	}
}

// Reason says why offsets were not compared.
type Reason string

// The reasons.
const (
	NotCopiedYet  Reason = "not_copied_yet" // after the lane's stored cursor
	NoMap         Reason = "no_map"         // before the start of the offset map, or the lane has none
	RecordedGap   Reason = "gap"            // lockstep gaps lists it
	SourceDeleted Reason = "source_deleted" // the source deleted the records, or their topic
	TargetDeleted Reason = "target_deleted" // the target deleted the records
	FailedOver    Reason = "failed_over"    // not copied before a failover, or written to the target after it
	OtherRules    Reason = "other_rules"    // copied under other rules, or with another mask key
	ByteLimit     Reason = "byte_limit"     // Options.MaxBytes was reached
	Failed        Reason = "error"          // see Lane.Error
)

// NotCompared is a range of offsets that a run left out, on one side or on both.
type NotCompared struct {
	Reason Reason `json:"reason"`
	Source Range  `json:"source,omitzero"`
	Target Range  `json:"target,omitzero"`
	Detail string `json:"detail,omitempty"`
}
