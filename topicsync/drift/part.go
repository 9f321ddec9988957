package drift

import (
	"context"
	"slices"
	"time"

	"lockstep/config"
	"lockstep/internal/base/ownership"
	"lockstep/internal/model"
)

// Part syncs one Kind of metadata for a link, such as topic configs, ACLs or quotas. One goroutine at a time calls it.
type Part interface {
	Kind() Kind
	// Pass compares source and target, and applies the changes that Lockstep may make automatically or that the Order allows. It
	// changes nothing in a dry run. A disabled kind sends no request, except that topic configs are still compared and promoted.
	// Each write is recorded in the state topic before it is sent, but ACL removals and the ACLs that a wave creates only afterwards.
	Pass(ctx context.Context, s Scope) Outcome
}

// Scope is the input of a pass: the link, its topics, and an operator's command, if any.
type Scope struct {
	Link config.Link
	// Topics are the link's topics that exist on both clusters, sorted by source name. The Syncer omits those with an error.
	Topics []Topic
	// Foreign and Own are the target's topics that are not this link's mirrors. Own are the internal topics of Kafka and Lockstep,
	// Foreign the rest.
	Foreign, Own []string
	// Orphans are the target names of mirrors that must be left unchanged, for example because their source topics were deleted,
	// recreated or failed over.
	Orphans []string
	// Copied names the mirrors that the link has ever had, also those that it no longer selects or that have an error.
	Copied []Topic
	// Moved are the groups and users of the topics that waves (partial failovers) have moved to the target. When a wave sets
	// Order.Promote, they are that wave's only.
	Moved ownership.Applications
	Now   time.Time
	// Full reports every difference, including those of broker defaults.
	Full bool
	// Order is nil in a regular pass.
	Order *Order
}

// Topic describes a source topic and its mirror.
type Topic struct {
	Src, Dst                  string
	SrcID, DstID              model.TopicID
	Partitions, DstPartitions int
	// Replicas and DstReplicas are replication factors, the lowest of any partition; 0 is not known. On the source only fully
	// in-sync partitions count.
	Replicas, DstReplicas int
	// DstInSync is the size of the smallest ISR on the target; 0 is not known.
	DstInSync int
}

// Order holds the options of a pass that an operator's command or a failover requests.
type Order struct {
	Topics []string // source names; empty for all topics, and for items without a topic, such as quotas
	Kinds  []Kind   // empty for all
	DryRun bool
	// Takeover overwrites other clients' changes on the target. It removes nothing that another client created.
	Takeover bool
	// Confirm is the number of ACL or quota removals that the operator accepts. Mass removals wait for this, since the source's
	// response may have been incomplete. If there are more than Confirm, all keep waiting.
	Confirm int
	// Trim are source topics whose mirrors count as created by Lockstep from now on, so that it may delete the records that the
	// source has deleted.
	Trim []string
	// Promote prepares the target for applications at a failover: it restores the configs that were relaxed for copying (Opened),
	// and writes the items that were withheld until then (Staged). It works from the state topic, without querying the source.
	Promote bool
	// AddOnly is for topics that were promoted before their ACLs or quotas were synced. It creates those that the source has and
	// that Lockstep has never seen on the target, also the staged ones. Kinds must name no other kind.
	AddOnly bool
}

// Wants reports whether the pass includes a kind.
func (s Scope) Wants(k Kind) bool {
	return s.Order == nil || len(s.Order.Kinds) == 0 || slices.Contains(s.Order.Kinds, k)
}

// Covers reports whether the order includes a source topic; "" means items without a topic. A nil order includes none.
func (o *Order) Covers(topic string) bool {
	return o != nil && (len(o.Topics) == 0 || slices.Contains(o.Topics, topic))
}

// DryRun reports whether nothing is to be changed.
func (s Scope) DryRun() bool { return s.Order != nil && s.Order.DryRun }

// Promotes reports whether the pass is a promotion; see Order.Promote.
func (s Scope) Promotes() bool { return s.Order != nil && s.Order.Promote }

// Outcome is the result of one Part's pass.
type Outcome struct {
	Condition Condition
	Why       string // the reason; "" for OK
	Reason    string // a fixed word for Why, where a reader has to tell it from others
	Remedy    string
	Advice    *model.Advice // Remedy with its commands in structured form
	Items     []Item        // the differences at the start of the pass, by topic and name
	// Lasting says that the condition is Partly or Unreachable only because a cluster does not support a request, or its policy
	// forbids it. No retry or ACL helps, so it is a warning and does not block a failover.
	Lasting bool
}

// Blocks reports whether the pass failed in a way that a retry or an operator can fix.
func (o Outcome) Blocks() bool {
	return (o.Condition == Partly || o.Condition == Unreachable) && !o.Lasting
}

// Condition says whether a Kind can be synced.
type Condition string

// The conditions.
const (
	OK            Condition = "ok"
	Off           Condition = "off"            // disabled in the configuration, or not part of this pass
	NotApplicable Condition = "not_applicable" // a cluster lacks the feature, such as an authorizer
	Partly        Condition = "partly"         // some items cannot be read or written
	Unreachable   Condition = "unavailable"    // a cluster is unreachable, or denies or does not support the request
)

// Adoptions knows which mirrors a link took over from another replicator, such as MirrorMaker 2.
type Adoptions interface {
	Adopted(Topic) bool
}
