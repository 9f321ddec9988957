package replicator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator/internal/logread"
)

// How long a lane is omitted from fetches after an error. A broker responds at once while a session has a partition with an
// error, which would mean thousands of requests a second. The pause grows while the error lasts.
const (
	pauseForLeader = 50 * time.Millisecond
	pauseForFault  = time.Second
	maxFetchPause  = 5 * time.Second
	shortPauses    = 3 // after that many errors in a row, the fetcher no longer shortens its polls for the lane
)

// handlePartitionError handles a partition's error in a fetch response.
func (fs *fetchers) handlePartitionError(l *lane, w sessionEntry, broker int32, err error) {
	fs.leaveReplica(l, "the follower responded with an error")
	switch {
	case errors.Is(err, kerr.OffsetOutOfRange):
		fs.startOffsetCheck(l, w)
		return
	case errors.Is(err, kerr.CorruptMessage):
		fs.handleCorrupt(l, w.pos.Offset)
		return
	}
	action, reason := kafka.Classify(err)
	if action == kafka.Refresh {
		fs.srcLeaders.Stale(l.srcPart(), -1)
		l.fetch.backOff(pauseForLeader, fs.now())
	} else {
		l.fetch.backOff(pauseForFault, fs.now())
	}
	l.noteSourceFault(reason, explainDenied(err, "READ", l.id.Topic, fs.src.Name(),
		fmt.Sprintf("fetch at source offset %d from source %s: %v", w.pos.Offset, fs.opt.Source.BrokerName(broker), err)))
}

// handleCorrupt handles CORRUPT_MESSAGE from the source, which does not say how far the damage reaches.
func (fs *fetchers) handleCorrupt(l *lane, off int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.fetch.pauseLocked(fs.now())
	if !l.phase.open() || l.fetch.next != off || l.prepare.refusal != nil {
		return
	}
	l.fetch.corrupt++
	detail := fmt.Sprintf("source offset %d: the source broker itself reports a damaged batch; where it ends is not known (kafka-dump-log.sh shows it)", off)
	if fs.opt.Source.IsArchive() {
		detail = fmt.Sprintf("the archive's object with offset %d cannot be used", off)
	}
	if l.fetch.corrupt < corruptTries || len(l.prepare.chunks) > 0 || l.prepare.running {
		l.fault.atSource = true
		l.noteFaultLocked(model.ReasonCorrupt, detail, fs.now())
		return
	}
	// The records before the damage are intact, and are copied first.
	l.prepare.refusal = &refusal{reason: model.ReasonCorrupt, detail: detail, final: true}
	l.proceedLocked()
}

// startOffsetCheck starts to check a fetch offset that is out of range, or on another branch of the source's log.
func (fs *fetchers) startOffsetCheck(l *lane, w sessionEntry) {
	l.mu.Lock()
	busy := l.fetch.checkingOffset || !l.phase.open() || l.stopAt.ended() || l.gen != w.gen
	if !busy {
		l.fetch.checkingOffset = true
	}
	opening, term := l.opening.n, l.opening.term.N
	l.mu.Unlock()
	if !busy {
		fs.spawn(func(ctx context.Context) { fs.checkOffset(ctx, l, w, opening, term) })
	}
}

// checkOffset queries the leader. An offset on another branch or after the log's end means a truncation, and one before the log
// start offset a gap. If the leader has the offset, the error came from a lagging replica.
func (fs *fetchers) checkOffset(ctx context.Context, l *lane, w sessionEntry, opening, term uint64) {
	ctx, cancel := context.WithTimeout(kafka.SkipSilent(ctx), requestTimeout)
	defer cancel()
	f, ferr := fs.findTruncation(ctx, l, w.pos.Offset, w.pos.LastEpoch)
	log := logread.ListBounds(ctx, fs.src, []kafka.Part{l.srcPart()})[l.srcPart()]
	switch err := cmp.Or(ferr, log.Err); {
	case err != nil:
		l.noteSourceFault(model.ReasonLeaderUnavailable, "query the source leader for start and end offsets: "+err.Error())
		fs.srcLeaders.Stale(l.srcPart(), -1)
		fs.endOffsetCheck(l, opening, -1)
	case f.Rewound() && !fs.accepted(term) && !l.srcPart().ID.IsZero(): // without an id it may be a new topic, which the opener finds out
		fs.source.stopForRestored(rewoundText(l, f, w.pos.Offset))
	case f.Split, w.pos.Offset > log.End && w.pos.LastEpoch < 0:
		l.reopenTruncated(opening)
	case w.pos.Offset < log.Start:
		fs.handleGap(ctx, l, opening, w.pos.Offset, log)
	default:
		fs.endOffsetCheck(l, opening, -1)
	}
}

