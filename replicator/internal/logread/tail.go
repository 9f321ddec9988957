package logread

import (
	"context"
	"errors"
	"fmt"
	"iter"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
)

// ErrLost says that the target no longer shows how far a lane was copied.
var ErrLost = errors.New("the position is lost")

// Tail finds how far a lane has copied, by joining its plan with the target's batch headers between the stored cursor and end.
// start is the target's log start offset. was is the state of the lane's producer before the seal, or nil if the leader had none.
func Tail(ctx context.Context, dst Cluster, p kafka.Part, st offsetsync.LaneState, start, end int64, was *kafka.Producer) (offsetsync.Tailed, error) {
	old := st.Opening.Term
	var first []model.Landing
	if start > st.Cursor.Dst {
		l, err := landingAfterTrim(ctx, dst, p, st, start, end, was)
		if err != nil {
			return offsetsync.Tailed{}, err
		}
		st.Cursor = st.At(l.Count, l.Dst)
		first = []model.Landing{l}
	}
	tail, err := offsetsync.Tail(withoutNoops(Batches(ctx, dst, p, st.Cursor.Dst, end), old.PID), old.PID, old.Epoch, st, nil)
	if err != nil {
		return tail, fmt.Errorf("%s/%d from target offset %d: %w", p.Topic, p.Partition, st.Cursor.Dst, err)
	}
	tail.Landings = append(first, tail.Landings...)
	return tail, nil
}

// withoutNoops yields the batches' headers, with Count 0 for another producer's batch of the NOOP records that a schema
// registry writes when it starts. Those then do not count as foreign records.
func withoutNoops(batches iter.Seq2[batch.Header, Bytes], ownPID int64) iter.Seq2[batch.Header, error] {
	return func(yield func(batch.Header, error) bool) {
		var noops logscan.Noops
		for h, b := range batches {
			if h.PID != ownPID && noops.Only(h, b.Raw) {
				h.Count = 0
			}
			if !yield(h, b.Err) {
				return
			}
		}
	}
}

// landingAfterTrim handles a target log that starts after the stored cursor, because retention or DeleteRecords removed
// headers that were not read yet. It returns the record count and target offset from which Tail can read. The count comes from
// the lane's first remaining header or, without one, from the leader's producer state.
func landingAfterTrim(ctx context.Context, dst Cluster, p kafka.Part, st offsetsync.LaneState, start, end int64, producer *kafka.Producer) (model.Landing, error) {
	cur, old := st.Cursor, st.Opening.Term
	for h, err := range Headers(ctx, dst, p, start, end) {
		if err != nil {
			return model.Landing{}, err
		}
		if h.PID == old.PID && h.Epoch == old.Epoch && !h.Control() {
			cut := max(0, start-h.BaseOffset) // the log may start inside the batch
			return model.Landing{Count: model.Unwrap(h.BaseSeq, cur.Count) + cut, Dst: h.BaseOffset + cut}, nil
		}
	}
	if st.Clean && st.Opening.Fills { // only hole markers followed the cursor
		return model.Landing{Count: cur.Count, Dst: start}, nil
	}
	if producer == nil || producer.Epoch != old.Epoch || producer.LastSequence < 0 {
		return model.Landing{}, fmt.Errorf("%w: the target log starts at %d, the state says %d records up to %d, and the leader does not know producer %d any more",
			ErrLost, start, cur.Count, cur.Dst, old.PID)
	}
	return model.Landing{Count: model.Unwrap(producer.LastSequence, cur.Count) + 1, Dst: end}, nil
}

// UpToMarker wraps c for reading one partition up to a seal's marker; a negative marker means none. A batch is known to be at
// that offset, so an empty response at or below it is an error, even in a compacted log.
func UpToMarker(c Cluster, marker int64) Cluster { return sealedLog{c, marker} }

type sealedLog struct {
	Cluster
	marker int64
}

// ReadAt implements Cluster.
func (s sealedLog) ReadAt(ctx context.Context, p kafka.Part, off int64, maxBytes int32, committed bool) (kmsg.FetchResponseTopicPartition, error) {
	got, err := s.Cluster.ReadAt(ctx, p, off, maxBytes, committed)
	if err == nil && len(got.RecordBatches) == 0 && off <= s.marker {
		err = fmt.Errorf("read %s at %d: %w, although the seal's marker is at offset %d", p, off, kafka.ErrEmpty, s.marker)
	}
	return got, err
}
