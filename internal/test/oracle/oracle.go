package oracle

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/soakcheck"
)

// Rule is a promise of Lockstep.
type Rule int

// The rules.
const (
	// Every acknowledged record is on the active cluster once and in order, or a command has reported it. An exact count is exact.
	// A switchover leaves no record on the old cluster alone.
	RecordsArrive Rule = iota + 1
	// No consumer skips more records than was said, or repeats more after a planned failover. After a repair, it skips none that the target has.
	ConsumersResume
	// Lockstep changes nothing where an application runs, and deletes no record's only copy unsaved.
	NothingIsHarmed
	// yes, equal, whole, the lag, exact counts and the alarms are true of the logs.
	ReportsAreTrue
	// Status, the plan and a restarted node agree. Without a new fault, a plan's yes ends in exit code 0.
	ReportsAgree
	// Once the faults end, the printed remedies lead to a standby.
	RemediesWork
	// Runs and alarms neither touch, wait for nor report a topic that the link has left, or a group that reads only such topics.
	RunsKeepTheirScope
	// Every committed record of a selected topic is on both clusters, or in exactly one difference, whose count is true.
	DifferencesAreListed
)

// Violation is one way in which a history broke a rule.
type Violation struct {
	Rule Rule // 0 for a failure that the oracle has not found itself
	// Kind names what happened and its circumstances, without names or numbers. Violations with one cause should share it.
	Kind   string
	Detail string
}

// Key identifies the violation across histories.
func (v Violation) Key() string {
	if v.Rule == 0 {
		return v.Kind
	}
	return fmt.Sprintf("rule %d: %s", v.Rule, v.Kind)
}

// Lane is a partition, which has the same name on both clusters.
type Lane = soakcheck.Lane

// Cluster is one of the two clusters.
type Cluster int

// The clusters. A is the first source.
const (
	A Cluster = iota
	B
)

// Other returns the other cluster.
func (c Cluster) Other() Cluster { return 1 - c }

func (c Cluster) String() string { return [...]string{"a", "b"}[c] }

// Offsets are a consumer's committed or stored offsets on one cluster.
type Offsets map[Lane]int64

// Moment is the content of both clusters, and what the operator knows of the link, at one time.
type Moment struct {
	At      time.Time
	Logs    [2]map[Lane][]soakcheck.Record // with the records of open and aborted transactions
	Offsets [2]map[string]Offsets          // by consumer

	Source     Cluster // of the active link
	SourceDown bool    // for Lockstep
	Topics     map[string]Topic
	Consumers  map[string]Cluster // where they run
	Producers  [2][]string        // the topics that are being written
}

// Topic is what the operator knows of a topic.
type Topic struct {
	Home     Cluster // where its applications belong
	Selected bool
	// Leaving says that it is no longer selected, and that no node may have applied that yet.
	Leaving bool
	// Joining says that it was selected during an outage, which delays a node's reload, and has no mirror yet.
	Joining bool
	// Retention is the retention.ms on both clusters, which a promotion and a failback change; "" without the topic.
	Retention [2]string
}

// Origin says why a record may be on one cluster only.
type Origin string

// The origins. Each completes "records that".
const (
	Ordinary  Origin = "were written to the source"
	OnStandby Origin = "were written to the standby"
	InTail    Origin = "stayed on the old source" // uncopied at a failover, or written there after it
)

// Write says how a record was produced.
type Write struct {
	Cluster     Cluster
	Origin      Origin
	Transaction int // the same for all records of one; 0 for none
	Input       int // the id of the record that a pipeline made it from
}

// record is what is known of a record.
type record struct {
	Write
	id      int
	lane    Lane
	written time.Time
	acked   time.Time // zero until then, and if it is aborted
	offset  [2]int64  // where each cluster had it last; -1 if never
	present [2]bool
	was     [2]bool // present, at the moment before

	expired  bool // by retention, on either cluster
	exported bool
	reported bool // as missing on the active cluster
	adopted  bool // a mirror had it before its lane, and groups were said to resume after it
	// leftBehind says that a failback has taken effect while the new source lacked it, or has exported it from there.
	leftBehind bool
	stranded   bool // a failback has warned that the new source lacks its partition
}

