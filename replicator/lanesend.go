package replicator

import (
	"slices"
	"sync"
	"time"

	"lockstep/internal/model"
	"lockstep/replicator/batch"
)

// maxInFlight is how many of a producer's last batches a broker remembers in order to detect duplicates.
const maxInFlight = 5

// sendState holds numbered batches until the target has acknowledged them.
type sendState struct {
	mu *sync.Mutex // lane.mu

	via          *sender     // the sender of the last batch; nil before the first
	queue        []*outgoing // not sent yet
	cut          cutState    // the batches after queue, which wait for a cut
	merges       []*outgoing // merges in queue that no worker has taken yet
	inflight     []*outgoing
	failed       []*outgoing // the first batch that failed and those after it, in the order of sending
	mergeCap     int32       // limits merged batches since the target rejected one as too large; 0: it never did
	acknowledged bool        // a batch was acknowledged since the lane was opened or repaired
	inDoubtTo    int64       // records below this count have an unknown outcome, and may still be written
	lastTS       int64       // largest timestamp of the last acknowledged batch
	sentAt       time.Time   // when the last batch was sent

	failures              int   // rounds of sending that failed since a batch was acknowledged
	sequenceErrors        int   // OUT_OF_ORDER_SEQUENCE_NUMBER and UNKNOWN_PRODUCER_ID errors in a row
	corrupt, serverErrors int   // checksum errors and UNKNOWN_SERVER_ERRORs in a row at corruptAt
	corruptAt             int64 // the cursor's source offset when those errors occurred
}

// resetLocked starts sending at the origin of an opening, with a window of one batch.
func (s *sendState) resetLocked(at model.Cursor) {
	s.inDoubtTo = at.Count
	s.acknowledged = false
	s.lastTS = 0
	s.cut.discardedTo = 0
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

// countErrorsAtLocked restarts the counts of corrupt and serverErrors if the cursor has moved.
func (s *sendState) countErrorsAtLocked(srcNext int64) {
	if s.corruptAt != srcNext {
		s.corruptAt = srcNext
		s.corrupt = 0
		s.serverErrors = 0
	}
}

// countServerErrorLocked counts UNKNOWN_SERVER_ERRORs at one offset, which is a broker's response to a batch that it cannot
// decompress. After several it returns true: the batch is then decoded here, and the lane stops as corrupt if that fails.
func (s *sendState) countServerErrorLocked(srcNext int64) bool {
	s.countErrorsAtLocked(srcNext)
	s.serverErrors++
	return s.serverErrors >= corruptTries
}

// inDoubtLocked reports whether a batch with an unknown outcome may still be written: one that the cursor has not passed.
func (s *sendState) inDoubtLocked(cursor model.Cursor) bool { return cursor.Count < s.inDoubtTo }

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

// emptyLocked reports whether every batch is acknowledged.
func (s *sendState) emptyLocked() bool {
	return len(s.cut.held)+len(s.queue)+len(s.inflight)+len(s.failed) == 0
}

// lastLocked returns the newest batch that is not acknowledged, or nil.
func (s *sendState) lastLocked() *outgoing {
	for _, batches := range [][]*outgoing{s.cut.held, s.queue, s.inflight, s.failed} {
		if len(batches) > 0 {
			return batches[len(batches)-1]
		}
	}
	return nil
}

// startMergeLocked adds batches to the lane's merges, and returns their placeholder.
func (s *sendState) startMergeLocked(parts []*outgoing) *outgoing {
	o := spanning(parts)
	o.parts = slices.Clone(parts)
	s.merges = append(s.merges, o)
	return o
}

// sentBeforeLocked returns how many unacknowledged records precede the batch whose header h is, or -1 if it is none of the lane's.
// Compaction lowers a batch's record count, but keeps its range of offsets.
func (s *sendState) sentBeforeLocked(h batch.Header) int64 {
	for _, o := range s.queue {
		if o.parts != nil {
			break
		}
		if h.BaseSeq == model.Seq(o.count) && int64(h.LastOffsetDelta)+1 == o.n {
			return o.count - s.queue[0].count
		}
	}
	return -1
}

// windowLocked is how many batches may be in flight. A partition that does not know the producer id accepts any first sequence,
// so only one batch is sent until the first response: if it were rejected, the next one would take its place. The same holds
// while the broker may expire the producer at any moment, which it does by record timestamps.
func (s *sendState) windowLocked(target *senders) int {
	if !s.acknowledged || s.producerMayExpireLocked(target) {
		return 1
	}
	return maxInFlight
}

// producerMayExpireLocked reports whether the target may expire this producer: the newest timestamp of the last acknowledged batch is older
// than half of producer.id.expiration.ms.
func (s *sendState) producerMayExpireLocked(target *senders) bool {
	return s.acknowledged && target.mayExpire(s.lastTS)
}

// overdueSender returns the sender whose response to the lane is overdue, or nil.
func (s *sendState) overdueSender(now time.Time) *sender {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.inflight) == 0 || now.Sub(s.sentAt) < hungAfter {
		return nil
	}
	return s.via
}

// outgoing is one batch with its sequence number. It keeps its bytes until it is acknowledged, so that a retry is identical.
type outgoing struct {
	lane          *lane
	raw           []byte
	count         int64 // records of the term before this batch
	n             int64 // records in this batch
	srcFrom       int64 // its records' source offsets: [srcFrom, srcTo)
	srcTo         int64
	srcEnd        int64 // the cursor's Src once this batch is acknowledged
	srcEpoch      int32
	maxTS         int64
	form          form
	needPlan      int // jumps that must be durable before it may be sent
	buf           *buffer
	fetched       time.Time
	final         bool        // it is not to be merged: it was sent, has been through a merge, or must go alone
	transactional bool        // on the source
	parts         []*outgoing // of a placeholder without bytes: the batches that are being merged
}

// outgoingBytes is about the memory that an outgoing takes besides its bytes. It counts where batches are tiny.
const outgoingBytes = 192

// size is what the batch adds to loadState.buffered.
func (o *outgoing) size() int64 { return int64(len(o.raw)) + outgoingBytes }

// drop releases the bytes, so that nothing keeps more memory than the budget counts.
func (o *outgoing) drop() {
	for _, p := range o.parts {
		p.drop()
	}
	o.raw, o.parts = nil, nil
	if o.buf != nil {
		o.buf.release()
		o.buf = nil
	}
}
