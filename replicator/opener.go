package replicator

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"lockstep/internal/base/failpoint"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
	"lockstep/replicator/internal/logread"
	"lockstep/replicator/internal/recovery"
	"lockstep/replicator/term"
)

const (
	// openGroup is how many lanes of one target broker are opened together, sharing each request.
	openGroup = lanesPerRound
	// requestTimeout bounds one request to the brokers.
	requestTimeout = 15 * time.Second
)

// opener finds where lanes resume, stores that and starts them. It also repairs lanes whose last batches have an unknown outcome.
type opener struct {
	*link
	source  *sourceGuard
	matcher *matcher
	padder  *padder
	mirrors *mirrorChecks
	slicer  *slicer
	drainer *drainer

	openQ, repairQ *queue
}

// queueLocked queues a lane for a repair or an opening. The first retry of a batch is immediate, as after a change of leader,
// unless the target throttles the lane: each retry counts against the quota. Further ones back off.
func (op *opener) queueLocked(l *lane, q *queue) {
	throttled := l.send.failures > 0 && l.fault.cause.reason == model.ReasonThrottled
	if l.send.failures <= 1 && !throttled || l.control.intent != nil {
		q.push(l)
		return
	}
	op.after(newBackoff().Delay(l.send.failures), func() { q.push(l) })
}

// retryLater queues a lane again for opening or repair, after a backoff.
func (op *opener) retryLater(l *lane, r model.Reason, detail string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.mayOpenLocked() && l.phase != phaseRepairing { // a drain waits for a repair
		return
	}
	l.fault.attempts++
	l.noteFaultLocked(r, detail, op.now())
	backoff := newBackoff()
	if l.fault.cause.reason == model.ReasonUnsealed {
		backoff.Max = maxSealBackoff
	}
	q := op.openQ
	if l.phase == phaseRepairing {
		q = op.repairQ
	}
	op.dstLeaders.Stale(l.dstPart(), -1)
	op.after(backoff.Delay(l.fault.attempts), func() { q.push(l) })
}

// retryOrStop stops the lane for a permanent error, and otherwise calls retryLater. what names the step that failed.
func (op *opener) retryOrStop(l *lane, what string, err error) {
	action, reason := kafka.Classify(err)
	if errors.Is(err, recovery.ErrRegistry) {
		action, reason = kafka.Retry, model.ReasonRegistry
	}
	if action == kafka.Stop {
		l.stop(reason, what+": "+err.Error())
		return
	}
	op.retryLater(l, reason, what+": "+err.Error())
}

// entry collects what the stages of open find out about one lane, and the opening that they build for it.
type entry struct {
	lane         *lane
	src, dst     logread.Cluster // set during readTails: they combine the lane's requests with those of others
	ident        model.Identity
	part         kafka.Part // the target partition
	termAbove    uint64     // the opening needs a term above this one; 0: any
	newTopic     bool
	fenced       bool  // the link may have a newer owner
	start, end   int64 // the target's log start offset and high watermark
	state        offsetsync.LaneState
	found        bool               // the state topic knows the lane
	next         offsetsync.Opening // the opening that is being built; its N is 0 until a stage sets it
	intent       *intent            // an operator's command, or nil
	repositioned bool               // the lane resumes where the command says, not at its recovered cursor
	from         int64              // the source offset that was listed for the command (see intent.offsetQuery), or chosen before the padding
	term         model.Term         // the new term, once the older one has ended
	sealed       term.Outcome       // the outcome of sealing the older term
	marker       int64              // offset of the seal's marker; -1: none
	dstEpoch     int32              // of the target leader that reported the high watermark, or wrote the marker
	truncation   *recovery.Truncation
	matched      *batch.Header // of a source without ids: a batch whose record the mirror has
	rules        laneRules
	newSource    bool // an operator accepted a recreated source topic without an id

	// For links that preserve offsets.
	lastPadding  offsetsync.Opening  // the lane's newest opening if that is for padding, of whichever mirror
	padding      *offsetsync.Opening // lastPadding, if the mirror holds nothing else. It is complete, unless sealsPadding is set.
	sealsPadding bool
	hole         model.ShiftCause // see shiftState.hole
	fallback     model.ShiftCause // see shiftState.fallback
	unusedSeal   *unusedSeal
	foreign      bool // the recovery found another producer's records
}

// stage is one step of opening a group of lanes. It returns the entries that continue, and has stopped or queued the other lanes.
type stage func(context.Context, []*entry) []*entry

