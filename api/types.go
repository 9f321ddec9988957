package api

import (
	"time"

	"lockstep/internal/model"
)

// Schema is the version of every JSON answer. It grows when a field changes its meaning or goes away; new fields do
// not change it.
const Schema = 1

// Status is the answer of GET /api/v1/status.
type Status struct {
	Schema int           `json:"schema"`
	Links  []Link        `json:"links"`
	Config *ConfigStatus `json:"config,omitempty"` // of a running service
	// Cluster are the nodes that share the work; none when one works alone.
	Cluster  *Cluster              `json:"cluster,omitempty"`
	Archives []model.ArchiveStatus `json:"archives,omitempty"`
}

// ConfigStatus says which configuration is in force, and what is in the way of a newer one.
type ConfigStatus struct {
	File     string    `json:"file"` // "" when all settings are variables
	Hash     string    `json:"hash"` // SHA-256 of the file's content
	LoadedAt time.Time `json:"loaded_at"`
	// Pending are changes in the file that a restart will take over.
	Pending []ConfigChange `json:"pending,omitempty"`
	// Failed is why the file's present content is not in force.
	Failed *ConfigFailure `json:"failed,omitempty"`
}

// ConfigChange is one changed setting.
type ConfigChange struct {
	Key string `json:"key"`
	Old string `json:"old"`
	New string `json:"new"`
}

// ConfigFailure is a configuration with faults: when it was seen, and each fault with its place.
type ConfigFailure struct {
	At     time.Time `json:"at"`
	Hash   string    `json:"hash"`
	Faults []string  `json:"faults"`
}

// LinkStatus is the answer of GET /api/v1/links/{link}.
type LinkStatus struct {
	Schema int  `json:"schema"`
	Link   Link `json:"link"`
}

// Link is one link's summary.
type Link struct {
	Name   string `json:"name"`
	Source string `json:"source"`
	Target string `json:"target"`
	State  string `json:"state"` // a LinkState… word
	// Reason, Detail, Remedy and Since tell what holds the link as a whole, where something does.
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
	// Groups are the link's consumer groups, without those that are left out or have nothing to do with it.
	Groups Counts `json:"groups"`
	// GroupsUnread is why nothing is known of the link's groups, not even which there are; "" when that is known.
	GroupsUnread string `json:"groups_unread,omitempty"`
	// Alarms counts the alarms of groups that are raised; the groups have them.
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
	// Kept tells how partitions, settings, permissions, quotas and users are kept in step; empty before the first look.
	Kept []Kept `json:"kept,omitempty"`
	// Pauses are in force.
	Pauses []Pause `json:"pauses,omitempty"`
	// Drill tells of the link's rehearsals of a failover; absent before the first one.
	Drill *Drill `json:"drill,omitempty"`
	// Verification is absent while the link has no verify.every and no stored result.
	Verification *Verification `json:"verification,omitempty"`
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

// Drill is the newest rehearsal of a link's failover, and when one was good last.
type Drill struct {
	ID     string    `json:"id"`
	At     time.Time `json:"at"`
	Result string    `json:"result"` // ok, warning, not_run or failed
	// GoodAt is when the newest one began in which every check was ok, and GoodAgeSeconds how long ago that is; null is never.
	GoodAt         time.Time `json:"good_at,omitzero"`
	GoodAgeSeconds *float64  `json:"good_age_seconds"`
}

// Unmatched is a pattern that selects nothing, and what it may have been meant for.
type Unmatched struct {
	Pattern string `json:"pattern"`
	Hint    string `json:"hint"`
}

// Pause holds a link, or one topic of it, until it is resumed.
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

// SplitBrain says that somebody writes to the source after the target has taken over: the reason of a link that was failed over
// as a whole, else the state of a topic.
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
	LinkStateRetrying = "retrying"  // a lane makes no progress because of a fault that is expected to pass
	LinkStateOpening  = "opening"   // a lane's position is being established, or no lane is known yet
	LinkStatePaused   = "paused"    // an operator holds every lane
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

// SafetyUnknown is the answer where nobody has looked.
func SafetyUnknown() Safety {
	return Safety{Answer: "unknown", Because: []string{"not checked; lockstep failover plan checks it"}}
}

// RPO is what would be missing on the target if the source were gone now: source offsets not copied yet, and for how
// long the oldest of them has waited. A figure that is not known is null. UnknownLanes counts the lanes that
// the figures leave out because their lag is not known; with any of those the figures are null rather than zero.
type RPO struct {
	Records      *int64   `json:"records"`
	Seconds      *float64 `json:"seconds"`
	AtLeast      bool     `json:"at_least,omitempty"` // the wait may be longer than Seconds
	UnknownLanes int      `json:"unknown_lanes,omitempty"`
}

// Counts says how many things there are and in which state. A stopped lane counts under its reason.
type Counts struct {
	Total   int            `json:"total"`
	ByState map[string]int `json:"by_state"`
}

// Lanes is the answer of GET …/lanes.
type Lanes struct {
	Schema int    `json:"schema"`
	Lanes  []Lane `json:"lanes"`
	// Total counts the lanes on all pages.
	Total int `json:"total"`
}

// Lane is one lane's figures. Offsets are "next to read"; one that is not known is null.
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

// LaneAnswer is the answer of GET …/lanes/{topic}/{partition}.
type LaneAnswer struct {
	Schema int        `json:"schema"`
	Lane   LaneDetail `json:"lane"`
}

// LaneDetail is a lane with what only a look at one lane shows: its topics' ids, its map's size and its gaps.
type LaneDetail struct {
	Lane
	SourceTopicID     string `json:"source_topic_id"`
	TargetTopicID     string `json:"target_topic_id"`
	SourceLeaderEpoch int32  `json:"source_leader_epoch"` // of the last copied batch, -1 when not known
	Count             int64  `json:"count"`               // records copied in this term
	Spans             int    `json:"spans"`               // of the offset map
	Gaps              []Gap  `json:"gaps"`
}

// Gaps is the answer of GET …/gaps.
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

// TranslateRequest is the body of POST …/translate. Topic is the name on the source in both directions; Offset is an
// offset of the source, or with Reverse of the target. Groups, by their names on the source, ask for where these stand
// on the source, or with Reverse on the target; AllGroups for every group that has a position in a topic of the link.
type TranslateRequest struct {
	Reverse   bool       `json:"reverse"`
	Offsets   []Position `json:"offsets"`
	Groups    []string   `json:"groups,omitempty"`
	AllGroups bool       `json:"all_groups,omitempty"`
}

// OfGroups reports whether positions of groups are asked for.
func (r TranslateRequest) OfGroups() bool { return r.AllGroups || len(r.Groups) > 0 }

// Position is an offset in a lane, "next to read".
type Position struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
}

