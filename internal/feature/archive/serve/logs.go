package serve

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/pause"
	"lockstep/internal/feature/archive"
	"lockstep/internal/kafka"
	"lockstep/replicator/batch"
)

// maxFetch bounds a response, which is in memory three times on its way to the client.
const maxFetch = 4 << 20

// partition is one log. All its batches have leader epoch 0.
type partition struct {
	run        archive.RunID
	start, end int64
	code       int16
}

func (s *Server) partition(topic string, p int32) partition {
	runs := s.State.Topics[topic].Runs
	if _, shown := s.ids[topic]; !shown || p < 0 || int(p) >= len(runs) {
		return partition{start: -1, end: -1, code: kerr.UnknownTopicOrPartition.Code}
	}
	run := s.State.Runs[runs[p]]
	return partition{run: runs[p], start: s.Start(run), end: run.Next}
}

func (s *Server) fetch(ctx context.Context, req *kmsg.FetchRequest, memory *buffers) kmsg.Response {
	resp := kmsg.NewPtrFetchResponse()
	var reads []*archive.Read
	var topics []string
	var into []*kmsg.FetchResponseTopicPartition
	seen := make(map[archive.RunID]bool) // a partition that is repeated must not multiply the response
	for _, t := range req.Topics {
		topic, out := cmp.Or(t.Topic, s.names[t.TopicID]), make([]kmsg.FetchResponseTopicPartition, len(t.Partitions))
		for i, asked := range t.Partitions {
			p, o := s.partition(topic, asked.Partition), &out[i]
			o.Default()
			o.Partition, o.ErrorCode, o.RecordBatches = asked.Partition, p.code, []byte{}
			o.LogStartOffset, o.HighWatermark, o.LastStableOffset = p.start, p.end, p.end
			if asked.FetchOffset < p.start || asked.FetchOffset > p.end {
				o.ErrorCode = cmp.Or(p.code, kerr.OffsetOutOfRange.Code)
			} else if asked.FetchOffset < p.end && !seen[p.run] {
				seen[p.run] = true
				reads = append(reads, &archive.Read{Run: p.run, Offset: asked.FetchOffset, MaxBytes: asked.PartitionMaxBytes})
				topics, into = append(topics, topic), append(into, o)
			}
		}
		resp.Topics = append(resp.Topics, kmsg.FetchResponseTopic{Topic: t.Topic, TopicID: t.TopicID, Partitions: out})
	}
	if len(reads) == 0 {
		pause.For(ctx, time.Duration(req.MaxWaitMillis)*time.Millisecond)
	}
	s.read(reads, min(req.MaxBytes, maxFetch), topics, into, memory)
	return resp
}

// read fills the partitions of a response. It outlasts its connection: others share the loads, and a client that timed out finds
// them done when it retries.
func (s *Server) read(reads []*archive.Read, maxBytes int32, topics []string, into []*kmsg.FetchResponseTopicPartition, memory *buffers) {
	s.Reader.Fetch(s.ctx, reads, maxBytes)
	for i, r := range reads {
		if r.Err != nil && r.Intact > r.Offset && archive.Unusable(r.Err) {
			s.failed(fmt.Errorf("%w; it holds %s/%d from offset %d to %d", r.Err, topics[i], into[i].Partition, r.Offset, r.Intact-1))
			if s.SkipDamaged {
				r.Chunks, r.Err = []archive.Chunk{{To: r.Intact}}, nil
			}
		} else {
			s.failed(r.Err)
		}
	}
	some := slices.ContainsFunc(reads, func(r *archive.Read) bool { return len(r.Chunks) > 0 })
	if some {
		s.mu.Lock()
		s.storeErr = nil
		s.mu.Unlock()
	}
	batches := memory.get(batchBytes(reads))
	for i, r := range reads {
		switch {
		case archive.Permanent(r.Err):
			into[i].ErrorCode = kerr.CorruptMessage.Code
		case r.Err != nil || !some: // a response without any record would say that compaction has emptied the rest of the log
			into[i].ErrorCode = kerr.KafkaStorageError.Code
		default:
			from := len(batches)
			batches = appendBatches(batches, r)
			into[i].RecordBatches = batches[from:]
		}
	}
}

// failed logs each different error once. A client gets only its code.
func (s *Server) failed(err error) {
	if err == nil || s.ctx.Err() != nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !archive.Permanent(err) {
		s.storeErr = err
	}
	if _, known := s.failures[err.Error()]; !known {
		s.failures[err.Error()] = err
		if !archive.Permanent(err) {
			s.Log.Warn("cannot read the archive; retrying", "error", err)
		} else if s.listening {
			s.Log.Error("cannot read the archive", "error", err)
		}
	}
}

// Damage describes the objects that fetches needed and could not use.
func (s *Server) Damage() (out []error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, text := range slices.Sorted(maps.Keys(s.failures)) {
		if err := s.failures[text]; archive.Permanent(err) {
			out = append(out, err)
		}
	}
	return out
}

// StoreError returns why the store has failed since the last fetch that got records, or nil. A client sees only a broker's error.
func (s *Server) StoreError() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.storeErr
}

