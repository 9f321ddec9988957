package api

import (
	"time"

	"lockstep/internal/model"
)

// Verification is what the state topic holds of a link's verifications.
type Verification struct {
	// At is when the latest run over all lanes ended; absent before the first.
	At time.Time `json:"at,omitzero"`
	// FailedLanes could not be read in that run. Error is the cause for the first of them.
	FailedLanes int    `json:"failed_lanes"`
	Error       string `json:"error,omitempty"`
	// UnverifiedOffsets counts the copied source offsets that no run has reached yet.
	UnverifiedOffsets int64 `json:"unverified_offsets"`
	// Open mismatches make the failover verdict "no"; acknowledged ones do not.
	Open         int64 `json:"open_mismatches"`
	Acknowledged int64 `json:"acknowledged_mismatches"`
	// Mismatches are the first 20, open ones first.
	Mismatches []Mismatch    `json:"mismatches,omitempty"`
	Remedy     string        `json:"remedy,omitempty"`
	Advice     *model.Advice `json:"-"` // Remedy as data
}

// Mismatch is a range in which a mirror differs from the source. The To offsets are exclusive.
type Mismatch struct {
	Topic      string    `json:"topic"`
	Partition  int32     `json:"partition"`
	Kind       string    `json:"kind"`
	SourceFrom int64     `json:"source_from"`
	SourceTo   int64     `json:"source_to"`
	TargetFrom int64     `json:"target_from"`
	TargetTo   int64     `json:"target_to"`
	Detail     string    `json:"detail"`
	FoundAt    time.Time `json:"found_at"`
	// AcknowledgedBy, AcknowledgedAt and Reason are absent while it is open.
	AcknowledgedBy string    `json:"acknowledged_by,omitempty"`
	AcknowledgedAt time.Time `json:"acknowledged_at,omitzero"`
	Reason         string    `json:"reason,omitempty"`
}
