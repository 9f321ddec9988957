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
	mu *sync.Mutex // lane.mu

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
	mu *sync.Mutex // lane.mu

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
	mu *sync.Mutex // lane.mu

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
	mu *sync.Mutex // lane.mu

	start, stable, end int64     // log start offset, last stable offset and high watermark; -1: unknown
	updatedAt          time.Time // when those were last reported
	stableAt           time.Time // when the last stable offset last moved or equalled the high watermark
	points             lagPoints
	caughtUp           catchUp
	transactional      bool // see model.LaneStatus.Transactional
	readUncommitted    bool // the link's isolation level
}

// prepareState holds the chunks that are fetched, until a preparer turns them into batches with sequence numbers.
type prepareState struct {
	mu *sync.Mutex // lane.mu

	chunks   []chunk
	running  bool // a worker has the oldest chunk
	at       prepareCursor
	refusal  *refusal // the record after the prepared ones cannot be sent
	singlyTo int64    // records below this source offset are sent one per batch, to find the one that the target rejects
}

// sendState holds numbered batches until the target has acknowledged them.
type sendState struct {
	mu *sync.Mutex // lane.mu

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
	mu *sync.Mutex // lane.mu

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
	mu *sync.Mutex // lane.mu

	start       int64          // log start offset up to which the state topic was trimmed
	end         int64          // offset after the last batch that this process wrote; -1: none
	unchecked   []foreignRange // offsets that another producer took and that are not inspected yet
	inspecting  bool
	belowMinISR string // how the partition that the lane waits for falls short of min.insync.replicas; see watchISRs
	foreign     foreignState
}

func newLane(m *Manager, a Assignment, now time.Time) *lane {
	l := new(lane)
	*l = lane{
		m: m, id: a.Lane, limits: a.Limits, newTopic: a.Born,

		lifecycle: lifecycle{mu: &l.mu, state: model.StateWaiting, since: now},
		control:   controlState{mu: &l.mu, offered: a.Identity, assigned: a.Epoch},
		opening:   openingState{mu: &l.mu, marker: -1},
		fetch:     fetchState{mu: &l.mu, maxBytes: flow.LaneFetch, idleAt: -1, replica: replicaState{broker: -1}},
		source:    sourceState{mu: &l.mu, readUncommitted: m.opt.ReadUncommitted, start: -1, stable: -1, end: -1},
		prepare:   prepareState{mu: &l.mu},
		load:      loadState{link: &m.load, bytesPerOffset: initialBytesPerOffset},
		send:      sendState{mu: &l.mu},
		landing:   landingState{mu: &l.mu},
		target:    targetState{mu: &l.mu, end: -1},
	}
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
	l.prepare.dropLocked()
	l.send.dropLocked()
	l.plan.pending = nil
	l.addBufferedLocked(-l.load.buffered)
	l.fetch.idleAt = -1
	l.updateBusyLocked()
}

// resetLocked moves the lane to the origin of a stored opening.
func (l *lane) resetLocked(o offsetsync.Opening) {
	l.dropBuffersLocked()
	l.control.match = nil
	l.opening.resetLocked(o)
	l.fetch.resetLocked(o.Origin, l.m.now())
	l.prepare.resetLocked(o.Origin, o.Epochs)
	l.plan.resetLocked(len(o.Epochs))
	l.send.resetLocked(o.Origin)
	l.landing.resetLocked(o.Origin)
	l.m.slicer.beginStopLocked(l)
}

// drainingOrStopped reports whether the lane must not be opened, because it is draining or stopped.
func (lc *lifecycle) drainingOrStopped() bool {
	lc.mu.Lock()
	defer lc.mu.Unlock()
	return lc.draining || lc.phase.stopped()
}

// clearFaultLocked ends a fault, and shows the lane as copying, draining or finished.
func (l *lane) clearFaultLocked(now time.Time) {
	l.fault.clearLocked()
	if d := l.departure; d != nil {
		l.reportLocked(model.StateDraining, d.reason, d.detail, now)
		return
	}
	if !l.m.slicer.showFinishedLocked(l, now) {
		l.reportLocked(model.StateCopying, model.ReasonNone, "", now)
	}
}