// Oracle accumulates a history. The zero value is not usable; call New.
type Oracle struct {
	// Violations has the first one of each key.
	Violations []Violation
	// Checks counts how often each rule had something to judge.
	Checks map[Rule]int

	ledger    soakcheck.Ledger
	records   []*record // by id, from 1
	consumers map[string]*consumer
	now       Moment
}

// New returns the oracle of a history that has not started.
func New() *Oracle {
	return &Oracle{Checks: map[Rule]int{}, consumers: map[string]*consumer{}}
}

// Report adds violations.
func (o *Oracle) Report(violations ...Violation) {
	for _, v := range violations {
		if !o.has(v) {
			o.Violations = append(o.Violations, v)
		}
	}
}

// HasAll reports whether violations with these keys have been reported.
func (o *Oracle) HasAll(violations []Violation) bool {
	return !slices.ContainsFunc(violations, func(v Violation) bool { return !o.has(v) })
}

func (o *Oracle) has(v Violation) bool {
	return slices.ContainsFunc(o.Violations, func(old Violation) bool { return old.Key() == v.Key() })
}

// Sending gives a record its id, which is also its value, before it is produced.
func (o *Oracle) Sending(r *kgo.Record, w Write) {
	id := len(o.records) + 1
	r.Value = fmt.Append(nil, id)
	o.ledger.Add(int(w.Cluster), r)
	o.records = append(o.records, &record{Write: w, id: id, lane: Lane{Topic: r.Topic, Partition: r.Partition}, written: r.Timestamp, offset: [2]int64{-1, -1}})
}

// Acknowledged notes that records were written, or their transaction was committed.
func (o *Oracle) Acknowledged(at time.Time, records ...*kgo.Record) {
	o.ledger.Resolve(soakcheck.Committed, records...)
	for _, r := range records {
		o.records[soakcheck.RecordOf(r).ID-1].acked = at
	}
}

// Observe judges the rules that hold at every moment. Other checks refer to the latest moment.
func (o *Oracle) Observe(m Moment) {
	before := o.now
	o.now = m
	o.checkUntouched(before)
	vanished := o.locate()
	o.checkDeletions(vanished, before)
	o.checkLogs()
	o.checkCommits()
	for name, c := range m.Consumers {
		o.checkSkips(name, c)
		if c == m.Source && !m.SourceDown {
			o.consumer(name).noteSeen()
		}
	}
}

// acknowledged returns the acknowledged records that retention has not removed, and that keep accepts.
func (o *Oracle) acknowledged(keep func(*record) bool) (out []*record) {
	for _, r := range o.records {
		if !r.expired && !r.acked.IsZero() && keep(r) {
			out = append(out, r)
		}
	}
	return out
}

// byOrigin returns a violation for each origin among the records. kind ends before "records that".
func byOrigin(rule Rule, kind, detail string, records []*record) (out []Violation) {
	groups := map[Origin][]*record{}
	for _, r := range records {
		groups[r.Origin] = append(groups[r.Origin], r)
	}
	for _, origin := range []Origin{Ordinary, OnStandby, InTail} {
		if same := groups[origin]; len(same) > 0 {
			out = append(out, Violation{rule, fmt.Sprintf("%s records that %s", kind, origin), fmt.Sprintf("%s: %d, such as %s", detail, len(same), same[0])})
		}
	}
	return out
}

func (r *record) String() string {
	return fmt.Sprintf("record %d of %s, written to %s at %s (offset %d on a, %d on b)", r.id, r.lane, r.Cluster, r.written.Format(time.TimeOnly), r.offset[A], r.offset[B])
}