// Positions in a batch of magic 2.
const (
	atLeaderEpoch = 12
	atCRC         = 17
	atAttributes  = 21
)

// batchBytes bounds what appendBatches adds for some reads.
func batchBytes(reads []*archive.Read) (n int) {
	for _, r := range reads {
		n += batch.HeaderSize
		for _, c := range r.Chunks {
			n += len(c.Batches)
		}
	}
	return n
}

// appendBatches appends the batches of a read. If markers or aborted records were last, a control batch without records takes their offsets:
// otherwise a reader would ask for them forever.
func appendBatches(out []byte, r *archive.Read) []byte {
	next, end := r.Offset, r.Offset
	for _, c := range r.Chunks {
		end = c.To
		for h, b := range batch.Split(c.Batches) {
			if h.Next() <= next {
				continue
			}
			if out, next = append(out, b...), h.Next(); h.Magic == 2 {
				binary.BigEndian.PutUint32(out[len(out)-len(b)+atLeaderEpoch:], 0)
			}
		}
	}
	if next == end {
		return out
	}
	const transactionalControl = 0x30
	empty := (&kmsg.RecordBatch{FirstOffset: next, Length: batch.HeaderSize - atLeaderEpoch, Magic: 2, Attributes: transactionalControl,
		LastOffsetDelta: int32(min(end-next, math.MaxInt32) - 1), FirstTimestamp: -1, MaxTimestamp: -1, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1}).AppendTo(nil)
	binary.BigEndian.PutUint32(empty[atCRC:], crc32.Checksum(empty[atAttributes:], crc32.MakeTable(crc32.Castagnoli)))
	return append(out, empty...)
}

// responseBytes estimates the size of a fetch response, so that its buffer does not grow by copying.
func responseBytes(resp kmsg.Response) (n int) {
	const perPartition = 128
	if f, ok := resp.(*kmsg.FetchResponse); ok {
		for _, t := range f.Topics {
			for _, p := range t.Partitions {
				n += len(p.RecordBatches) + perPartition
			}
		}
	}
	return n
}

func (s *Server) listOffsets(ctx context.Context, req *kmsg.ListOffsetsRequest) kmsg.Response {
	resp := kmsg.NewPtrListOffsetsResponse()
	for _, t := range req.Topics {
		out := kmsg.ListOffsetsResponseTopic{Topic: t.Topic}
		for _, asked := range t.Partitions {
			p := s.partition(t.Topic, asked.Partition)
			o := kmsg.ListOffsetsResponseTopicPartition{Partition: asked.Partition, ErrorCode: p.code, Timestamp: -1, Offset: -1}
			switch {
			case p.code != 0:
			case asked.Timestamp == kafka.AtStart:
				o.Offset = p.start
			case asked.Timestamp == kafka.AtEnd:
				o.Offset = p.end
			case asked.Timestamp < 0:
				o.ErrorCode = kerr.UnsupportedVersion.Code
			case ctx.Err() == nil: // otherwise the client has left
				s.search(p, asked.Timestamp, &o)
			}
			out.Partitions = append(out.Partitions, o)
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

// search finds the first record with at least a timestamp. As with a broker, the offset stays -1 if there is none.
func (s *Server) search(p partition, timestamp int64, into *kmsg.ListOffsetsResponseTopicPartition) {
	offset, at, err := s.Reader.OffsetAt(s.ctx, p.run, p.start, timestamp)
	switch s.failed(err); {
	case archive.Permanent(err):
		into.ErrorCode = kerr.CorruptMessage.Code
	case err != nil:
		into.ErrorCode = kerr.KafkaStorageError.Code
	case offset < p.end:
		into.Offset, into.Timestamp = offset, at
	}
}

func (s *Server) epochEnds(req *kmsg.OffsetForLeaderEpochRequest) kmsg.Response {
	resp := kmsg.NewPtrOffsetForLeaderEpochResponse()
	for _, t := range req.Topics {
		out := kmsg.OffsetForLeaderEpochResponseTopic{Topic: t.Topic}
		for _, asked := range t.Partitions {
			p := s.partition(t.Topic, asked.Partition)
			out.Partitions = append(out.Partitions, kmsg.OffsetForLeaderEpochResponseTopicPartition{Partition: asked.Partition, ErrorCode: p.code, EndOffset: p.end})
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

func noProducers(req *kmsg.DescribeProducersRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeProducersResponse()
	for _, t := range req.Topics {
		out := kmsg.DescribeProducersResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			out.Partitions = append(out.Partitions, kmsg.DescribeProducersResponseTopicPartition{Partition: p})
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

const readOnly = "an archive is read-only"

func rejectProduce(req *kmsg.ProduceRequest) kmsg.Response {
	resp := kmsg.NewPtrProduceResponse()
	for _, t := range req.Topics {
		out := kmsg.ProduceResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			o := kmsg.NewProduceResponseTopicPartition()
			o.Partition, o.ErrorCode, o.ErrorMessage = p.Partition, kerr.TopicAuthorizationFailed.Code, new(readOnly)
			out.Partitions = append(out.Partitions, o)
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}
