package api

import (
	"time"

	"lockstep/internal/model"
)

// Schema is the version of every JSON response. It grows when a field changes its meaning or is removed; new fields do not change it.
const Schema = 1

// Status is the response to GET /api/v1/status.
type Status struct {
	Schema int           `json:"schema"`
	Links  []Link        `json:"links"`
	Config *ConfigStatus `json:"config,omitempty"` // of a running service
	// Cluster lists the Lockstep nodes; absent for a standalone node.
	Cluster  *Cluster              `json:"cluster,omitempty"`
	Archives []model.ArchiveStatus `json:"archives,omitempty"`
}

// ConfigStatus says which configuration is active, and why a newer one is not.
type ConfigStatus struct {
	File     string    `json:"file"` // "" when configured by environment variables only
	Hash     string    `json:"hash"` // SHA-256 of the file's content
	LoadedAt time.Time `json:"loaded_at"`
	// Links has a hash of the active settings of each link, by its name.
	Links map[string]string `json:"links,omitempty"`
	// Pending are changes in the file that need a restart.
	Pending []ConfigChange `json:"pending,omitempty"`
	// Failed is why the file's current content was not applied.
	Failed *ConfigFailure `json:"failed,omitempty"`
}

// ConfigChange is one changed setting.
type ConfigChange struct {
	Key string `json:"key"`
	Old string `json:"old"`
	New string `json:"new"`
}

// ConfigFailure is an invalid configuration: when it was seen, and each error with its location.
type ConfigFailure struct {
	At     time.Time `json:"at"`
	Hash   string    `json:"hash"`
	Faults []string  `json:"faults"`
	// AtStart says that the service has started with these errors, and runs the links and archives that they do not concern.
	AtStart bool `json:"at_start,omitempty"`
}

// LinkStatus is the response to GET /api/v1/links/{link}.
type LinkStatus struct {
	Schema int  `json:"schema"`
	Link   Link `json:"link"`
}

// Link is one link's summary.
type Link struct {
	Name   string `json:"name"`
	Source string `json:"source"`
	Target string `json:"target"`
	// ReverseOf is the link's reverse_of in the configuration.
	ReverseOf string `json:"reverse_of,omitempty"`
	State     string `json:"state"` // a LinkState… word
	// Reason, Detail, Remedy and Since describe a condition that blocks the entire link, if there is one.
	Reason         string        `json:"reason,omitempty"`
	Detail         string        `json:"detail,omitempty"`
	Remedy         string        `json:"remedy,omitempty"`
	Advice         *model.Advice `json:"-"` // Remedy as data
	Since          time.Time     `json:"since,omitzero"`
	SafeToFailOver Safety        `json:"safe_to_fail_over"`
	RPO            RPO           `json:"rpo"`
	Owner          string        `json:"owner"`
	Term           uint64        `json:"term"`
	Seal           string        `json:"seal"` // "direct", "transaction", "none" or "unknown"
	Lanes          Counts        `json:"lanes"`
	// Groups counts the link's consumer groups, except those for which Group.Aside is true.
	Groups Counts `json:"groups"`
	// GroupsUnread is why the link's groups could not even be listed; "" if they were.
	GroupsUnread string `json:"groups_unread,omitempty"`
	// Alarms counts the groups' raised alarms; Group.Alarms has the details.
	Alarms AlarmCounts `json:"alarms"`
	// SourceID and TargetID are the clusters' own ids, as the link's claim names them.
	SourceID string `json:"source_id,omitempty"`
	TargetID string `json:"target_id,omitempty"`
	// SourceBrokers and TargetBrokers are the bootstrap addresses in the configuration, each host:port.
	SourceBrokers []string `json:"source_brokers,omitempty"`
	TargetBrokers []string `json:"target_brokers,omitempty"`
	// SourceRoundTripSeconds and TargetRoundTripSeconds are the network round trips to the clusters; absent while unknown.
	SourceRoundTripSeconds float64 `json:"source_round_trip_seconds,omitempty"`
	TargetRoundTripSeconds float64 `json:"target_round_trip_seconds,omitempty"`
	// Bottlenecks has one entry for each limit that lanes meet while they are behind.
	Bottlenecks []LinkBottleneck `json:"bottlenecks,omitempty"`
	// Rules is absent unless a lane has rules.
	Rules *RuleCounts `json:"rules,omitempty"`
	// Masks has an entry for each mask of each topic. An overview leaves it out, to stay small with many topics.
	Masks []MaskCount `json:"masks,omitempty"`
	// RuleEntries has the entries of rules that met a value of another shape, or one that they could not search. An overview leaves it out.
	RuleEntries []EntryCount `json:"rule_entries,omitempty"`
	// Kept is the sync status of partition counts, topic configs, ACLs, quotas and users; empty before the first comparison.
	Kept []Kept `json:"kept,omitempty"`
	// Pauses are the active pauses.
	Pauses []Pause `json:"pauses,omitempty"`
	// Drill summarises the link's failover drills; absent before the first one.
	Drill *Drill `json:"drill,omitempty"`
	// Verification is absent while the link has no verify.every and no stored result.
	Verification *Verification `json:"verification,omitempty"`
	// Offsets is absent unless the link has offsets: preserve.
	Offsets *model.Offsets `json:"offsets,omitempty"`
	// Schemas is absent unless the link has schemas.sync.
	Schemas *Schemas `json:"schemas,omitempty"`
	// Unmatched are patterns of topics.include that match no topic of the source.
	Unmatched []Unmatched `json:"unmatched,omitempty"`
	// Staging is set for a link with purpose: staging.
	Staging bool `json:"staging,omitempty"`
	// WithoutRule are source topics that are not copied because neither a rule nor unmasked matches them.
	WithoutRule []string `json:"without_rule,omitempty"`
	// Problems are topics that the link should copy, or write for readers of MirrorMaker 2, and cannot. They may have no lanes
	// that would show it.
	Problems []TopicProblem `json:"problems,omitempty"`
	// Losses has an entry for the link's failover, or for each one of some topics, until a failback or a discard.
	Losses []Loss `json:"losses,omitempty"`
	// NotFollowed are the groups that do not read on the target, in the half hour after this link's failover. That includes
	// groups which the link in the other direction has moved back since.
	NotFollowed []model.NotFollowed `json:"not_followed,omitempty"`
	// Causes explain the link's lanes, groups and verdict, the worst first. A healthy link has none. It is nil in the response of an
	// older version.
	Causes []Cause `json:"causes,omitzero"`
}

