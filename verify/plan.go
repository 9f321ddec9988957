package verify

import (
	"cmp"
	"math"
	"math/rand/v2"

	"lockstep/internal/model"
)

const (
	// A sample of a lane has at most sampleRanges ranges, and several only if each has sampleRangeLen offsets.
	sampleRanges   = 16
	sampleRangeLen = 10_000
)

// plan decides which segments to read, without a request. It leaves none if the lane cannot be compared.
func (l *lane) plan() {
	if !l.comparable() {
		return
	}
	// If the source's topic configs are unreadable, use the mirror's, since they are synced.
	l.out.ByKey = l.src.cleanup.Compacted || l.src.cleanup.Err != nil && (l.dst.cleanup.Compacted || l.dst.cleanup.Err != nil)
	l.whole.to.src, l.whole.to.dst = l.m.End()
	l.whole.from = l.start()
	l.chooseRules()
	l.segments = []segment{l.whole}
	if l.run.o.Sample > 0 {
		l.segments = l.sample()
	}
	l.out.Source, l.out.Target = Range{l.whole.from.src, l.whole.from.src}, Range{l.whole.from.dst, l.whole.from.dst}
	l.listGaps()
}

// comparable reports whether there are two logs and a map between them, and says in the report why not.
func (l *lane) comparable() bool {
	ident := l.st.Opening.Identity
	switch err := cmp.Or(l.src.err, l.dst.err); {
	case err != nil:
		l.out.Error = err.Error()
	case l.src.gone:
		l.skip(NotCompared{Reason: SourceDeleted, Target: l.dst.log, Detail: "the source partition does not exist"})
	case l.m == nil && l.src.log.Len() == 0:
	case l.m == nil:
		l.withoutMap("the link has not started to copy this partition")
	case ident.Src.Differs(l.src.part.ID):
		l.withoutMap("the source topic was recreated, and the offset map is that of the old topic")
	case l.dst.gone:
		l.note("the target partition does not exist")
		return true
	case ident.Dst.Differs(l.dst.part.ID):
		l.note("the target topic was recreated; it is compared through the offset map of the old topic")
		return true
	default:
		return true
	}
	return false
}

// withoutMap leaves out a whole partition, which is an error as long as the link ought to copy it.
func (l *lane) withoutMap(why string) {
	l.skip(NotCompared{Reason: NoMap, Source: l.src.log, Detail: "no offset map"})
	if l.failedOver {
		l.note(why)
	} else {
		l.out.Error = why + "; see lockstep topics list " + l.id.Link
	}
}

// start returns the first point to compare.
func (l *lane) start() point {
	var first point
	first.src, first.dst = l.m.Start()
	from := max(l.src.log.From, l.src.since)
	if p, ok := l.run.o.Resume[l.id]; ok && l.fits(p) && p.Src >= l.src.since {
		l.resumed = true
		return l.retained(point{p.Src, p.Dst})
	}
	if from >= first.src {
		return l.retained(l.at(from))
	}
	why := "transaction markers, or records that this link never copied or the target deleted" // trimming removes the map of what the target has deleted
	if l.m.HasUnmapped() {
		why = "copied by another program before the topic was adopted"
	}
	l.skip(NotCompared{Reason: NoMap, Source: Range{from, min(first.src, l.src.log.To)}, Detail: "before the offset map starts: " + why})
	return l.retained(first)
}

// fits reports whether a stored position is a point of the present map.
func (l *lane) fits(p Position) bool {
	_, first := l.m.Start()
	return !p.Identity.Differs(l.st.Opening.Identity) && first <= p.Dst && p.Dst <= l.whole.to.dst &&
		l.srcAfter(p.Dst) <= p.Src && p.Src <= l.m.SpanFromTarget(p.Dst).Src
}

// at returns the point of a source offset. Its target offset follows the last copy, so that no unmapped record is skipped.
func (l *lane) at(src int64) point {
	if src >= l.whole.to.src && l.src.since > 0 {
		return l.whole.to
	}
	src = min(src, l.whole.to.src)
	if s, ok := l.m.Newest(src - 1); ok {
		return point{src, s.Dst + 1}
	}
	_, dst := l.m.Start()
	return point{src, dst}
}

// srcAfter returns the source offset after the last record whose copy is below a target offset.
func (l *lane) srcAfter(dst int64) int64 {
	if s, ok := l.m.Newest(l.m.SpanFromTarget(dst).Src - 1); ok {
		return s.Src + 1
	}
	src, _ := l.m.Start()
	return src
}

// advance returns the first point from p on that neither cluster has deleted.
func (l *lane) advance(p point) (afterSource, afterBoth point) {
	if l.src.log.From > p.src {
		next := l.at(l.src.log.From)
		p = point{next.src, max(p.dst, next.dst)}
	}
	afterSource = p
	if dst := min(l.dst.log.From, l.whole.to.dst); dst > p.dst {
		p = point{max(p.src, l.srcAfter(dst)), dst}
	}
	return afterSource, p
}

// retained is advance, and lists what it skips.
func (l *lane) retained(p point) point {
	mid, to := l.advance(p)
	if mid.src > p.src {
		l.skip(NotCompared{Reason: SourceDeleted, Source: Range{p.src, mid.src}, Target: Range{p.dst, mid.dst}, Detail: "deleted on the source before they were compared"})
	}
	if to.src > mid.src {
		l.skip(NotCompared{Reason: TargetDeleted, Source: Range{mid.src, to.src}, Target: Range{mid.dst, to.dst}, Detail: "deleted on the target, but not on the source"})
	}
	return to
}

// sample returns one random range of each of some equal parts of the lane.
func (l *lane) sample() []segment {
	all := l.whole.to.src - l.whole.from.src
	want := min(all, int64(math.Ceil(float64(all)*l.run.o.Sample)))
	if want == all {
		return []segment{l.whole}
	}
	n := min(max(want/sampleRangeLen, 1), sampleRanges)
	part, length := all/n, want/n
	out := make([]segment, n)
	for i := range n {
		src := l.whole.from.src + i*part + rand.Int64N(part-length+1)
		out[i] = segment{l.at(src), l.at(src + length)}
	}
	return out
}

func (l *lane) listGaps() {
	whole := Range{l.whole.from.src, l.whole.to.src}
	for _, g := range l.st.CurrentGaps() {
		src, dst := Range{max(g.From, whole.From), min(g.To, whole.To)}, Range{max(g.DstFrom, l.whole.from.dst), g.DstTo}
		if s := l.m.SpanFrom(src.From); s.Src == src.From && s.N >= src.Len() {
			src.To = src.From // copied after all, by a rebuild or from another branch of the log
		}
		if g.Reason == model.GapTombstones {
			l.note("tombstones may have expired on the source before they were copied; their keys are reported as extra")
		} else if g.Reason != model.GapMissing {
			l.skip(NotCompared{Reason: RecordedGap, Source: src, Target: dst, Detail: "recorded gap: " + g.Reason})
		}
	}
}

// work returns the number of source offsets to read.
func (l *lane) work() (n int64) {
	for _, s := range l.segments {
		n += s.to.src - s.from.src
	}
	return n
}
