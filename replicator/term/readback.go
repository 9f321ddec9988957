package term

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/replicator/batch"
)

const (
	// readsPerRequest, readBytes and responseBytes bound one fetch. A marker takes 78 bytes and is usually the first batch that is
	// read, unless a stale owner has produced since the end offset was listed.
	readsPerRequest = 500
	readBytes       = 1 << 20
	responseBytes   = 8 << 20
)

// readBack searches the log of each written job for its marker, until all are found or ctx ends. Each round reads every
// pending partition, so that a late marker does not delay the others.
func (s *Sealer) readBack(ctx context.Context, jobs []*job) {
	pending := slices.DeleteFunc(withoutError(jobs), func(j *job) bool { return !j.written })
	backoff := newBackoff()
	for {
		moved := s.readRound(ctx, pending)
		pending = slices.DeleteFunc(pending, func(j *job) bool { return j.markerOffset >= 0 || j.err != nil })
		if len(pending) == 0 {
			return
		}
		if moved && ctx.Err() == nil {
			continue
		}
		if !backoff.Wait(ctx) {
			for _, j := range pending {
				j.err = fmt.Errorf("%w: read up to offset %d", ErrNoMarker, j.readOffset)
			}
			return
		}
	}
}

// readRound fetches once for each job, from all leaders in parallel, and reports whether any job's readOffset advanced.
func (s *Sealer) readRound(ctx context.Context, jobs []*job) bool {
	s.findLeaders(ctx, jobs)
	before := sumReadOffsets(jobs)
	led := xslices.Filter(jobs, func(j *job) bool { return j.leader >= 0 })
	atLeaders(ctx, led, readsPerRequest, s.readChunk)
	return sumReadOffsets(jobs) > before
}

func sumReadOffsets(jobs []*job) (sum int64) {
	for _, j := range jobs {
		sum += j.readOffset
	}
	return sum
}

// findLeaders looks up the leaders of the jobs that have none. After a failure, the next round tries again.
func (s *Sealer) findLeaders(ctx context.Context, jobs []*job) {
	leaderless := slices.DeleteFunc(slices.Clone(jobs), func(j *job) bool { return j.leader >= 0 })
	if len(leaderless) == 0 {
		return
	}
	meta, err := s.dst.Metadata(ctx, topics(leaderless)...)
	if err != nil {
		return
	}
	for _, j := range leaderless {
		if p, err := findPartition(meta, j.Part); err == nil {
			j.leader = p.Leader
		}
	}
}

// readChunk reads many partitions with one fetch. After most errors it resets the job's leader, which findLeaders looks up again.
func (s *Sealer) readChunk(ctx context.Context, leader int32, jobs []*job) {
	fetched, err := s.fetch(ctx, leader, jobs)
	for _, j := range jobs {
		p, ok := fetched[j.part()]
		code := kerr.ErrorForCode(p.ErrorCode)
		switch {
		case err != nil, !ok:
			j.leader = -1
		case errors.Is(code, kerr.OffsetOutOfRange):
			s.skipTrimmed(ctx, j)
		case code != nil:
			j.leader = -1
		case !j.scan(p.RecordBatches) && p.HighWatermark > j.readOffset:
			s.readAlone(ctx, j) // the next batch did not fit into the response
		}
	}
}

// fetch reads each job's partition at its readOffset from one broker. It uses topic names, which every broker supports.
func (s *Sealer) fetch(ctx context.Context, leader int32, jobs []*job) (map[partition]kmsg.FetchResponseTopicPartition, error) {
	var resp kmsg.Response
	err := attempt(ctx, func(ctx context.Context) (err error) {
		req := kafka.Pinned{Request: fetchRequest(jobs), Max: kafka.FetchByID - 1}
		resp, err = kafka.BrokerOf(ctx, s.dst.Read(), leader).Request(ctx, req)
		return err
	})
	if err != nil {
		return nil, err
	}
	out := make(map[partition]kmsg.FetchResponseTopicPartition, len(jobs))
	for _, t := range resp.(*kmsg.FetchResponse).Topics {
		for _, p := range t.Partitions {
			out[partition{t.Topic, p.Partition}] = p
		}
	}
	return out, nil
}

func fetchRequest(jobs []*job) *kmsg.FetchRequest {
	from := make(map[partition]int64, len(jobs))
	for _, j := range jobs {
		from[j.part()] = j.readOffset
	}
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID = -1
	req.SessionEpoch = -1
	req.MinBytes, req.MaxBytes = 1, responseBytes
	for topic, indexes := range byTopic(partitions(jobs)) {
		t := kmsg.NewFetchRequestTopic()
		t.Topic = topic
		for _, index := range indexes {
			p := kmsg.NewFetchRequestTopicPartition()
			p.Partition = index
			p.FetchOffset = from[partition{topic, index}]
			p.PartitionMaxBytes = readBytes
			t.Partitions = append(t.Partitions, p)
		}
		req.Topics = append(req.Topics, t)
	}
	return req
}

// readAlone fetches a single partition, because a broker returns the first batch of a response whatever its size.
func (s *Sealer) readAlone(ctx context.Context, j *job) {
	if p, err := s.dst.ReadAt(ctx, j.Part, j.readOffset, readBytes, false); err == nil {
		j.scan(p.RecordBatches)
	}
}

// scan searches fetched batches for the job's marker, and advances readOffset. It returns false if raw had no new batch.
func (j *job) scan(raw []byte) bool {
	from := j.readOffset
	for h, b := range batch.Split(raw) {
		if h.Next() <= j.readOffset {
			continue // already searched
		}
		ownMarker := j.isMarker(h, b)
		switch {
		case ownMarker:
			j.markerOffset, j.markerLeaderEpoch = h.LastOffset(), h.LeaderEpoch // of consecutive markers, the last counts
		case j.markerOffset >= 0:
			return true
		case h.Control() && h.PID == j.pid && h.Epoch > j.epoch:
			j.err = fmt.Errorf("%w: epoch %d at offset %d", ErrSuperseded, h.Epoch, h.BaseOffset)
			return true
		}
		j.readOffset = h.Next()
	}
	return j.readOffset > from
}

// isMarker reports whether a batch is the job's marker.
func (j *job) isMarker(h batch.Header, b []byte) bool {
	if !h.Control() || h.PID != j.pid || h.Epoch != j.epoch {
		return false
	}
	_, err := batch.ParseMarker(h, b)
	return err == nil
}

// skipTrimmed advances readOffset to the log start offset, if the records there were deleted.
func (s *Sealer) skipTrimmed(ctx context.Context, j *job) {
	start := s.dst.ListOffsets(ctx, []kafka.Part{j.Part}, kafka.AtStart, false)[j.Part]
	if start.Err == nil && start.Offset > j.readOffset {
		j.readOffset = start.Offset
	}
}
