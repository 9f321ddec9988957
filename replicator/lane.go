package replicator

import (
	"sync"
	"sync/atomic"
	"time"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
	"lockstep/replicator/internal/flow"
	"lockstep/replicator/internal/logread"
)

// maxInFlight is how many of a producer's last batches a broker remembers in order to detect duplicates.
const maxInFlight = 5

// prepareCursor is how far a lane's batches are prepared. It is ahead of the lane's cursor, which only acknowledgements move.
type prepareCursor struct {
	src      int64 // next source offset to prepare
	planSrc  int64 // source offset that the plan expects for the next record
	count    int64 // number of the next record
	srcEpoch int32
	jumps    int                // jumps handed out in this opening
	epochs   []model.EpochStart // the source's leader epochs up to src; never changed in place
}

// lane is the replication of one partition in this process. It has no goroutine and does no I/O: the manager's workers call it.
//
// Its state is divided into parts, which share one lock. A method that needs one part belongs to that part's type, and those
// of lane join parts. Everywhere, a method whose name ends in Locked needs the lock held.
type lane struct {
	m           *Manager
	id          model.Lane
	topics      atomic.Pointer[model.Identity] // ident, for readers that do not hold mu
	slot        atomic.Int32                   // the route.slot of its connection to the target leader; all lanes start on 0
	lastRequest atomic.Uint64                  // the number of the last produce request that took one of its batches
	restamps    atomic.Bool                    // see checkAppendTime

	mu       sync.Mutex // guards everything below, in all parts; never held across I/O
	ident    model.Identity
	limits   batch.Limits
	newTopic bool   // see Assignment.Born
	gen      uint32 // incremented when buffered batches are dropped; chunks of an older generation are discarded

	lifecycle
	fault   faultState
	control controlState
	opening openingState
	fetch   fetchState
	source  sourceState
	prepare prepareState
	load    loadState
	send    sendState
	plan    planState
	landing landingState
	target  targetState
	names   nameState
	recheck recheckState
	rules   *ruleState
	stopAt  *stopState // nil without stop_at
}

// faultState is an error that the lane retries.
type faultState struct {
	since      time.Time // zero while there is no error
	cause      refusal
	attempts   int  // failed attempts to open or repair the lane
	atSource   bool // the error is on the source, so a successful fetch ends it
	noData     bool // the lane is behind, and fetches return nothing
	hangingTxn bool // the lane shows that an open transaction holds the last stable offset
}

// controlState is what operators and the assignment of lanes require of the lane.
type controlState struct {
	offered       model.Identity // the topics of the last offer; lane.ident has those in use
	assigned      uint64         // see Assignment.Epoch
	supersededBy  uint64         // a later assignment under which another worker opened the lane; 0: none is known
	intent        *intent        // an operator's command for the next opening
	match         *matchJob      // the newest match of its target's records; nil once the lane has started
	wasOffered    bool           // false for a lane that exists only to be shown in the status
	tracksLeaders bool           // the leaders of its partitions are being tracked
}

// openingState is the lane's current opening (one start of the lane), and the conditions for the next one.
type openingState struct {
	n        uint64 // the opening's number; 0: the lane has none
	term     model.Term
	local    bool    // this process stored the opening, and so may store its progress
	marker   int64   // offset of the marker that started the term; -1: none
	dstEpoch int32   // the target's leader epoch up to which its log has been verified
	prior    []int64 // producer ids whose batches the target has already

	groups       int    // how many calls of opener.open are working on the lane
	termAbove    uint64 // the next opening needs a term above this one; 0: any
	rejectedSize int32  // a batch of this size was rejected, so read the topic's limits first; 0: none was
	checkOwner   bool   // a batch was fenced, so check for a stop or a newer owner first
	unsealed     bool   // an older term must be sealed before anything is written
	sealKnown    bool   // unsealed has been looked up in the state topic
}

// fetchState is what the lane fetches next, and from which broker.
type fetchState struct {
	via            *fetcher
	replica        replicaState
	next           int64 // source offset to fetch
	epoch          int32 // leader epoch of the batch before next
	maxBytes       int32
	idleAt         int64     // the offset at which a whole poll returned nothing; -1: none
	checkingOffset bool      // next was reported as out of range or diverged, and that is being checked
	truncated      bool      // the source's log was truncated: nothing more of the old branch is sent
	errors         int       // fetch errors in a row
	corrupt        int       // how many of them were CORRUPT_MESSAGE
	respondedAt    time.Time // when a fetch response last included the lane
	behindSince    time.Time // since when the lane is known to be behind without such a response
	pauseUntil     time.Time // the lane is omitted from fetches until then
	pauseShort     bool      // that pause is so short that the fetcher should not start a long poll
}

// sourceState is what is known of the source partition.
type sourceState struct {
	start, stable, end int64     // log start offset, last stable offset and high watermark; -1: unknown
	updatedAt          time.Time // when those were last reported
	stableAt           time.Time // when the last stable offset last moved or equalled the high watermark
	points             lagPoints
	caughtUp           catchUp
	transactional      bool // see model.LaneStatus.Transactional
}

