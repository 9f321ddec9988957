package term

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/kafka"
)

// leaderQueryTimeout bounds prepare's ListOffsets and DescribeProducers requests.
const leaderQueryTimeout = 4 * time.Second

// prepare looks up each job's leader, end offset and producer state. It clears the errors of an earlier round, and sets one on
// each job that cannot continue.
func (s *Sealer) prepare(ctx context.Context, jobs []*job) {
	if len(jobs) == 0 {
		return // a Metadata request without topics would list all topics
	}
	for _, j := range jobs {
		j.err, j.endOffsetErr = nil, nil
	}
	meta, err := s.metadata(ctx, topics(jobs))
	if err != nil {
		fail(jobs, fmt.Errorf("find partition leaders: %w", err))
		return
	}
	setLeaders(meta, jobs)
	found := withoutError(jobs)
	if len(found) == 0 {
		return
	}
	// A broker that hangs must not hold back the partitions of the others for long.
	ctx, cancel := context.WithTimeout(ctx, leaderQueryTimeout)
	defer cancel()
	var wg sync.WaitGroup
	wg.Go(func() { s.describeProducers(ctx, found) })
	s.listEndOffsets(ctx, found)
	wg.Wait()
}

// metadata retries until the cluster responds or ctx ends.
func (s *Sealer) metadata(ctx context.Context, names []string) (kafka.Meta, error) {
	backoff := newBackoff()
	for {
		meta, err := s.dst.Metadata(ctx, names...)
		if err == nil {
			return meta, nil
		}
		if !backoff.Wait(ctx) {
			return kafka.Meta{}, fmt.Errorf("%w (last response: %w)", context.Cause(ctx), err)
		}
	}
}

// setLeaders sets each job's leader and replica counts, or an error if the partition is unknown or has no leader.
func setLeaders(meta kafka.Meta, jobs []*job) {
	for _, j := range jobs {
		p, err := findPartition(meta, j.Part)
		if err != nil {
			j.err = err
			continue
		}
		j.leader = p.Leader
		j.isr = len(p.ISR)
		j.replicas = len(p.Replicas)
		if p.Leader < 0 {
			j.err = ErrNoLeader
		}
	}
}

// findPartition returns a partition's metadata. A topic that was recreated with another id counts as unknown.
func findPartition(meta kafka.Meta, part kafka.Part) (kafka.PartMeta, error) {
	topic, ok := meta.Topics[part.Topic]
	switch {
	case !ok, errors.Is(topic.Err, kerr.UnknownTopicOrPartition):
		return kafka.PartMeta{}, ErrUnknownPartition
	case errors.Is(topic.Err, kerr.TopicAuthorizationFailed):
		return kafka.PartMeta{}, deniedTopic(topic.Err, "Describe", part.Topic)
	case topic.Err != nil:
		return kafka.PartMeta{}, topic.Err
	case part.ID.Differs(topic.ID):
		return kafka.PartMeta{}, fmt.Errorf("%w: the topic has id %s now, not %s", ErrUnknownPartition, topic.ID, part.ID)
	}
	if p, ok := topic.Part(part.Partition); ok {
		return p, nil
	}
	return kafka.PartMeta{}, ErrUnknownPartition
}

// listEndOffsets sets the offset at which the search for each marker starts. The marker is appended after this request, so it
// cannot be below the current end offset. If ListOffsets fails, the search starts at From; without From, the job fails.
func (s *Sealer) listEndOffsets(ctx context.Context, jobs []*job) {
	ends := s.dst.ListOffsets(ctx, parts(jobs), kafka.AtEnd, false)
	for _, j := range jobs {
		end, ok := ends[j.Part]
		switch {
		case ok && end.Err == nil:
			j.readOffset = end.Offset
		default:
			j.endOffsetErr = fmt.Errorf("query the end offset: %w", cmp.Or(end.Err, error(kerr.UnknownServerError)))
			j.readOffset = j.From
			if j.From == 0 {
				j.err = j.endOffsetErr
			}
		}
	}
}

// describeProducers sets each job's producer state, and the coordinator epoch for a direct marker: the one that the leader
// reports for the producer id, or else 0. After a higher one, the leader would reject the real coordinator's markers, so the
// id's next transaction would hang. If DescribeProducers fails (a missing ACL, an older broker), the epoch is 0; if that is
// too low, the leader rejects the marker.
func (s *Sealer) describeProducers(ctx context.Context, jobs []*job) {
	described := s.dst.DescribeProducers(ctx, parts(jobs))
	for _, j := range jobs {
		j.coordinatorEpoch = 0
		p, known := described[j.Part].Find(j.pid)
		if !known {
			continue
		}
		j.coordinatorEpoch = max(0, p.CoordinatorEpoch)
		if j.producerState == nil { // later rounds may already see the marker
			j.producerState = &p
		}
	}
}
