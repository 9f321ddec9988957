package model

import "time"

// Severity says how urgent a cause is.
type Severity string

// The severities, the worst first.
const (
	SeverityCritical Severity = "critical" // records are not protected, or a failover is not safe
	SeverityWarning  Severity = "warning"
	SeverityInfo     Severity = "info" // nothing is wrong yet, or an operator chose it
)

// Cause is one thing that is wrong with a link, however many lanes, groups and findings show it.
type Cause struct {
	Kind     string    `json:"kind"` // a fixed word: a lane's reason, a finding's kind, source_down, target_down or no_standby
	Severity Severity  `json:"severity"`
	Summary  string    `json:"summary"`
	Since    time.Time `json:"since,omitzero"`
	Detail   string    `json:"detail,omitempty"` // the error or the offsets, for the first item
	Cost     string    `json:"cost,omitempty"`
	// Unsafe says that the failover verdict is "no" because of it.
	Unsafe bool `json:"unsafe,omitempty"`
	// Items are the first lanes, topics or groups that it is about. Count counts all of them.
	Items []string   `json:"items,omitempty"`
	Count int        `json:"count,omitempty"`
	Next  []NextStep `json:"next,omitempty"`
	// Runbook is a page of the manual, with an optional section: source-down, verify#after-a-mismatch.
	Runbook string `json:"runbook,omitempty"`
}

// NextStep is a part of a cause's remedy. It has a text, a command, or both.
type NextStep struct {
	Text    string `json:"text,omitempty"`
	Command string `json:"command,omitempty"` // for a shell; of no_archive, a line for the configuration
	// Action is set if the command can be sent to POST …/orders.
	Action *StepAction `json:"action,omitempty"`
}

// StepAction is a command as an order. It has the JSON form of a lane's action.
type StepAction struct {
	Kind        OrderKind `json:"kind"`
	Label       string    `json:"label"`
	Role        string    `json:"role"`
	NeedsOffset bool      `json:"needs_offset"`
	Order       Order     `json:"order"`
}
