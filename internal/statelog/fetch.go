package statelog

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka"
)

const (
	fetchBytes     = 16 << 20
	fetchPartBytes = 1 << 20
)

// fetched is one broker's fetch response, with the partitions that were requested.
type fetched struct {
	parts []int32
	resp  *kmsg.FetchResponse
}

// request builds one sessionless fetch: it names sixteen partitions at most, so a session would save nothing.
func (r *reader) request(ps []int32) kmsg.Request {
	t := kmsg.NewFetchRequestTopic()
	t.Topic, t.TopicID = r.l.topic, r.id
	for _, p := range ps {
		pt := &r.parts[p]
		pt.fetching = true
		fp := kmsg.NewFetchRequestTopicPartition()
		fp.Partition, fp.FetchOffset, fp.PartitionMaxBytes = p, pt.pos, fetchPartBytes
		fp.CurrentLeaderEpoch, fp.LastFetchedEpoch = pt.epoch, pt.lastEpoch
		t.Partitions = append(t.Partitions, fp)
	}
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID, req.SessionEpoch = -1, -1
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes = int32(r.l.opts.Poll.Milliseconds()), 1, fetchBytes
	req.Topics = append(req.Topics, t)
	if r.id.IsZero() {
		return kafka.Pinned{Request: req, Max: kafka.FetchByID - 1}
	}
	return req
}

func (r *reader) fetch(ctx context.Context, broker int32, req kmsg.Request, ps []int32) event {
	ctx, cancel := context.WithTimeout(ctx, answerWait+r.l.opts.Poll)
	defer cancel()
	e := event{broker: broker, fetch: &fetched{parts: ps}}
	resp, err := kafka.BrokerOf(ctx, r.cl, broker).Request(ctx, req)
	if err != nil {
		e.err = err
		return e
	}
	e.fetch.resp = resp.(*kmsg.FetchResponse)
	e.err = kerr.ErrorForCode(e.fetch.resp.ErrorCode)
	return e
}

// take delivers the entries of a fetch response, and only then publishes the new offsets to Barrier.
func (r *reader) take(f *fetched) error {
	var entries []Entry
	next := map[int32]int64{}
	clean := true
	for _, t := range f.resp.Topics {
		for i := range t.Partitions {
			es, ok, err := r.takePart(&t.Partitions[i])
			if err != nil {
				return err
			}
			clean = clean && ok
			if ok {
				r.parts[t.Partitions[i].Partition].readable = true
				entries = append(entries, es...)
				next[t.Partitions[i].Partition] = r.parts[t.Partitions[i].Partition].pos
			}
		}
	}
	if clean && len(next) > 0 {
		r.healthy()
	}
	if len(entries) > 0 {
		r.fn(entries)
	}
	r.l.follow.delivered(next, entries, r.caughtUp())
	return nil
}

// takePart decodes one partition's entries and advances its fetch offset. It returns false and no error after a transient failure.
func (r *reader) takePart(rp *kmsg.FetchResponseTopicPartition) ([]Entry, bool, error) {
	if rp.Partition < 0 || int(rp.Partition) >= len(r.parts) {
		return nil, false, fmt.Errorf("the response names partition %d, which does not exist", rp.Partition)
	}
	pt := &r.parts[rp.Partition]
	if err := kerr.ErrorForCode(rp.ErrorCode); err != nil {
		return nil, false, r.refused(rp, pt, err)
	}
	if rp.DivergingEpoch.EndOffset >= 0 && rp.DivergingEpoch.Epoch >= 0 {
		return nil, false, fmt.Errorf("partition %d: read to %d, the log diverged at %d: %w", rp.Partition, pt.pos, rp.DivergingEpoch.EndOffset, ErrTruncated)
	}
	opts := kgo.ProcessFetchPartitionOpts{Offset: pt.pos, Topic: r.l.topic, Partition: rp.Partition}
	fp, next := kgo.ProcessFetchPartition(opts, rp, kgo.DefaultDecompressor(), nil)
	if fp.Err != nil {
		return nil, false, fmt.Errorf("read partition %d at offset %d: %w", rp.Partition, pt.pos, fp.Err)
	}
	if len(rp.RecordBatches) > 0 && next == pt.pos {
		r.fault(fmt.Errorf("partition %d at offset %d: the response holds no complete batch", rp.Partition, pt.pos))
		pt.leader = -1
		return nil, false, nil
	}
	if epoch, ok := lastEpoch(rp.RecordBatches); ok {
		pt.lastEpoch = epoch
	}
	pt.pos, pt.end = next, rp.HighWatermark
	return entriesOf(fp.Records), true, nil
}

// refused handles a partition's error code. It returns nil if the reader should look up the leader and fetch again.
func (r *reader) refused(rp *kmsg.FetchResponseTopicPartition, pt *part, err error) error {
	err = fmt.Errorf("partition %d at offset %d: %w", rp.Partition, pt.pos, err)
	if stands(err) {
		return err
	}
	pt.leader = -1
	if !errors.Is(err, kerr.OffsetOutOfRange) {
		r.fault(err)
		return nil
	}
	start := rp.LogStartOffset
	if pt.pos >= start {
		return fmt.Errorf("%w: %w", ErrTruncated, err)
	}
	if pt.pos != pt.first {
		return fmt.Errorf("%w: %w (the log starts at %d)", ErrLost, err, start)
	}
	// Nothing has been read yet, and the log start offset has advanced since it was listed.
	pt.pos, pt.first = start, start
	return nil
}

// caughtUp reports whether every partition's high watermark is known and has been reached.
func (r *reader) caughtUp() bool {
	for _, p := range r.parts {
		if p.end < 0 || p.pos < p.end {
			return false
		}
	}
	return true
}

func entriesOf(rs []*kgo.Record) []Entry {
	out := make([]Entry, len(rs))
	for i, rec := range rs {
		out[i] = Entry{Partition: rec.Partition, Key: string(rec.Key), Value: rec.Value, Offset: rec.Offset, Time: rec.Timestamp.UTC().Truncate(time.Millisecond)}
	}
	return out
}

// lastEpoch returns the leader epoch of the last complete batch. The next fetch sends it, so that the leader can detect that
// its log has diverged. Batches that compaction emptied count too: without them the leader would report a false divergence.
func lastEpoch(raw []byte) (epoch int32, ok bool) {
	for len(raw) > 16 {
		size := int64(int32(binary.BigEndian.Uint32(raw[8:]))) + 12
		if size <= 16 || size > int64(len(raw)) || raw[16] != 2 {
			break
		}
		epoch, ok = int32(binary.BigEndian.Uint32(raw[12:])), true
		raw = raw[size:]
	}
	return epoch, ok
}