// GroupsNotReadYet is Link.GroupsUnread until the first attempt has ended.
const GroupsNotReadYet = "the source's groups were not read yet"

// Idle reports whether the link waits for a failback to make it the active direction.
func (l Link) Idle() bool { return l.Reason == "other_direction" }

// Cause is one thing that is wrong with a link, with its cost and its remedy.
type Cause = model.Cause

// Drill is a link's newest failover drill, and the time of the last good one.
type Drill struct {
	ID     string    `json:"id"`
	At     time.Time `json:"at"`
	Result string    `json:"result"` // ok, warning, not_run or failed
	// GoodAt is the start of the newest drill in which every check was ok, and GoodAgeSeconds its age; null means never.
	GoodAt         time.Time `json:"good_at,omitzero"`
	GoodAgeSeconds *float64  `json:"good_age_seconds"`
}

// Unmatched is a pattern that selects nothing, and what it may have been meant for.
type Unmatched struct {
	Pattern string `json:"pattern"`
	Hint    string `json:"hint"`
}

// Pause describes a paused link, or one paused topic of it.
type Pause struct {
	Topic  string    `json:"topic"` // "" is the whole link
	By     string    `json:"by"`
	Reason string    `json:"reason"`
	At     time.Time `json:"at"`
	// FailedOver says that the topic was failed over alone: it has no standby, and cannot be resumed.
	FailedOver bool `json:"failed_over,omitempty"`
}

// TopicNotInSync is the state of a topic that is written for readers of MirrorMaker 2 and misses something.
const TopicNotInSync = "not_in_sync"

// SplitBrain says that a producer writes to the source after a failover. It is the link's reason if the entire link was failed
// over, and otherwise the state of a topic.
const SplitBrain = "split_brain"

// TopicProblem is a source topic that is not copied although it should be, or a topic of the link's own.
type TopicProblem struct {
	Topic  string        `json:"topic"`
	State  string        `json:"state"` // failed, waiting or target_lost; not_in_sync; split_brain
	Detail string        `json:"detail"`
	Remedy string        `json:"remedy"`
	Advice *model.Advice `json:"-"` // Remedy as data
}

// The states of a link, the worst of its lanes first.
const (
	LinkStateStopped  = "stopped"   // every lane waits for an operator, or another instance owns the link
	LinkStateDegraded = "degraded"  // some lanes wait for an operator, the others copy
	LinkStateRetrying = "retrying"  // a lane makes no progress because of an error that is expected to clear
	LinkStateOpening  = "opening"   // a lane is determining where to start, or no lane is known yet
	LinkStatePaused   = "paused"    // every lane is paused
	LinkStateCopying  = "copying"   // every lane copies, or would if there were records
	LinkStateFinished = "finished"  // every lane has reached stop_at
	LinkStateClosed   = "closed"    // every lane ended cleanly
	LinkStateNotOwned = "not_owned" // another instance has the link
	// LinkStateFailedOver: the target has taken over; the old source is watched.
	LinkStateFailedOver = "failed_over"
)

