package model

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// FailoverKind says whether a run is a failover, a failback or a discard.
type FailoverKind string

// The kinds of runs.
const (
	KindFailover FailoverKind = "failover" // the target takes over from the source
	KindFailback FailoverKind = "failback" // the old source becomes the standby of the new primary
	KindDiscard  FailoverKind = "discard"  // the target is made a standby again, after a failover that production did not follow
)

// Command returns the group of commands that resumes and aborts runs of this kind.
func (k FailoverKind) Command() FailoverKind {
	if k == KindDiscard {
		return KindFailover
	}
	return k
}

// FailoverOptions are an operator's choices for a run. A resumed run keeps them.
type FailoverOptions struct {
	Planned bool     `json:"planned,omitempty"` // the source is alive: its producers are stopped first, and nothing is lost
	Topics  []string `json:"topics,omitempty"`  // by their names on the source; empty for the whole link
	// Suspect says how to treat groups whose committed offsets on the source are suspect: hold, follow, or "" if not chosen.
	Suspect string `json:"suspect,omitempty"`
	// Fence says how a planned run blocks producers on the source: acl, quota, or "" if the operator stops them.
	Fence string `json:"fence,omitempty"`
	// Quiet is how many seconds the source must be without writes before a planned run continues; 0 means ten.
	Quiet float64 `json:"quiet,omitempty"`
	// Reserve is how many offsets an unplanned run fills beyond the source's last known end, with offsets: preserve. 0 means no
	// reserve, and nil one that follows each partition's rate.
	Reserve *int64 `json:"reserve,omitempty"`
	// Transactions says where an unplanned run ends, with transactions: whole. That is whole for the newest cut however old it is,
	// all for every pending record, or "" if not chosen.
	Transactions string `json:"transactions,omitempty"`
	// Tail says what a failback does with records that never reached the target: keep, forward or rebuild.
	Tail string `json:"tail,omitempty"`
	// Lossless aborts a failback that finds such records.
	Lossless bool `json:"lossless,omitempty"`
	// DropUnsaved lets a discard, or a failback that rebuilds, delete records that only one cluster has without exporting them.
	DropUnsaved bool `json:"drop_unsaved,omitempty"`
	// Reverse is the link that copies the other way, in a failback.
	Reverse string `json:"reverse,omitempty"`
	// Discards is the id of the failover that a discard undoes.
	Discards string `json:"discards,omitempty"`
}

// RunState is the state of a run or of one of its steps.
type RunState string

// The states of runs and steps.
const (
	RunWaiting     RunState = "waiting"     // a step that has not started
	RunRunning     RunState = "running"     // a process is executing it, or died while doing so
	RunInterrupted RunState = "interrupted" // its process was asked to stop; it can be resumed
	RunFailed      RunState = "failed"      // it can be resumed once the cause is fixed
	RunPartly      RunState = "partly"      // done except for the items in the detail; resuming finishes it
	RunDone        RunState = "done"
	RunAborted     RunState = "aborted" // its changes were undone
	RunSkipped     RunState = "skipped" // a step that had nothing to do
)

// Over reports whether the state is final: done or aborted.
func (s RunState) Over() bool { return s == RunDone || s == RunAborted }

// FailoverStep is one line of a plan, and of the run that follows it.
type FailoverStep struct {
	Name    string    `json:"name"`
	Does    string    `json:"does"` // describes the step's effect, with counts
	Lanes   int       `json:"lanes,omitempty"`
	CanUndo bool      `json:"can_undo"`
	State   RunState  `json:"state,omitempty"` // absent in a plan
	Detail  string    `json:"detail,omitempty"`
	Warning string    `json:"warning,omitempty"` // what an operator must know of a step that is done
	Began   time.Time `json:"began,omitzero"`
	Ended   time.Time `json:"ended,omitzero"`
}

