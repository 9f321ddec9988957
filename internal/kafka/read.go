package kafka

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/model"
)

// readManyBytes bounds a fetch response that several partitions share.
const readManyBytes = 4 << 20

// Read says from which offset to read a partition, and how much.
type Read struct {
	Offset   int64
	MaxBytes int32
}

// Fetched is ReadMany's result for one partition: the two results of ReadAt.
type Fetched struct {
	Partition kmsg.FetchResponseTopicPartition
	Err       error
}

// ReadAt fetches from the partition's leader without a session. It returns complete batches, starting with the one that holds
// offset off, up to maxBytes (but always the first, however large). committed selects read_committed.
// It never waits for new records. A result without records and without an error proves that the log has none from off up to
// its high watermark, or its last stable offset when committed is set: other empty responses are retried, and then an [ErrEmpty].
// A partition's error code is returned as a kerr error, with the response's high watermark, last stable offset and log start
// offset still set.
//
// The cached leader is tried first, and the new one if leadership has moved.
func (c *Cluster) ReadAt(ctx context.Context, p Part, off int64, maxBytes int32, committed bool) (kmsg.FetchResponseTopicPartition, error) {
	got := c.ReadMany(ctx, map[Part]Read{p: {off, maxBytes}}, committed)[p]
	return got.Partition, got.Err
}

// ReadMany is ReadAt for many partitions, with one fetch per leader, all leaders at once.
//
// A broker exceeds the size limits only for the first batch of a response (KIP-74), and returns no records for a later partition
// whose first batch does not fit. Such a partition is missing from the result and has to be read again. At least one partition
// is always in the result.
func (c *Cluster) ReadMany(ctx context.Context, reads map[Part]Read, committed bool) map[Part]Fetched {
	return c.readMany(ctx, c.read, reads, committed)
}

// ReadCommittedExcept is ReadMany with read_committed, but with read_uncommitted for one topic.
func (c *Cluster) ReadCommittedExcept(ctx context.Context, reads map[Part]Read, topic string) map[Part]Fetched {
	committed, uncommitted := make(map[Part]Read, len(reads)), make(map[Part]Read)
	for p, r := range reads {
		if p.Topic == topic {
			uncommitted[p] = r
		} else {
			committed[p] = r
		}
	}
	var others map[Part]Fetched
	var reading sync.WaitGroup
	if len(uncommitted) > 0 {
		reading.Go(func() { others = c.ReadMany(ctx, uncommitted, false) })
	}
	out := c.ReadMany(ctx, committed, true)
	reading.Wait()
	maps.Copy(out, others)
	return out
}

func (c *Cluster) readMany(ctx context.Context, cl *kgo.Client, reads map[Part]Read, committed bool) map[Part]Fetched {
	ctx, cancel := c.deadline(ctx)
	defer cancel()
	out := c.readLeaders(ctx, cl, reads, committed, 0)
	c.retryEmpty(ctx, reads, committed, out)
	return out
}

// readLeaders fetches from the partitions' leaders, and retries where a leader has moved. wait is the fetch's maximum wait.
func (c *Cluster) readLeaders(ctx context.Context, cl *kgo.Client, reads map[Part]Read, committed bool, wait time.Duration) map[Part]Fetched {
	out := make(map[Part]Fetched, len(reads))
	todo := slices.Collect(maps.Keys(reads))
	for try := 0; try <= rounds && len(todo) > 0 && (try == 0 || ctx.Err() == nil); try++ {
		got := c.readOnce(ctx, cl, todo, reads, committed, wait)
		reads = smallerAfterTimeout(reads, got)
		for _, p := range todo {
			delete(out, p)
		}
		todo = todo[:0]
		for p, f := range got {
			if try == 0 && f.Err == nil && len(f.Partition.RecordBatches) == 0 && c.forgetOldLeader(p) {
				todo = append(todo, p) // a former leader that does not know of its successor lacks the newest records
			}
			if f.Err != nil {
				if leaderInDoubt(f.Err, try) {
					c.forgetLeader(p)
					todo = append(todo, p)
				}
				f.Err = fmt.Errorf("read %s at %d: %w", p, reads[p].Offset, withCause(ctx, f.Err))
			}
			out[p] = f
		}
	}
	return out
}

// smallerAfterTimeout returns the reads for a retry. A response that a slow network could not deliver in time would never arrive at
// the same size. Reads stay large enough for a batch of the default maximum size, which old brokers would cut.
func smallerAfterTimeout(reads map[Part]Read, got map[Part]Fetched) map[Part]Read {
	const smallest = 1100 << 10
	for p, f := range got {
		if r := reads[p]; r.MaxBytes > smallest && isTimeout(f.Err) {
			reads = maps.Clone(reads)
			reads[p] = Read{r.Offset, max(r.MaxBytes/4, smallest)}
		}
	}
	return reads
}

// leaderInDoubt reports whether a failed read may succeed with fresh metadata.
func leaderInDoubt(err error, try int) bool {
	// A frozen leader that wakes up does not know yet that it was replaced, and lacks the records written since.
	behind := try == 0 && errors.Is(err, kerr.OffsetOutOfRange)
	action, _ := Classify(err)
	return action == Refresh || action == Retry || behind
}

