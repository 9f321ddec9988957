package verify

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/rules"
	"lockstep/internal/test/kafkatest"
	"lockstep/offsetsync"
)

// ownPID is the producer id of the link, and otherPID that of another producer.
const ownPID, otherPID = 7, 8

// rec is a record of a modelled log.
type rec struct {
	offset, time int64
	key, value   []byte
	headers      []kgo.RecordHeader
	foreign      bool
}

func numbered(i int) rec {
	return rec{time: 1000 + int64(i), key: fmt.Appendf(nil, "key-%d", i), value: fmt.Appendf(nil, "value-%d", i)}
}

// memLog is a partition. Offsets without a record stand for markers and for what compaction removed.
type memLog struct {
	recs       []rec
	start, end int64
	perBatch   int64 // batches are cut at multiples of it, and where the producer changes
	logAppend  bool
	damaged    bool // every batch fails its checksum
}

func (l *memLog) add(r rec) {
	r.offset = l.end
	l.recs, l.end = append(l.recs, r), l.end+1
}

// fetch encodes the batches from the one that holds an offset on.
func (l *memLog) fetch(offset int64, maxBytes int32) (raw []byte) {
	size := cmp.Or(l.perBatch, 10)
	i, _ := slices.BinarySearchFunc(l.recs, offset, func(r rec, o int64) int { return cmp.Compare(r.offset, o) })
	together := func(a, b rec) bool { return a.offset/size == b.offset/size && a.foreign == b.foreign }
	for i > 0 && i < len(l.recs) && together(l.recs[i-1], l.recs[i]) {
		i--
	}
	for i < len(l.recs) && len(raw) < int(maxBytes) {
		first := l.recs[i]
		b := kafkatest.Batch{BaseOffset: first.offset, BaseTimestamp: first.time, MaxTimestamp: 1 << 40, PID: ownPID}
		if first.foreign {
			b.PID = otherPID
		}
		if l.logAppend {
			b.Attrs = kafkatest.AttrLogAppend
		}
		for ; i < len(l.recs) && together(first, l.recs[i]); i++ {
			r := l.recs[i]
			b.Count, b.LastOffsetDelta = b.Count+1, int32(r.offset-first.offset)
			b.Records = append(b.Records, kafkatest.BatchRecord{OffsetDelta: b.LastOffsetDelta, TimestampDelta: r.time - first.time, Key: r.key, Value: r.value, Headers: r.headers})
		}
		if raw = append(raw, b.Bytes()...); l.damaged {
			raw[len(raw)-2] ^= 1
		}
	}
	return raw
}

// memCluster is a cluster with the one topic "t".
type memCluster struct {
	mu        sync.Mutex
	logs      []*memLog
	id        model.TopicID
	cleanup   kafka.Cleanup
	topicErr  error
	fetches   int
	onFetch   func(offset int64) error // is called before each fetch
	fetchSize int32                    // 0: as requested
}

func (c *memCluster) Name() string { return "mem" }

func (c *memCluster) ReadAt(ctx context.Context, p kafka.Part, offset int64, maxBytes int32, committed bool) (kmsg.FetchResponseTopicPartition, error) {
	got := c.ReadMany(ctx, map[kafka.Part]kafka.Read{p: {Offset: offset, MaxBytes: maxBytes}}, committed)[p]
	return got.Partition, got.Err
}

func (c *memCluster) ReadMany(_ context.Context, reads map[kafka.Part]kafka.Read, _ bool) map[kafka.Part]kafka.Fetched {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.fetches++
	out := make(map[kafka.Part]kafka.Fetched)
	for p, r := range reads {
		var f kafka.Fetched
		if c.onFetch != nil {
			f.Err = c.onFetch(r.Offset)
		}
		l := c.logs[p.Partition]
		if r.Offset < l.start || r.Offset > l.end {
			f.Err = kerr.OffsetOutOfRange
		}
		f.Partition.HighWatermark, f.Partition.LastStableOffset = l.end, l.end
		if f.Err == nil {
			f.Partition.RecordBatches = l.fetch(r.Offset, cmp.Or(c.fetchSize, r.MaxBytes))
		}
		out[p] = f
	}
	return out
}

func (c *memCluster) ListOffsets(_ context.Context, parts []kafka.Part, at int64, _ bool) map[kafka.Part]kafka.Offset {
	c.mu.Lock()
	defer c.mu.Unlock()
	out := make(map[kafka.Part]kafka.Offset)
	for _, p := range parts {
		l, offset := c.logs[p.Partition], int64(-1)
		if at < 0 {
			offset = map[int64]int64{kafka.AtStart: l.start, kafka.AtEnd: l.end}[at]
		} else if i := slices.IndexFunc(l.recs, func(r rec) bool { return r.time >= at }); i >= 0 {
			offset = l.recs[i].offset
		}
		out[p] = kafka.Offset{Offset: offset}
	}
	return out
}