// noteFaultLocked records an error that is retried. The lane shows as retrying once it has lasted for retryingAfter.
func (l *lane) noteFaultLocked(r model.Reason, detail string, now time.Time) {
	if !l.fault.activeLocked() {
		l.fault.since = now
	}
	r, detail = l.explainUnsealedLocked(r, detail)
	l.fault.cause = refusal{reason: r, detail: detail}
	l.showLastingFaultLocked(now)
}

// showLastingFaultLocked shows the lane as retrying once its fault has lasted for retryingAfter.
func (l *lane) showLastingFaultLocked(now time.Time) {
	if l.fault.activeLocked() && now.Sub(l.fault.since) >= retryingAfter {
		reason, detail := l.fault.causeLocked(l.target.belowMinISR)
		l.reportLocked(model.StateRetrying, reason, detail, now)
	}
}

// checkOverdue checks whether a fault has lasted, or the response to a batch or to a write of its jumps is late.
func (l *lane) checkOverdue(now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.fault.activeLocked() && len(l.send.inflight) > 0 && now.Sub(l.send.sentAt) > retryingAfter && l.throttledLocked(now) == "" {
		l.fault.since = l.send.sentAt
		l.fault.cause = refusal{reason: model.ReasonLeaderUnavailable, detail: l.send.via.name() + " does not respond to a produce request"}
	}
	switch {
	case !l.waitsForPlanLocked():
		l.plan.awaitedSince = time.Time{}
	case l.plan.awaitedSince.IsZero():
		l.plan.awaitedSince = now
	case !l.fault.activeLocked() && now.Sub(l.plan.awaitedSince) > retryingAfter:
		l.fault.since = l.plan.awaitedSince
		l.fault.cause = refusal{reason: model.ReasonStateTopic, detail: "the target has not acknowledged a write to the state topic"}
	}
	l.showLastingFaultLocked(now)
}

// retryingLocked reports whether the lane has been failing for so long that its fetcher should not wait for it.
func (lc *lifecycle) retryingLocked() bool { return lc.state == model.StateRetrying }

// retryingAfter is how long a fault lasts before the lane is shown as retrying.
const retryingAfter = 10 * time.Second

// noteSourceFault records an error that keeps the lane from fetching. It does not replace an error on the target.
func (l *lane) noteSourceFault(r model.Reason, detail string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.names.fetchFailed = true
	if !l.phase.open() || l.stopAt.ended() || l.fault.activeLocked() && !l.fault.atSource {
		return
	}
	l.fault.atSource = true
	l.noteFaultLocked(r, detail, l.m.now())
}

func (l *lane) noteFault(r model.Reason, detail string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.phase.active() && !l.control.awaitsTopicLocked() {
		l.noteFaultLocked(r, detail, l.m.now())
	}
}

// resetLocked makes o the current opening, and clears the conditions that it has met.
func (s *openingState) resetLocked(o offsetsync.Opening) {
	s.n = o.N
	s.term = o.Term
	s.local = true
	s.termAbove = 0
	s.checkOwner = false
	s.unsealed = false
	s.prior = nil
	if o.Prior != nil {
		s.prior = o.Prior.Producers
	}
}

// resetLocked starts fetching at the origin of an opening.
func (s *fetchState) resetLocked(at model.Cursor, now time.Time) {
	s.next = at.Src
	s.epoch = at.SrcEpoch
	s.respondedAt = now
	s.checkingOffset = false
	s.truncated = false
}

// resetLocked starts preparing at the origin of an opening.
func (s *prepareState) resetLocked(at model.Cursor, epochs []model.EpochStart) {
	s.at = prepareCursor{src: at.Src, planSrc: at.Src, count: at.Count, srcEpoch: at.SrcEpoch, epochs: logread.History(at, epochs)}
}

// resetLocked starts an empty plan. The opening itself has stored that many leader epochs.
func (s *planState) resetLocked(epochs int) {
	s.durable = 0
	s.epochsTaken = epochs
	s.epochsDurable = epochs
}