// Safety answers "may I fail over now": "yes", "no", "unknown" or, for a staging link, "not_applicable", and why it is not "yes".
type Safety struct {
	Answer  string   `json:"answer"`
	Because []string `json:"because"`
	// Warnings and Notes are the findings of those levels (see model.Level). They do not speak against a failover.
	Warnings []string `json:"warnings,omitempty"`
	Notes    []string `json:"notes,omitempty"`
	// SourceDown is absent while the source responds.
	SourceDown *SourceDown `json:"source_down,omitempty"`
	// Transactions is absent unless the link has transactions: whole.
	Transactions *model.LinkCut `json:"transactions,omitempty"`
}

// SourceDown is what was missing on the target when the source last responded. Later writes are not counted.
type SourceDown struct {
	LastSeen time.Time `json:"last_seen,omitzero"`
	Records  *int64    `json:"records"` // source offsets; null unless known for every lane
}

// SafetyNotApplicable is the answer for a staging link.
func SafetyNotApplicable() Safety {
	return Safety{Answer: "not_applicable", Because: []string{"a staging link refuses failover"}}
}

// SafetyUnknown is the verdict when no check has run.
func SafetyUnknown() Safety {
	return Safety{Answer: "unknown", Because: []string{"not checked; lockstep failover plan checks it"}}
}

// RPO is the data that would be lost if the source failed now: the source offsets not copied yet, and how long the oldest has
// waited. An unknown value is null. UnknownLanes counts the lanes that are omitted because their lag is unknown; if there are
// any, a total of zero becomes null.
type RPO struct {
	Records      *int64   `json:"records"`
	Seconds      *float64 `json:"seconds"`
	AtLeast      bool     `json:"at_least,omitempty"` // the wait may be longer than Seconds
	UnknownLanes int      `json:"unknown_lanes,omitempty"`
}

// Counts says how many things there are and in which state. A lane that is stopped or pads counts under its reason.
type Counts struct {
	Total   int            `json:"total"`
	ByState map[string]int `json:"by_state"`
}

// Lanes is the response to GET …/lanes.
type Lanes struct {
	Schema int    `json:"schema"`
	Lanes  []Lane `json:"lanes"`
	// Total counts the lanes on all pages.
	Total int `json:"total"`
}

// Lane is one lane's status. Offsets are "next to read"; an unknown one is null.
type Lane struct {
	Link               string        `json:"link"`
	Topic              string        `json:"topic"` // the name on the source
	Partition          int32         `json:"partition"`
	TargetTopic        string        `json:"target_topic"`
	State              string        `json:"state"`
	Reason             string        `json:"reason"`
	Detail             string        `json:"detail"`
	Since              time.Time     `json:"since"`
	Remedy             string        `json:"remedy"`
	Advice             *model.Advice `json:"-"` // Remedy as data
	Term               uint64        `json:"term"`
	Opening            uint64        `json:"opening"`
	SourceOffset       int64         `json:"source_offset"`
	TargetOffset       int64         `json:"target_offset"` // -1 in a repartitioned topic
	SourceStartOffset  *int64        `json:"source_start_offset"`
	SourceStableOffset *int64        `json:"source_stable_offset"`
	SourceEndOffset    *int64        `json:"source_end_offset"`
	TargetEndOffset    *int64        `json:"target_end_offset"`
	LagRecords         *int64        `json:"lag_records"`
	LagSeconds         *float64      `json:"lag_seconds"`
	LagAtLeast         bool          `json:"lag_at_least,omitempty"` // the wait may be longer than LagSeconds
	CopiedRecords      int64         `json:"copied_records"`         // by the present process
	CopiedBytes        int64         `json:"copied_bytes"`
	// Bottleneck is what limits a lane that is copying and behind; absent for any other lane.
	Bottleneck *Bottleneck `json:"bottleneck,omitempty"`
	// Rules is absent for a lane without rules.
	Rules *RuleCounts `json:"rules,omitempty"`
	// Node has the lane, and Moved is why it moved there last: new, lost, drain, balance or stopped. Absent where one node
	// works alone.
	Node  string `json:"node,omitempty"`
	Moved string `json:"moved,omitempty"`
	// Actions are the remedies of a stopped or paused lane that are orders.
	Actions *[]LaneAction `json:"actions,omitempty"` // a pointer keeps Lane comparable
}

// LaneAnswer is the response to GET …/lanes/{topic}/{partition}.
type LaneAnswer struct {
	Schema int        `json:"schema"`
	Lane   LaneDetail `json:"lane"`
}

// LaneDetail is a lane with the fields that lists omit: its topic ids, the size of its offset map, and its gaps.
type LaneDetail struct {
	Lane
	SourceTopicID     string `json:"source_topic_id"`
	TargetTopicID     string `json:"target_topic_id"`
	SourceLeaderEpoch int32  `json:"source_leader_epoch"` // of the last copied batch, -1 when not known
	Count             int64  `json:"count"`               // records copied in this term
	Spans             int    `json:"spans"`               // of the offset map
	Gaps              []Gap  `json:"gaps"`
}