// TopicRisk measures the records of a topic that the target lacks. An unknown value is null.
type TopicRisk struct {
	Topic   string   `json:"topic"`
	Records *int64   `json:"records"` // that were not copied; Count says whether it includes other offsets
	Bytes   *int64   `json:"bytes"`   // of them, estimated from the size of copied records
	Seconds *float64 `json:"seconds"` // for how long the oldest of them had waited
	// SecondsAtLeast is a lower bound of Seconds, where that is null.
	SecondsAtLeast *float64 `json:"seconds_at_least,omitempty"`
	// AsOf is when the source last reported its end offsets. Later writes are not counted.
	AsOf time.Time `json:"as_of,omitzero"`
	// AtLeast says that the target may lack more. In a failover, a transaction is open on the source. In a failback, the tail or the
	// mirror was deleted.
	AtLeast bool `json:"at_least,omitempty"`
	// Count, First and Last are those of a [Tally]. Releases up to 0.5.0 do not set them.
	Count CountKind `json:"count,omitempty"`
	First time.Time `json:"first,omitzero"`
	Last  time.Time `json:"last,omitzero"`
}

// Counted returns r with the numbers and times of a tally.
func (r TopicRisk) Counted(t Tally) TopicRisk {
	r.Records, r.Count, r.First, r.Last = &t.Records, t.Count, t.First, t.Last
	return r
}

// Tally returns the records that are known to be missing.
func (r TopicRisk) Tally() Tally {
	return Tally{Records: *cmp.Or(r.Records, new(int64)), Count: r.Count, First: r.First, Last: r.Last}
}

// SumRisks returns the tally of all topics.
func SumRisks(risks []TopicRisk) (sum Tally) {
	for _, r := range risks {
		sum = sum.Plus(r.Tally())
	}
	return sum
}

// Lacks reports whether the target lacks records of the topic, or may.
func (r TopicRisk) Lacks() bool { return r.Records == nil || *r.Records > 0 || r.AtLeast }

// FailoverPlan says what a run would do now, and whether that is safe.
type FailoverPlan struct {
	Link    string          `json:"link"`
	Kind    FailoverKind    `json:"kind"`
	Options FailoverOptions `json:"options,omitzero"`
	// Excluded are the topics, in order, that the link has copied and no longer selects. A run of the whole link leaves them alone.
	Excluded []string  `json:"excluded_topics,omitempty"`
	At       time.Time `json:"at"`
	Safe     string    `json:"safe"`    // yes or no
	Because  []string  `json:"because"` // why it is not safe
	Notes    []string  `json:"notes,omitempty"`
	// Findings are Because and Notes with levels, kinds and all their items. A stored run does not keep them.
	Findings []Finding      `json:"findings,omitempty"`
	Steps    []FailoverStep `json:"steps"`
	RPO      []TopicRisk    `json:"rpo"`
	Groups   []GroupOutcome `json:"groups,omitempty"` // those that would not simply resume at their committed offsets
	// Earlier counts the records that are not in RPO, and that the cluster which takes over lacks: since before the last failback,
	// or because they were skipped or their copies deleted. In a failback it counts those that were written to the standby, and that the old source never gets.
	Earlier Tally `json:"earlier,omitzero"`
	// Causes explain the findings that an operator can act on, the worst first. A stored run does not keep them.
	Causes []Cause `json:"causes,omitzero"`
	// LinkState and Moves are set in a failover.
	LinkState LinkPhase `json:"link_state,omitempty"`
	Moves     Moves     `json:"moves,omitzero"`
	// Clients says which applications must be restarted after a failover. It does not affect Safe.
	Clients string `json:"clients,omitempty"`
	// Offsets is set for a failover of a link with offsets: preserve.
	Offsets *Offsets `json:"offsets,omitempty"`
	// Transactions is set for an unplanned failover, after a wave that may have cut one, and for their failback if the link has copied any.
	Transactions *Transactions `json:"transactions,omitempty"`
}

// LinkPhase is the state of a link as a whole.
type LinkPhase string

// The phases.
const (
	PhaseCopying    LinkPhase = "copying"
	PhaseInWaves    LinkPhase = "in_waves"
	PhaseFailedOver LinkPhase = "failed_over"
	PhaseReversed   LinkPhase = "reversed"
	PhaseIdle       LinkPhase = "idle"
)

// Moves counts what a failover moves to the target.
type Moves struct {
	Topics int `json:"topics"`
	Groups int `json:"groups"`
}

// GroupOutcome is a run's planned or actual effect on a consumer group that does not simply resume at its committed offsets.
type GroupOutcome struct {
	Group  string `json:"group"`
	State  string `json:"state"`
	Detail string `json:"detail"`
	Again  int64  `json:"again,omitempty"` // records that it reads a second time
	Skips  Tally  `json:"skips,omitzero"`  // records that it never reads, apart from the failover's loss
	// Remedy is set if the target has records that the group skips, or if it need not repeat as many.
	Remedy string `json:"remedy,omitempty"`
}

