package model

import "time"

// Order is an operator's command for a link, or for some of its topics, lanes or groups.
type Order struct {
	Kind   OrderKind `json:"kind"`
	Lanes  []LaneRef `json:"lanes,omitempty"`  // retry, skip, rebuild
	Topics []string  `json:"topics,omitempty"` // accept, adopt, pause and resume of topics, by their names on the source
	Groups []string  `json:"groups,omitempty"` // accept and carry of consumer groups, by their names on the source
	All    bool      `json:"all,omitempty"`    // retry, rebuild: every lane that is stopped
	To     int64     `json:"to,omitempty"`     // skip: the source offset to resume at
	From   string    `json:"from,omitempty"`   // adopt: earliest or latest; "" is the link's own start
	// Match has an adopt compare records and resume after the target's last one. It also takes lanes; from earliest maps the entire log.
	Match bool     `json:"match,omitempty"`
	Kinds []string `json:"kinds,omitempty"` // sync: partitions, configs, acls, quotas; empty is all of them
	// Trim has a sync treat mirrors that Lockstep did not create like its own from now on, so that their old records are deleted.
	Trim bool `json:"trim,omitempty"`
	// DropUnsaved has a rebuild delete the records that only the target has without exporting them.
	DropUnsaved bool `json:"drop_unsaved,omitempty"`
	// Period has a refresh copy these times in place of the link's start and stop_at.
	Period Period `json:"period,omitzero"`
	// Confirm is the number of removals on the target that a sync may do; it does none if there are more.
	Confirm int    `json:"confirm,omitempty"`
	By      string `json:"by,omitempty"`     // who requested it
	Reason  string `json:"reason,omitempty"` // a note that is recorded with the change
	DryRun  bool   `json:"dry_run,omitempty"`
	// Elsewhere counts, by topic, the lanes of other nodes and of repartitioned topics. One node stores the order for all of them,
	// so its plan includes them.
	Elsewhere map[string]int `json:"-"`
}

// LaneRef names a lane without its link, which the context supplies.
type LaneRef struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

// OrderKind is the verb of an order.
type OrderKind string

// The kinds of orders.
const (
	OrderPause  OrderKind = "pause"  // the link, or topics: stop all lanes cleanly until they are resumed
	OrderResume OrderKind = "resume" // the link, or topics: open their lanes again
	// OrderAccept confirms that the link's source was replaced, or a source topic recreated, on purpose. For groups, it syncs
	// their current committed offsets from the source, overriding whatever holds those back.
	OrderAccept  OrderKind = "accept"
	OrderRetry   OrderKind = "retry"   // lanes: check again whether the lane can resume
	OrderSkip    OrderKind = "skip"    // one lane: resume at another source offset, and record the skipped range as a gap
	OrderRebuild OrderKind = "rebuild" // lanes: copy again from the source's log start offset, into an emptied or new target
	OrderAdopt   OrderKind = "adopt"   // topics: append after the records that the target already has
	// OrderRefresh of a staging link or of its topics: empty the mirrors and copy them again from the link's start.
	OrderRefresh OrderKind = "refresh"
	// OrderSync of the link or of topics: sync partition counts, topic configs, ACLs and quotas to the target now, overwriting
	// changes that others made there.
	OrderSync OrderKind = "sync"
	// OrderAcknowledge of topics, or of all shifted topics of the link: their shifted offsets no longer speak against a failover.
	OrderAcknowledge OrderKind = "acknowledge"
	// OrderCarry of the link or of groups: commit on the target what groups have committed on the old source since a failover.
	OrderCarry OrderKind = "carry"
	// OrderRepair of groups, or of all that need it: move them to the target offsets at which they skip nothing.
	OrderRepair OrderKind = "repair"
)

// OrderStep is one line of an order's plan: what happens to one lane, topic or link, and what that costs. A step that is
// refused says why, and nothing happens to its subject.
type OrderStep struct {
	Subject string `json:"subject"` // LINK, LINK:TOPIC or LINK:TOPIC/PARTITION
	State   string `json:"state"`   // as it is now: state, or state and reason
	Does    string `json:"does"`    // describes the step's effect, with offsets
	Leaves  int64  `json:"leaves"`  // source offsets that the step skips and records as a gap
	Deletes int64  `json:"deletes"` // records that it deletes on the target, at most
	CanUndo bool   `json:"can_undo"`
	Refused string `json:"refused,omitempty"` // why it cannot be done
	Done    bool   `json:"done"`              // the step was carried out
	Error   string `json:"error,omitempty"`   // why carrying it out failed
	// Match is set once an adopt has matched the lane. Matching says that the comparison is still running: send the same order again.
	Match    *Match `json:"match,omitempty"`
	Matching bool   `json:"matching,omitempty"`
	// Saved says how many records a rebuild has exported, and names the file and its node.
	Saved string `json:"saved,omitempty"`
	// Checked says that a rebuild has looked for records that only the target has. A node of release 0.5.0 does not.
	Checked bool `json:"checked,omitempty"`
	// Unchecked says what an adopt could not check about other producers.
	Unchecked string `json:"unchecked,omitempty"`
	// Warning names a consequence of the step that may not be meant, and its remedy.
	Warning string `json:"warning,omitempty"`
}

// Pause records that a link, or one of its topics, is paused until the pause is lifted.
type Pause struct {
	ID     string    `json:"id"`
	Topic  string    `json:"topic"` // "" is the whole link
	By     string    `json:"by"`
	Reason string    `json:"reason"`
	At     time.Time `json:"at"`
	Lifted bool      `json:"lifted,omitempty"`
	// Final says that the topic was failed over, and cannot be resumed.
	Final bool `json:"-"`
	// Restores says, with Final, that a failback has stopped the topic until it is restored.
	Restores bool `json:"-"`
}
