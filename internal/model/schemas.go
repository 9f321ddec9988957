package model

import (
	"fmt"
	"time"
)

// SchemaStatus is the outcome of a link's latest schema sync.
type SchemaStatus struct {
	// At is when the source's registry was listed last; absent before the first time.
	At time.Time `json:"at,omitzero"`
	// Error says why the latest sync did not finish. The other values are then the last known ones.
	Error string `json:"error,omitempty"`
	// Unknown is a registry's response that was not understood, or a long outage of the target's. Until a comparison succeeds,
	// more versions may be missing than are counted.
	Unknown string `json:"unknown,omitempty"`
	// CheckOnly says that the link does not sync schemas, and that only those of sampled records were looked for.
	CheckOnly bool `json:"check_only,omitempty"`
	// InRecords counts the schemas that records were seen to use, once for each topic. Unchecked counts the topics whose records
	// could not be read or whose schemas could not be looked up.
	InRecords int `json:"in_records,omitempty"`
	Unchecked int `json:"unchecked,omitempty"`
	// Versions counts the subject versions that the link copies, and the schemas of records that the target does not resolve. Missing of them are not on the target, Refused of those cannot
	// be copied without an operator, and OtherIDs have another id there.
	Versions int `json:"versions"`
	Missing  int `json:"missing"`
	Refused  int `json:"refused"`
	OtherIDs int `json:"other_ids"`
	// Subjects counts the target's subjects that hold the copies, or without a sync the schemas of the records.
	Subjects int `json:"subjects"`
	// Problems are the first of the missing versions, refused ones first.
	Problems []SchemaProblem `json:"problems,omitempty"`
	// Warnings are about configs, soft deletes and modes.
	Warnings []string `json:"warnings,omitempty"`
	// Importing are the target's subjects that Lockstep may have in IMPORT mode, each with its own mode from before, or "".
	Importing map[string]string `json:"importing,omitempty"`
}

// SchemasValidFor returns how long a comparison of the registries counts while later ones fail.
func SchemasValidFor(interval time.Duration) time.Duration { return 2*interval + time.Minute }

// SchemaProblem is a version of the source that the target lacks.
type SchemaProblem struct {
	Subject string `json:"subject"`
	Version int    `json:"version"`
	ID      int32  `json:"id"`
	// Topic is the source topic that alone needs it, if the subject says so.
	Topic   string `json:"topic,omitempty"`
	Refused bool   `json:"refused,omitempty"`
	Detail  string `json:"detail"`
	Remedy  string `json:"remedy,omitempty"`
	// Record is set if a record of Topic has shown the problem. Subject may be empty then.
	Record SchemaRecord `json:"record,omitzero"`
}

// SchemaRecord is a source record that uses a schema.
type SchemaRecord struct {
	// Part is key or value.
	Part      string `json:"part"`
	Partition int32  `json:"partition"`
	// Offset is -1 if it is not known.
	Offset int64 `json:"offset"`
	// InHeader says that a header names the schema, by its id or by GUID.
	InHeader bool   `json:"in_header,omitempty"`
	GUID     string `json:"guid,omitempty"`
	// Context is the one that consumers have to name to find the schema, if any.
	Context string `json:"context,omitempty"`
}

// Name returns the version and its id in words.
func (p SchemaProblem) Name() string {
	id := fmt.Sprintf("id %d", p.ID)
	if p.Record.GUID != "" {
		id = "GUID " + p.Record.GUID
	}
	if p.Record.Part != "" {
		id += fmt.Sprintf(" in the %ss of %s", p.Record.Part, p.Topic)
	}
	if p.Subject == "" {
		return id
	}
	return fmt.Sprintf("%q version %d (%s)", p.Subject, p.Version, id)
}
