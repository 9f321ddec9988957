package configs

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/topicsync/drift"
)

const (
	// upstreamTimeout bounds reading the source's state topics in one pass. The next pass continues where it stopped.
	upstreamTimeout = 10 * time.Second
	upstreamBytes   = 1 << 20 // per partition and fetch
	upstreamRetry   = 100 * time.Millisecond
)

// upstreams reads the Records in the state topics of the links that write to the source cluster. Each refresh continues from
// the last one's offsets.
type upstreams struct {
	c        *kafka.Cluster
	logs     map[string]*upstreamLog // by state topic
	failures map[string]Upstream     // why the last refresh did not finish, by state topic; "" is the Metadata request
}

// upstreamLog holds the records read from one state topic, and the next offset of each partition.
type upstreamLog struct {
	id       model.TopicID
	next     map[int32]int64
	complete bool                      // the high watermarks were reached at least once
	records  map[string]upstreamRecord // by the topic's name on this cluster
}

type upstreamRecord struct {
	Record
	key string    // in the state topic, to match a tombstone
	at  time.Time // the Kafka record's timestamp
}

// refresh reads the new records of every state topic on the cluster. Errors go to failures, and earlier records stay.
func (u *upstreams) refresh(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, upstreamTimeout)
	defer cancel()
	u.failures = make(map[string]Upstream)
	meta, err := u.c.Metadata(ctx)
	if err != nil {
		u.recordFailure("", err)
		return
	}
	logs := make(map[string]*upstreamLog)
	for name, t := range meta.Topics {
		if _, ok := statelog.LinkOf(name); !ok {
			continue
		}
		l := u.logs[name]
		if l == nil || t.Err == nil && l.id != t.ID {
			l = &upstreamLog{id: t.ID, next: make(map[int32]int64), records: make(map[string]upstreamRecord)}
		}
		logs[name] = l
		if err := l.read(ctx, u.c, t); err != nil {
			u.recordFailure(name, err)
		}
	}
	u.logs = logs
}

func (u *upstreams) recordFailure(stateTopic string, err error) {
	f := Upstream{
		Unknown: fmt.Sprintf("the source topic is a mirror, and %s on cluster %s cannot be read: %v", cmp.Or(stateTopic, "the list of topics"), u.c.Name(), err),
		Remedy:  "none: Lockstep retries while cluster " + u.c.Name() + " is reachable",
	}
	if drift.Denied(err) {
		f.Remedy = drift.Grant("Read", "--topic "+stateTopic)
	}
	u.failures[stateTopic] = f
}

// firstFailure returns the failure of the first state topic by name, or the zero value.
func (u *upstreams) firstFailure() Upstream {
	if len(u.failures) == 0 {
		return Upstream{}
	}
	return u.failures[slices.Min(slices.Collect(maps.Keys(u.failures)))]
}

// find returns the newest record of a link that wrote a config which the source topic still has.
func (u *upstreams) find(t drift.Topic, explicit map[string]string) (_ Record, stateTopic string, ok bool) {
	var best upstreamRecord
	for name, l := range u.logs {
		r, listed := l.records[t.Src]
		if !l.complete || !listed || r.DstID.Differs(t.SrcID) || r.Source == nil || ok && r.at.Before(best.at) {
			continue
		}
		if slices.ContainsFunc(slices.Collect(maps.Keys(explicit)), func(key string) bool { return r.owns(key, explicit) }) {
			best = r
			stateTopic = name
			ok = true
		}
	}
	return best.Record, stateTopic, ok
}

// read reads up to the high watermarks. An empty fetch response below them is retried.
func (l *upstreamLog) read(ctx context.Context, c *kafka.Cluster, t kafka.TopicMeta) error {
	if t.Err != nil {
		return t.Err
	}
	parts := logscan.PartsOf(t)
	starts := c.ListOffsets(ctx, parts, kafka.AtStart, false)
	ends := c.ListOffsets(ctx, parts, kafka.AtEnd, false)
	for _, p := range parts {
		if err := cmp.Or(starts[p].Err, ends[p].Err); err != nil {
			return err
		}
		if l.next[p.Partition] < starts[p].Offset || l.next[p.Partition] > ends[p].Offset { // new, or truncated
			l.next[p.Partition] = starts[p].Offset
		}
	}
	for {
		reads := make(map[kafka.Part]kafka.Read)
		for _, p := range parts {
			if l.next[p.Partition] < ends[p].Offset {
				reads[p] = kafka.Read{Offset: l.next[p.Partition], MaxBytes: upstreamBytes}
			}
		}
		if len(reads) == 0 {
			l.complete = true
			return nil
		}
		advanced, err := l.fetch(ctx, c, reads)
		if err != nil {
			return err
		}
		if !advanced && !pause.For(ctx, upstreamRetry) {
			return fmt.Errorf("the brokers return no records below the high watermark: %w", context.Cause(ctx))
		}
	}
}

func (l *upstreamLog) fetch(ctx context.Context, c *kafka.Cluster, reads map[kafka.Part]kafka.Read) (advanced bool, _ error) {
	for p, got := range c.ReadMany(ctx, reads, false) {
		if got.Err != nil {
			return advanced, got.Err
		}
		opts := kgo.ProcessFetchPartitionOpts{Offset: reads[p].Offset, Topic: p.Topic, Partition: p.Partition}
		fetched, next := kgo.ProcessFetchPartition(opts, &got.Partition, kgo.DefaultDecompressor(), nil)
		if fetched.Err != nil {
			return advanced, fetched.Err
		}
		for _, r := range fetched.Records {
			if err := l.apply(r); err != nil {
				return advanced, err
			}
		}
		l.next[p.Partition] = next
		advanced = advanced || next > reads[p].Offset
	}
	return advanced, nil
}

func (l *upstreamLog) apply(in *kgo.Record) error {
	if !bytes.HasPrefix(in.Key, []byte(statelog.Key(kindTopic, ""))) {
		return nil
	}
	r := upstreamRecord{key: string(in.Key), at: in.Timestamp}
	if in.Value == nil {
		maps.DeleteFunc(l.records, func(_ string, was upstreamRecord) bool { return was.key == r.key })
		return nil
	}
	if err := json.Unmarshal(in.Value, &r.Record); err != nil {
		return fmt.Errorf("state record %q: %w", r.key, err)
	}
	if r.V != recordVersion {
		return fmt.Errorf("state record %q has version %d, this Lockstep knows %d: upgrade it", r.key, r.V, recordVersion)
	}
	l.records[r.Dst] = r
	return nil
}