// resetLocked starts sending at the origin of an opening, with a window of one batch.
func (s *sendState) resetLocked(at model.Cursor) {
	s.inDoubtTo = at.Count
	s.acknowledged = false
	s.lastTS = 0
}

// resetLocked sets the cursor to the origin of an opening, which is stored.
func (s *landingState) resetLocked(at model.Cursor) {
	s.cursor = at
	s.saved = at
	s.savedClean = false
	s.exact = false
	s.unsaved = nil
	s.copied.sinceSave = 0
}

// dropLocked releases all chunks.
func (s *prepareState) dropLocked() {
	for _, c := range s.chunks {
		c.buf.release()
	}
	s.chunks = nil
	s.refusal = nil
}

// dropLocked releases all batches that are not in flight.
func (s *sendState) dropLocked() {
	for _, o := range s.queue {
		o.drop()
	}
	for _, o := range s.failed {
		o.drop()
	}
	s.queue = nil
	s.merges = nil
	s.failed = nil
}

// clearLocked ends the fault. Its cause is kept.
func (s *faultState) clearLocked() {
	s.since = time.Time{}
	s.attempts = 0
	s.atSource = false
	s.noData = false
	s.hangingTxn = false
}

// countErrorsAtLocked restarts the counts of corrupt and serverErrors if the cursor has moved.
func (s *sendState) countErrorsAtLocked(srcNext int64) {
	if s.corruptAt != srcNext {
		s.corruptAt = srcNext
		s.corrupt = 0
		s.serverErrors = 0
	}
}

// acknowledgeLocked opens the window and resets the error counts, after the target has written a batch.
func (s *sendState) acknowledgeLocked(o *outgoing) {
	s.acknowledged = true
	s.failures = 0
	s.sequenceErrors = 0
	s.lastTS = o.maxTS
	if o.srcEnd > s.corruptAt {
		s.corrupt, s.serverErrors = 0, 0
	}
}

// advanceLocked moves the cursor past a batch that the target has written at offset base, and counts it.
func (s *landingState) advanceLocked(o *outgoing, base int64) {
	s.cursor = model.Cursor{Src: o.srcEnd, Dst: base + o.n, Count: o.count + o.n, SrcEpoch: o.srcEpoch}
	s.copied.records += o.n
	s.copied.bytes += int64(len(o.raw))
	s.copied.sinceSave += int64(len(o.raw))
	s.forms[o.form]++
}

// takeLocked moves the first queued batch to those in flight.
func (s *sendState) takeLocked(via *sender, now time.Time) *outgoing {
	o := s.queue[0]
	o.final = true
	s.via = via
	s.queue = withoutFirst(s.queue)
	s.inflight = append(s.inflight, o)
	s.sentAt = now
	return o
}

// storedLocked records that a write is durable.
func (s *planState) storedLocked(p planWrite) {
	s.durable += len(p.jumps)
	s.epochsDurable = p.epochsN
	s.awaitedSince = time.Time{}
}

// storedLocked records that a cursor and its landings are durable.
func (s *landingState) storedLocked(p offsetsync.Progress) {
	s.unsaved = s.unsaved[len(p.Landings):]
	s.saved, s.savedClean = p.Cursor, p.Clean
	s.copied.sinceSave = 0
}

func (s *faultState) activeLocked() bool { return !s.since.IsZero() }

// emptyLocked reports whether every batch is acknowledged.
func (s *sendState) emptyLocked() bool { return len(s.queue)+len(s.inflight)+len(s.failed) == 0 }

// lastLocked returns the newest batch that is not acknowledged, or nil.
func (s *sendState) lastLocked() *outgoing {
	for _, batches := range [][]*outgoing{s.queue, s.inflight, s.failed} {
		if len(batches) > 0 {
			return batches[len(batches)-1]
		}
	}
	return nil
}

// pauseLocked omits the lane from fetches for pauseForFault.
func (s *fetchState) pauseLocked(now time.Time) {
	s.pauseUntil = now.Add(pauseForFault)
	s.pauseShort = false
}
