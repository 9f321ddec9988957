package replicator

import (
	"context"
	"errors"
	"fmt"
	"time"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
	"lockstep/replicator/internal/logread"
	"lockstep/replicator/internal/recovery"
)

// A topic without an id is fetched by name, so a response may come from a new topic of that name. Three checks detect
// recreated topics:
//   - At each opening (one start of a lane), the opener compares both partitions with the stored state (recreated.go).
//   - After each fetch, the lane reads again a source batch that it knows to be of the copied topic. If that is unchanged, the
//     topic was the same at the fetch too. Until then the chunk, the partition's part of the fetch response, is not copied.
//   - watchMirrors polls the mirrors' high watermarks.

// errRecreated says that a source topic without an id was deleted and created again, as its records show.
var errRecreated = errors.New("the source topic was recreated")

// nameState is what a lane needs for topics without ids.
type nameState struct {
	fetchesByName bool          // the source topic has no id in this opening
	known         *batch.Header // a batch of the copied topic; nil before the first one
	newest        batch.Header  // the last batch that was fetched
	confirmedTo   int64         // chunks that begin below this source offset are of the copied topic
	fetchFailed   bool          // a fetch has failed since the last check
	checking      bool

	recreatedAt uint64 // number of the opening whose source topic was found recreated; 0: none
	dstEnd      int64  // the mirror's high watermark when it was last listed
}

// srcByName and dstByName report whether a topic must be recognised by its records, for lack of an id now (ident) or in the
// stored opening. That includes the first opening after a cluster has gained ids. An entry is a lane that is being opened;
// without stored state (not found) there is nothing to compare.
func (e *entry) srcByName() bool {
	return e.found && (e.ident.Src.IsZero() || e.state.Opening.Identity.Src.IsZero())
}

func (e *entry) dstByName() bool {
	return e.found && (e.ident.Dst.IsZero() || e.state.Opening.Identity.Dst.IsZero())
}

// checkTopicsWithoutIDs stops the lanes whose topics have no ids and were recreated, and returns those that may be opened. A
// source topic that an operator has accepted as new is not compared. InRounds combines the lanes' requests.
func (op *opener) checkTopicsWithoutIDs(ctx context.Context, es []*entry) (ok []*entry) {
	var named []*entry
	for _, e := range es {
		was := e.state.Opening.Identity
		rebuilds := e.carriesOut(model.OrderRebuild) // a rebuild keeps nothing of either topic
		e.newSource = e.srcByName() && e.carriesOut(model.OrderAccept)
		if (e.srcByName() || e.dstByName()) && !was.Differs(e.ident) && !rebuilds {
			named = append(named, e)
		} else {
			ok = append(ok, e)
		}
	}
	same, terms := make([]bool, len(named)), []model.Term(nil)
	if len(named) > 0 {
		terms = op.view.Terms()
	}
	logread.InRounds(ctx, op.src, op.dst, op.atOnce, len(named), func(i int, src, dst logread.Cluster) {
		same[i] = op.sameMirror(ctx, named[i], dst, terms) && op.sameSource(ctx, named[i], src, dst)
	})
	for i, e := range named {
		if same[i] {
			ok = append(ok, e)
		}
	}
	return ok
}

// carriesOut reports whether the entry's next opening carries out an operator's command of that kind.
func (e *entry) carriesOut(kind model.OrderKind) bool {
	return e.intent != nil && e.intent.kind == kind && !e.intent.carriedOutBy(e.state.Opening)
}

// sameMirror and sameSource return false after they have stopped the lane, or queued it for a retry.
func (op *opener) sameMirror(ctx context.Context, e *entry, dst logread.Cluster, terms []model.Term) bool {
	if !e.dstByName() {
		return true
	}
	got := compareMirror(ctx, dst, e.part, logread.Bounds{Start: e.start, End: e.end}, terms, e.state)
	switch {
	case got.Err != nil:
		op.retryOrStop(e.lane, "check that the target topic was not recreated", got.Err)
	case got.Recreated != "":
		e.lane.stop(model.ReasonTargetLost, "the target topic was recreated: "+got.Recreated)
	default:
		return true
	}
	return false
}

