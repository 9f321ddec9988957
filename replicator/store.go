package replicator

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"lockstep/internal/base/failpoint"
	"lockstep/internal/base/grace"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/offsetsync"
)

// planLanes is how many lanes' jumps go into one write of the state topic.
const planLanes = 512

// recorder writes lanes' progress to the state topic: plans before their batches are sent, and cursors afterwards.
type recorder struct {
	*link
	mirrors *mirrorChecks

	planQs   [statelog.Partitions]*queue
	flushNow chan struct{}
	flushing chan struct{} // held while cursors are being stored
	unstored grace.Failure // tracks how long storing cursors has failed; guarded by flushing
}

func newRecorder(lk *link, mirrors *mirrorChecks) *recorder {
	rc := &recorder{link: lk, mirrors: mirrors, flushNow: make(chan struct{}, 1), flushing: make(chan struct{}, 1)}
	for p := range rc.planQs {
		rc.planQs[p] = newQueue()
	}
	return rc
}

// planQ is where a lane waits for its jumps to be made durable.
func (rc *recorder) planQ(l *lane) *queue {
	return rc.planQs[statelog.PartitionOf(l.id.Topic, l.id.Partition)]
}

// runPlanner makes jumps and leader epochs durable before the batches after them are sent. One write carries those of many lanes,
// and more collect while it is in flight. Each partition of the state topic has its own planner, so that a hung broker delays no
// lane whose plan is stored on another.
func (rc *recorder) runPlanner(ctx context.Context, q *queue) {
	for waiting := range q.groups(ctx) {
		for lanes := range slices.Chunk(waiting, planLanes) {
			rc.plan(ctx, lanes)
		}
	}
}

// planWrite is one lane's share of a plan write.
type planWrite struct {
	gen     uint32
	opening uint64
	jumps   []model.Jump
	epochs  []model.EpochStart // see offsetsync.PlanAdd
	epochsN int                // planState.epochsDurable after the write
}

func (p planWrite) empty() bool { return len(p.jumps)+len(p.epochs) == 0 }

// plan stores the lanes' pending jumps and leader epochs in one write, and then lets the batches that waited for it be sent.
func (rc *recorder) plan(ctx context.Context, lanes []*lane) {
	adds := make(map[model.Lane]offsetsync.PlanAdd, len(lanes))
	shares := make(map[*lane]planWrite, len(lanes))
	for _, l := range lanes {
		if p := l.takePlan(); !p.empty() {
			shares[l] = p
			adds[l.id] = offsetsync.PlanAdd{Opening: p.opening, Jumps: p.jumps, Epochs: p.epochs}
		}
	}
	if len(adds) == 0 {
		return
	}
	failpoint.Pass("before_plan")
	ok := rc.untilDone(ctx, "write plan", model.ReasonStateTopic, slices.Collect(maps.Keys(shares)), func(ctx context.Context) error {
		err := rc.store.Plan(ctx, adds)
		if wrong, ok := errors.AsType[*offsetsync.LaneError](err); ok {
			// Nothing of this write is durable, and this lane's share never will be.
			rc.stopContradicted(wrong)
			delete(adds, wrong.Lane)
		}
		return err
	})
	failpoint.Pass("after_plan")
	if !ok {
		return
	}
	for l, p := range shares {
		l.planStored(p)
	}
}

// untilDone repeats a write to the state topic until it succeeds, and records each error as a fault of the lanes that wait for it.
func (rc *recorder) untilDone(ctx context.Context, what string, r model.Reason, lanes []*lane, f func(context.Context) error) bool {
	b := newBackoff()
	for {
		err := f(ctx)
		if err == nil {
			return true
		}
		if ctx.Err() != nil {
			return false
		}
		for _, l := range lanes {
			l.noteFault(r, what+": "+err.Error())
		}
		rc.pause(ctx, b.Next())
	}
}

// stopContradicted stops a lane whose plan or landing does not fit what was stored before.
func (rc *recorder) stopContradicted(wrong *offsetsync.LaneError) {
	if l := rc.lane(wrong.Lane); l != nil {
		l.stop(model.ReasonInternal, wrong.Error())
	}
}

// takePlan returns the lane's pending jumps and new leader epochs for writing.
func (l *lane) takePlan() planWrite {
	l.mu.Lock()
	defer l.mu.Unlock()
	epochs := l.prepare.at.epochs
	p := planWrite{gen: l.gen, opening: l.opening.n, jumps: l.plan.pending, epochsN: len(epochs)}
	if len(epochs) > l.plan.epochsTaken && l.phase.open() {
		// A recovery may end anywhere from the cursor on, so only older epochs may be left out.
		ahead := slices.DeleteFunc(slices.Clone(epochs), func(e model.EpochStart) bool { return e.Src < l.landing.cursor.Src })
		p.epochs = append(l.prepare.epochsBelowLocked(l.landing.cursor), ahead...)
	}
	l.plan.pending = nil
	l.plan.epochsTaken = len(epochs)
	if !p.empty() {
		l.plan.writes++
	}
	return p
}

// planStored releases the batches that waited for a write.
func (l *lane) planStored(p planWrite) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.plan.writes--
	if p.gen == l.gen {
		l.plan.storedLocked(p)
	}
	l.endStateFaultLocked()
	l.m.senders.wake(l)
	l.proceedLocked()
}

// waitsForPlanLocked reports whether the next batch waits for a write to the state topic.
func (l *lane) waitsForPlanLocked() bool {
	return len(l.send.queue) > 0 && !l.plan.coversLocked(l.send.queue[0], l.prepare.at.epochs)
}

