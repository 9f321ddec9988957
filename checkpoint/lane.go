package checkpoint

import (
	"time"

	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// Lane is the replication state of one source partition, as far as Plan needs it.
type Lane struct {
	DstTopic string
	// SrcID is the id of the source topic that Map belongs to; zero if unknown.
	SrcID model.TopicID
	// ByName says that the source topic has no id, so that only its records show whether it was recreated.
	ByName bool
	Map    *offsetsync.Map // a snapshot; nil before the lane was opened
	// Opening is the number of the newest opening: while it is the same, the map only grows.
	Opening uint64
	// Held is why Map must not be used to sync offsets, for example because the source topic was replaced (recreated,
	// source_replaced), the two logs disagree (diverged, plan_lost, target_lost), or the topic has failed over. Empty otherwise.
	Held model.Reason
	// Waits tells operators why the lane is not starting or copying; "" if no reason is known.
	Waits string
	// SrcStart and SrcEnd are the source's log start and end, DstStart and DstEnd the target's; -1 when not known.
	SrcStart, SrcEnd int64
	DstStart, DstEnd int64
	// Readable is the source's last stable offset, or its high watermark on a read-uncommitted link; -1 if unknown.
	Readable int64
	// TakenOver is the target offset from which applications' records are interleaved with the lane's last ones, because a
	// failover's seal came late; nil if they are not. No group is moved beyond it.
	TakenOver *int64
	// Incomplete says that a failover ends the lane before all of the source's records are copied.
	Incomplete bool
	// Inverse is set where the link does not copy the partition, because it is an opposite link's mirror of DstTopic. Map is
	// then the inverse of that link's map. See Opposites.
	Inverse *Inverse

	opposite *oppositeCommits // nil: no opposite link commits in the source partition
}

// Inverse describes a lane through which committed offsets go from a mirror to its original topic.
type Inverse struct {
	Link string // that writes the mirror; "" when not known
	// Err is why the lane has no Map. If both are nil, the source is gone, and Plan uses the translations in the bases.
	Err error
}

// Ages reports how long source records have been readable, from samples taken while copying.
type Ages interface {
	// Age returns how long the first record at or after source offset src has been readable; 0 if there is none. With atLeast the
	// record is older than all samples, and the age is a lower bound.
	Age(k Key, src int64) (age time.Duration, atLeast bool)
}

// Lanes provides the link's current lanes, by source partition. Their offset maps cover everything that was stored before the
// call. The caller owns the result.
type Lanes interface {
	Lanes() map[Key]Lane
}

// idleLanes is implemented by Lanes that can report cheaply that their last result is still current.
type idleLanes interface {
	Unchanged() bool
}
