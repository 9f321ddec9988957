package replicator

import (
	"sync"

	"lockstep/internal/model"
	"lockstep/replicator/batch"
	"lockstep/replicator/internal/logread"
)

// prepareState holds the chunks that are fetched, until a preparer turns them into batches with sequence numbers.
type prepareState struct {
	mu *sync.Mutex // lane.mu

	chunks   []chunk
	running  bool // a worker has the oldest chunk
	at       prepareCursor
	refusal  *refusal // the record after the prepared ones cannot be sent
	singlyTo int64    // records below this source offset are sent one per batch, to find the one that the target rejects
}

// resetLocked starts preparing at the origin of an opening.
func (s *prepareState) resetLocked(at model.Cursor, epochs []model.EpochStart) {
	s.at = prepareCursor{src: at.Src, planSrc: at.Src, count: at.Count, srcEpoch: at.SrcEpoch, epochs: logread.History(at, epochs)}
}

// dropLocked releases all chunks.
func (s *prepareState) dropLocked() {
	for _, c := range s.chunks {
		c.buf.release()
	}
	s.chunks = nil
	s.refusal = nil
}

// epochsBelowLocked returns the leader epochs of what was copied below a cursor; preparation is ahead of it.
func (s *prepareState) epochsBelowLocked(cursor model.Cursor) []model.EpochStart {
	return model.EpochsBelow(s.at.epochs, cursor.Src)
}

func (s *prepareState) hasChunks() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.chunks) > 0
}

// prepareCursor is how far a lane's batches are prepared. It is ahead of the lane's cursor, which only acknowledgements move.
type prepareCursor struct {
	src      int64 // next source offset to prepare
	planSrc  int64 // source offset that the plan expects for the next record
	count    int64 // number of the next record
	srcEpoch int32
	jumps    int                // jumps handed out in this opening
	epochs   []model.EpochStart // the source's leader epochs up to src; never changed in place
}

// refusal is why a lane cannot continue, usually a record after the prepared ones that cannot be sent.
type refusal struct {
	reason model.Reason
	detail string
	next   int64            // the source offset after the records, 0 if it is not known
	hole   model.ShiftCause // not empty: the lane needs a seal to pass a hole of this kind
	final  bool             // its retries are used up
	limits batch.Limits     // the limits that the record was checked against; Now is 0, so that they can be compared
}