// flushEvery is how often changed cursors are stored. A stored cursor is only a lower bound that saves reading.
const flushEvery = time.Second

// runFlusher stores the cursors of lanes that moved.
func (rc *recorder) runFlusher(ctx context.Context) {
	tick := time.NewTicker(flushEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-rc.flushNow:
		case <-ctx.Done():
			return
		}
		rc.flush(ctx, false)
	}
}

func (rc *recorder) flushSoon() {
	select {
	case rc.flushNow <- struct{}{}:
	default:
	}
}

// flush stores changed cursors. With clean it marks drained lanes as cleanly ended.
func (rc *recorder) flush(ctx context.Context, clean bool) { rc.save(ctx, rc.all(), clean) }

// save is flush for some lanes.
func (rc *recorder) save(ctx context.Context, of []*lane, clean bool) {
	if clean { // the lanes may leave this process
		defer rc.mirrors.storeForeign(ctx, of)
	}
	select {
	case rc.flushing <- struct{}{}: // one at a time, or landings would be stored twice
		defer func() { <-rc.flushing }()
	case <-ctx.Done():
		return
	}
	var ps []offsetsync.Progress
	for _, l := range of {
		if p, ok := l.progress(clean); ok {
			ps = append(ps, p)
		}
	}
	if len(ps) == 0 {
		return
	}
	rc.mirrors.storeForeign(ctx, of) // a recovery does not read the mirror below a stored cursor
	failpoint.Pass("before_state")
	ps, err := rc.saveGood(ctx, ps)
	if ctx.Err() == nil {
		rc.noteSave(err)
	}
	if err != nil {
		return
	}
	failpoint.Pass("after_state")
	for _, p := range ps {
		if l := rc.lane(p.Lane); l != nil {
			l.progressStored(p)
		}
	}
	rc.metrics.lastSave.WithLabelValues(rc.opt.Link).Set(float64(rc.now().Unix()))
}

// noteSave logs when storing has failed for the grace period, and when it works again. The caller holds flushing.
func (rc *recorder) noteSave(err error) {
	switch report, recovered := rc.unstored.Observe(rc.now(), err); {
	case report:
		rc.log.Warn("cursors cannot be stored at present; retrying until they are", "error", err)
	case recovered:
		rc.log.Info("cursors are stored again")
	}
}

// saveGood stores progress and returns what is durable. A lane that was reopened meanwhile, or whose landing contradicts the
// stored one, does not keep the others from being stored.
func (rc *recorder) saveGood(ctx context.Context, ps []offsetsync.Progress) ([]offsetsync.Progress, error) {
	for {
		err := rc.store.Save(ctx, ps)
		wrong, ok := errors.AsType[*offsetsync.LaneError](err)
		if !ok {
			return ps, err
		}
		if !errors.Is(wrong, offsetsync.ErrNotOpen) {
			rc.stopContradicted(wrong)
		}
		rest := slices.DeleteFunc(slices.Clone(ps), func(p offsetsync.Progress) bool { return p.Lane == wrong.Lane })
		if len(rest) == len(ps) {
			return nil, err
		}
		ps = rest
	}
}

// progress returns what must be stored of the lane, and false if there is nothing.
func (l *lane) progress(clean bool) (offsetsync.Progress, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.opening.n == 0 || !l.phase.open() && !l.landing.exact {
		return offsetsync.Progress{}, false
	}
	clean = l.landing.exact || clean && l.drainedLocked()
	// A stored clean end must not be overwritten by a periodic save of the same cursor.
	caughtUp := l.source.caughtUp.asOf(l.landing.cursor.Src)
	if l.landing.cursor == l.landing.saved && len(l.landing.unsaved) == 0 && (l.landing.savedClean || !clean && !l.source.caughtUp.due(caughtUp)) {
		return offsetsync.Progress{}, false
	}
	return offsetsync.Progress{Lane: l.id, Opening: l.opening.n, Cursor: l.landing.cursor, Clean: clean,
		Landings: append([]model.Landing(nil), l.landing.unsaved...), Epochs: l.prepare.epochsBelowLocked(l.landing.cursor), CaughtUp: caughtUp}, true
}

// progressStored records that progress is durable.
func (l *lane) progressStored(p offsetsync.Progress) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.opening.n != p.Opening {
		return
	}
	l.landing.storedLocked(p)
	l.source.caughtUp.stored = p.CaughtUp
}

// Flush stores every cursor that moved, now.
func (m *Manager) Flush(ctx context.Context) { m.recorder.flush(ctx, false) }

// trimEvery is how often state about records that the target has deleted is removed.
const trimEvery = time.Minute

// trim lists the log start offsets of all target partitions, in one request per broker, and trims the state of lanes whose log
// start offset moved.
func (rc *recorder) trim(ctx context.Context) {
	lanes, parts := byPart(rc.all(), (*lane).dstPart, func(l *lane) bool { return l.currentPhase().open() })
	reqCtx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	for p, start := range rc.dst.ListOffsets(reqCtx, parts, kafka.AtStart, false) {
		l := lanes[p]
		if start.Err != nil || !l.needsTrim(start.Offset) {
			continue
		}
		n, err := rc.store.Trim(ctx, l.id, start.Offset)
		if err != nil {
			rc.log.Debug("trim state", "lane", l.id.String(), "error", err)
			continue
		}
		l.target.noteTrimmed(start.Offset)
		rc.log.Debug("trimmed state", "lane", l.id.String(), "dst_start", start.Offset, "removed", n)
	}
}

// needsTrim reports whether the target's log start offset has moved since the lane's state was last trimmed.
func (l *lane) needsTrim(start int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.phase.open() && start > l.target.start
}
