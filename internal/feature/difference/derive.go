package difference

import (
	"math"
	"slices"

	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// Lane is what is known of a lane, and of its two logs. [Account.Lane] returns one with what is stored.
type Lane struct {
	model.Lane
	Mirror string               // the topic on the target
	State  offsetsync.LaneState // without a Map if the lane has never copied
	Ended  bool                 // by a failover

	SrcStart, DstStart int64 // the log start offsets; 0 if not known
	DstEnd             int64 // the mirror's high watermark, if the offsets after the cursor are to be listed
	SrcEnd             int64 // the source's high watermark, for [Reader.Compare]
	// Uncopied is the source offsets from the cursor to the source's end. Estimate has their times if that end is an old one.
	Uncopied model.OffsetRange
	Estimate *model.Tally

	// Counted is the loss as it was counted while the source could be read.
	Counted List

	// SrcGone and DstGone say that the topic which State describes was deleted. The other fields are then of its successor, if any.
	SrcGone, DstGone bool
	// Common is the source offset from which the two logs no longer have the records that State describes; nil if they have all.
	Common *int64
	// Expires says that the mirror has a retention of its own.
	Expires bool
	// DeletedAtFailover is [Lane.DeletedBelow] as it was before a promotion gave the mirror a retention.
	DeletedAtFailover int64

	carried *carried
	found   func() map[model.Lane]List // optional
}

// FirstUncopied returns the source offset after the last record that the mirror has, or had before it was deleted.
func (l Lane) FirstUncopied() int64 {
	switch {
	case l.State.Map == nil || l.SrcGone:
		return l.SrcStart
	case l.DstGone:
		return l.State.Cursor.Src
	}
	return min(l.State.Cursor.Src, l.mappedTo(model.SideSource))
}

// Loss returns the records that a failover loses, or has lost. It includes those that the source has deleted since.
func (l Lane) Loss() (list List) {
	uncopied := l.between(model.SideSource, model.DiffersByLag, l.Uncopied.From, l.Uncopied.To)
	if l.Ended {
		uncopied.Reason = model.DiffersByTail
	}
	if e := l.Estimate; e != nil {
		uncopied.Tally = model.Tally{Records: uncopied.Records, Count: model.CountEstimate, First: e.First, Last: e.Last}
	}
	if uncopied.Records > 0 {
		list = List{uncopied}
	}
	for _, d := range l.LeftOut() {
		list = l.add(list, d)
	}
	for _, g := range l.State.Holes(l.SrcStart) {
		list = l.add(list, l.ofGap(g, model.DiffersByHole).Within(l.SrcStart, math.MaxInt64))
	}
	return list
}

// LeftOut returns the transactions before the cursor that the lane's last failover left out.
func (l Lane) LeftOut() (list List) {
	for _, g := range l.State.CurrentGaps() {
		if g.Reason == model.GapLeftOut && l.State.Turned.Src <= g.From && g.To <= l.State.Cursor.Src {
			list = l.add(list, l.ofGap(g, model.DiffersByCut))
		}
	}
	return list
}

// All returns the lane's differences. Where two reasons cover the same offsets, the one that knows more about them counts.
func (l Lane) All() List {
	return l.kept(slices.Concat(l.Counted, l.Loss(), l.earlier(), l.recorded(), l.deletedHead(), l.verified(), l.ends(), l.heads(), l.unchecked()))
}

// OnlyCopies returns what is lost if the mirror is emptied up to DstEnd.
func (l Lane) OnlyCopies() List {
	return l.All().On(model.SideTarget).Below(model.SideTarget, l.DstEnd)
}

// ExpiredCopies counts the mirror's copies of records that the source has deleted from the start of its log. They are no difference.
func (l Lane) ExpiredCopies() int64 {
	if !l.describes() {
		return 0
	}
	return l.State.Map.Records(l.DstStart, min(l.State.Map.Translate(l.SrcStart).Offset, l.mappedTo(model.SideTarget)))
}

// DeletedBelow returns the source offset below which copies were deleted from a mirror that was to keep them; 0 if none were.
func (l Lane) DeletedBelow() int64 {
	if l.describes() && !l.Expires {
		if head, known := l.State.Head(l.DstStart, false); known && head.Deleted && !head.AsSource && head.From > l.SrcStart {
			return max(head.From, l.DeletedAtFailover)
		}
	}
	return l.DeletedAtFailover
}

// deletedHead returns the source's records below that offset.
func (l Lane) deletedHead() List {
	if !l.describes() {
		return nil
	}
	return l.kept(List{l.between(model.SideSource, model.DiffersByDeletion, 0, l.DeletedBelow())})
}

// RetainedLoss returns the part of the loss that the source still has.
func (l Lane) RetainedLoss() List { return l.kept(l.Loss()) }

// Carried returns the differences that the last failback has handed over, as far as the clusters still have them.
func (l Lane) Carried() List {
	if l.carried == nil || !l.describes() {
		return nil
	}
	return l.kept(l.carried.List)
}

// MayHaveLeft reports whether the last failback may have left the record at an offset on one side only.
func (l Lane) MayHaveLeft(side model.Side, offset int64) bool {
	return l.carried == nil || slices.ContainsFunc(l.carried.List, func(d model.Difference) bool { return d.Side == side && d.From <= offset && offset < d.To })
}

// kept returns the parts of candidates that their clusters still have. Where two cover the same offsets, the first counts.
func (l Lane) kept(candidates List) (list List) {
	for _, d := range candidates {
		list = l.add(list, l.retained(d))
	}
	return list
}

// add adds the parts of d that the list does not cover, and that may hold a record without a copy.
func (l Lane) add(list List, d model.Difference) List {
	for _, part := range list.uncovered(d) {
		if part.Count == model.CountAtMost && !outdatesMap(part) {
			part.Records = min(part.Records, part.To-part.From-l.copiesWithin(part))
		}
		if part.Records > 0 {
			list = slices.Insert(list, list.indexOf(part), part)
		}
	}
	return list
}

// retained returns the part of d that its cluster still has. A crashed broker may serve records again that a rebuild has exported.
func (l Lane) retained(d model.Difference) model.Difference {
	switch {
	case d.Side == model.SideSource:
		return d.Within(l.SrcStart, math.MaxInt64)
	case l.DstGone:
		return d.Within(l.DstStart, math.MaxInt64)
	}
	return d.Within(max(l.DstStart, l.State.Opening.Emptied()), math.MaxInt64)
}

func (l Lane) between(side model.Side, reason model.DifferenceReason, from, to int64) model.Difference {
	return model.Difference{Topic: l.Topic, Partition: l.Partition, Side: side, Reason: reason, From: from, To: to,
		Tally: model.Tally{Records: to - from, Count: model.CountAtMost}}
}

func (l Lane) ofGap(g model.Gap, reason model.DifferenceReason) model.Difference {
	d := l.between(model.SideSource, reason, g.From, g.To)
	if g.Records > 0 {
		d.Tally = model.Tally{Records: g.Records, Count: model.CountExact}
	}
	return d
}

// describes reports whether the stored state describes both logs.
func (l Lane) describes() bool { return l.State.Map != nil && !l.SrcGone && !l.DstGone }

// earlier returns what the last failback has handed over. One of an earlier release has left only the offsets at which it turned.
func (l Lane) earlier() List {
	turned := l.State.Turned
	switch {
	case !l.describes():
		return nil
	case l.carried != nil:
		return l.carried.List
	case turned.Src == 0 && turned.Dst == 0:
		return nil
	}
	list := List{l.between(model.SideSource, model.DiffersUnknown, 0, turned.Src), l.between(model.SideTarget, model.DiffersUnknown, 0, turned.Dst)}
	if l.State.Map.HasUnmapped() {
		list[0].From, list[1].From = l.State.Map.Start()
	}
	list[0].Earlier, list[1].Earlier = true, true
	return append(l.recorded(), list...)
}

// recorded returns the differences of the gaps that a failover does not count, and of other producers' records after the stored cursor.
// A gap is permanent, so one in which the map has a copy was repaired, or is of an earlier topic.
func (l Lane) recorded() (list List) {
	if !l.describes() {
		return nil
	}
	for _, g := range l.State.CurrentGaps() {
		d, end := l.ofGap(g, model.DiffersBySkip), l.State.Cursor.Src
		if g.DstFrom < g.DstTo {
			d, end = l.between(model.SideTarget, model.DiffersByTruncation, g.DstFrom, g.DstTo), l.State.Cursor.Dst
		} else if g.Word() != string(model.DiffersBySkip) {
			continue
		}
		if d.To <= end && l.copiesWithin(d) == 0 {
			list = append(list, d)
		}
	}
	if f := l.State.Foreign; f.Records > 0 {
		list = append(list, l.between(model.SideTarget, model.DiffersByProducer, f.From, f.To))
	}
	return list
}

// verified returns what verifications and lanes have found. Extra records at offsets without a copy are another producer's.
func (l Lane) verified() (list List) {
	if l.found == nil || !l.describes() {
		return nil
	}
	for _, d := range l.found()[l.Lane] {
		if d.Side == model.SideTarget && d.To-d.From-l.copiesWithin(d) >= d.Records {
			d = l.between(d.Side, model.DiffersByProducer, d.From, d.To) // a finding does not count the records that others have
		}
		list = append(list, d)
	}
	return list
}

// ends returns what follows the last copy that both clusters still have.
func (l Lane) ends() List {
	later := model.DiffersUnchecked
	if l.Ended {
		later = model.DiffersSinceFailover
	}
	cursor := l.State.Cursor
	switch {
	case l.State.Map == nil && !l.Ended:
		return List{l.between(model.SideTarget, model.DiffersBeforeStart, 0, l.DstEnd)}
	case l.State.Map == nil, l.DstGone && l.SrcGone:
		return List{l.between(model.SideTarget, later, 0, l.DstEnd)}
	case l.DstGone:
		return List{l.between(model.SideSource, model.DiffersByDeletion, 0, cursor.Src), l.between(model.SideTarget, later, 0, l.DstEnd)}
	case l.SrcGone:
		return List{l.between(model.SideTarget, model.DiffersBySourceDeleted, 0, cursor.Dst), l.between(model.SideTarget, later, cursor.Dst, l.DstEnd)}
	}
	return List{l.between(model.SideTarget, model.DiffersByTruncation, l.mappedTo(model.SideTarget), cursor.Dst), l.between(model.SideTarget, later, cursor.Dst, l.DstEnd)}
}

// unchecked returns the target offsets before the cursor at which a node may have missed another producer, as by crashing. A lane whose
// offsets are equal has only its own markers there.
func (l Lane) unchecked() List {
	if !l.describes() {
		return nil
	}
	st := l.State
	if shift := st.Shift(); st.Opening.Fills && shift.By == 0 && shift.EqualFrom == 0 {
		return nil
	}
	_, first := st.Map.Start()
	return List{l.between(model.SideTarget, model.DiffersUnchecked, max(first, st.Turned.Dst, st.AdoptedTo), st.Cursor.Dst)}
}

// heads returns what either cluster has from before the first copy.
func (l Lane) heads() (list List) {
	if !l.describes() {
		return nil
	}
	st := l.State
	head, known := st.Head(l.DstStart, false)
	switch {
	case !known:
		return nil
	case !head.Deleted && l.carried == nil:
		list = List{l.between(model.SideSource, model.DiffersBeforeStart, 0, head.From)}
	}
	if st.Opening.Adoption != nil || l.carried != nil {
		return list
	}
	_, first := st.Map.Start()
	before := l.between(model.SideTarget, model.DiffersBeforeStart, st.Opening.PadTo, first)
	if slices.ContainsFunc(st.Gaps, func(g model.Gap) bool { return g.Word() == string(model.ReasonRecreated) }) {
		before.Reason = model.DiffersBySourceDeleted
	}
	return append(list, before)
}