// prepareState holds the chunks that are fetched, until a preparer turns them into batches with sequence numbers.
type prepareState struct {
	chunks   []chunk
	running  bool // a worker has the oldest chunk
	at       prepareCursor
	refusal  *refusal // the record after the prepared ones cannot be sent
	singlyTo int64    // records below this source offset are sent one per batch, to find the one that the target rejects
}

// sendState holds numbered batches until the target has acknowledged them.
type sendState struct {
	via          *sender
	queue        []*outgoing // not sent yet
	merges       []*outgoing // merges in queue that no worker has taken yet
	inflight     []*outgoing
	failed       []*outgoing // the first batch that failed and those after it, in the order of sending
	mergeCap     int32       // limits merged batches since the target rejected one as too large; 0: it never did
	acknowledged bool        // a batch was acknowledged since the lane was opened or repaired
	inDoubtTo    int64       // records below this count have an unknown outcome, and may still be written
	lastTS       int64       // largest timestamp of the last acknowledged batch
	sentAt       time.Time

	failures              int   // rounds of sending that failed since a batch was acknowledged
	sequenceErrors        int   // in a row
	corrupt, serverErrors int   // checksum errors and UNKNOWN_SERVER_ERRORs in a row at corruptAt
	corruptAt             int64 // a source offset
}

// planState tracks what must be durable before the batches after it are sent: jumps of source offsets, and new leader epochs.
type planState struct {
	pending []model.Jump
	durable int // how many jumps of this opening are stored
	writes  int // writes to the state topic in flight

	epochsTaken, epochsDurable int // how many of prepareState.at.epochs a write has taken, and has stored

	awaitedSince time.Time // when the next batch was first seen to wait for a write; zero if it does not
}

// landingState is what the target has acknowledged, and how much of that is stored in the state topic.
type landingState struct {
	cursor     model.Cursor
	exact      bool // the lane has stopped, and no batch can be written after the cursor
	unsaved    []model.Landing
	saved      model.Cursor
	savedClean bool // saved is marked as a clean end
	copied     struct{ records, bytes, sinceSave int64 }
	forms      [formCount]int64
}

// targetState is what is known of the target partition.
type targetState struct {
	start       int64          // log start offset up to which the state topic was trimmed
	end         int64          // offset after the last batch that this process wrote; -1: none
	unchecked   []foreignRange // offsets that another producer took and that are not inspected yet
	inspecting  bool
	belowMinISR string // how the partition that the lane waits for falls short of min.insync.replicas; see watchISRs
	foreign     foreignState
}

func newLane(m *Manager, a Assignment, now time.Time) *lane {
	l := &lane{m: m, id: a.Lane, limits: a.Limits, newTopic: a.Born, lifecycle: lifecycle{state: model.StateWaiting, since: now},
		control: controlState{offered: a.Identity, assigned: a.Epoch}, opening: openingState{marker: -1},
		fetch: fetchState{maxBytes: flow.LaneFetch, idleAt: -1, replica: replicaState{broker: -1}}, source: sourceState{start: -1, stable: -1, end: -1},
		load: loadState{bytesPerOffset: initialBytesPerOffset}, target: targetState{end: -1}}
	l.setTopicsLocked(a.Identity)
	return l
}

// setTopicsLocked sets the lane's topics. They change only while the lane has nothing in flight.
func (l *lane) setTopicsLocked(ident model.Identity) {
	l.ident = ident
	l.topics.Store(&ident)
}

func (l *lane) srcPart() kafka.Part {
	return kafka.Part{Topic: l.id.Topic, ID: l.topics.Load().Src, Partition: l.id.Partition}
}

func (l *lane) dstPart() kafka.Part {
	ident := l.topics.Load()
	return kafka.Part{Topic: ident.DstTopic, ID: ident.Dst, Partition: l.id.Partition}
}

// dropBuffersLocked discards what was fetched and not sent; the lane will fetch it again. Nothing may be in flight.
func (l *lane) dropBuffersLocked() {
	l.gen++
	for _, c := range l.prepare.chunks {
		c.buf.release()
	}
	for _, o := range l.send.queue {
		o.drop()
	}
	for _, o := range l.send.failed {
		o.drop()
	}
	l.prepare.chunks = nil
	l.send.queue = nil
	l.send.merges = nil
	l.send.failed = nil
	l.plan.pending = nil
	l.prepare.refusal = nil
	l.addBufferedLocked(-l.load.buffered)
	l.fetch.idleAt = -1
	l.updateBusyLocked()
}

// beginChecks records a new opening's marker and leader epoch, and restores since when the lane is behind.
func (l *lane) beginChecks(marker int64, dstEpoch int32) {
	st, _ := l.m.view.Lane(l.id)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.source.caughtUp.restore(st)
	l.opening.marker, l.opening.dstEpoch = marker, dstEpoch
}

