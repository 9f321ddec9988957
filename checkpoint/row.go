package checkpoint

import (
	"iter"
	"slices"
	"time"

	"lockstep/internal/base/xslices"
	"lockstep/internal/outcome"
	"lockstep/offsetsync"
)

// Row holds the offsets, the state and the planned action for one group in one partition.
type Row struct {
	Group    string // name on the source
	DstGroup string // name on the target
	Key             // of the source
	DstTopic string // "" when the topic is not copied

	Source     int64 // committed on the source, -1 none
	Translated int64 // its translation, -1 none
	Kind       offsetsync.Kind
	Off        int64  // offsetsync.Translation.Off: how far the source offset is from the one translated in its place
	Unmapped   bool   // Source is below an adopted topic's offset map, so the group reads records again
	Target     int64  // committed on the target, -1 none
	Metadata   string // to commit with Translated
	// DropsMetadata says that the commit on the target lacks the metadata; see MetadataDropped.
	DropsMetadata bool
	// NeedsSinks says that the group is excluded until groups.connect_sinks is true.
	NeedsSinks bool
	// TargetUnknown says that the target could not be read: Target is -1 then, whatever the group has committed there.
	TargetUnknown bool

	State  State
	Detail string // explains State to operators
	// Again is how many records the group would read a second time if it moved to the target now. It is negative if the group
	// would skip records, and 0 if the target has the translation of Source.
	Again int64
	// Blocked says that Translated should be committed, but the group has members on the target or is of another type there.
	Blocked   bool
	Committer Committer // of Target; not set if Plan finds the row synced
	// Write says that Translated is to be committed, after Base is stored. A pending row then becomes synced. A row in another
	// state keeps it: its offset is only committed again so that it does not expire on the target.
	Write bool
	// Base is the partition's base after this plan. Save says that it is to be stored.
	Base Base
	Save bool
	// SuspectUnstored says that the offset has become suspect while nothing is stored, as in a pause. A failover does not know of that.
	SuspectUnstored bool
	// Forget says that the stored base is to be removed, as when an operator accepts that the offset has vanished.
	Forget bool
	// Backwards says that the commit rewinds the group on the target. Detail gives the reason.
	Backwards bool
	// Pipeline says that the group's offsets wait for its output. Resume is set if Translated is not the translation of Source,
	// but of an earlier offset. A Syncer sets both; Plan does not.
	Pipeline bool
	Resume   *Resume
}

// eachGroup yields the rows of each group. rows must be sorted by group.
func eachGroup(rows []Row) iter.Seq[[]Row] {
	return xslices.Runs(rows, func(r *Row) string { return r.Group })
}

// Base records lockstep's last commit for one group and partition, and is stored before that commit is sent. Like the base of
// a three-way merge, it shows who changed what: a target offset that is neither Next nor in Was is another client's.
type Base struct {
	Source  int64      // the source offset that translates to Next
	Next    int64      // the target offset committed last, or about to be
	At      time.Time  // when that commit was planned
	Opening uint64     // the lane's opening whose offset map gave Next
	Was     []Stamped  // prior commits, see [inFlightWindow]; ends with the target offset that Next replaces, if any
	Ahead   bool       // Source was not copied yet, so Next is the translation of the cursor
	Suspect *Suspicion // set while a newer source offset is held back
	// DstGroup is the target group of the commit, "" if it has the source's name. It is stored because groups.rename may change.
	DstGroup string
	// Home says that the group itself committed Next on the target, before a failback reversed the link, and that its source
	// offset has not changed since. Next then stays, however the offset map translates Source, while it is in the target's log.
	Home bool
	// Expired is when the offset was found to have expired on the source, zero while it has not.
	Expired time.Time
	// Past passes from one base to the next. With Past.Rewound, Next is below the translation of Source.
	Past outcome.Past
}

// Stamped is a prior commit on the target, with its time.
type Stamped struct {
	Offset int64
	At     time.Time
	// Landed says that the offset was seen on the target, so the commit is no longer in flight.
	Landed bool
}

// Suspicion describes a committed offset on the source that looks like a mistake, and is therefore not synced.
type Suspicion struct {
	Source int64 // the suspect offset; -1 if it vanished
	Since  time.Time
	// Forever says that Rules.RewindHold does not end the hold: an operator has to accept the offset.
	Forever bool
	Why     string
}

// Pass is the result of one round of group sync, with its inputs. It is immutable.
type Pass struct {
	At     time.Time // when the source's offsets had been read
	Took   time.Duration
	Groups map[string]Group // of the source
	Target map[string]Group // by name on the target, without offsets
	Rows   []Row            // by group, topic and partition
	Lanes  map[Key]Lane
	// Stale holds the groups whose offsets this pass could not read, and when they were last read.
	Stale map[string]time.Time
	// Err is why the pass did not complete. Rows are then the last known ones, and those affected show the error.
	Err error
	// Partial says why the source's list of groups was incomplete.
	Partial error
	// OnHold is set if the link syncs groups, but not at present: see Hold.Writes.
	OnHold bool
	// Steady is the result of Lasting while a cluster or group has been unreadable for less than grace.Period; nil otherwise.
	Steady *Pass
}

// Lasting returns the pass without the read failures that may only be a coordinator's move: for the grace period, the affected
// groups have the rows that were read last.
func (p Pass) Lasting() Pass {
	if p.Steady != nil {
		return *p.Steady
	}
	return p
}

const failedOverDetail = "the target has taken over: the group continues there"

// FailedOver returns a copy of the pass for display after a failover, when the source's offsets are no longer read.
func (p Pass) FailedOver() Pass {
	p.Rows = slices.Clone(p.Rows)
	p.Err = nil
	p.Stale = nil
	p.Steady = nil
	for i := range p.Rows {
		switch r := &p.Rows[i]; r.State {
		case StateExcluded, StateNoMirroredTopics, StateUnsupportedType, StateTypeConflict: // these groups were not synced
		default:
			r.State, r.Detail = StateFailedOver, failedOverDetail
			if r.Resume != nil {
				r.Resume = &Resume{Offset: r.Resume.Offset}
			}
		}
	}
	return p
}

// Listener receives every Pass, one at a time, and must not change it.
type Listener interface {
	Passed(Pass)
}
