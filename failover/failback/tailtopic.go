package failback

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/failover"
	"lockstep/internal/kafka"
	"lockstep/replicator/batch"
	"lockstep/topicsync"
)

// The headers that an exported record has besides its own: where it stood.
const (
	headerRun       = "lockstep.run"
	headerTopic     = "lockstep.topic"
	headerPartition = "lockstep.partition"
	headerOffset    = "lockstep.offset"
)

// tailTopic is where what never arrived is exported to, on what took over.
func (j *job) tailTopic() string { return "lockstep." + j.Forth.Link.Name + ".tail" }

// tailWriter writes to the topic for what never arrived, each record once.
type tailWriter struct {
	run, topic string
	cl         *kgo.Client
	done       map[string]int64 // by topic/partition: the last offset that stands there
	sent       outcome
}

// tailBytes bounds a record of the topic.
const tailBytes = 32 << 20

func (j *job) newTailWriter(ctx context.Context, run string) (*tailWriter, error) {
	w := &tailWriter{run: run, topic: j.tailTopic(), done: make(map[string]int64)}
	if err := j.makeTailTopic(ctx); err != nil {
		return nil, fmt.Errorf("create topic %s on cluster %s: %w", w.topic, j.Forth.Dst.Name(), err)
	}
	if err := j.exported(ctx, w); err != nil {
		return nil, err
	}
	batchBytes := int32(tailBytes)
	limits, _ := topicsync.ReadLimits(ctx, j.Forth.Dst, []string{w.topic}) // a policy may have allowed less than was requested
	if limit := limits[w.topic].MaxMessageBytes; limit > 0 {
		batchBytes = min(batchBytes, limit)
	}
	var err error
	w.cl, err = j.Forth.Dst.NewClient("tail", kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchMaxBytes(batchBytes))
	return w, err
}

func (j *job) makeTailTopic(ctx context.Context) error {
	const size = tailBytes + 1<<20
	_, err := j.Forth.Dst.CreateFitted(ctx, false, kafka.TopicSpec{Fallbacks: map[string][]string{"max.message.bytes": kafka.SizeCapsBelow(size)},
		NewTopic: kafka.NewTopic{Name: j.tailTopic(), Partitions: 1, Replication: -1, Configs: map[string]string{
			"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1", "max.message.bytes": strconv.Itoa(size)}}})
	if errors.Is(err, kerr.TopicAlreadyExists) {
		return nil
	}
	return err
}

// exported finds out what an earlier try of this run has written already.
func (j *job) exported(ctx context.Context, w *tailWriter) error {
	p := kafka.Part{Topic: w.topic}
	var end kafka.Offset
	if err := awaitLeaders(ctx, j.Forth.Dst, func() error {
		end = j.Forth.Dst.ListOffsets(ctx, []kafka.Part{p}, kafka.AtEnd, false)[p]
		return end.Err
	}); err != nil {
		return fmt.Errorf("read topic %s: %w", w.topic, err)
	}
	began, err := failover.KeptOf[int64](j.Forth.Journal, w.run, keptExport)
	if err != nil || len(began) == 0 {
		return firstErr(err, failover.KeepAll(ctx, j.hold, keptExport, []int64{end.Offset}))
	}
	for r, err := range records(ctx, j.Forth.Dst, j.codecs, p, began[0], end.Offset, false) {
		if err != nil {
			return fmt.Errorf("read topic %s: %w", w.topic, err)
		}
		of := make(map[string]string)
		for _, h := range r.Headers {
			of[string(h.Key)] = string(h.Value)
		}
		if off, err := strconv.ParseInt(of[headerOffset], 10, 64); err == nil && of[headerRun] == w.run {
			w.done[of[headerTopic]+"/"+of[headerPartition]] = off
		}
	}
	return nil
}

func (w *tailWriter) put(ctx context.Context, l *lane, r batch.Record) error {
	if last, ok := w.done[fmt.Sprintf("%s/%d", l.Topic, l.Partition)]; ok && r.Offset <= last {
		return nil
	}
	rec := recordOf(r)
	rec.Topic = w.topic
	for _, h := range [][2]string{{headerRun, w.run}, {headerTopic, l.Topic}, {headerPartition, strconv.Itoa(int(l.Partition))}, {headerOffset, strconv.FormatInt(r.Offset, 10)}} {
		rec.Headers = append(rec.Headers, kgo.RecordHeader{Key: h[0], Value: []byte(h[1])})
	}
	w.cl.Produce(ctx, rec, func(_ *kgo.Record, err error) { w.sent.note(err) })
	return w.failed()
}

// recordOf is a record as a client sends it.
func recordOf(r batch.Record) *kgo.Record {
	out := &kgo.Record{Key: r.Key, Value: r.Value}
	if r.Timestamp >= 0 {
		out.Timestamp = time.UnixMilli(r.Timestamp)
	}
	for _, h := range r.Headers {
		out.Headers = append(out.Headers, kgo.RecordHeader{Key: string(h.Key), Value: h.Value})
	}
	return out
}

func (w *tailWriter) failed() error {
	if err := w.sent.failed(); err != nil {
		return fmt.Errorf("write to topic %s: %w", w.topic, err)
	}
	return nil
}

func (w *tailWriter) flush(ctx context.Context) error { return firstErr(w.cl.Flush(ctx), w.failed()) }

func (w *tailWriter) close() { w.cl.Close() }
