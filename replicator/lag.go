package replicator

import (
	"context"
	"slices"
	"sort"
	"sync"
	"time"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator/internal/logread"
)

// lagPoints remembers when source offsets were first seen to be readable, before and behind the cursor. Seconds of lag of
// lanes and of groups come from these points, so that nothing has to be fetched for them. The zero value is ready to use.
//
// The clock is the one of this process, at sight. Time stamps of batches are not used: producers choose them, records may
// be written long after their time stamp says, and only batches that the lane itself copies pass by. So nothing is known of
// what was readable before the first sight; see age.
type lagPoints struct {
	began     time.Time  // the first sight; points count from here, by the monotonic clock
	points    []lagPoint // ascending, without overlap
	tolerance float64    // how much of their age points were joined over, last time
}

// lagPoint says that the offsets behind the point before it, and below end, were first seen between from and to. Only
// points that were joined have both apart.
type lagPoint struct {
	end      int64
	from, to time.Duration
}

const (
	// maxLagPoints is how many points a lane keeps at most (24 bytes each), thinnedLagPoints to how many they are thinned then.
	maxLagPoints, thinnedLagPoints = 128, 112
	// exactLagPoints is how many of the newest points are left as they are: a healthy lane's lag is among them.
	exactLagPoints = 16
	// minLagTolerance is the least share of their age that points are joined over, lagToleranceStep by how much more where that leaves
	// too many.
	minLagTolerance, lagToleranceStep = 0.02, 1.1
	// lagAgeOffset is added to ages, so that the youngest points are not kept finer than anybody asks.
	lagAgeOffset = 5 * time.Second
	// lagRetention is how long anything is remembered.
	lagRetention = 8 * 24 * time.Hour
)

// add notes that the source could be read up to end at a moment.
func (p *lagPoints) add(end int64, now time.Time) {
	if n := len(p.points); n > 0 {
		if end < p.points[n-1].end {
			*p = lagPoints{} // truncated: what was known belongs to another branch
		} else if end == p.points[n-1].end {
			return
		}
	}
	if len(p.points) == 0 {
		p.began = now
	}
	at := now.Sub(p.began)
	if len(p.points) == maxLagPoints {
		p.thin(at)
	}
	p.points = append(p.points, lagPoint{end: end, from: at, to: at})
}

// thin forgets what is too old, and joins neighbours whose times differ little for their age: the distance between points
// grows with the age, so that any age stays right within 8 %. The tolerance follows from how many points there are.
func (p *lagPoints) thin(now time.Duration) {
	if old := sort.Search(len(p.points), func(i int) bool { return now-p.points[i].to <= lagRetention }); old > 1 {
		p.points = slices.Delete(p.points, 0, old-1) // the last of them tells where those begin that are known
	}
	p.tolerance = max(minLagTolerance, p.tolerance/lagToleranceStep)
	for p.join(now); len(p.points) > thinnedLagPoints; p.join(now) {
		p.tolerance *= lagToleranceStep
	}
}

// join goes from the older points to the newer ones and lets each take up those behind it that are near enough.
func (p *lagPoints) join(now time.Duration) {
	kept := p.points[:min(1, len(p.points))] // nothing is known of what is below the first point: it stays
	for i := 1; i < len(p.points); i++ {
		pt, last := p.points[i], &kept[len(kept)-1]
		near := float64(pt.to-last.from) <= p.tolerance*float64(now-pt.to+lagAgeOffset)
		if near && len(kept) > 1 && i < len(p.points)-exactLagPoints {
			last.end, last.to = pt.end, pt.to
			continue
		}
		kept = append(kept, pt)
	}
	p.points = kept
}

// age returns how long the record at off, or the first one behind it, has been readable; 0 when there is none. With atLeast
// it was readable when this process first looked, or is older than anything remembered: it may be more.
func (p *lagPoints) age(off int64, now time.Time) (age time.Duration, atLeast bool) {
	i := sort.Search(len(p.points), func(i int) bool { return p.points[i].end > off })
	if i == len(p.points) {
		return 0, false
	}
	pt := p.points[i]
	seen := pt.from + (pt.to-pt.from)/2
	return max(0, now.Sub(p.began)-seen), i == 0
}

// Age returns how long the record at source offset src of a lane, or the first one behind it, has been readable: since this
// process, while it looked, first saw that it was. It is 0 when there is no such record, or no such lane. With atLeast it
// is older than anything that is remembered, so it may be more; after a start that holds for all that was there already.
// Other ages are right within 8 %, mostly within half of that.
func (m *Manager) Age(l model.Lane, src int64) (age time.Duration, atLeast bool) {
	if ln := m.lane(l); ln != nil {
		return ln.age(src, m.now())
	}
	return 0, false
}

func (l *lane) age(src int64, now time.Time) (time.Duration, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.source.points.age(max(src, l.source.start), now) // what retention took is no record that waits
}

// waitedLocked returns how long the oldest uncopied record has been readable; for a backlog, since the lane first saw it.
func (l *lane) waitedLocked(now time.Time) time.Duration {
	age, _ := l.source.points.age(l.landing.cursor.Src, now)
	return age
}

