package model

// Match is what comparing a lane's source with another program's copy has found.
type Match struct {
	ResumeAt   int64       `json:"resume_at"`   // the source offset after the target's last record
	SourceEnd  int64       `json:"source_end"`  // the source's high watermark
	TargetEnd  int64       `json:"target_end"`  // the target's high watermark
	MappedFrom int64       `json:"mapped_from"` // the first source offset that translates exactly
	BytesRead  int64       `json:"bytes_read"`  // from both clusters
	Notes      []MatchNote `json:"notes"`
}

// MatchNote describes records in which the other program's copy is not exact. Each range is the offsets from its first number
// up to, but not including, its second.
type MatchNote struct {
	Kind    string   `json:"kind"` // again, duplicate, aborted, missing, unknown, older, expired, stored, misplaced, compacted, not_compared, groups, rewind, kept or forward
	Source  [2]int64 `json:"source,omitzero"`
	Target  [2]int64 `json:"target,omitzero"`
	Records int64    `json:"records"`
	Text    string   `json:"text"`
}

// NoteMissing is the kind of note about source records that the other program did not copy. They are recorded as gaps.
const NoteMissing = "missing"

// The kinds of notes about a group whose committed offset on the target is moved back, is not replaced, or is moved forward
// although its committer is not known.
const (
	NoteRewind  = "rewind"
	NoteKept    = "kept"
	NoteForward = "forward"
)