func runStages(ctx context.Context, es []*entry, stages ...stage) []*entry {
	for _, s := range stages {
		if len(es) == 0 {
			break
		}
		es = s(ctx, es)
	}
	return es
}

// open opens a group of lanes of one target broker.
func (op *opener) open(ctx context.Context, lanes []*lane) {
	if !op.suspension.await(ctx) {
		return
	}
	entries := op.entries(lanes)
	defer leaveOpener(entries)
	by := op.byStep(runStages(ctx, entries,
		op.checkOwner,
		op.storeSliceTimes,
		op.shrinkLimits,
		op.withRules,
		op.listTargetOffsets,
		op.dropReassigned,
		op.checkTopicsWithoutIDs,
		op.checkSourceRestored,
		op.listIntentOffsets,
		op.emptyTargets,
		op.resumePadding,
	))
	runStages(ctx, by[stepStop], op.stopOrMatch)
	// Lanes that need no seal do not wait for those that do.
	ready := append(runStages(ctx, by[stepFresh], op.firstOpenings), runStages(ctx, by[stepClean], op.continueTerms)...)
	runStages(ctx, ready, op.planPadding, op.storeOpenings, op.awaitPadding, op.emptyTargets, op.begin)
	unsealed := append(runStages(ctx, by[stepContinue], op.continueDense), by[stepRecover]...)
	runStages(ctx, unsealed, op.confirmSealsNeeded, op.endTerms, op.readTails, op.planPadding, op.matchSeals,
		op.storeOpenings, op.awaitPadding, op.emptyTargets, op.begin)
}

// readState reads the state topic to its end, and checks the link's owner.
func (op *opener) readState(ctx context.Context, es []*entry) []*entry {
	if err := op.confirmOwnership(ctx); err != nil {
		return op.retryOrStopAll(es, "read the state topic", err)
	}
	return es
}

func (op *opener) storeSliceTimes(ctx context.Context, es []*entry) []*entry {
	if err := op.slicer.storeNow(ctx); err != nil {
		return op.retryOrStopAll(es, "write the state topic", err)
	}
	return es
}

// byStep groups entries by how they are opened, and stops the lanes that cannot be. Under stepStop remain those without state,
// whose target may hold another program's copy.
func (op *opener) byStep(es []*entry) map[step][]*entry {
	by := make(map[step][]*entry)
	for _, e := range es {
		s, reason, detail := decide(e, op.opt.Owner)
		if s == stepRecover && op.mayContinue(e) {
			s = stepContinue
		}
		switch s {
		case stepFresh:
			if e.padding == nil && op.mustCheckEmpty(e) {
				s = stepStop
			}
		case stepClean:
		case stepContinue:
			e.lane.opening.setUnsealed(false)
		case stepRecover, stepReposition:
			e.lane.opening.setUnsealed(true)
			e.repositioned = s == stepReposition
			s = stepRecover
		case stepStop:
			if e.found {
				e.lane.stop(reason, detail)
				continue
			}
		}
		by[s] = append(by[s], e)
	}
	return by
}

// stopOrMatch handles lanes without state whose target is not empty: it stops them, or starts an automatic match. A lane that
// another worker has opened meanwhile is retried. It also starts the check of an empty target that another program may be
// about to write.
func (op *opener) stopOrMatch(ctx context.Context, es []*entry) []*entry {
	if err := op.view.Barrier(ctx); err != nil {
		return op.retryOrStopAll(es, "read the state topic", err)
	}
	var jobs []*matchJob
	for _, e := range es {
		if _, found := op.view.Lane(e.lane.id); found || op.paddedMeanwhile(e) {
			op.retryLater(e.lane, model.ReasonSuperseded, "another start of the lane was stored first")
			continue
		}
		// The empty target was written meanwhile, or the lane is retried. No match starts while the lane has an intent.
		if e.intent.startsEmpty() || op.opt.Adopting.Automatic && e.carriesOut(model.OrderRetry) {
			e.lane.control.finishIntent(e.intent, nil)
		}
		if empty := e.start == e.end; !empty && !op.opt.Adopting.Automatic {
			_, reason, detail := decide(e, op.opt.Owner)
			e.lane.stop(reason, detail)
		} else if j := op.matcher.automaticJob(e.lane, empty); j != nil {
			jobs = append(jobs, j)
		}
	}
	op.matcher.start(jobs)
	return nil
}