// Ages computes how long records have been readable in lanes that other processes copy, from their periodic statuses. The zero
// value is ready to use, from any goroutine.
type Ages struct {
	mu    sync.Mutex // guards lanes
	lanes map[model.Lane]*seenLane
}

type seenLane struct {
	start  int64 // of the source's log
	points lagPoints
}

// See notes how lanes stand at a moment. Lanes that are not among them are forgotten.
func (a *Ages) See(lanes []model.LaneStatus, now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	seen := make(map[model.Lane]*seenLane, len(lanes))
	for i := range lanes {
		s := &lanes[i]
		l := a.lanes[s.Lane]
		if l == nil {
			l = &seenLane{}
		}
		if seen[s.Lane] = l; s.Readable >= 0 {
			l.start = s.SrcStart
			l.points.add(s.Readable, now)
		}
	}
	a.lanes = seen
}

// Age is as [Manager.Age], less up to the time between two calls of See. Of a lane that was never seen it is "at least 0".
func (a *Ages) Age(id model.Lane, src int64, now time.Time) (age time.Duration, atLeast bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	l := a.lanes[id]
	if l == nil || len(l.points.points) == 0 {
		return 0, true
	}
	return l.points.age(max(src, l.start), now)
}

// The source's ends come with fetch answers, which mention a lane whenever they change. Of lanes that fetch nothing, or are
// refused, nobody would hear: their lag would stand still where it was, perhaps at 0, while records pile up.

const (
	// listOffsetsEvery is how often the source is asked for the ends of lanes that hear nothing of them.
	listOffsetsEvery = 2 * time.Second
	// staleAfter is how old ends may be that cannot be asked for; then they are not known any more.
	staleAfter = 15 * time.Second
)

// listSourceOffsets lists the source's offsets for lanes that do not fetch, so that their lag is seen to grow. Offsets that cannot be
// listed become unknown rather than stale.
func (fs *fetchers) listSourceOffsets(ctx context.Context) {
	replaced := fs.source.replacement()
	notFetching := make(map[kafka.Part]*lane)
	var parts []kafka.Part
	now := fs.now()
	for _, l := range fs.all() {
		switch {
		case !l.needsSourceOffsets(now):
		case replaced != nil: // its offsets mean other records
			l.forgetIfStale(fs.now())
		default:
			notFetching[l.srcPart()] = l
			parts = append(parts, l.srcPart())
		}
	}
	if len(parts) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(kafka.SkipSilent(ctx), requestTimeout)
	defer cancel()
	logs, stable := logread.ListBounds(ctx, fs.src, parts), fs.src.ListOffsets(ctx, parts, kafka.AtEnd, true)
	for p, l := range notFetching {
		if logs[p].Err == nil && stable[p].Err == nil {
			l.setSourceOffsets(logs[p].Start, stable[p].Offset, logs[p].End, fs.now())
		} else {
			l.forgetIfStale(fs.now())
		}
	}
}

// needsSourceOffsets reports whether the source's offsets must be listed, because no fetch response has reported them or will.
func (l *lane) needsSourceOffsets(now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.opening.n == 0 && l.phase != phasePaused, l.phase == phaseClosed:
		return false // without a position there is no lag
	case now.Sub(l.source.updatedAt) < listOffsetsEvery/2 && !l.fetch.replica.inUse: // watchReplicas lists only the readable end
		return false
	}
	return l.source.end < 0 || !l.fault.since.IsZero() || !l.fetchingLocked(now)
}

// fetchingLocked reports whether the lane is included in its fetcher's requests.
func (l *lane) fetchingLocked(now time.Time) bool {
	return l.phase == phaseCopying && l.mayFetchLocked() && !l.fetch.checkingOffset && !l.fetch.truncated && !l.fullLocked() &&
		l.fetch.via != nil && !l.fetch.via.blocked.Load() && l.throttledLocked(now) == ""
}

// setSourceOffsets notes the source's offsets as they are now.
func (l *lane) setSourceOffsets(start, stable, end int64, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.setSourceOffsetsLocked(start, stable, end, now)
}

func (l *lane) setSourceOffsetsLocked(start, stable, end int64, now time.Time) {
	nothingWaited := l.source.stable >= l.source.end
	l.source.start = start
	l.source.end = end
	l.source.updatedAt = now
	if stable < 0 {
		stable = end
	}
	if stable != l.source.stable || stable >= end || nothingWaited {
		l.source.stableAt = now
		if l.fault.hangingTxn && l.phase.open() {
			l.clearFaultLocked(now)
		}
	}
	l.source.stable = stable
	l.source.points.add(l.readableLocked(), now)
}

// forgetIfStale marks the source's offsets as unknown once they are stale.
func (l *lane) forgetIfStale(now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.source.updatedAt) >= staleAfter {
		l.forgetLocked()
	}
}

func (l *lane) forgetLocked() { l.source.start, l.source.stable, l.source.end = -1, -1, -1 }
