package difference

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"lockstep/internal/base/phrase"
	"lockstep/internal/base/recordjson"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/replicator/batch"
)

// List is differences. Those of one lane are in the order of side and offset, and do not overlap.
type List []model.Difference

// Where returns the differences that match.
func (l List) Where(match func(model.Difference) bool) List { return xslices.Filter(l, match) }

// On returns the differences of one side.
func (l List) On(side model.Side) List {
	return l.Where(func(d model.Difference) bool { return d.Side == side })
}

// Sum returns the tally of all.
func (l List) Sum() model.Tally {
	sum := model.Tally{Count: model.CountExact}
	for _, d := range l {
		sum = sum.Plus(d.Tally)
	}
	return sum
}

// OfOtherProducer reports whether a difference is, or may be, what another producer wrote to the standby.
func OfOtherProducer(d model.Difference) bool {
	return d.Reason == model.DiffersByProducer || d.Reason == model.DiffersUnchecked
}

// Unread returns a copy without records, for [List.Add] to count them.
func (l List) Unread() List {
	return xslices.Map(l, func(d model.Difference) model.Difference {
		d.Tally, d.RecordsTo = model.Tally{Count: model.CountExact}, 0
		return d
	})
}

// Add counts a record in one side's list of a lane, and returns its difference; nil if it is in none.
func (l List) Add(r batch.Record) *model.Difference {
	i := sort.Search(len(l), func(i int) bool { return l[i].To > r.Offset })
	if i == len(l) || l[i].From > r.Offset {
		return nil
	}
	one, d := model.Tally{Records: 1}, &l[i]
	if recordjson.Dated(r.Timestamp) {
		one.First = time.UnixMilli(r.Timestamp).UTC()
		one.Last = one.First
	}
	if d.Reason == model.DiffersUnchecked {
		d.Reason, d.From = model.DiffersByProducer, r.Offset
	}
	d.Tally = d.Plus(one)
	d.RecordsTo = r.Offset + 1
	return d
}

// Below returns the list without one side's offsets from end on.
func (l List) Below(side model.Side, end int64) (out List) {
	for _, d := range l {
		if d.Side == side {
			d = d.Within(d.From, end)
		}
		if d.From < d.To {
			out = append(out, d)
		}
	}
	return out
}

// SplitAt returns the list with one side's differences divided at ascending offsets, so that each part can be counted.
func (l List) SplitAt(side model.Side, offsets []int64) (out List) {
	for _, d := range l {
		for _, at := range offsets {
			if d.Side == side && d.From < at && at < cmp.Or(d.RecordsTo, d.To) {
				out = append(out, d.Within(d.From, at))
				d = d.Within(at, d.To)
			}
		}
		out = append(out, d)
	}
	return out
}

// uncovered returns the parts of d that the lane's list does not cover.
func (l List) uncovered(d model.Difference) (parts List) {
	next := d.From
	for _, have := range l[l.indexOf(d):] {
		if have.Side != d.Side || have.From >= d.To {
			break
		}
		parts = append(parts, d.Within(next, have.From))
		next = have.To
	}
	return slices.DeleteFunc(append(parts, d.Within(next, d.To)), func(part model.Difference) bool { return part.From >= part.To })
}

// indexOf returns the index of the lane's first difference that does not end before d begins.
func (l List) indexOf(d model.Difference) int {
	i, _ := slices.BinarySearchFunc(l, d, func(have, d model.Difference) int {
		return cmp.Or(cmp.Compare(have.Side, d.Side), cmp.Compare(have.To-1, d.From))
	})
	return i
}

// maxPerSide bounds the differences on each side of a lane that are listed or stored.
const maxPerSide = 8

// Bounded returns a lane's list with its closest neighbours merged, so that no side has more than maxPerSide. The sum stays the same.
func (l List) Bounded() (out List) {
	for side := range xslices.Runs(l, func(d *model.Difference) model.Side { return d.Side }) {
		starts := make([]int, len(side)-1) // the indexes at which a merged difference may start, the widest distance first
		for i := range starts {
			starts[i] = i + 1
		}
		slices.SortStableFunc(starts, func(a, b int) int { return cmp.Compare(distance(side[b-1], side[b]), distance(side[a-1], side[a])) })
		starts = starts[:min(len(starts), maxPerSide-1)]
		for i, d := range side {
			if i == 0 || slices.Contains(starts, i) {
				out = append(out, d)
			} else {
				out[len(out)-1] = merged(out[len(out)-1], d)
			}
		}
	}
	return out
}

// distance orders the pairs to merge. Those that would lose their reason or their file come last.
func distance(a, b model.Difference) int64 {
	const far = 1 << 60
	if a.Reason != b.Reason || a.Saved != b.Saved || a.Earlier != b.Earlier {
		return far + b.From - a.To
	}
	return b.From - a.To
}

func merged(a, b model.Difference) model.Difference {
	a.To, a.RecordsTo = b.To, b.RecordsTo
	a.Tally = a.Plus(b.Tally)
	a.Earlier = a.Earlier && b.Earlier
	if a.Reason != b.Reason {
		a.Reason = model.DiffersSeveral
	}
	if a.Saved != b.Saved {
		a.Saved = ""
	}
	return a
}

// TextWithSpan adds the time that the records span, if that is known, as in "43 records, written within 1.4s".
func TextWithSpan(t model.Tally) string {
	if span := SpanText(t); span != "" && t.Records > 1 {
		return phrase.Records(t) + ", written within " + span
	}
	return phrase.Records(t)
}

// SpanText names the time that the records span; "" if that is not known.
func SpanText(t model.Tally) string {
	span, known := t.Span()
	switch {
	case !known:
		return ""
	case span >= time.Minute:
		span = span.Round(time.Second)
	case span >= time.Second:
		span = span.Round(100 * time.Millisecond)
	}
	if t.Count != model.CountExact {
		return "about " + span.String()
	}
	return max(span, time.Millisecond).String()
}