func (op *opener) sameSource(ctx context.Context, e *entry, src, dst logread.Cluster) bool {
	if !e.srcByName() || e.newSource {
		return true
	}
	switch err := op.compareSource(ctx, e, e.state, src, dst); {
	case errors.Is(err, errRecreated), errors.Is(err, recovery.ErrMismatch):
		op.recoveryFailed(e, err)
	case err != nil:
		op.srcLeaders.Stale(e.srcPart(), -1) // look the leader up again
		op.retryOrStop(e.lane, "check that the source topic was not recreated", err)
	default:
		return true
	}
	return false
}

// sameSourceAfter repeats a comparison that found no record to compare, if crash recovery has found more copied records on the
// target (tail) than the stored progress (Cursor) counts.
func (op *opener) sameSourceAfter(ctx context.Context, e *entry, tail offsetsync.Tailed) error {
	if !e.srcByName() || e.matched != nil || tail.Cursor.Count == e.state.Cursor.Count {
		return nil
	}
	return op.compareSourceWith(ctx, e, tail)
}

// compareSourceWith is compareSource for the stored state and the records that recovery has found after it.
func (op *opener) compareSourceWith(ctx context.Context, e *entry, tail offsetsync.Tailed) error {
	whole, err := e.state.Extend(tail)
	if err != nil {
		return err
	}
	whole.Epochs = e.state.SentEpochs(tail.Cursor.Src)
	if len(whole.Epochs) == 0 {
		whole.Epochs = e.known(tail.Cursor).Epochs
	}
	return op.compareSource(ctx, e, whole, e.src, e.dst)
}

func (op *opener) compareSource(ctx context.Context, e *entry, st offsetsync.LaneState, src, dst logread.Cluster) error {
	c := Copy{Src: e.srcPart(), Dst: e.part, Map: st.Map, Epochs: logread.History(st.Cursor, st.Epochs), Rules: op.tuning().Rules}
	got := sourceComparer{c, src, dst, op.codecs}.compare(ctx)
	e.matched = got.matched
	if got.rewritten { // truncated, not recreated: accepting it as a new topic would copy the older records twice
		return fmt.Errorf("%w: %s", recovery.ErrMismatch, got.Recreated)
	}
	if got.Recreated != "" {
		return fmt.Errorf("%w: %s", errRecreated, got.Recreated)
	}
	return got.Err
}

func (e *entry) stopRecreated(err error) {
	e.lane.mu.Lock()
	defer e.lane.mu.Unlock()
	e.lane.names.recreatedAt = e.state.Opening.N
	e.lane.stopLocked(model.ReasonRecreated, err.Error())
}

// noteFetchedLocked notes the last batch of a chunk that was just accepted. If the opener found no batch to compare with, the
// first chunk is trusted.
func (s *nameState) noteFetchedLocked(last batch.Header) {
	s.newest = last
	if s.fetchesByName && s.known == nil {
		s.known = new(last)
		s.confirmedTo = last.Next()
	}
}

// confirmedLocked reports whether a chunk is known to be of the copied topic.
func (s *nameState) confirmedLocked(c *chunk) bool {
	return !s.fetchesByName || c.from < s.confirmedTo
}

// nameCheck is one check that a source topic was not recreated: if the batch known is unchanged, all batches up to newest
// belong to the copied topic. The result is ignored if the lane has dropped its buffers meanwhile, which changes lane.gen.
type nameCheck struct {
	lane          *lane
	gen           uint32
	opening       uint64
	known, newest batch.Header
	upTo          int64 // the chunks that it covers begin below this source offset
	deleted       bool  // the source's log starts after known, so there is nothing to compare
}

// startNameCheck starts a check, unless the lane needs none or has one in progress.
func (l *lane) startNameCheck() (nameCheck, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := &l.names
	unconfirmed := len(l.prepare.chunks) > 0 && !l.names.confirmedLocked(&l.prepare.chunks[len(l.prepare.chunks)-1])
	if !n.fetchesByName || n.known == nil || n.checking || !l.phase.open() || l.fetch.truncated || !unconfirmed && !n.fetchFailed {
		return nameCheck{}, false
	}
	n.checking = true
	n.fetchFailed = false
	c := nameCheck{lane: l, gen: l.gen, opening: l.opening.n, known: *n.known, newest: *n.known, upTo: n.confirmedTo, deleted: l.source.start > n.known.LastOffset()}
	if unconfirmed {
		c.newest = n.newest
		c.upTo = n.newest.Next()
	}
	return c, true
}

