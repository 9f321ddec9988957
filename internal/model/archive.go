package model

import "time"

// ArchiveState is what an archive's writer is doing.
type ArchiveState string

// The states of an archive's writer.
const (
	ArchiveStarting   ArchiveState = "starting"
	ArchiveWriting    ArchiveState = "writing"
	ArchiveWaiting    ArchiveState = "waiting"     // for the store
	ArchiveStandingBy ArchiveState = "standing_by" // another writer commits
	ArchiveNoTopics   ArchiveState = "no_topics"   // it commits, and selects nothing
	ArchiveFailing    ArchiveState = "failing"
)

// ArchiveStatus describes an archive and its writer.
type ArchiveStatus struct {
	Name         string       `json:"name"`
	Source       string       `json:"source"`
	URL          string       `json:"url"`
	Directory    string       `json:"directory,omitempty"` // the absolute path, if the store is a directory
	State        ArchiveState `json:"state"`
	Error        string       `json:"error,omitempty"`    // why the last attempt failed
	Problems     []string     `json:"problems,omitempty"` // why the newest commit is not complete, at most 10
	Notes        []string     `json:"notes,omitempty"`    // lasting limits, such as no access to ACLs
	Causes       []Cause      `json:"causes,omitempty"`   // what is wrong; set by the API, not by the writer
	EverySeconds float64      `json:"every_seconds"`
	Commit       int64        `json:"commit"`                // the number of the newest commit
	CommittedAt  time.Time    `json:"committed_at,omitzero"` // its time; zero if there is none
	CompleteAt   time.Time    `json:"complete_at,omitzero"`  // the time of the newest complete commit; zero if there is none
	Topics       int          `json:"topics"`
	Partitions   int          `json:"partitions"`
	Behind       int          `json:"behind"` // partitions that the newest commit does not hold up to their end
	Gaps         int          `json:"gaps"`
	Bytes        int64        `json:"bytes"`    // stored in total
	Failures     int64        `json:"failures"` // failed attempts since the writer started

	WaitingSince time.Time `json:"waiting_since,omitzero"` // when the store's requests last made progress, if that is long ago

	KeepForSeconds float64   `json:"keep_for_seconds"`         // 0 is forever
	RestorableFrom time.Time `json:"restorable_from,omitzero"` // the earliest time that can be restored
	ExpiryError    string    `json:"expiry_error,omitempty"`   // why old commits cannot be deleted

	Transactions *ArchiveCut `json:"transactions,omitempty"` // nil unless the newest commit has transactions: whole

	// Unselected are the topics that the source and the archive have, and that the archive neither selects nor excludes.
	Unselected  []string     `json:"unselected,omitempty"`
	OtherWriter *OtherWriter `json:"other_writer,omitempty"` // nil unless this one stands by for one with other topics
}

// OtherWriter is a process that writes the same archive with other topics.
type OtherWriter struct {
	Process string   `json:"process,omitempty"` // its host and process id; empty for 0.5.0 and earlier
	Lacks   []string `json:"lacks,omitempty"`   // selected here, and not archived
	Adds    []string `json:"adds,omitempty"`    // archived, and not selected here
}