// Offsets is the answer of POST …/translate.
type Offsets struct {
	Schema  int      `json:"schema"`
	Offsets []Offset `json:"offsets"`
}

// Offset is one translated offset. The side that was asked for is null where the lane has no answer (OffsetUnknown).
type Offset struct {
	Link         string `json:"link"`
	Topic        string `json:"topic"`
	Partition    int32  `json:"partition"`
	SourceOffset *int64 `json:"source_offset"`
	TargetTopic  string `json:"target_topic"`
	TargetOffset *int64 `json:"target_offset"`
	State        string `json:"state"` // an Offset… word
	// NeverCopied is the number of source offsets between the one asked for and the first that was copied
	// (before_start only).
	NeverCopied int64 `json:"never_copied,omitempty"`
	// Unmapped is set with before_start when the topic was adopted and its offset map does not reach back so far. The result is
	// then the log start offset, so that no record is skipped.
	Unmapped bool `json:"unmapped,omitempty"`
	// Ahead is how far the offset asked for lies beyond what was copied (ahead only).
	Ahead int64 `json:"ahead,omitempty"`
	// Group is whose position was asked for, where that is a group's; TargetGroup its name on the target. PositionFrom
	// is who told it, a From… word, and AsOf when it stood there.
	Group        string     `json:"group,omitempty"`
	TargetGroup  string     `json:"target_group,omitempty"`
	PositionFrom string     `json:"position_from,omitempty"`
	AsOf         *time.Time `json:"as_of,omitempty"`
}

// Who told where a group stands.
const (
	FromService    = "service"     // the running service, as of its last look at the groups
	FromCluster    = "cluster"     // the cluster itself, asked for this answer
	FromStateTopic = "state_topic" // the state topic, as of the last position that was taken over from the source
)

// The states of a translated offset.
const (
	OffsetExact       = "exact"        // the same record
	OffsetHole        = "hole"         // no record stands there; the start of what comes next
	OffsetBeforeStart = "before_start" // before the first copied record; the first copied record
	OffsetAhead       = "ahead"        // not copied yet; the end of what was copied
	OffsetUnknown     = "unknown"      // no such lane, or nothing of it was copied
	OffsetNotCopied   = "not_copied"   // a position of a group in a topic that is not the link's
)
