package replicator

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"sync"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
	"lockstep/replicator/internal/logread"
)

// Bytes is a batch as a log holds it, or the error of reading it.
type Bytes struct {
	Raw []byte
	Err error
}

// Headers yields the header of every batch from offset from up to, but not including, offset to, with control batches and
// uncommitted ones. An error is yielded last. A log that ends before to is an error.
func Headers(ctx context.Context, c cluster, p kafka.Part, from, to int64) iter.Seq2[batch.Header, error] {
	return logread.Headers(ctx, c, p, from, to)
}

// Batches is [Headers] with the batches' bytes.
func Batches(ctx context.Context, c cluster, p kafka.Part, from, to int64) iter.Seq2[batch.Header, Bytes] {
	return func(yield func(batch.Header, Bytes) bool) {
		for h, b := range logread.Batches(ctx, c, p, from, to) {
			if !yield(h, Bytes(b)) {
				return
			}
		}
	}
}

// Landed extends lanes' stored states by the batch headers on the target, since the state topic is up to a second behind. It
// writes nothing, and needs neither the source nor a running service. Lanes that a failover has ended stay as they are,
// because records after their end are not the link's. A lane that cannot be resolved has an error, and its stored state.
func Landed(ctx context.Context, dst *kafka.Cluster, lanes map[model.Lane]offsetsync.LaneState) (map[model.Lane]offsetsync.LaneState, map[model.Lane]error) {
	out, errs := maps.Clone(lanes), make(map[model.Lane]error)
	var ids []model.Lane
	var parts []kafka.Part
	for id, st := range lanes {
		if !Ended(st) {
			ids = append(ids, id)
			parts = append(parts, dstPartOf(id, st))
		}
	}
	if len(parts) == 0 {
		return out, errs
	}
	logs := logread.ListBounds(ctx, dst, parts) // each request has its own deadline, which a broker that is down may use up
	var longer []kafka.Part                     // logs that may hold more than is stored
	for i, id := range ids {
		if l := logs[parts[i]]; l.Err == nil && l.End != lanes[id].Cursor.Dst {
			longer = append(longer, parts[i])
		}
	}
	known := map[kafka.Part]kafka.Producers{}
	if len(longer) > 0 {
		known = dst.DescribeProducers(ctx, longer)
	}
	var mu sync.Mutex // guards out and errs
	logread.InRounds(ctx, nil, dst, lanesPerRound, len(ids), func(i int, _, dst logread.Cluster) {
		st, log := lanes[ids[i]], logs[parts[i]]
		var err error
		if log.Err == nil && log.End < st.Cursor.Dst { // the cursor was read before the offsets were listed, so the log has shrunk
			err = fmt.Errorf("%w: it ends at offset %d, the lane was at %d", errTailLost, log.End, st.Cursor.Dst)
		} else {
			st, err = extendToLogEnd(ctx, dst, parts[i], st, log, known[parts[i]])
		}
		mu.Lock()
		defer mu.Unlock()
		out[ids[i]] = st
		if err != nil {
			errs[ids[i]] = err
		}
	})
	return out, errs
}

func dstPartOf(id model.Lane, st offsetsync.LaneState) kafka.Part {
	return kafka.Part{Topic: st.Opening.Identity.DstTopic, ID: st.Opening.Identity.Dst, Partition: id.Partition}
}

// extendToLogEnd brings one lane's state up to the end of its target log.
func extendToLogEnd(ctx context.Context, dst logread.Cluster, p kafka.Part, st offsetsync.LaneState, log logread.Bounds, known kafka.Producers) (offsetsync.LaneState, error) {
	if log.Err != nil || log.End == st.Cursor.Dst {
		return st, log.Err
	}
	var was *kafka.Producer
	if got, ok := known.Find(st.Opening.Term.PID); ok {
		was = &got
	}
	tail, err := logread.Tail(ctx, dst, p, st, log.Start, log.End, was)
	if err != nil {
		return st, err
	}
	next, err := st.Extend(tail)
	if err != nil {
		return st, err
	}
	return next, nil
}

// Reached is [Landed] for a lane that is still being copied. It reads the plan after the target's high watermark, so the plan
// covers every record below that. It reports false for a lane that was never opened.
func Reached(ctx context.Context, dst *kafka.Cluster, view *offsetsync.View, id model.Lane) (offsetsync.LaneState, bool, error) {
	st, ok := view.Lane(id)
	if !ok {
		return st, false, nil
	}
	for {
		part := dstPartOf(id, st)
		log, known := describeLog(ctx, dst, part)
		if err := view.Barrier(ctx); err != nil {
			return st, true, err
		}
		was := st.Opening
		if st, ok = view.Lane(id); !ok {
			return st, false, nil
		}
		if Ended(st) {
			return st, true, nil
		}
		if st.Opening.N == was.N && st.Opening.Nonce == was.Nonce {
			st, err := extendToLogEnd(ctx, dst, part, st, log, known)
			return st, true, err
		}
	}
}

// describeLog returns the bounds of one log and its producer states.
func describeLog(ctx context.Context, dst *kafka.Cluster, part kafka.Part) (logread.Bounds, kafka.Producers) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	parts := []kafka.Part{part}
	return logread.ListBounds(ctx, dst, parts)[part], dst.DescribeProducers(ctx, parts)[part]
}