// ReadOutcome is what a group would skip and read again after a failover now, in one partition or in all. Lag is not a skip.
type ReadOutcome struct {
	Skips   Tally  `json:"skips"`
	Repeats int64  `json:"repeats"`
	Cause   string `json:"cause,omitempty"`
	Remedy  string `json:"remedy,omitempty"`
}

// The states of a GroupOutcome besides those of a synced group.
const (
	GroupActiveOnSource = "active_on_source" // the group was still consuming on the source when the run stopped waiting
	GroupHeld           = "held"             // a pipeline resumes before its committed offsets
)

// FailoverRun is one run, as stored in its journal.
type FailoverRun struct {
	ID     string    `json:"id"`
	State  RunState  `json:"state"`
	By     string    `json:"by,omitempty"`
	Reason string    `json:"reason,omitempty"`
	Host   string    `json:"host,omitempty"` // where it runs, or ran last
	Began  time.Time `json:"began"`
	Ended  time.Time `json:"ended,omitzero"`
	// Plan is the run's plan, with the state of each step.
	Plan FailoverPlan `json:"plan"`
	// Unsealed are target partitions that a stale producer could still append to.
	Unsealed []string `json:"unsealed,omitempty"`
	// Unreserved says where the reserve of a link with offsets: preserve is missing or short.
	Unreserved string `json:"unreserved,omitempty"`
	// StoredOffsets is set once such a link's run has handed partitions to their applications.
	StoredOffsets *StoredOffsets `json:"stored_offsets,omitempty"`
	// TailTopicExpires is when the tail topic starts to delete the records that a failback has exported; zero if never, or not known.
	TailTopicExpires time.Time `json:"tail_topic_expires,omitzero"`
}

// NotFollowed is a group that had members on the source shortly before a failover, and does not read on the target.
type NotFollowed struct {
	Run        string   `json:"run"`
	Group      string   `json:"group"` // on the target
	State      string   `json:"state"`
	Partitions []string `json:"partitions,omitempty"` // of FollowNoProgress
	Detail     string   `json:"detail"`
}

// The states of a NotFollowed.
const (
	FollowNoMembers  = "no_members"
	FollowNoProgress = "no_progress"
	FollowUnknown    = "unknown"
)

// Lost is the source offsets [From, To) of a partition that never reached the target. To is null until the source has reported
// its end offset.
type Lost struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	From      int64  `json:"from"`
	To        *int64 `json:"to"`
}

// Stopped returns when the run's stop step started, or else when the run did. Later source writes are not the link's.
func (r *FailoverRun) Stopped() time.Time {
	if s := r.Step("stop"); s != nil && !s.Began.IsZero() {
		return s.Began.UTC()
	}
	return r.Began
}

// Started reports whether the run has begun a step.
func (r *FailoverRun) Started(step string) bool {
	s := r.Step(step)
	return s != nil && s.State != "" && s.State != RunWaiting
}

// Reverses reports whether the run is a failback of the whole link that was not aborted.
func (r *FailoverRun) Reverses() bool {
	return r.Plan.Kind == KindFailback && len(r.Plan.Options.Topics) == 0 && r.State != RunAborted
}

// Discarded reports whether one of the runs has discarded a failover, or has begun to.
func Discarded(runs []FailoverRun, failover string) bool {
	return slices.ContainsFunc(runs, func(r FailoverRun) bool {
		return r.Plan.Kind == KindDiscard && r.Plan.Options.Discards == failover && r.State != RunAborted
	})
}

// Warn adds to the warning of the running step, and returns text.
func (r *FailoverRun) Warn(text string) string {
	for i, s := range r.Plan.Steps {
		if s.State == RunRunning && text != "" {
			r.Plan.Steps[i].Warning = strings.TrimPrefix(s.Warning+"; "+text, "; ")
		}
	}
	return text
}

// Step returns the step of a name, nil when the run has none.
func (r *FailoverRun) Step(name string) *FailoverStep {
	for i := range r.Plan.Steps {
		if r.Plan.Steps[i].Name == name {
			return &r.Plan.Steps[i]
		}
	}
	return nil
}
