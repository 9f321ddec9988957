package offsetsync

import (
	"slices"
	"strings"
	"time"

	"lockstep/internal/model"
)

// Opening is one start of a lane by one worker. It is durable in the state topic before the worker sends any record.
type Opening struct {
	Lane model.Lane
	N    uint64 // 1 for the lane's first opening
	// Nonce distinguishes openings with the same number. Store.Open sets a new one for each attempt.
	Nonce    string
	Prev     string // nonce of the valid opening N-1, "" for the first
	Term     model.Term
	Identity model.Identity
	Rules    uint64 // fingerprint of the lane's rules; 0: records are copied unchanged
	// RulesFrom is the source offset from which all copies were made under Rules. Store.Open sets it.
	RulesFrom int64
	// Origin is the cursor at which the opening starts: next source offset, next target offset, and the number of records already
	// copied in this term. Within a term, the count continues from the previous opening.
	Origin model.Cursor
	Closed *Closed // how opening N-1 ended; nil if the lane had no state, and in Store.Retire's opening
	// Epochs are the source's leader epochs of the records copied below Origin, oldest first, as far as they are known: at most
	// the newest model.KeepEpochs. A truncated source log is compared with them.
	Epochs []model.EpochStart
	// EpochsFirst means that the worker stores each new leader epoch before it sends a record of that epoch. Openings from earlier
	// releases lack it.
	EpochsFirst bool
	// Assigned is the Raft index at which a Lockstep cluster assigned the lane to the worker; 0 on a single node. A worker does
	// not open a lane that a worker of the same owner has opened with a higher value.
	Assigned uint64
	// Anew marks a rebuild: the map starts empty, and the lane is copied again from Origin. The worker that starts the lane
	// deletes the target's records below Origin before it sends any.
	Anew bool
	// Recreated means that the source or target topic was recreated, for cases that topic ids cannot show. The map starts empty.
	Recreated bool
	// Prior describes source records that the target already had at a failback, or is nil. The caller of Store.Open carries it over.
	Prior *Prior
	// Adoption is nil unless the lane resumed after another program's copy. Store.Open carries it over.
	Adoption *Adoption
	// Unmapped is nil unless the target holds copies before the map's start. Store.Open carries it over.
	Unmapped *Unmapped
	// Late is nil unless a failback has found records that [Map.Late] describes. Store.Open carries it over.
	Late *Map
	// TurnedStart is the target's log start offset when the lane first started after a failback; nil before that, and after a
	// failback by an earlier release. Store.Open carries it over.
	TurnedStart *int64
	// Provisional marks an opening of Store.Adopt or Store.Retire, or one for padding. While it is the newest, the lane has no state.
	Provisional bool
	// PadTo is the target offset up to which a provisional opening pads the mirror, from Origin.Dst on. In later openings it is
	// where the padding ended, or 0; Store.Open carries it over.
	PadTo int64
	// Dense means that the opening starts with equal offsets and gets no plan entry. Every writer then gives a sequence to the same
	// source offset, so a successor may stay in the term without a seal.
	Dense bool
	// Continued means that a writer of an earlier opening may still write in this term. The opening never gets a clean end.
	Continued bool
	// Fills means that source offsets with nothing to copy get markers on the target, before the next record or at a failover. A
	// cursor whose source offset is the higher one is then no shift. Store.Open carries it over to a failover's and a discard's opening.
	Fills bool
	// ShiftCause is why the opening is not dense, on a link that preserves offsets.
	ShiftCause model.ShiftCause
	// ShiftedBelow is the offset after the shifted records that the opposite lane had in a Prior, or 0. This lane's map lacks
	// them. Store.Open carries it over.
	ShiftedBelow int64
	// HeldFrom is the source offset from which the lane has sent transactional batches only within a cut. It is nil if this opening
	// does not wait for cuts. Otherwise Store.Open lowers it to that of the previous opening. It carries it over to a failover's and a discard's.
	HeldFrom *int64
	// KeptBelow is the target offset after the transactions that a failback left only on the target, or 0. Store.Open carries it over.
	KeptBelow int64
	// EmptiedBelow is the target offset below which an earlier rebuild has deleted all records, or 0. Store.Open carries it over.
	// See [Opening.Emptied].
	EmptiedBelow int64
}

// Emptied returns the target offset below which this or an earlier rebuild allows no records, or 0. A broker that crashes soon
// after the deletion forgets its log start offset, and serves them again.
func (o Opening) Emptied() int64 {
	if o.Anew {
		return o.Origin.Dst
	}
	return o.EmptiedBelow
}

// inheritEmptied carries Emptied over within one mirror, unless its offsets may hold other producers' records now. A failback's
// opening has its own value. It must run before o inherits an earlier Adoption.
func (o *Opening) inheritEmptied(prev Opening) {
	if o.Adoption == nil && !strings.HasPrefix(o.Term.Owner, FailbackOwner) {
		o.EmptiedBelow = o.stillEmptied(prev)
	}
}