func (c *memCluster) Metadata(context.Context, ...string) (kafka.Meta, error) {
	t := kafka.TopicMeta{Name: "t", ID: c.id, Err: c.topicErr}
	for p := 0; p < len(c.logs) && t.Err == nil; p++ {
		t.Parts = append(t.Parts, kafka.PartMeta{Partition: int32(p)})
	}
	return kafka.Meta{Topics: map[string]kafka.TopicMeta{"t": t}}, nil
}

func (c *memCluster) Cleanups(context.Context, []string) map[string]kafka.Cleanup {
	return map[string]kafka.Cleanup{"t": c.cleanup}
}

// memLink is two clusters and the state of a link between them. src, dst and st are those of its last partition.
type memLink struct {
	t              testing.TB
	source, target *memCluster
	states         []*offsetsync.LaneState
	stops          []offsetsync.Stop
	src, dst       *memLog
	st             *offsetsync.LaneState
	maxSuspects    int
	rules          *rules.Set
	staging        bool
}

func newMemLink(t testing.TB) *memLink {
	m := &memLink{t: t, source: &memCluster{id: model.TopicID{1}}, target: &memCluster{id: model.TopicID{2}}}
	m.addPartition()
	return m
}

func (m *memLink) addPartition() {
	m.src, m.dst = &memLog{}, &memLog{}
	m.st = &offsetsync.LaneState{Map: offsetsync.NewMap(0, 0), Opening: offsetsync.Opening{Identity: model.Identity{DstTopic: "t", Src: m.source.id, Dst: m.target.id}}}
	m.source.logs, m.target.logs, m.states = append(m.source.logs, m.src), append(m.target.logs, m.dst), append(m.states, m.st)
}

// copy appends a record to both logs and to the map.
func (m *memLink) copy(r rec) {
	if err := m.st.Map.Append(model.Span{Src: m.src.end, Dst: m.dst.end, N: 1}); err != nil {
		m.t.Fatal(err)
	}
	m.src.add(r)
	m.dst.add(r)
}

// copyNumbered copies n records that differ from all others.
func (m *memLink) copyNumbered(n int) {
	for range n {
		m.copy(numbered(int(m.src.end)))
	}
}

// rewriteTarget edits the target's records and leaves the map as it is. The new records take the offsets of the old ones in
// turn, so that a dropped or doubled record shifts all later ones.
func (m *memLink) rewriteTarget(edit func([]rec) []rec) {
	old := m.dst.recs
	m.dst.recs = edit(slices.Clone(old))
	for i := range m.dst.recs {
		if i < len(old) {
			m.dst.recs[i].offset = old[i].offset
		} else {
			m.dst.recs[i].offset, m.dst.end = m.dst.end, m.dst.end+1
		}
	}
	if len(m.dst.recs) < len(old) {
		m.dst.end = old[len(m.dst.recs)].offset
	}
}

func (m *memLink) Barrier(context.Context) error { return nil }
func (m *memLink) Terms() []model.Term           { return []model.Term{{PID: ownPID}} }
func (m *memLink) Stops() []offsetsync.Stop      { return m.stops }

func (m *memLink) Lanes() (ids []model.Lane) {
	for p := range m.states {
		ids = append(ids, model.Lane{Link: "dr", Topic: "t", Partition: int32(p)})
	}
	return ids
}

func (m *memLink) Lane(id model.Lane) (offsetsync.LaneState, bool) {
	if int(id.Partition) >= len(m.states) {
		return offsetsync.LaneState{}, false
	}
	return *m.states[id.Partition], true
}

func (m *memLink) link() Link {
	return Link{Name: "dr", Source: m.source, Target: m.target, State: m, StartsEarliest: true, Rules: m.rules, Staging: m.staging, Selects: func(string) bool { return true }}
}

func (m *memLink) verify(o Options) Report {
	m.t.Helper()
	r, err := newRun(m.link(), o)
	if err != nil {
		m.t.Fatal(err)
	}
	r.maxSuspects = cmp.Or(m.maxSuspects, r.maxSuspects)
	report, err := r.compare(m.t.Context())
	if err != nil {
		m.t.Fatal(err)
	}
	return report
}

// describeLane lists a lane's findings and what was not compared.
func describeLane(l Lane) (lines []string) {
	for _, f := range l.Findings {
		lines = append(lines, fmt.Sprintf("%s %d %v %v%v", f.Kind, f.Records, f.Source, f.Target, f.Fields))
	}
	for _, n := range l.NotCompared {
		lines = append(lines, fmt.Sprintf("%s %v %v", n.Reason, n.Source, n.Target))
	}
	return lines
}
