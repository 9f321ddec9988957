package api

import (
	"time"

	"lockstep/internal/model"
)

// Groups is the response to GET …/groups.
type Groups struct {
	Schema int     `json:"schema"`
	Groups []Group `json:"groups"`
	// Total counts the groups on all pages.
	Total int `json:"total"`
}

// Group is one consumer group of the source, and its sync state on the target: the worst state among its partitions.
type Group struct {
	Link        string        `json:"link"`
	Group       string        `json:"group"`
	TargetGroup string        `json:"target_group"`
	Type        string        `json:"type"` // classic, consumer, share, streams; "" is not known
	State       string        `json:"state"`
	Detail      string        `json:"detail"`
	Remedy      string        `json:"remedy"`
	Advice      *model.Advice `json:"-"`            // Remedy as data
	SourceState string        `json:"source_state"` // Kafka's group state on the source, "" when not known
	TargetState string        `json:"target_state"` // and on the target, "" when not known or not there
	// Partitions counts the group's committed offsets in the link's topics, by state.
	Partitions Counts `json:"partitions"`
	// Topics are the source topics of those offsets.
	Topics []string `json:"topics,omitempty"`
	// LagRecords and LagSeconds are the group's lag on the source: the total of unread records, and how long the oldest has
	// waited. LagAtLeast says that LagSeconds is a lower bound.
	LagRecords *int64   `json:"lag_records"`
	LagSeconds *float64 `json:"lag_seconds"`
	LagAtLeast bool     `json:"lag_at_least,omitempty"`
	// RecordsAgain is how many records the group would read a second time if it moved to the target now.
	RecordsAgain *int64 `json:"records_again"`
	// AgeSeconds is how long ago the committed offsets were read from the source.
	AgeSeconds *float64 `json:"age_seconds"`
	Alarms     []Alarm  `json:"alarms,omitempty"`
	// Pipeline says that the group's offsets are committed on the target only after its output is copied. WaitsFor is what they
	// wait for now; "" when none is held.
	Pipeline bool   `json:"pipeline,omitempty"`
	WaitsFor string `json:"waits_for,omitempty"`
	// Outcome is nil if it is not known.
	Outcome *model.ReadOutcome `json:"outcome,omitempty"`
}

// Aside reports whether a group is excluded, or has no committed offset in the link's topics.
func (g Group) Aside() bool { return g.State == GroupExcluded || g.State == GroupNoMirroredTopics }

// The states of groups that lists omit by default.
const (
	GroupExcluded         = "excluded"
	GroupNoMirroredTopics = "no_mirrored_topics"
)

// GroupAnswer is the response to GET …/groups/{group}.
type GroupAnswer struct {
	Schema int         `json:"schema"`
	Group  GroupDetail `json:"group"`
	// Total counts the group's committed offsets on all pages.
	Total int `json:"total"`
}

// GroupDetail is a group with each of its committed offsets.
type GroupDetail struct {
	Group
	Positions []GroupPosition `json:"positions"`
}

// GroupPosition is a group's committed offset in one partition. Offsets are "next to read"; a missing one is null.
type GroupPosition struct {
	Topic            string   `json:"topic"` // the name on the source
	Partition        int32    `json:"partition"`
	TargetTopic      string   `json:"target_topic"`
	SourceOffset     *int64   `json:"source_offset"`
	TranslatedOffset *int64   `json:"translated_offset"`
	TargetOffset     *int64   `json:"target_offset"`
	Translation      string   `json:"translation"` // an Offset… word
	NeverCopied      int64    `json:"never_copied,omitempty"`
	Ahead            int64    `json:"ahead,omitempty"`
	State            string   `json:"state"`
	Detail           string   `json:"detail"`
	Remedy           string   `json:"remedy"`
	LagRecords       *int64   `json:"lag_records"`
	LagSeconds       *float64 `json:"lag_seconds"`
	LagAtLeast       bool     `json:"lag_at_least,omitempty"`
	RecordsAgain     *int64   `json:"records_again"`
	Metadata         string   `json:"metadata,omitempty"`
	// HeldOffset is the source offset that TranslatedOffset was translated from, if that is not SourceOffset: a pipeline waits for
	// its output, or the source's log was truncated.
	HeldOffset *int64 `json:"held_offset,omitempty"`
	// Outcome is nil if it is not known. Its remedy is that of the group's.
	Outcome *model.ReadOutcome `json:"outcome,omitempty"`
}

// Alarm is a problem with a group's consumption that needs attention.
type Alarm struct {
	Kind     string    `json:"kind"`     // lag, rising, stalled, skew
	Severity string    `json:"severity"` // warning, critical
	Topic    string    `json:"topic,omitempty"`
	Detail   string    `json:"detail"`
	Since    time.Time `json:"since"`
}

// AlarmCounts says how many alarms are raised.
type AlarmCounts struct {
	Warning  int `json:"warning"`
	Critical int `json:"critical"`
}

// GroupHistory is the response to GET …/groups/{group}/history.
type GroupHistory struct {
	Schema  int           `json:"schema"`
	History []GroupMoment `json:"history"` // oldest first
}

// GroupMoment is a group's committed offsets at one time.
type GroupMoment struct {
	Link      string          `json:"link"`
	Group     string          `json:"group"`
	At        time.Time       `json:"at"`
	Positions []GroupPosition `json:"positions"`
}

// GroupUnsupportedType and GroupActiveOnTarget are the states in which lag on the source means nothing: the group commits no
// offsets, or it consumes on the target.
const (
	GroupUnsupportedType = "unsupported_type"
	GroupActiveOnTarget  = "active_on_target"
)
