package replicator

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/base/parallel"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// The log cleaner removes a tombstone delete.retention.ms after it first compacted it, at the earliest. A lane that is further
// behind than that may find a hole where a tombstone was, and the deleted key stays on the mirror. A hole does not show what was in
// it, so the lane records a gap before it passes one that late.
//
// How far a lane is behind is measured by this process's clock: record timestamps are the producer's.

const (
	// notePollEvery is how often a fetcher confirms to its lanes that their source offsets are up to date.
	notePollEvery = 250 * time.Millisecond
	// storeCaughtUpEvery is how often an idle lane stores that it is still caught up.
	storeCaughtUpEvery = 10 * time.Minute
	// firstCopyTime is how long a first copy may take over the holes that were there when it began, however short
	// delete.retention.ms is. Without it a topic with a retention of seconds could never be copied without a gap.
	firstCopyTime = time.Hour
	// cleanupsMaxAge is how long the source topics' configs are cached.
	cleanupsMaxAge = 30 * time.Second
)

// holes are the offsets of a chunk that compaction emptied, in or between its batches. The zero value is none.
type holes struct {
	from, to int64 // the first hole, or the batch that has it
	end      int64 // the offset after the last one
}

func (h *holes) add(from, to int64) {
	if h.end == 0 {
		h.from, h.to = from, to
	}
	h.end = to
}

// catchUp tracks how far a lane is behind in time. It is guarded by lane.mu.
type catchUp struct {
	at         time.Time // see [offsetsync.LaneState.CaughtUp]
	stored     time.Time // at, as it was last stored
	next       time.Time // becomes at when the cursor reaches nextEnd; zero: none
	nextEnd    int64
	hasRecords bool      // the mirror has records of this lane
	firstEnd   int64     // the source's end when this process began the first copy
	reported   time.Time // when the newest gap of expired tombstones that still applies was recorded
}

// restore loads the stored values of a lane that is being opened.
func (c *catchUp) restore(st offsetsync.LaneState) {
	c.stored = st.CaughtUp
	c.next = time.Time{}
	c.reported = time.Time{}
	c.advance(st.CaughtUp)
	c.hasRecords = false
	if st.Map != nil {
		_, c.hasRecords = st.Map.Newest(st.Cursor.Src)
	}
	for _, g := range st.CurrentGaps() {
		if g.Reason == model.GapTombstones && g.At.After(c.reported) {
			c.reported = g.At
		}
	}
}

func (c *catchUp) advance(t time.Time) {
	if t.After(c.at) {
		c.at = t
	}
}

// asOf returns the latest time at which the source is known to have had nothing readable from an offset on.
func (c *catchUp) asOf(off int64) time.Time {
	if c.nextEnd <= off && c.next.After(c.at) {
		return c.next
	}
	return c.at
}

// due reports whether a newer time is worth storing although the cursor has not moved. The first time after a reported gap always is.
func (c *catchUp) due(at time.Time) bool {
	return !c.stored.IsZero() && at.Sub(c.stored) >= storeCaughtUpEvery || c.reported.After(c.stored) && !c.reported.After(at)
}

// notePoll records that when a poll was sent, the source had nothing readable beyond the end that the lane knows now. An
// earlier observation is kept until the cursor reaches it; otherwise a lane with steady lag would never reach one.
func (l *lane) notePoll(gen uint32, sent time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c, end := &l.source.caughtUp, l.source.readableLocked()
	if gen != l.gen || !l.phase.open() || end < 0 {
		return
	}
	if !l.fault.atSource && !l.fetch.replica.inUse {
		l.source.confirmedAt = l.m.now()
	}
	if c.next.IsZero() || c.nextEnd <= l.landing.cursor.Src {
		c.at = c.asOf(l.landing.cursor.Src)
		c.next, c.nextEnd = sent, end
	}
}

// notePoll passes a successful poll on to the lanes. A throttled response says nothing about them.
func (f *fetcher) notePoll(sent time.Time, throttled bool) {
	if throttled || sent.Sub(f.pollNotedAt) < notePollEvery {
		return
	}
	f.pollNotedAt = sent
	for _, w := range f.requested {
		w.lane.notePoll(w.gen, sent)
	}
}

// holesHarmlessLocked reports whether a chunk can be prepared without first reading the source's configs or recording a gap.
func (ps *preparers) holesHarmlessLocked(l *lane, c *chunk) bool {
	if !l.source.caughtUp.hasRecords { // the mirror is empty, so a tombstone that has expired by now had nothing to delete there
		l.source.caughtUp.advance(c.at)
		l.source.caughtUp.firstEnd = l.source.readableLocked()
		return true
	}
	if c.holes.end == 0 {
		return true
	}
	since := l.source.caughtUp.asOf(c.holes.from)
	behind := c.at.Sub(since)
	if behind <= 0 || l.source.caughtUp.reported.After(since) || c.holes.end <= l.source.caughtUp.firstEnd && behind <= firstCopyTime {
		return true
	}
	cleanup, known := ps.cleanups.cached(l.id.Topic, ps.now())
	return known && !mayHaveExpired(cleanup, behind)
}

