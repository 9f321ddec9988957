package verify

import (
	"cmp"
	"context"
)

const (
	// After a difference, a walk looks for equal records in windows that grow from smallestWindow to largestWindow records.
	// A longer run of dropped or doubled records that the map does not show is reported as changed records.
	smallestWindow = 16
	largestWindow  = 16_384
	// longRun is how many equal records after an anchor make it as good as any other.
	longRun = 32
)

// anchor is a pair of equal entries, by their places in the queues of both sides.
type anchor struct{ src, dst int }

// resync reports the entries before the nearest place at which both sides agree again.
func (w *walk) resync(ctx context.Context) error {
	for size := smallestWindow; ; size *= 4 {
		if err := cmp.Or(w.src.fillBeyond(ctx, size), w.dst.fillBeyond(ctx, size)); err != nil {
			return err
		}
		src, dst := w.src.queue(), w.dst.queue()
		last := size >= largestWindow || len(src) < size && len(dst) < size
		src, dst = src[:min(size, len(src))], dst[:min(size, len(dst))]
		a, ok := firstMapped(src, dst)
		if !ok && !last && !w.shifted {
			continue // the map may yet explain it: foreign records can be copies of the source's
		}
		if ok = ok && !w.shifted && src[a.src].equal(&dst[a.dst]); !ok {
			a, ok = w.nearest(src, dst)
		}
		if ok {
			return w.reportUpTo(ctx, a)
		}
		if last {
			return w.reportUnaligned(ctx, size/2)
		}
	}
}

// firstMapped returns the first entries that the map says are the same record.
func firstMapped(src, dst []entry) (a anchor, ok bool) {
	for a.src < len(src) && a.dst < len(dst) {
		switch c := src[a.src].copy; {
		case c == dst[a.dst].offset:
			return a, true
		case c < dst[a.dst].offset:
			a.src++
		default:
			a.dst++
		}
	}
	return a, false
}

// nearest returns the anchor that skips the fewest entries. Among those it prefers the one that more equal entries follow, and
// then one that skips as many on both sides, or more on the source.
func (w *walk) nearest(src, dst []entry) (best anchor, ok bool) {
	timed := w.l.st.AdoptedTo <= 0 && w.l.st.Turned.Src <= 0 // otherwise timestamps may differ
	first := make(map[uint64]int, len(dst))
	for j := len(dst) - 1; j >= 0; j-- {
		first[dst[j].Fingerprint(timed)] = j
	}
	bestRun := 0
	try := func(a anchor) {
		run := 0
		for run < longRun && a.src+run < len(src) && a.dst+run < len(dst) && src[a.src+run].equal(&dst[a.dst+run]) {
			run++
		}
		if run > 0 && (a.src+run == len(src) || a.dst+run == len(dst)) {
			run = longRun // equal as far as can be seen
		}
		closer := cmp.Or(cmp.Compare(max(best.src, best.dst), max(a.src, a.dst)), cmp.Compare(run, bestRun))
		if run > 0 && (!ok || closer > 0 || closer == 0 && a.src >= a.dst) {
			best, bestRun, ok = a, run, true
		}
	}
	for i := 0; i < len(src) && (!ok || i <= max(best.src, best.dst)); i++ {
		if j, found := first[src[i].Fingerprint(timed)]; found {
			try(anchor{i, j})
		}
		try(anchor{i, i})
	}
	return best, ok
}

// reportUpTo reports the entries before an anchor, and pairs the anchor's.
func (w *walk) reportUpTo(ctx context.Context, a anchor) error {
	srcEnd, dstEnd, shifted := w.src.head+a.src, w.dst.head+a.dst, w.shifted
	for w.src.head < srcEnd || w.dst.head < dstEnd {
		if err := w.reportNext(ctx, w.src.entries[w.src.head:srcEnd], w.dst.entries[w.dst.head:dstEnd], shifted); err != nil {
			return err
		}
	}
	w.pair()
	return nil
}

// reportUnaligned reports up to n entries of each side where no anchor is in sight.
func (w *walk) reportUnaligned(ctx context.Context, n int) error {
	srcEnd, dstEnd := w.src.head+n, w.dst.head+n
	for w.src.head < srcEnd && w.dst.head < dstEnd && (w.src.first() != nil || w.dst.first() != nil) {
		var src, dst []entry
		if w.src.first() != nil {
			src = w.src.queue()
		}
		if w.dst.first() != nil {
			dst = w.dst.queue()
		}
		if err := w.reportNext(ctx, src, dst, w.shifted); err != nil {
			return err
		}
	}
	return nil
}

// reportNext reports the first of some entries that have no equal on the other side. Two that face each other are one changed record,
// unless the map or their keys say that they are not the same one. In a compacted lane whose logs are shifted, the map cannot
// tell which records compaction has removed, so all are suspects.
func (w *walk) reportNext(ctx context.Context, src, dst []entry, shifted bool) error {
	switch {
	case len(dst) == 0:
		return w.sourceOnly(ctx, shifted)
	case len(src) == 0:
		return w.targetOnly(ctx, shifted)
	case !shifted && src[0].copy != dst[0].offset:
		return w.byMap(ctx, &src[0], &dst[0])
	case src[0].beyond:
		return w.targetOnly(ctx, shifted)
	case shifted && (dst[0].beyond || w.l.out.ByKey && src[0].Key != dst[0].Key):
		return w.sourceOnly(ctx, shifted)
	}
	w.pair()
	return nil
}