// RecordDifference is records that only one cluster of a link has.
type RecordDifference struct {
	Link    string `json:"link"`
	Cluster string `json:"cluster"` // the one that has them
	model.Difference
}

// Differences is the response to GET …/differences.
type Differences struct {
	Schema      int                `json:"schema"`
	Differences []RecordDifference `json:"differences"`
	// Total counts the differences on all pages.
	Total int `json:"total"`
	// Incomplete says why the list may lack records, as while the source does not respond.
	Incomplete string `json:"incomplete,omitempty"`
}

// Gaps is the response to GET …/gaps.
type Gaps struct {
	Schema int   `json:"schema"`
	Gaps   []Gap `json:"gaps"`
	// Total counts the gaps on all pages.
	Total int `json:"total"`
}

// Gap is a source range [From, To) that could not be copied. Offsets is To minus From: the range may hold fewer
// records than offsets.
type Gap struct {
	Link      string    `json:"link"`
	Topic     string    `json:"topic"`
	Partition int32     `json:"partition"`
	From      int64     `json:"from"`
	To        int64     `json:"to"`
	Offsets   int64     `json:"offsets"`
	Reason    string    `json:"reason"`
	At        time.Time `json:"at"`
	// TargetFrom and TargetTo are the target offsets that hold records of the range which the source lost afterwards.
	TargetFrom int64 `json:"target_from,omitempty"`
	TargetTo   int64 `json:"target_to,omitempty"`
	// Remedy is the command that repairs the mirror, where there is one.
	Remedy string `json:"remedy,omitempty"`
}

// TranslateRequest is the body of POST …/translate. Offsets are source offsets, or with Reverse target offsets. Groups
// requests those groups' committed offsets on the same cluster, and AllGroups those of every group that has one in the link's
// topics. Topics and groups have their source names in both directions.
type TranslateRequest struct {
	Reverse   bool       `json:"reverse"`
	Offsets   []Position `json:"offsets"`
	Groups    []string   `json:"groups,omitempty"`
	AllGroups bool       `json:"all_groups,omitempty"`
}

// OfGroups reports whether the request includes committed offsets of groups.
func (r TranslateRequest) OfGroups() bool { return r.AllGroups || len(r.Groups) > 0 }

// Position is an offset in a lane, "next to read".
type Position struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
}

// Offsets is the response to POST …/translate.
type Offsets struct {
	Schema  int      `json:"schema"`
	Offsets []Offset `json:"offsets"`
}

// Offset is one translated offset. The result (TargetOffset, or SourceOffset in reverse) is null with OffsetUnknown.
type Offset struct {
	Link         string `json:"link"`
	Topic        string `json:"topic"`
	Partition    int32  `json:"partition"`
	SourceOffset *int64 `json:"source_offset"`
	TargetTopic  string `json:"target_topic"`
	TargetOffset *int64 `json:"target_offset"`
	State        string `json:"state"` // an Offset… word
	// NeverCopied is the number of source offsets between the requested one and the first copied one (before_start only).
	NeverCopied int64 `json:"never_copied,omitempty"`
	// Unmapped is set with before_start when the topic was adopted and its offset map does not reach back so far. The result is
	// then the log start offset, so that no record is skipped.
	Unmapped bool `json:"unmapped,omitempty"`
	// Ahead is how far the requested offset lies beyond the copied records (ahead only).
	Ahead int64 `json:"ahead,omitempty"`
	// Group is set for a group's committed offset; TargetGroup is its name on the target. PositionFrom, a From… word, is where
	// that offset was read, and AsOf when it was current.
	Group        string     `json:"group,omitempty"`
	TargetGroup  string     `json:"target_group,omitempty"`
	PositionFrom string     `json:"position_from,omitempty"`
	AsOf         *time.Time `json:"as_of,omitempty"`
}

// The origins of a group's committed offset.
const (
	FromService    = "service"     // the running service, as of its last poll of the groups
	FromCluster    = "cluster"     // the cluster itself, queried for this response
	FromStateTopic = "state_topic" // the state topic, as of the last offset that was synced from the source
)

// The states of a translated offset.
const (
	OffsetExact       = "exact"        // the same record
	OffsetHole        = "hole"         // no record at that offset; the start of the next records
	OffsetBeforeStart = "before_start" // before the first copied record; the first copied record
	OffsetAhead       = "ahead"        // not copied yet; the end of what was copied
	OffsetUnknown     = "unknown"      // no such lane, or nothing of it was copied
	OffsetNotCopied   = "not_copied"   // a group's committed offset in a topic that is not the link's
)
