package model

import (
	"cmp"
	"slices"
	"time"
)

// Difference is the records at the offsets [From, To) of a partition that only one cluster of a link has. The range may also hold
// transaction markers, and records that both clusters have.
type Difference struct {
	Topic     string           `json:"topic"` // on the source
	Partition int32            `json:"partition"`
	Side      Side             `json:"side"` // the cluster that has the records, and whose offsets these are
	Reason    DifferenceReason `json:"reason"`
	From      int64            `json:"from"`
	To        int64            `json:"to"`
	Tally
	// RecordsTo is the offset after the last record, if that is known. Only markers, and records that both clusters have, follow it.
	RecordsTo int64 `json:"records_to,omitempty"`
	// Earlier says that the difference is from before the link's last failback.
	Earlier bool `json:"earlier,omitempty"`
	// Saved names the file to which a failback has exported the records.
	Saved string `json:"saved,omitempty"`
}

// Within returns the part of d within the offsets [from, to). The count of a part is a bound.
func (d Difference) Within(from, to int64) Difference {
	end := cmp.Or(d.RecordsTo, d.To)
	whole := from <= d.From && end <= to
	d.From, d.To = max(d.From, from), min(d.To, to)
	if whole {
		return d
	}
	d.RecordsTo = min(d.RecordsTo, d.To)
	d.Tally = Tally{Records: min(d.Records, min(end, d.To)-d.From), Count: d.Count}
	if d.Count == CountExact {
		d.Count = CountAtMost
	}
	return d
}

// Side is one cluster of a link.
type Side string

// The sides.
const (
	SideSource Side = "source"
	SideTarget Side = "target"
)

// Other returns the other side.
func (s Side) Other() Side {
	if s == SideSource {
		return SideTarget
	}
	return SideSource
}

// DifferenceReason says how records came to be on one cluster only. It stays the same when a failback swaps the sides.
type DifferenceReason string

// The reasons.
const (
	DiffersByLag           DifferenceReason = "lag"              // not copied yet
	DiffersByTail          DifferenceReason = "tail"             // not copied before a failover, or written to the old source after it
	DiffersByCut           DifferenceReason = "left_out"         // a failover left them out, to keep transactions whole
	DiffersByHole          DifferenceReason = "missing"          // an adopted copy lacks them
	DiffersBySkip          DifferenceReason = "skipped"          // an operator skipped them
	DiffersBeforeStart     DifferenceReason = "before_start"     // the cluster had them before the lane started
	DiffersByDeletion      DifferenceReason = "copy_deleted"     // their copies, or their mirror, were deleted
	DiffersByProducer      DifferenceReason = "other_producer"   // written to the standby
	DiffersUnchecked       DifferenceReason = "unchecked"        // offsets of the standby without a copy, which were not read in time
	DiffersSinceFailover   DifferenceReason = "since_failover"   // written to the promoted cluster, which has no standby
	DiffersByTruncation    DifferenceReason = "source_truncated" // the source lost them after they were copied
	DiffersBySourceDeleted DifferenceReason = "source_deleted"   // their source topic was deleted or recreated
	DiffersByMismatch      DifferenceReason = "mismatch"         // a verification found no equal record on the other cluster
	DiffersSeveral         DifferenceReason = "several"          // neighbouring differences, merged
	DiffersUnknown         DifferenceReason = "unknown"          // from before a failback of an earlier release
)

// Tally is a number of records, and the time that they span.
type Tally struct {
	Records int64     `json:"records"`
	Count   CountKind `json:"count"`
	// First and Last are the lowest and the highest timestamp. They are approximate unless the count is exact, and zero if not known.
	First time.Time `json:"first,omitzero"`
	Last  time.Time `json:"last,omitzero"`
}

// CountKind says how far a number of records can be trusted.
type CountKind string

// The kinds of counts, from the best to the worst.
const (
	CountExact  CountKind = "exact"
	CountAtMost CountKind = "at_most" // it includes offsets that were not read, which may be markers or aborted records
	// CountEstimate is the offsets that the source had when it last responded. It may have accepted more.
	CountEstimate CountKind = "estimate"
)

// Plus returns the tally of both. The zero Tally is neutral.
func (t Tally) Plus(o Tally) Tally {
	worse := []CountKind{CountExact, CountAtMost, CountEstimate}
	if slices.Index(worse, o.Count) > slices.Index(worse, t.Count) {
		t.Count = o.Count
	}
	t.Records += o.Records
	if t.First.IsZero() || !o.First.IsZero() && o.First.Before(t.First) {
		t.First = o.First
	}
	if o.Last.After(t.Last) {
		t.Last = o.Last
	}
	return t
}

// Span returns the time from the first record to the last, and whether that is known.
func (t Tally) Span() (time.Duration, bool) { return t.Last.Sub(t.First), !t.First.IsZero() }
