package e2e

import (
	"context"
	"encoding/binary"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/soakcheck"
)

// soakLogs reads the committed records of the soak's topics on one cluster, from the leaders that a view names.
type soakLogs struct {
	c            *soakCluster
	decompressor kgo.Decompressor
	prefix       string           // before the names of the topics and the group, if they were restored
	only         []soakcheck.Lane // nil for all of the soak's

	mu    sync.Mutex // guards lanes
	lanes map[soakcheck.Lane]*soakLog
}

type soakLog struct {
	records      []soakcheck.Record
	next         int64     // to fetch
	complete     time.Time // when the latest fetch that reached the last stable offset was sent
	largestBatch int
}

func newSoakLogs(c *soakCluster) *soakLogs {
	return &soakLogs{c: c, decompressor: kgo.DefaultDecompressor(), lanes: map[soakcheck.Lane]*soakLog{}}
}

func (l *soakLogs) reads(lane soakcheck.Lane) bool {
	return strings.HasPrefix(lane.Topic, l.prefix+soakPrefix) && (l.only == nil || slices.Contains(l.only, lane))
}

func (l *soakLogs) byLeader(v clusterView) map[int32][]soakcheck.Lane {
	lanes := map[int32][]soakcheck.Lane{}
	for lane, p := range v.partitions {
		if l.reads(lane) {
			lanes[p.Leader] = append(lanes[p.Leader], lane)
		}
	}
	return lanes
}

// poll fetches once from every leader, and reports whether all partitions are read up to their high watermarks.
func (l *soakLogs) poll(ctx context.Context, v clusterView) (done bool) {
	done = v.err == nil
	for leader, lanes := range l.byLeader(v) {
		done = slices.Contains(v.present, leader) && l.fetch(ctx, v, leader, lanes) && done
	}
	return done
}

// listsEnds reports whether every leader responds to ListOffsets. A new leader rejects that while its high watermark is below its
// predecessor's; a fetch response would just have the lower one.
func (l *soakLogs) listsEnds(ctx context.Context, v clusterView) bool {
	for leader, lanes := range l.byLeader(v) {
		for topic, ofTopic := range byTopic(lanes) {
			if v.isAway(leader) || !l.listsEndsOf(ctx, v, leader, topic, ofTopic) {
				return false
			}
		}
	}
	return true
}

func (l *soakLogs) listsEndsOf(ctx context.Context, v clusterView, leader int32, topic string, lanes []soakcheck.Lane) bool {
	req := kmsg.NewPtrListOffsetsRequest()
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: topic}}
	for _, lane := range lanes {
		rp := kmsg.NewListOffsetsRequestTopicPartition()
		rp.Partition, rp.CurrentLeaderEpoch, rp.Timestamp = lane.Partition, v.partitions[lane].LeaderEpoch, -1
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, rp)
	}
	resp, err := l.c.request(ctx, leader, req)
	failed := func(p kmsg.ListOffsetsResponseTopicPartition) bool { return p.ErrorCode != 0 }
	return err == nil && !slices.ContainsFunc(resp.(*kmsg.ListOffsetsResponse).Topics[0].Partitions, failed)
}

func (l *soakLogs) fetch(ctx context.Context, v clusterView, leader int32, lanes []soakcheck.Lane) (done bool) {
	req := kmsg.NewPtrFetchRequest()
	req.MaxBytes, req.IsolationLevel = 32<<20, 1
	names := map[[16]byte]string{}
	for _, lane := range lanes {
		p, rp := v.partitions[lane], kmsg.NewFetchRequestTopicPartition()
		rp.Partition, rp.CurrentLeaderEpoch, rp.FetchOffset, rp.PartitionMaxBytes = lane.Partition, p.LeaderEpoch, l.of(lane).next, 8<<20
		req.Topics = append(req.Topics, kmsg.FetchRequestTopic{TopicID: p.topicID, Partitions: []kmsg.FetchRequestTopicPartition{rp}})
		names[p.topicID] = lane.Topic
	}
	sent := time.Now()
	resp, err := l.c.request(ctx, leader, req)
	if err != nil {
		return false
	}
	read := 0
	for _, t := range resp.(*kmsg.FetchResponse).Topics {
		for _, p := range t.Partitions {
			if l.add(soakcheck.Lane{Topic: names[t.TopicID], Partition: p.Partition}, &p, sent) {
				read++
			}
		}
	}
	return read == len(lanes)
}

// add keeps the records of a response, and reports whether they reach the high watermark.
func (l *soakLogs) add(lane soakcheck.Lane, p *kmsg.FetchResponseTopicPartition, sent time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	log := l.lanes[lane]
	if log == nil {
		log = &soakLog{}
		l.lanes[lane] = log
	}
	if p.ErrorCode == kerr.OffsetOutOfRange.Code && log.next == 0 { // the log's first records were deleted
		log.next = kafkatest.LogStart(l.c.t, l.c, lane.Topic, lane.Partition)
		return false
	}
	options := kgo.ProcessFetchPartitionOpts{Offset: log.next, Topic: lane.Topic, Partition: lane.Partition, IsolationLevel: kgo.ReadCommitted()}
	fetched, next := kgo.ProcessFetchPartition(options, p, l.decompressor, nil)
	if fetched.Err != nil {
		return false
	}
	// A replica that compacted records, and was then truncated below those that replaced them, can have none up to its end.
	// Among all lanes, an empty response may only mean that the others have filled it.
	if len(p.RecordBatches) == 0 && lane.Topic == soakCompacted && l.only != nil {
		next = max(next, p.LastStableOffset)
	}
	now := time.Now()
	for _, r := range fetched.Records {
		record := soakcheck.RecordOf(r)
		record.Absent, record.Seen = log.complete, now
		log.records = append(log.records, record)
	}
	for raw := p.RecordBatches; len(raw) >= 12; {
		size := 12 + int(binary.BigEndian.Uint32(raw[8:]))
		log.largestBatch, raw = max(log.largestBatch, size), raw[min(size, len(raw)):]
	}
	log.next = next
	if next >= p.LastStableOffset {
		log.complete = sent
	}
	return next >= p.HighWatermark
}

// of returns what has been read of a lane. Its records are only ever appended to.
func (l *soakLogs) of(lane soakcheck.Lane) soakLog {
	l.mu.Lock()
	defer l.mu.Unlock()
	if log := l.lanes[lane]; log != nil {
		return *log
	}
	return soakLog{}
}

// replace takes over the lanes that another reader has read. Neither may be polling.
func (l *soakLogs) replace(with *soakLogs) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.Copy(l.lanes, with.lanes)
}

// records returns the records by lane, without the prefix.
func (l *soakLogs) records() map[soakcheck.Lane][]soakcheck.Record {
	l.mu.Lock()
	defer l.mu.Unlock()
	out := map[soakcheck.Lane][]soakcheck.Record{}
	for lane, log := range l.lanes {
		lane.Topic = strings.TrimPrefix(lane.Topic, l.prefix)
		out[lane] = log.records
	}
	return out
}