// handleGap records the lost range and continues after it, or stops the lane, as the link's on_gap says.
func (fs *fetchers) handleGap(ctx context.Context, l *lane, opening uint64, from int64, log logread.Bounds) {
	to := log.Start
	if l.sealsBeforeGap(opening) {
		fs.endOffsetCheck(l, opening, -1)
		return
	}
	known := fs.isRecorded(l.id, from, to)
	if fs.tuning().PauseOnGap && !known {
		l.stop(model.ReasonGap, fmt.Sprintf("source offsets %d to %d were deleted before they were read", from, to-1))
		return
	}
	if !known {
		if err := fs.storeGap(ctx, model.Gap{Lane: l.id, From: from, To: to, Reason: byRetention}); err != nil {
			l.noteFault(model.ReasonStateTopic, "write gap: "+err.Error())
			fs.endOffsetCheck(l, opening, -1)
			return
		}
	}
	if to >= log.End && !l.passGap(opening, to) {
		to = -1
	}
	fs.endOffsetCheck(l, opening, to)
}

// passGap moves the lane over a gap that no record follows, and so no chunk. It reports false while earlier chunks are not prepared.
func (l *lane) passGap(opening uint64, to int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.opening.n != opening || !l.mayFetchLocked() || l.prepare.running || len(l.prepare.chunks) > 0 {
		return false
	}
	l.prepare.at.src = to
	l.prepare.at.srcEpoch = -1
	l.advanceLocked()
	l.endStateFaultLocked()
	return true
}

// byRetention is the reason of a gap that the source deleted before it was read.
const byRetention = model.GapRetention

// storeGap durably records a gap: source offsets that are not copied.
func (lk *link) storeGap(ctx context.Context, g model.Gap) error {
	g.At = lk.now()
	if err := lk.store.Gap(ctx, g); err != nil {
		return err
	}
	lk.metrics.gapRecords.WithLabelValues(lk.opt.Link).Add(float64(g.To - g.From))
	// Kafka Streams purges its repartition topics all the time, and each purge can leave a gap.
	if g.Reason == model.GapRetention && !lk.purgeLines.First(g.Lane, g.At, 10*time.Minute) {
		return nil
	}
	lk.log.Warn("source offsets are skipped", "topic", g.Lane.Topic, "partition", g.Lane.Partition, "src_from", g.From, "src_to", g.To, "reason", g.Reason)
	return nil
}

// isRecorded reports whether a gap is recorded already: an operator accepted it, or it was written before a crash.
func (fs *fetchers) isRecorded(id model.Lane, from, to int64) bool {
	st, ok := fs.view.Lane(id)
	return ok && slices.ContainsFunc(st.Gaps, func(g model.Gap) bool {
		return g.Reason == byRetention && g.From <= from && g.To >= to
	})
}

// endOffsetCheck lets the lane fetch again: from next, or, if that is -1, from the same offset after a pause.
func (fs *fetchers) endOffsetCheck(l *lane, opening uint64, next int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.opening.n != opening {
		return
	}
	l.fetch.checkingOffset = false
	l.fetch.idleAt = -1 // the empty poll may have read another branch of the log
	if next >= 0 && l.phase.open() {
		l.fetch.next, l.fetch.epoch = next, -1
		return
	}
	l.fetch.pauseLocked(fs.now())
}

// explainDenied prefixes an authorization error with the missing ACL operation, topic and cluster, which brokers do not name.
// For other errors it returns detail unchanged.
func explainDenied(err error, operation, topic, cluster, detail string) string {
	if !errors.Is(err, kerr.TopicAuthorizationFailed) {
		return detail
	}
	return fmt.Sprintf("%s on topic %s of cluster %s is not allowed: %s", operation, topic, cluster, detail)
}