// readOnce sends one fetch to each leader. Partitions that did not fit are missing from the result.
func (c *Cluster) readOnce(ctx context.Context, cl *kgo.Client, parts []Part, reads map[Part]Read, committed bool, wait time.Duration) map[Part]Fetched {
	out := make(map[Part]Fetched, len(parts))
	byBroker, lost := c.cachedLeaders(ctx, parts)
	for p, err := range lost {
		out[p] = Fetched{kmsg.NewFetchResponseTopicPartition(), err}
	}
	fetch := func(ctx context.Context, broker int32, parts []located) (map[Part]Fetched, error) {
		resp, err := BrokerOf(ctx, cl, broker).Request(ctx, readManyRequest(parts, reads, committed, wait))
		if err != nil {
			return nil, err
		}
		return readResponse(resp.(*kmsg.FetchResponse), parts)
	}
	for broker, resp := range askBrokers(ctx, c, byBroker, fetch) {
		// Without a batch anywhere in the response, each partition got what it would have got alone.
		shared := slices.ContainsFunc(byBroker[broker], func(l located) bool { return hasBatch(resp.parts[l.Part]) })
		for _, l := range byBroker[broker] {
			switch f, ok := resp.parts[l.Part]; {
			case !ok:
				out[l.Part] = Fetched{kmsg.NewFetchResponseTopicPartition(), fmt.Errorf("%s: %w", c.BrokerName(broker), resp.reason())}
			case !shared || f.Err != nil || hasBatch(f) || reads[l.Part].Offset >= readable(f.Partition, committed):
				out[l.Part] = f
			}
		}
	}
	return out
}

// hasBatch reports whether the records start with a complete batch. In all formats a batch starts with its offset and the length
// of the rest.
func hasBatch(f Fetched) bool {
	const lengthAt, prefix = 8, 12
	raw := f.Partition.RecordBatches
	return len(raw) >= prefix && int64(binary.BigEndian.Uint32(raw[lengthAt:])) <= int64(len(raw)-prefix)
}

func readManyRequest(parts []located, reads map[Part]Read, committed bool, wait time.Duration) kmsg.Request {
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID = -1
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes = int32(wait.Milliseconds()), 1, readManyBytes
	req.SessionEpoch = sessionNone
	if len(parts) == 1 {
		req.MaxBytes = reads[parts[0].Part].MaxBytes
	}
	if committed {
		req.IsolationLevel = 1
	}
	topics, byName := make(map[Part]int), false // index in req.Topics, by name and id
	for _, l := range parts {
		topic := Part{Topic: l.Topic, ID: l.leader.id}
		i, ok := topics[topic]
		if !ok {
			t := kmsg.NewFetchRequestTopic()
			t.Topic, t.TopicID = topic.Topic, topic.ID
			i, req.Topics = len(req.Topics), append(req.Topics, t)
			topics[topic], byName = i, byName || topic.ID.IsZero()
		}
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.CurrentLeaderEpoch, p.FetchOffset, p.PartitionMaxBytes = l.Partition, l.leader.Epoch, reads[l.Part].Offset, reads[l.Part].MaxBytes
		req.Topics[i].Partitions = append(req.Topics[i].Partitions, p)
	}
	if byName {
		return Pinned{req, FetchByID - 1}
	}
	return req
}

// readResponse assigns the partitions of a response, which names topics either by id or by name, to those that were requested.
func readResponse(resp *kmsg.FetchResponse, requested []located) (map[Part]Fetched, error) {
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return nil, err
	}
	key := func(topic string, id model.TopicID, partition int32) Part {
		if resp.Version >= FetchByID {
			return Part{ID: id, Partition: partition}
		}
		return Part{Topic: topic, Partition: partition}
	}
	parts := make(map[Part]Part, len(requested))
	for _, l := range requested {
		parts[key(l.Topic, l.leader.id, l.Partition)] = l.Part
	}
	out := make(map[Part]Fetched, len(requested))
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if part, ok := parts[key(t.Topic, t.TopicID, p.Partition)]; ok {
				out[part] = Fetched{p, kerr.ErrorForCode(p.ErrorCode)}
			}
		}
	}
	return out, nil
}

// errOmitted means that a response lacks a requested partition.
var errOmitted = errors.New("the broker's response omits the partition")

// cachedLeaders is locate with the leaders of earlier reads, and one metadata request for the other partitions. A cached leader
// of another topic id than the wanted one is not used.
func (c *Cluster) cachedLeaders(ctx context.Context, parts []Part) (byBroker map[int32][]located, lost map[Part]error) {
	byBroker = make(map[int32][]located)
	var unknown []Part
	c.mu.Lock()
	for _, p := range parts {
		if l, ok := c.leaders[p.key()]; ok && (p.ID.IsZero() || l.id == p.ID) {
			byBroker[l.Broker] = append(byBroker[l.Broker], located{p, l.leaderInfo})
		} else {
			unknown = append(unknown, p)
		}
	}
	c.mu.Unlock()
	if len(unknown) == 0 {
		return byBroker, nil
	}
	// Use the read client, so that it learns the brokers' current addresses.
	found, lost := c.locate(ctx, c.read, unknown)
	c.mu.Lock()
	defer c.mu.Unlock()
	for broker, ls := range found {
		byBroker[broker] = append(byBroker[broker], ls...)
		for _, l := range ls {
			c.leaders[l.key()] = cachedLeader{l.leader, time.Now()}
		}
	}
	return byBroker, lost
}

// cachedLeader is a partition's leader, and when metadata named it.
type cachedLeader struct {
	leaderInfo
	at time.Time
}

// forgetOldLeader forgets a leader that metadata has not named for a while, if another broker could have taken over, and reports
// whether it did.
func (c *Cluster) forgetOldLeader(p Part) bool {
	brokers := c.roster.size()
	c.mu.Lock()
	defer c.mu.Unlock()
	if brokers < 2 || time.Since(c.leaders[p.key()].at) < leaderCheckEvery {
		return false
	}
	delete(c.leaders, p.key())
	return true
}

func (c *Cluster) forgetLeader(p Part) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.leaders, p.key())
}