func mayHaveExpired(c kafka.Cleanup, behind time.Duration) bool {
	return c.Compacted && behind > c.DeleteRetention
}

// checkHolesLocked checks in the background whether the holes of the lane's oldest chunk need a gap. The lane is not prepared
// meanwhile.
func (ps *preparers) checkHolesLocked(l *lane) {
	c := l.prepare.chunks[0]
	gen, found, behind := c.gen, c.holes, c.at.Sub(l.source.caughtUp.asOf(c.holes.from))
	l.prepare.running = true
	ps.spawn(func(ctx context.Context) {
		reported, err := ps.reportExpired(ctx, l, found, behind)
		if err != nil {
			ps.pause(ctx, pauseForFault)
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		l.prepare.running = false
		if reported {
			l.source.caughtUp.reported = ps.now()
		}
		if err == nil && gen == l.gen {
			l.prepare.chunks[0].holes = holes{}
		}
		ps.queue.push(l)
		l.proceedLocked()
	})
}

// reportExpired records a gap if tombstones may have expired in holes that a lane found while it was that far behind.
func (ps *preparers) reportExpired(ctx context.Context, l *lane, h holes, behind time.Duration) (reported bool, err error) {
	if ps.opt.Source.IsArchive() { // nothing expires there, and it has its own list of gaps
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	cleanup := ps.cleanupOf(ctx, l.id.Topic)
	if cleanup.Err != nil {
		_, reason := kafka.Classify(cleanup.Err)
		l.noteSourceFault(reason, cleanup.Err.Error())
		return false, cleanup.Err
	}
	if !mayHaveExpired(cleanup, behind) {
		return false, nil
	}
	g := model.Gap{Lane: l.id, From: h.from, To: h.to, Reason: model.GapTombstones, At: ps.now()}
	if err := ps.store.Gap(ctx, g); err != nil {
		l.noteFault(model.ReasonStateTopic, "write gap: "+err.Error())
		return false, err
	}
	ps.metrics.gapRecords.WithLabelValues(ps.opt.Link).Add(float64(g.To - g.From))
	ps.log.Warn("tombstones may have expired on the source before they were read; deleted keys may remain on the mirror",
		"topic", l.id.Topic, "partition", l.id.Partition, "src_from", g.From, "behind", behind.Round(time.Millisecond),
		"delete_retention", cleanup.DeleteRetention, "remedy", model.GapAdvice(g).String())
	return true, nil
}

// cleanups caches the cleanup configs of a link's source topics. They are described only when a lane finds a hole.
type cleanups struct {
	describing parallel.Mutex // held during the request, which serves all lanes that wait
	newest     atomic.Pointer[describedCleanups]
}

type describedCleanups struct {
	at     time.Time
	topics map[string]kafka.Cleanup
}

// cached returns a topic's configs if they are known and recent.
func (c *cleanups) cached(topic string, now time.Time) (kafka.Cleanup, bool) {
	got, ok := c.within(cleanupsMaxAge, topic, now)
	return got, ok && got.Err == nil
}

func (c *cleanups) within(age time.Duration, topic string, now time.Time) (kafka.Cleanup, bool) {
	d := c.newest.Load()
	if d == nil || now.Sub(d.at) > age {
		return kafka.Cleanup{}, false
	}
	got, ok := d.topics[topic]
	return got, ok
}

// cleanupOf returns a source topic's configs. Without the ACL to describe them, a topic with holes is taken to be compacted, with
// Kafka's default retention of tombstones.
func (ps *preparers) cleanupOf(ctx context.Context, topic string) kafka.Cleanup {
	c := &ps.cleanups
	c.describing.Lock()
	defer c.describing.Unlock()
	if got, ok := c.cached(topic, ps.now()); ok {
		return got
	}
	if failed, ok := c.within(pauseForFault, topic, ps.now()); ok {
		return failed
	}
	topics := []string{topic}
	for _, l := range ps.all() {
		topics = append(topics, l.id.Topic)
	}
	slices.Sort(topics)
	described := ps.opt.Source.Cleanups(ctx, slices.Compact(topics))
	for name, got := range described {
		if errors.Is(got.Err, kerr.TopicAuthorizationFailed) {
			described[name] = kafka.Cleanup{Compacted: true, DeleteRetention: kafka.DefaultDeleteRetention}
		}
	}
	c.newest.Store(&describedCleanups{ps.now(), described})
	return described[topic]
}