// runNameChecks checks lanes of one fetch response, and continues while they fetch more. Fetching does not wait for it.
func (fs *fetchers) runNameChecks(ctx context.Context, checks []nameCheck) {
	for len(checks) > 0 && ctx.Err() == nil {
		same, errs := make([]bool, len(checks)), make([]error, len(checks))
		logread.InRounds(ctx, fs.src, nil, fs.atOnce, len(checks), func(i int, src, _ logread.Cluster) {
			same[i], errs[i] = checks[i].unchanged(ctx, src)
		})
		var next []nameCheck
		for i, c := range checks {
			if errs[i] != nil {
				fs.retryNameCheck(c, errs[i])
			} else if again, ok := fs.finishNameCheck(c, same[i]); ok {
				next = append(next, again)
			}
		}
		checks = next
	}
}

func (fs *fetchers) retryNameCheck(c nameCheck, err error) {
	_, reason := kafka.Classify(err)
	c.lane.noteSourceFault(reason, "check that the source topic was not recreated: "+err.Error())
	fs.spawn(func(ctx context.Context) {
		fs.pause(ctx, pauseForFault)
		if c.lane.inGeneration(c.gen) {
			fs.runNameChecks(ctx, []nameCheck{c})
		}
	})
}

// unchanged reports whether the source still has the known batch, or has deleted it from the start of its log.
func (c nameCheck) unchanged(ctx context.Context, src logread.Cluster) (bool, error) {
	if c.deleted {
		return true, nil
	}
	p, off := c.lane.srcPart(), c.known.LastOffset()
	for h, err := range logread.Headers(ctx, src, p, off, off+1) {
		if !logread.Outside(err) {
			return h == c.known, err
		}
	}
	start := src.ListOffsets(ctx, []kafka.Part{p}, kafka.AtStart, false)[p]
	return start.Offset > off, start.Err
}

// finishNameCheck lets the confirmed chunks be copied, and starts the next check. A changed batch may also be the work of
// compaction or of an unclean election, so the lane is reopened, which compares records.
func (fs *fetchers) finishNameCheck(c nameCheck, same bool) (nameCheck, bool) {
	l := c.lane
	l.mu.Lock()
	current := l.gen == c.gen
	if current && same {
		l.names.known = &c.newest
		l.names.confirmedTo = c.upTo
		l.names.checking = false
		fs.preparers.queue.push(l)
	}
	l.mu.Unlock()
	if current && !same {
		l.reopenTruncated(c.opening)
	}
	return l.startNameCheck()
}

// mirrorsEvery is how often the high watermarks of mirrors without ids are listed.
const mirrorsEvery = 2 * time.Second

// watchMirrors queues a check for each open lane whose mirror has no id and an unexpected high watermark. Idle lanes need
// this: they get no produce response that would show that the mirror was recreated.
func (mc *mirrorChecks) watchMirrors(ctx context.Context) {
	if !mc.byName.Load() {
		return
	}
	lanes, cursors := make(map[kafka.Part]*lane), make(map[kafka.Part]int64)
	var parts []kafka.Part
	for _, l := range mc.all() {
		if p := l.dstPart(); p.ID.IsZero() && l.currentPhase().open() {
			parts, lanes[p], cursors[p] = append(parts, p), l, l.expectedTail().cursor.Dst
		}
	}
	if len(parts) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	for p, end := range mc.dst.ListOffsets(ctx, parts, kafka.AtEnd, false) {
		if end.Err == nil && lanes[p].mirrorEndUnexpected(cursors[p], end.Offset) {
			mc.checkQ.push(lanes[p])
		}
	}
}

// mirrorEndUnexpected records the mirror's high watermark, end. It reports whether that is below cursor, the lane's next
// target offset before the listing, or has moved above it although the lane wrote nothing.
func (l *lane) mirrorEndUnexpected(cursor, end int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	moved := end != l.names.dstEnd
	l.names.dstEnd = end
	return end < cursor || moved && end > cursor && l.landing.cursor.Dst == cursor && len(l.send.inflight) == 0
}
