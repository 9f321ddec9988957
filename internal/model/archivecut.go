package model

import "time"

// ArchiveCut says whether a commit of an archive with transactions: whole is restored with whole transactions.
type ArchiveCut struct {
	Whole    bool   `json:"whole"`               // NotWhole and Uncovered are empty
	NotWhole string `json:"not_whole,omitempty"` // why any transaction may be partial
	// The cut has everything that was written before At, which is AgeSeconds before the commit. At is zero if there is no cut.
	At         time.Time  `json:"cut_at,omitzero"`
	AgeSeconds float64    `json:"age_seconds"`
	Stale      bool       `json:"stale"`             // the age is over three intervals, and over a minute
	HeldBy     string     `json:"held_by,omitempty"` // why the cut is not newer
	Next       []NextStep `json:"next,omitempty"`    // what to do about that
	// Uncovered has by topic up to ten recent producers whose transactions may be partial.
	Uncovered map[string][]UncoveredProducer `json:"uncovered,omitempty"`
}

// UncoveredProducer uses transaction version 1, in which nothing tells its transactions apart.
type UncoveredProducer struct {
	ID              int64     `json:"producer_id"`
	TransactionalID string    `json:"transactional_id,omitempty"` // if the source tells it
	SeenAt          time.Time `json:"seen_at"`
}

// Age is AgeSeconds, rounded for a message.
func (c *ArchiveCut) Age() time.Duration {
	age := time.Duration(c.AgeSeconds * float64(time.Second))
	if age < 10*time.Second {
		return age.Round(time.Millisecond)
	}
	return age.Round(time.Second)
}
