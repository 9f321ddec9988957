// Package soakcheck judges a soak: the records on both clusters and in a restore against the producers' ledger, and what
// Lockstep reported against what really was.
//
// It imports no product code, so it cannot share a bug with what it checks. It does no I/O; the soak in e2e feeds it.
package soakcheck

import "fmt"

// Lane is a partition, which has the same name on both clusters.
type Lane struct {
	Topic     string
	Partition int32
}

func (l Lane) String() string { return fmt.Sprintf("%s/%d", l.Topic, l.Partition) }

// Kind is the class of a Problem.
type Kind string

// Problems with records.
const (
	Missing    Kind = "missing"
	Duplicate  Kind = "duplicate"
	Extra      Kind = "extra" // aborted, or from no producer of the ledger
	Changed    Kind = "changed"
	Reordered  Kind = "reordered"
	Unreported Kind = "unreported" // lost on the source, and left on the target
	Skipped    Kind = "skipped"    // by a group
	Reread     Kind = "read again"
)

// Problems with the nodes.
const (
	WrongMember Kind = "wrong member"
	Leak        Kind = "leak"
	Denied      Kind = "denied"
)

// Problems with what Lockstep reported.
const (
	FalseYes    Kind = "false yes"
	FalseAlarm  Kind = "false alarm"
	FalseLag    Kind = "false lag"
	FalseStatus Kind = "false status"
)

// Problem is one way in which a soak failed.
type Problem struct {
	Kind   Kind
	Detail string
}

func (p Problem) String() string { return string(p.Kind) + ": " + p.Detail }

// problems keeps the first few of each kind, since one fault shows in many records or reports.
type problems struct {
	list  []Problem
	count map[Kind]int
}

const problemsPerKind = 4

func (p *problems) add(kind Kind, detail string) {
	if p.count == nil {
		p.count = map[Kind]int{}
	}
	p.count[kind]++
	if p.count[kind] <= problemsPerKind {
		p.list = append(p.list, Problem{kind, detail})
	}
}
