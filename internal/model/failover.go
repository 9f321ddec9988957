package model

import (
	"slices"
	"time"
)

// FailoverKind is what a run is for.
type FailoverKind string

// The kinds of runs.
const (
	KindFailover FailoverKind = "failover" // the target takes over from the source
	KindFailback FailoverKind = "failback" // the old source is made the standby of what took over
	KindDiscard  FailoverKind = "discard"  // the target is made a standby again, after a failover that production did not follow
)

// Command returns the group of commands that resumes and aborts runs of this kind.
func (k FailoverKind) Command() FailoverKind {
	if k == KindDiscard {
		return KindFailover
	}
	return k
}

// FailoverOptions are what an operator chose for a run. A run that is resumed keeps them.
type FailoverOptions struct {
	Planned bool     `json:"planned,omitempty"` // the source is alive: its writers are stopped first, and nothing is lost
	Topics  []string `json:"topics,omitempty"`  // by their names on the source; empty for the whole link
	// Suspect says what becomes of groups whose position on the source is not believed: hold, follow, or "" while nobody has
	// chosen.
	Suspect string `json:"suspect,omitempty"`
	// Fence says how a planned run keeps writers from the source: acl, quota, or "" where the operator does it.
	Fence string `json:"fence,omitempty"`
	// Quiet is for how many seconds nobody may have written to the source before a planned run goes on; 0 is ten.
	Quiet float64 `json:"quiet,omitempty"`
	// Tail says what becomes of records that never arrived, in a failback: keep, forward or rebuild.
	Tail string `json:"tail,omitempty"`
	// Reverse is the link that copies the other way, in a failback.
	Reverse string `json:"reverse,omitempty"`
	// Discards is the id of the failover that a discard undoes.
	Discards string `json:"discards,omitempty"`
}

// RunState is how a run, or a step of it, stands.
type RunState string

// The states of runs and steps.
const (
	RunWaiting     RunState = "waiting"     // a step that was not begun
	RunRunning     RunState = "running"     // somebody is at it, or died at it
	RunInterrupted RunState = "interrupted" // whoever was at it was told to stop; it can be resumed
	RunFailed      RunState = "failed"      // it can be resumed once the cause is mended
	RunPartly      RunState = "partly"      // done but for what the detail names; resuming finishes it
	RunDone        RunState = "done"
	RunAborted     RunState = "aborted" // what had been done was undone
	RunSkipped     RunState = "skipped" // a step that had nothing to do
)

// Over reports whether nothing more can become of a run.
func (s RunState) Over() bool { return s == RunDone || s == RunAborted }

// FailoverStep is one line of a plan, and of the run that follows it.
type FailoverStep struct {
	Name    string    `json:"name"`
	Does    string    `json:"does"` // what it is going to do, in words with figures
	Lanes   int       `json:"lanes,omitempty"`
	CanUndo bool      `json:"can_undo"`
	State   RunState  `json:"state,omitempty"` // absent in a plan
	Detail  string    `json:"detail,omitempty"`
	Began   time.Time `json:"began,omitzero"`
	Ended   time.Time `json:"ended,omitzero"`
}

// TopicRisk is what of a topic is not on the target. A figure that is not known is null.
type TopicRisk struct {
	Topic   string   `json:"topic"`
	Records *int64   `json:"records"` // source offsets that were not copied
	Bytes   *int64   `json:"bytes"`   // of them, estimated from the size of copied records
	Seconds *float64 `json:"seconds"` // for how long the oldest of them had waited
	// SecondsAtLeast is a lower bound of Seconds, where that is null.
	SecondsAtLeast *float64 `json:"seconds_at_least,omitempty"`
	// AsOf is when the source told its ends last: what was written to it since is not counted.
	AsOf time.Time `json:"as_of,omitzero"`
	// AtLeast says that the target may lack more than a failback counts and exports: the tail or the mirror was deleted.
	AtLeast bool `json:"at_least,omitempty"`
}

// FailoverPlan says what a run would do now, and whether that is safe.
type FailoverPlan struct {
	Link    string          `json:"link"`
	Kind    FailoverKind    `json:"kind"`
	Options FailoverOptions `json:"options,omitzero"`
	At      time.Time       `json:"at"`
	Safe    string          `json:"safe"`    // yes or no
	Because []string        `json:"because"` // why it is not safe
	Notes   []string        `json:"notes,omitempty"`
	// Findings are Because and Notes with levels, kinds and all their items. A stored run does not keep them.
	Findings []Finding      `json:"findings,omitempty"`
	Steps    []FailoverStep `json:"steps"`
	RPO      []TopicRisk    `json:"rpo"`
	Groups   []GroupOutcome `json:"groups,omitempty"` // those that would not simply resume at their committed offsets
	// Causes explain the findings that an operator can act on, the worst first. A stored run does not keep them.
	Causes []Cause `json:"causes,omitzero"`
	// Clients says which applications must be restarted after a failover. It does not affect Safe.
	Clients string `json:"clients,omitempty"`
}

// GroupOutcome is what a run does, or did, about a consumer group that does not simply go on where it stood.
type GroupOutcome struct {
	Group  string `json:"group"`
	State  string `json:"state"`
	Detail string `json:"detail"`
	Again  int64  `json:"again,omitempty"` // records that it reads a second time
}

// The states of a GroupOutcome besides those of a synced group.
const (
	GroupActiveOnSource = "active_on_source" // it was still reading there when the run stopped waiting
	GroupHeld           = "held"             // a pipeline resumes before its committed offsets
)

// FailoverRun is one run, as its journal keeps it.
type FailoverRun struct {
	ID     string    `json:"id"`
	State  RunState  `json:"state"`
	By     string    `json:"by,omitempty"`
	Reason string    `json:"reason,omitempty"`
	Host   string    `json:"host,omitempty"` // where it runs, or ran last
	Began  time.Time `json:"began"`
	Ended  time.Time `json:"ended,omitzero"`
	// Plan is the plan that it follows; its steps have states.
	Plan FailoverPlan `json:"plan"`
	// Unsealed are target partitions that a stale writer could still append to.
	Unsealed []string `json:"unsealed,omitempty"`
}

// Lost is what of a source partition never arrived on the target: the source offsets [From, To). To is null while the source has not
// told where it ended.
type Lost struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	From      int64  `json:"from"`
	To        *int64 `json:"to"`
}

// Stopped returns when the run ended the link, or would have: what is written to the source later is a stranger's.
func (r *FailoverRun) Stopped() time.Time {
	if s := r.Step("stop"); s != nil && !s.Began.IsZero() {
		return s.Began.UTC()
	}
	return r.Began
}

// Discarded reports whether one of the runs has discarded a failover, or has begun to.
func Discarded(runs []FailoverRun, failover string) bool {
	return slices.ContainsFunc(runs, func(r FailoverRun) bool {
		return r.Plan.Kind == KindDiscard && r.Plan.Options.Discards == failover && r.State != RunAborted
	})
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
