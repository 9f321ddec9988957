package model

// Level says how much a finding weighs.
type Level string

// The levels of findings.
const (
	// LevelUnsafe makes the verdict "no": a consumer would skip records, or records are missing or would be destroyed.
	LevelUnsafe Level = "unsafe"
	// LevelWarning is a loss or a difference that was not chosen and that does not speak against a failover.
	LevelWarning Level = "warning"
	// LevelNote is what the configuration excludes, what an operator confirmed, and what is merely lag.
	LevelNote Level = "note"
)

// Finding names something of the source that is not shown to be on the target, and the consequence for a failover.
type Finding struct {
	Level Level  `json:"level"`
	Kind  string `json:"kind"` // a fixed word, such as group_skips
	// Reason is a fixed word that refines the kind, such as the reason of a gap or of a stopped lane.
	Reason string `json:"reason,omitempty"`
	// Subjects are all topics, lanes, groups, configs or ACLs that it is about. Detail names only the first ones.
	Subjects []Subject `json:"subjects,omitempty"`
	// Items, if there are any, are the subjects as text.
	Items  []string `json:"items,omitempty"`
	Detail string   `json:"detail"`
	// Remedy is the command or the configuration key that clears it, for the first item. Every unsafe finding has one.
	Remedy string  `json:"remedy,omitempty"`
	Advice *Advice `json:"-"`
}

// String returns the detail and the remedy as one sentence.
func (f Finding) String() string {
	if f.Remedy == "" {
		return f.Detail
	}
	return f.Detail + "; " + f.Remedy
}

// Texts returns the findings of one level as sentences. The result is not nil.
func Texts(findings []Finding, level Level) []string {
	out := []string{}
	for _, f := range findings {
		if f.Level == level {
			out = append(out, f.String())
		}
	}
	return out
}
