package model

import "cmp"

// Transactions says which of the source's transactions an unplanned failover leaves on the target in part.
type Transactions struct {
	Summary string `json:"summary"`
	// Cut is set in a failover of a link with transactions: whole.
	Cut *LinkCut `json:"cut,omitempty"`
	// AtRisk are the copied records that may belong to such a transaction, in a failover.
	AtRisk []RecordsAtRisk `json:"at_risk,omitempty"`
	// Partial are the transactions themselves, in a failback.
	Partial []PartialTransaction `json:"partial,omitempty"`
	// Incomplete says that there may be more than those lists have.
	Incomplete bool `json:"incomplete,omitempty"`
	// IncompleteTopics are the cause of that in a failover: their copy ends earlier than that of other topics, and may lack records.
	IncompleteTopics []string `json:"incomplete_topics,omitempty"`
}

// SourceRange is the offsets [From, To) of a source partition.
type SourceRange struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	From      int64  `json:"from"`
	To        int64  `json:"to"`
}

// Compare orders ranges by topic and partition only.
func (r SourceRange) Compare(o SourceRange) int {
	return cmp.Or(cmp.Compare(r.Topic, o.Topic), cmp.Compare(r.Partition, o.Partition))
}

// CopiedRange is a range whose records are at the offsets [TargetFrom, TargetTo) of the mirror.
type CopiedRange struct {
	SourceRange
	TargetTopic string `json:"target_topic"`
	TargetFrom  int64  `json:"target_from"`
	TargetTo    int64  `json:"target_to"`
}

// RecordsAtRisk are the last copied records of a partition.
type RecordsAtRisk struct {
	CopiedRange
	Records int64 `json:"records"`
	// Transactional says that the topic is known to be written in transactions. Another topic's first one could be in the range.
	Transactional bool `json:"transactional"`
	// AtLeast says that the mirror could not be read, so the range may end later.
	AtLeast bool `json:"at_least,omitempty"`
}

// PartialTransaction has a range for each partition, from its first record there to its last. Other producers' may lie between.
type PartialTransaction struct {
	ProducerID int64 `json:"producer_id"`
	Epoch      int16 `json:"epoch"`
	// Exact says that the epoch has one transaction. Otherwise the ranges can hold several, and all of those may be whole.
	Exact   bool          `json:"exact"`
	Copied  []CopiedRange `json:"copied"`
	Missing []SourceRange `json:"missing"`
}