// entries returns the lanes that still need to be opened.
func (op *opener) entries(lanes []*lane) (es []*entry) {
	claim, _ := op.view.Claim()
	above := claim.AcceptedTerm // terms up to this one may have copied from a source that was since replaced
	for _, l := range lanes {
		l.mu.Lock()
		if l.mayOpenLocked() {
			es = append(es, &entry{lane: l, ident: l.ident, part: l.dstPart(), termAbove: max(l.opening.termAbove, above), newTopic: l.newTopic,
				intent: l.control.intent, fenced: l.opening.checkOwner, hole: l.shift.hole, fallback: l.shift.fallback,
				unusedSeal: l.shift.unusedSeal, marker: -1})
			l.opening.groups++
		}
		l.mu.Unlock()
	}
	return es
}

// listTargetOffsets reads each lane's stored state, and its target's log start offset and high watermark. A lane whose leader
// does not respond is retried: the leader of a new topic rejects batches until it serves ListOffsets.
func (op *opener) listTargetOffsets(ctx context.Context, es []*entry) []*entry {
	if slices.ContainsFunc(es, func(e *entry) bool { return op.storedUnread(e.lane) }) {
		if err := op.view.Barrier(ctx); err != nil {
			return op.retryOrStopAll(es, "read the state topic", err)
		}
	}
	parts := make([]kafka.Part, len(es))
	for i, e := range es {
		parts[i] = e.part
		// The state is read first. Otherwise records that another worker appends and stores meanwhile would seem lost.
		e.state, e.found = op.view.Lane(e.lane.id)
		if !e.found {
			e.lastPadding, _ = op.view.Padding(e.lane.id)
		}
		if leader, ok := op.dstLeaders.Lookup(e.part); ok {
			e.dstEpoch = leader.Epoch
		}
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	ends := op.dst.ListOffsets(ctx, parts, kafka.AtEnd, false)
	starts := op.dst.ListOffsets(ctx, parts, kafka.AtStart, false)
	var ok []*entry
	for _, e := range es {
		end, start := ends[e.part], starts[e.part]
		if end.Err != nil || start.Err != nil {
			op.retryOrStop(e.lane, "query the target leader for the end offset", cmp.Or(end.Err, start.Err))
			continue
		}
		e.start, e.end = start.Offset, end.Offset
		ok = append(ok, e)
	}
	return ok
}

// storedUnread reports whether the lane's last stored progress has not been read back from the state topic yet. A lane that is
// restarted right after it drained would then seem to have no clean end. The same may hold for the progress of another worker
// that has just released the lane.
func (op *opener) storedUnread(l *lane) bool {
	st, found := op.view.Lane(l.id)
	if op.opt.Shared && found && !st.Clean {
		return true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return found && l.opening.n == st.Opening.N && (l.landing.saved != st.Cursor || l.landing.savedClean != st.Clean)
}

// continueTerms gives lanes that ended cleanly their next opening in the same term.
func (op *opener) continueTerms(ctx context.Context, es []*entry) []*entry {
	return slices.DeleteFunc(es, func(e *entry) bool {
		prev, at := e.state.Opening, e.state.Cursor
		e.next = offsetsync.Opening{Lane: e.lane.id, N: prev.N + 1, Prev: prev.Nonce, Term: prev.Term, Identity: e.ident,
			Origin: at, Epochs: e.state.Epochs, Closed: &offsetsync.Closed{Cursor: at}}
		return !op.applyCleanSkip(ctx, e)
	})
}

// firstOpenings sets the openings of lanes that were never copied.
func (op *opener) firstOpenings(ctx context.Context, es []*entry) []*entry {
	above := uint64(0)
	for _, e := range es {
		if e.lastPadding.PadTo > 0 && (e.padding == nil || e.padding.Term.N <= e.termAbove) { // see followPadding
			above = max(above, e.lastPadding.Term.N)
		}
	}
	t, err := op.terms.forOpening(ctx, above)
	if err != nil {
		return op.retryOrStopAll(es, "start a term", err)
	}
	parts, ats := make([]kafka.Part, len(es)), make([]int64, len(es))
	for i, e := range es {
		parts[i] = e.srcPart()
		ats[i] = op.slicer.startOffset(e.lane.id.Topic, e.newTopic && !e.intent.refreshes())
		if e.paddedForSource() && (ats[i] != kafka.AtStart || op.mustCheckEmpty(e)) { // the source may have deleted the chosen start meanwhile
			e.from = e.padding.Origin.Src
			ats[i] = kafka.AtStart
		}
	}
	froms := op.slicer.listOffsets(ctx, parts, ats)
	var ready []*entry
	for _, e := range es {
		from := froms[e.srcPart()]
		if from.Err != nil {
			op.retryOrStop(e.lane, "query the source leader for the offset to start at", from.Err)
			continue
		}
		e.next = op.view.First(offsetsync.Opening{Lane: e.lane.id, Term: t, Identity: e.ident,
			Origin: model.Cursor{Src: from.Offset, Dst: e.end, Count: firstCount(), SrcEpoch: -1}})
		if op.paddedMeanwhile(e) {
			op.retryLater(e.lane, model.ReasonSuperseded, errOpenedFirst.Error())
			continue
		}
		op.followPadding(e)
		op.adoptEmpty(e)
		ready = append(ready, e)
	}
	return ready
}

// retryOrStopAll is retryOrStop for a stage that fails as a whole. It returns no entries.
func (op *opener) retryOrStopAll(es []*entry, what string, err error) []*entry {
	for _, e := range es {
		op.retryOrStop(e.lane, what, err)
	}
	return nil
}

// storeOpenings makes openings durable. One is void if another was stored first, and its lane reads the state again.
func (op *opener) storeOpenings(ctx context.Context, es []*entry) (begun []*entry) {
	op.noteShifts(ctx, es)
	// The state topic was read after the lanes' term was taken. So a failover of the topic that took an older term shows as a
	// final pause by now, and one that takes a newer term fences the lanes' term.
	pauses := op.pauses()
	es = slices.DeleteFunc(es, func(e *entry) bool {
		keepsSeal := op.opt.PreserveOffsets && e.marker >= 0 && !e.lane.currentPhase().stopped() // a second one would take another offset
		return e.lane.drainingOrStopped() && !keepsSeal || !op.intentApplies(e) || pauses.Final(e.lane.id.Topic)
	})
	if len(es) == 0 {
		return nil
	}
	openings := make([]offsetsync.Opening, len(es))
	for i, e := range es {
		e.next.Assigned = e.lane.control.assignment()
		e.next.Prior = e.prior()
		e.next.HeldFrom = op.heldFrom(e.next)
		e.next.Rules = e.rules.topic.Fingerprint()
		e.next.EpochsFirst = !e.next.Continued // an earlier writer stores its epochs under its own opening
		if strings.HasPrefix(e.state.Opening.Term.Owner, offsetsync.FailbackOwner) {
			e.next.TurnedStart = new(e.start)
		}
		openings[i] = e.next
	}
	failpoint.Pass("before_open")
	won, err := op.store.Open(ctx, openings)
	failpoint.Pass("after_open")
	if err != nil {
		return op.retryOrStopAll(es, "store lane starts", err)
	}
	for i, e := range es {
		if !won[i] {
			op.retryLater(e.lane, model.ReasonSuperseded, "another start of the lane was stored first")
			continue
		}
		begun = append(begun, e)
	}
	return begun
}

// prior returns, for the next opening, the producers whose records the target has already. A rebuilt or recreated target has none.
func (e *entry) prior() *offsetsync.Prior {
	if !e.found || e.next.Anew || !recovery.SameTarget(e.state.Opening.Identity, e.ident) || e.otherSource() {
		return nil
	}
	return e.state.Opening.Prior
}

// begin lets lanes copy in their stored openings.
func (op *opener) begin(_ context.Context, es []*entry) []*entry {
	for _, e := range es {
		op.beginChecks(e)
		op.reportTruncation(e)
		op.beginRules(e)
		e.lane.begin(e.next)
		op.drainer.reviewRules([]*lane{e.lane}, nil) // the rules may have changed since they were chosen
		if e.repositioned && e.intent != nil && e.intent.adoption != nil {
			op.logAdopted(e.lane.id, e.intent.adoption.Match)
			if adopted := op.opt.Adopting.Adopted; adopted != nil {
				adopted()
			}
		}
		e.lane.control.finishIntent(e.intent, nil)
		op.mirrors.watchLeaders([]*lane{e.lane})
	}
	return es
}

// beginChecks gives a lane the values that later checks of its source and its mirror compare with.
func (op *opener) beginChecks(e *entry) {
	if e.ident.Dst.IsZero() {
		op.mirrors.byName.Store(true)
	}
	l := e.lane
	st, _ := op.view.Lane(l.id)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.source.caughtUp.restore(st)
	l.opening.marker = e.marker
	l.opening.dstEpoch = e.dstEpoch
	l.names = nameState{fetchesByName: e.ident.Src.IsZero(), known: e.matched}
	l.target.foreign.beginLocked(e.next)
}

// lanesPerRound is how many lanes share requests. Each of them takes a goroutine while it does.
const lanesPerRound = 2000
