package checkpoint

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
)

// Key names a partition in which a group commits. In a Picture, Topic is the topic's name on that Picture's cluster.
type Key struct {
	Topic     string
	Partition int32
}

// String returns "topic/partition".
func (k Key) String() string { return fmt.Sprintf("%s/%d", k.Topic, k.Partition) }

// Compare orders keys by topic and partition.
func (k Key) Compare(o Key) int {
	return cmp.Or(cmp.Compare(k.Topic, o.Topic), cmp.Compare(k.Partition, o.Partition))
}

// GroupType is Kafka's group type.
type GroupType string

// The group types. A broker older than KIP-848 reports no type; its groups are classic.
const (
	TypeClassic  GroupType = "classic"
	TypeConsumer GroupType = "consumer" // KIP-848
	TypeShare    GroupType = "share"
	TypeStreams  GroupType = "streams"
)

// Committed is a committed offset: the next offset that the group reads.
type Committed struct {
	Offset      int64
	LeaderEpoch int32  // -1 when not known
	Metadata    string // set by the consumer
}

// Group is a consumer group as read from one cluster.
type Group struct {
	Name     string
	Type     GroupType
	Protocol string // the protocol type: "consumer", "connect", …; "" of a group that only commits
	// State is Kafka's group state: Empty, Stable, PreparingRebalance, Dead, …; "" if unknown, which counts as active.
	State   string
	Offsets map[Key]Committed
	// Unstable holds the partitions whose offset could not be fetched, because a transactional commit is pending or for another
	// transient reason. The previously read offset stays valid.
	Unstable map[Key]error
	// Streams says that the group is a Kafka Streams application. It is set in a Pass's Groups, and by MarkStreams.
	Streams bool
}

// Idle reports whether the group certainly has no members.
func (g Group) Idle() bool { return g.State == "Empty" || g.State == "Dead" }

// Supported reports whether groups of this type track their progress in committed offsets.
func (g Group) Supported() bool {
	return g.Type == TypeClassic || g.Type == TypeConsumer || g.Type == TypeStreams
}

// Picture is the result of reading one cluster's consumer groups once.
type Picture struct {
	// Groups are those that were listed and wanted, by name, also those of unsupported types (without offsets). Where offsets were
	// fetched, a consumer group with neither members nor offsets is left out.
	Groups map[string]Group
	// Failed are wanted groups that could not be read. They may exist, and must not be treated as deleted.
	Failed map[string]error
	// Partial is why the list of groups is incomplete, such as a broker that did not respond. Unlisted groups may then exist.
	Partial error
}

// Incomplete says why groups may be missing from Groups; nil if none is.
func (p Picture) Incomplete() error {
	if len(p.Failed) == 0 {
		return p.Partial
	}
	name := slices.Min(slices.Collect(maps.Keys(p.Failed)))
	return fmt.Errorf("group %s: %w", name, p.Failed[name])
}