// stillEmptied returns prev.Emptied as far as it applies to o.
func (o Opening) stillEmptied(prev Opening) int64 {
	if o.Anew || o.Identity.Dst.IsZero() || o.Identity.Dst != prev.Identity.Dst {
		return 0
	}
	return min(prev.Emptied(), o.Origin.Dst)
}

// Closed is an opening's final state, as its successor found it. Later writes by the closed opening's worker are ignored.
type Closed struct {
	Cursor model.Cursor
	// Landings are those that Tail recovered from the target's batch headers. They replace the stored landings from their first count on.
	Landings []model.Landing
	// PlanN and LandN are how many of the stored plan and landing entries are valid. Store.Open replaces 0 with the number that
	// its view has read.
	PlanN, LandN int64
}

// LaneState is an immutable snapshot of one lane's stored state.
type LaneState struct {
	Opening Opening // the newest valid one
	// Cursor is the opening's stored cursor, or its Origin if none is stored. The lane may have copied more.
	Cursor model.Cursor
	Clean  bool // the cursor was stored at a clean stop
	// Epochs are like Opening.Epochs, for the records copied below Cursor.
	Epochs []model.EpochStart
	Gaps   []model.Gap
	Map    *Map // all openings joined; ends at Cursor
	// Plan and Landings are the newest opening's entries, starting with the one that covers the record before Cursor. Earlier
	// entries are in Map. The first may be the opening's origin.
	Plan     []model.Jump
	Landings []model.Landing
	// Fault is set if the stored records are inconsistent; Map may then end before Cursor. While the view is catching up, it may
	// only mean that some entries have not been read yet.
	Fault error
	// CaughtUp is the latest time at which the source is known to have had no readable record from Cursor on; during a first copy,
	// the time when the copy started. A tombstone that the mirror still needs cannot expire before CaughtUp plus delete.retention.ms.
	CaughtUp time.Time
	// Turned is where the copy resumed after the newest failback; zero if there was none. The map below it is that of the other
	// direction, so both logs may hold records there that were never copied.
	Turned model.Cursor
	// AdoptedTo is the target offset below which another program wrote the lane's records; 0 if none did.
	AdoptedTo int64
	// Foreign are the records of other producers that Extend found after the stored cursor.
	Foreign model.Foreign

	sentEpochs   []model.EpochStart // see PlanAdd.Epochs
	planN, landN int64              // stored entries so far
	repaired     []model.Gap        // those of Gaps that no longer apply
}

// SentEpochs returns the source's leader epochs of the records copied below src, which may be beyond the stored cursor. It
// returns nil if they are not known.
func (s LaneState) SentEpochs(src int64) []model.EpochStart {
	switch {
	case !s.Opening.EpochsFirst:
		return nil
	case len(s.sentEpochs) > 0:
		return model.EpochsBelow(s.sentEpochs, src)
	}
	return model.EpochsBelow(s.Epochs, src)
}

// PlanSrc returns the source offset of the record with that count. The plan must cover the record, as LaneState.Plan does from
// the record before the cursor on. Records before the plan's first entry follow the origin consecutively.
func PlanSrc(plan []model.Jump, origin model.Cursor, count int64) int64 {
	from, src := origin.Count, origin.Src
	if i := lastAtOrBelow(plan, count, func(j model.Jump) int64 { return j.Count }); i >= 0 {
		from, src = plan[i].Count, plan[i].Src
	}
	return src + (count - from)
}

// LandDst returns the target offset of the record with that count. For an unsent record it assumes that no other write intervenes.
func LandDst(landings []model.Landing, origin model.Cursor, count int64) int64 {
	from, dst := origin.Count, origin.Dst
	if i := lastAtOrBelow(landings, count, func(l model.Landing) int64 { return l.Count }); i >= 0 {
		from, dst = landings[i].Count, landings[i].Dst
	}
	return dst + (count - from)
}

// At returns the newest opening's cursor at count, with dst as the next target offset. SrcEpoch is -1 unless count is that of
// the stored cursor.
func (s LaneState) At(count, dst int64) model.Cursor {
	if count == s.Cursor.Count {
		c := s.Cursor
		c.Dst = dst
		return c
	}
	return model.Cursor{Src: PlanSrc(s.Plan, s.Opening.Origin, count-1) + 1, Dst: dst, Count: count, SrcEpoch: -1}
}

// lastAtOrBelow returns the index of the last element whose count is not above the given one, -1 if there is none.
func lastAtOrBelow[T any](s []T, count int64, of func(T) int64) int {
	i, _ := slices.BinarySearchFunc(s, count, func(e T, c int64) int {
		if of(e) <= c {
			return -1
		}
		return 1
	})
	return i - 1
}
