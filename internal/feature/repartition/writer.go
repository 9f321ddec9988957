package repartition

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/feature/produce"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator/batch"
	"lockstep/topicsync"
)

// writer writes to one mirror. It has a client of its own, so that closing it drops exactly the records of that topic.
type writer struct {
	target   *kafka.Cluster
	mirror   string
	limits   batch.Limits
	maxBatch int
	producer *produce.Producer // nil until there is a record
	// waitingSince is when the present wait for the target began, in milliseconds since 1970; 0 outside one.
	waitingSince atomic.Int64
}

// byKey is Kafka's default partitioner for records with a key. Others keep the partition that they have.
func byKey() kgo.Partitioner {
	return kgo.BasicConsistentPartitioner(func(topic string) func(*kgo.Record, int) int {
		murmur2 := kgo.StickyKeyPartitioner(nil).ForTopic(topic)
		return func(r *kgo.Record, partitions int) int {
			if r.Key == nil {
				return int(r.Partition) % partitions
			}
			return murmur2.Partition(r, partitions)
		}
	})
}

// readLimits must not be called while records are buffered.
func (w *writer) readLimits(ctx context.Context, target *kafka.Cluster, mirror string) error {
	limits, errs := topicsync.ReadLimits(ctx, target, []string{mirror})
	if err := errs[mirror]; err != nil {
		return fmt.Errorf("read the configs of topic %s of cluster %s: %w", mirror, target.Name(), err)
	}
	maxBatch := produce.BatchLimit(limits[mirror], produce.DefaultLargestBatch)
	if maxBatch != w.maxBatch {
		w.close()
	}
	w.target, w.mirror, w.limits, w.maxBatch = target, mirror, limits[mirror].Batch(), maxBatch
	return nil
}

// check returns why the mirror would reject a record. Finding that out before it is sent stops its partition at that very record.
func (w *writer) check(r batch.Record) error {
	remedy := model.Say("change the target topic's configs so that it accepts the record (kafka-configs.sh --alter), or filter it with keep; the lane then resumes")
	w.limits.Now = time.Now().UnixMilli()
	_, err := batch.CheckRecords([]batch.Record{r}, w.limits)
	if refusal, ok := errors.AsType[*batch.Refusal](err); ok {
		return &StopError{refusal.Reason, refusal.Detail, remedy}
	}
	if out := produce.RecordOf(r); !produce.Fits(out, w.maxBatch) {
		detail := fmt.Sprintf("the record has about %d bytes, and the target's max.message.bytes or segment.bytes allows %d", produce.BatchBytes(out), w.maxBatch)
		return &StopError{model.ReasonTooLarge, detail, remedy}
	}
	return nil
}

// put buffers a copy of a record of a source partition, and returns its size. The error may be that of an earlier record.
func (w *writer) put(ctx context.Context, r batch.Record, partition int32) (size int64, err error) {
	if w.producer == nil {
		w.producer, err = produce.NewProducer(w.target, "repartition", w.maxBatch, byKey())
		if err != nil {
			w.producer = nil
			return 0, err
		}
	}
	out := produce.RecordOf(r)
	out.Topic, out.Partition, out.Key, out.Value = w.mirror, partition, bytes.Clone(r.Key), bytes.Clone(r.Value)
	size = int64(len(r.Key) + len(r.Value))
	for i, h := range out.Headers {
		out.Headers[i].Value, size = bytes.Clone(h.Value), size+int64(len(h.Key)+len(h.Value))
	}
	w.waitingSince.Store(time.Now().UnixMilli())
	return size, w.finish(w.producer.Put(ctx, out))
}

// flush waits until the target has acknowledged all records.
func (w *writer) flush(ctx context.Context) error {
	if w.producer == nil {
		return nil
	}
	w.waitingSince.Store(time.Now().UnixMilli())
	return w.finish(w.producer.Flush(ctx))
}

// finish ends a wait. After an error it drops what is buffered.
func (w *writer) finish(err error) error {
	if w.waitingSince.Store(0); err == nil {
		return nil
	}
	w.close()
	if action, _ := kafka.Classify(err); action == kafka.Stop {
		return &rejectedError{err}
	}
	return err
}

func (w *writer) close() {
	if w.producer != nil {
		w.producer.Close()
		w.producer = nil
	}
}
