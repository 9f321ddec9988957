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

// lagPoints remembers when source offsets were first seen to be readable, on both sides of the cursor. The lag in seconds of
// lanes and of groups comes from these points, without any fetch. The zero value is ready to use.
// Readable means below the last stable offset, or below the high watermark if the link reads uncommitted records.
//
// Times are those of this process's clock. Record timestamps are not used: producers choose them, a record may be written long
// after its timestamp, and the lane sees only the batches that it copies. So the age of records from before the first
// observation is only a lower bound; see age.
type lagPoints struct {
	began     time.Time  // the first observation; points count from here, by the monotonic clock
	points    []lagPoint // ascending, without overlap
	tolerance float64    // points whose distance was within this share of their age were joined by the last thin
}

// lagPoint says that the offsets from the previous point's end up to end were first seen between the times from and to. Those
// differ only after points were joined.
type lagPoint struct {
	end      int64
	from, to time.Duration
}

const (
	// A lane that has maxLagPoints (24 bytes each) thins them to thinnedLagPoints.
	maxLagPoints, thinnedLagPoints = 128, 112
	// exactLagPoints is how many of the newest points are never joined: a healthy lane's lag is among them.
	exactLagPoints = 16
	// minLagTolerance is the lowest lagPoints.tolerance, and lagToleranceStep the factor by which it grows while too many points remain.
	minLagTolerance, lagToleranceStep = 0.02, 1.1
	// lagAgeOffset is added to ages, so that the newest points are not kept with needless precision.
	lagAgeOffset = 5 * time.Second
	// lagRetention is how long a point is kept.
	lagRetention = 8 * 24 * time.Hour
)

// add records that the source is readable up to end now.
func (p *lagPoints) add(end int64, now time.Time) {
	if n := len(p.points); n > 0 {
		if end < p.points[n-1].end {
			*p = lagPoints{} // the log was truncated, so the points describe other records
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

// thin drops expired points, and joins neighbours whose times differ little for their age. The distance between points grows
// with their age, so that every age stays correct within 8 %.
func (p *lagPoints) thin(now time.Duration) {
	if old := sort.Search(len(p.points), func(i int) bool { return now-p.points[i].to <= lagRetention }); old > 1 {
		p.points = slices.Delete(p.points, 0, old-1) // the last expired point stays, as the lower bound of the next
	}
	p.tolerance = max(minLagTolerance, p.tolerance/lagToleranceStep)
	for p.join(now); len(p.points) > thinnedLagPoints; p.join(now) {
		p.tolerance *= lagToleranceStep
	}
}

// join merges each point into the one before it, if their times are within the tolerance.
func (p *lagPoints) join(now time.Duration) {
	kept := p.points[:min(1, len(p.points))] // the first point is never joined: the age of its offsets is unknown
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

// age returns how long the first record at or after off has been readable, or 0 if there is none. atLeast says that the record
// is older than the first point, so that the age is a lower bound.
func (p *lagPoints) age(off int64, now time.Time) (age time.Duration, atLeast bool) {
	i := sort.Search(len(p.points), func(i int) bool { return p.points[i].end > off })
	if i == len(p.points) {
		return 0, false
	}
	pt := p.points[i]
	seen := pt.from + (pt.to-pt.from)/2
	return max(0, now.Sub(p.began)-seen), i == 0
}

// Age returns how long a lane's first record at or after source offset src has been readable, as this process observed it. It
// is 0 without such a record or lane. atLeast says that the age is a lower bound, as it is for records from before the process
// started. Other ages are correct within 8 %, mostly within half of that.
func (m *Manager) Age(l model.Lane, src int64) (age time.Duration, atLeast bool) {
	if ln := m.lane(l); ln != nil {
		return ln.source.age(src, m.now())
	}
	return 0, false
}

// Ages computes how long records have been readable in lanes that other processes copy, from their periodic statuses. The zero
// value is ready to use, from any goroutine.
type Ages struct {
	mu    sync.Mutex // guards lanes
	lanes map[model.Lane]*seenLane
}

type seenLane struct {
	start  int64 // the source's log start offset
	points lagPoints
}

// See records the lanes' source offsets at the time now. Lanes that are not among them are forgotten.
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
		seen[s.Lane] = l
		if s.Readable >= 0 {
			l.start = s.SrcStart
			l.points.add(s.Readable, now)
		}
	}
	a.lanes = seen
}

// Age is as [Manager.Age], but may be too low by the time between two calls of See. For an unknown lane it is "at least 0".
func (a *Ages) Age(id model.Lane, src int64, now time.Time) (age time.Duration, atLeast bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	l := a.lanes[id]
	if l == nil || len(l.points.points) == 0 {
		return 0, true
	}
	return l.points.age(max(src, l.start), now)
}

// A fetch response reports a partition's log start offset, last stable offset and high watermark whenever they change. A lane
// that does not fetch, or whose fetches fail, gets no such report. Its lag would stay as it was, perhaps 0, while records pile up.

const (
	// listOffsetsEvery is how often the source's offsets are listed for such lanes.
	listOffsetsEvery = 2 * time.Second
	// staleAfter is the age at which source offsets become unknown, unless a fetch has confirmed them.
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
		case replaced != nil: // the source is another cluster now, or was restored from a backup: its offsets mean other records
			l.source.forgetIfStale(fs.now())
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
			l.source.forgetIfStale(fs.now())
		}
	}
}

// forgetUnconfirmed marks the source's offsets as unknown once they are stale. It waits for no request: with a silent broker, a
// fetch and then the listing take much longer than that to fail.
func (l *lane) forgetUnconfirmed(now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.hasLagLocked() && now.Sub(l.source.updatedAt) >= staleAfter && now.Sub(l.source.confirmedAt) >= staleAfter {
		l.source.forgetLocked()
	}
}

// hasLagLocked is false for a lane without a cursor, and for a closed one.
func (l *lane) hasLagLocked() bool {
	return (l.opening.n > 0 || l.phase == phasePaused) && l.phase != phaseClosed
}

// needsSourceOffsets reports whether the source's offsets must be listed, because no fetch response has reported them or will.
func (l *lane) needsSourceOffsets(now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case !l.hasLagLocked():
		return false
	case now.Sub(l.source.updatedAt) < listOffsetsEvery/2 && !l.fetch.replica.inUse:
		return false // fresh; for a lane that fetches from a follower, only the readable end may be (see watchReplicas)
	}
	return l.source.end < 0 || l.fault.activeLocked() || !l.fetchingLocked(now)
}

// fetchingLocked reports whether the lane is included in its fetcher's requests.
func (l *lane) fetchingLocked(now time.Time) bool {
	return l.phase == phaseCopying && l.mayFetchLocked() && !l.fetch.checkingOffset && !l.fetch.truncated && !l.load.fullLocked() &&
		!l.send.cut.holdsTooMuchLocked(l.fetch.next) && l.fetch.via != nil && !l.fetch.via.blocked.Load() && l.throttledLocked(now) == ""
}

// setSourceOffsets records the source's log start offset, last stable offset and high watermark.
func (l *lane) setSourceOffsets(start, stable, end int64, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.source.setLocked(start, stable, end, now) {
		l.endTxnFaultLocked(now)
	}
}
