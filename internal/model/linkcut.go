package model

import "time"

// LinkCut says whether an unplanned failover of a link with transactions: whole leaves whole transactions.
type LinkCut struct {
	Summary  string `json:"summary"`
	Whole    bool   `json:"whole"`
	NotWhole string `json:"not_whole,omitempty"` // why a transaction may be partial
	// The cut has everything that was written before At. At is zero if the failover ends at no cut.
	At         time.Time `json:"cut_at,omitzero"`
	AgeSeconds float64   `json:"age_seconds"`
	HeldBy     string    `json:"held_by,omitempty"` // why there is no newer cut
	// LeftOut counts by topic the committed records that the pending topic has beyond the cut.
	LeftOut map[string]int64 `json:"left_out,omitempty"`
	// Uncovered has by topic up to ten recent producers whose transactions may be partial.
	Uncovered map[string][]UncoveredProducer `json:"uncovered,omitempty"`
}

// The reasons of gaps.
const (
	// GapLeftOut is for transactions that a failover left out, before records that it appended.
	GapLeftOut = "left_out"
	// GapRetention is for records that the source deleted before they were read.
	GapRetention = "retention"
)
