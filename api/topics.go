package api

import (
	"net/http"
	"slices"
	"time"

	"lockstep/internal/model"
)

// Topics is the response to GET …/topics.
type Topics struct {
	Schema int     `json:"schema"`
	Topics []Topic `json:"topics"`
	// Total counts the topics on all pages.
	Total int `json:"total"`
}

// Topic is one topic of the source: copied, or why not.
type Topic struct {
	Link        string `json:"link"`
	Topic       string `json:"topic"`
	TargetTopic string `json:"target_topic"`
	State       string `json:"state"` // copied, waiting, failed, skipped, source_deleted, target_lost, failed_over
	Detail      string `json:"detail"`
	Remedy      string `json:"remedy"`
	Partitions  int    `json:"partitions"`
	// TargetPartitions is 0 where the target does not have the topic, or that is not known.
	TargetPartitions int       `json:"target_partitions"`
	Since            time.Time `json:"since"`
	// Differs counts the topic's differences between source and target, by state; see Difference.
	Differs Counts `json:"differs"`
	// Replication is absent for a topic without lanes, and without a running service.
	Replication *TopicReplication `json:"replication,omitempty"`
	// Offsets is absent unless the link has offsets: preserve.
	Offsets *model.TopicOffsets `json:"offsets,omitempty"`
}

// TopicReplication sums up the lanes of a topic. Its state and lag follow from them as those of a link do.
type TopicReplication struct {
	State         string   `json:"state"` // a LinkState… word
	Lanes         Counts   `json:"lanes"`
	LagRecords    *int64   `json:"lag_records"`
	LagSeconds    *float64 `json:"lag_seconds"`
	LagAtLeast    bool     `json:"lag_at_least,omitempty"` // the wait may be longer than LagSeconds
	CopiedRecords int64    `json:"copied_records"`         // by the present processes
	CopiedBytes   int64    `json:"copied_bytes"`
}

// TopicFailedOver is the state of a topic that was failed over alone, and so has no standby.
const TopicFailedOver = "failed_over"

// TopicSkipped is the state of a topic that the link does not copy.
const TopicSkipped = "skipped"

// Difference is one item that differs between source and target. A missing value is null.
type Difference struct {
	Link        string  `json:"link"`
	Kind        string  `json:"kind"` // partitions, replication, configs, acls, quotas, users
	Topic       string  `json:"topic"`
	TargetTopic string  `json:"target_topic"`
	Name        string  `json:"name"`
	Source      *string `json:"source"`
	Target      *string `json:"target"`
	State       string  `json:"state"` // pending, staged, opened, kept, held, refused, excluded, default, missing, unavailable
	Why         string  `json:"why"`
	Remedy      string  `json:"remedy"`
	Side        string  `json:"side"` // source, target, configuration: where a change is needed; "" if Lockstep makes it
	// Effect is the consequence for applications after a failover. Destroys says that the target deletes or compacts away records
	// that the source keeps.
	Effect   string `json:"effect,omitempty"`
	Destroys bool   `json:"destroys,omitempty"`
	// Warning says that an open difference loses nothing and may be intended. It does not change the exit code of topics diff.
	Warning bool `json:"warning,omitempty"`
}

// Open reports whether resolving the difference needs an operator.
func (d Difference) Open() bool {
	return d.Destroys && d.Side != "configuration" || slices.Contains([]string{"kept", "held", "refused", "missing", "unavailable"}, d.State)
}

// Kept is a link's sync status for one kind of item, such as topic configs or ACLs.
type Kept struct {
	Kind      string        `json:"kind"`
	Condition string        `json:"condition"` // ok, off, not_applicable, partly, unavailable
	Why       string        `json:"why"`
	Remedy    string        `json:"remedy"`
	Advice    *model.Advice `json:"-"` // Remedy as data
	// Differs counts the differences, by state.
	Differs Counts `json:"differs"`
}

// Unkept reports whether some or all things of the kind cannot be compared or written until an operator acts.
func (k Kept) Unkept() bool { return k.Condition == "unavailable" || k.Condition == "partly" }

// Diff is the response to GET …/diff.
type Diff struct {
	Schema      int          `json:"schema"`
	Kinds       []Kept       `json:"kinds"`
	Differences []Difference `json:"differences"`
}

// diff serves GET …/diff, for the named topics or for everything.
func (h *handler) diff(w http.ResponseWriter, r *http.Request) {
	d, err := h.backend.Diff(r.Context(), r.PathValue("link"), r.URL.Query()["topic"])
	d.Schema, d.Kinds, d.Differences = Schema, full(d.Kinds), full(d.Differences)
	h.answer(w, r, d, err)
}