// resetLocked moves the lane to the origin of a stored opening.
func (l *lane) resetLocked(o offsetsync.Opening) {
	at := o.Origin
	l.dropBuffersLocked()
	l.opening.n = o.N
	l.opening.term = o.Term
	l.opening.local = true
	l.control.match = nil
	l.opening.termAbove = 0
	l.opening.checkOwner = false
	l.opening.unsealed = false
	l.fetch.next = at.Src
	l.fetch.epoch = at.SrcEpoch
	l.fetch.respondedAt = l.m.now()
	l.fetch.checkingOffset = false
	l.fetch.truncated = false
	l.prepare.at = prepareCursor{src: at.Src, planSrc: at.Src, count: at.Count, srcEpoch: at.SrcEpoch, epochs: logread.History(at, o.Epochs)}
	l.plan.durable = 0
	l.plan.epochsTaken = len(o.Epochs)
	l.plan.epochsDurable = len(o.Epochs)
	l.send.inDoubtTo = at.Count
	l.send.acknowledged = false
	l.send.lastTS = 0
	l.landing.cursor = at
	l.landing.saved = at
	l.landing.savedClean = false
	l.landing.exact = false
	l.landing.unsaved, l.landing.copied.sinceSave = nil, 0
	l.opening.prior = nil
	if o.Prior != nil {
		l.opening.prior = o.Prior.Producers
	}
	l.beginStopLocked()
}

// drainingOrStopped reports whether the lane must not be opened, because it is draining or stopped.
func (l *lane) drainingOrStopped() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.draining || l.phase.stopped()
}

// clearFaultLocked ends a fault, and shows the lane as copying, draining or finished.
func (l *lane) clearFaultLocked(now time.Time) {
	l.fault.since = time.Time{}
	l.fault.attempts = 0
	l.fault.atSource = false
	l.fault.noData = false
	l.fault.hangingTxn = false
	if d := l.departure; d != nil {
		l.reportLocked(model.StateDraining, d.reason, d.detail, now)
		return
	}
	if !l.showFinishedLocked(now) {
		l.reportLocked(model.StateCopying, model.ReasonNone, "", now)
	}
}

// noteFaultLocked records an error that is retried. The lane shows as retrying once it has lasted for retryingAfter.
func (l *lane) noteFaultLocked(r model.Reason, detail string, now time.Time) {
	if l.fault.since.IsZero() {
		l.fault.since = now
	}
	r, detail = l.explainUnsealedLocked(r, detail)
	l.fault.cause = refusal{reason: r, detail: detail}
	l.showLastingFaultLocked(now)
}

// showLastingFaultLocked shows the lane as retrying once its fault has lasted for retryingAfter.
func (l *lane) showLastingFaultLocked(now time.Time) {
	if !l.fault.since.IsZero() && now.Sub(l.fault.since) >= retryingAfter {
		reason, detail := l.causeLocked()
		l.reportLocked(model.StateRetrying, reason, detail, now)
	}
}

// checkOverdue checks whether a fault has lasted, or the response to a batch or to a write of its jumps is late.
func (l *lane) checkOverdue(now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.fault.since.IsZero() && len(l.send.inflight) > 0 && now.Sub(l.send.sentAt) > retryingAfter && l.throttledLocked(now) == "" {
		l.fault.since = l.send.sentAt
		l.fault.cause = refusal{reason: model.ReasonLeaderUnavailable, detail: l.send.via.name() + " does not respond to a produce request"}
	}
	switch {
	case !l.waitsForPlanLocked():
		l.plan.awaitedSince = time.Time{}
	case l.plan.awaitedSince.IsZero():
		l.plan.awaitedSince = now
	case l.fault.since.IsZero() && now.Sub(l.plan.awaitedSince) > retryingAfter:
		l.fault.since = l.plan.awaitedSince
		l.fault.cause = refusal{reason: model.ReasonStateTopic, detail: "the target has not acknowledged a write to the state topic"}
	}
	l.showLastingFaultLocked(now)
}

// retryingLocked reports whether the lane has been failing for so long that its fetcher should not wait for it.
func (l *lane) retryingLocked() bool { return l.state == model.StateRetrying }

// retryingAfter is how long a fault lasts before the lane is shown as retrying.
const retryingAfter = 10 * time.Second

// noteSourceFault records an error that keeps the lane from fetching. It does not replace an error on the target.
func (l *lane) noteSourceFault(r model.Reason, detail string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.names.fetchFailed = true
	if !l.phase.open() || l.stopAt.ended() || !l.fault.since.IsZero() && !l.fault.atSource {
		return
	}
	l.fault.atSource = true
	l.noteFaultLocked(r, detail, l.m.now())
}

func (l *lane) noteFault(r model.Reason, detail string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.phase.active() && !l.awaitsTopicLocked() {
		l.noteFaultLocked(r, detail, l.m.now())
	}
}
