package model

import "time"

// Period replaces a staging link's start and stop_at from one refresh to the next. A zero time leaves the link's own.
type Period struct {
	From time.Time `json:"from,omitzero"`
	To   time.Time `json:"to,omitzero"` // exclusive
}

// IsZero reports whether the period replaces nothing.
func (p Period) IsZero() bool { return p.From.IsZero() && p.To.IsZero() }

// Equal reports whether both have the same times.
func (p Period) Equal(o Period) bool { return p.From.Equal(o.From) && p.To.Equal(o.To) }

// RefreshesPeriod is what a lane's step does in a refresh with a period. A node of an older version ignores the period, and does
// not say this.
const RefreshesPeriod = "empties the target partition and copies the period"
