package pending

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"strconv"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

// Topic returns the name of a link's pending topic, which is on the target and has one partition.
func Topic(link string) string { return "lockstep." + link + ".pending" }

const (
	// maxBytes bounds the pending records that a cut needs or waits for. The topic's retention is twice that, in case they
	// cannot be deleted.
	maxBytes = 1 << 30
	// pieceBytes is the most batch bytes in one record.
	pieceBytes   = 512 << 10
	writeTimeout = 15 * time.Second
)

// extent is the committed batches at the offsets [From, To) of a source partition. As JSON it is the key of the pending records
// whose values hold them.
type extent struct {
	V      int           `json:"v"`
	Writer string        `json:"w"`
	Topic  string        `json:"t"`
	ID     model.TopicID `json:"id,omitzero"`
	Number int32         `json:"p"`
	From   int64         `json:"from"`
	To     int64         `json:"to"`
	Lost   bool          `json:"lost,omitempty"` // the source had deleted these offsets
	// The record has the bytes from At on, of Size in all.
	At   int `json:"at,omitempty"`
	Size int `json:"size,omitempty"`

	batches []byte
}

// TopicSpec returns the pending topic to create, which is as durable as the state topic.
func TopicSpec(link string, replicas int) kafka.TopicSpec {
	return kafka.TopicSpec{Required: []string{"cleanup.policy"}, NewTopic: kafka.NewTopic{Name: Topic(link), Partitions: 1, Replication: int16(replicas),
		Configs: map[string]string{"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": strconv.FormatInt(2*maxBytes, 10),
			"segment.bytes": strconv.Itoa(64 << 20), "segment.ms": strconv.Itoa(10 * 60 * 1000), "max.message.bytes": strconv.Itoa(1 << 20),
			"min.insync.replicas": strconv.Itoa(statelog.Durability{}.StateMinISR(replicas))}}}
}

// bounds returns the pending topic's partition, with its log start offset and high watermark.
func bounds(ctx context.Context, dst *kafka.Cluster, link string) (part kafka.Part, start, end int64, _ error) {
	meta, err := dst.Metadata(ctx, Topic(link))
	topic := meta.Topics[Topic(link)]
	part = kafka.Part{Topic: Topic(link), ID: topic.ID}
	if err := cmp.Or(err, topic.Err); err != nil {
		return part, 0, 0, err
	}
	first := dst.ListOffsets(ctx, []kafka.Part{part}, kafka.AtStart, false)[part]
	last := dst.ListOffsets(ctx, []kafka.Part{part}, kafka.AtEnd, false)[part]
	return part, first.Offset, last.Offset, cmp.Or(first.Err, last.Err)
}

func create(ctx context.Context, dst *kafka.Cluster, link string) error {
	meta, err := dst.Metadata(ctx, statelog.Topic(link))
	if err != nil {
		return err
	}
	replicas, _ := meta.Topics[statelog.Topic(link)].Replicas()
	if _, err := dst.CreateFitted(ctx, false, TopicSpec(link, replicas)); !errors.Is(err, kerr.TopicAlreadyExists) {
		return err
	}
	return nil
}

// writer appends extents to the pending topic. It is of no use after an error.
type writer struct {
	client *kgo.Client
	name   string
	part   kafka.Part
	end    int64 // the offset after its last record
	bytes  int64 // written so far
}

// writeError is a failure of the pending topic.
type writeError struct{ error }

// openWriter creates the topic if necessary. The caller closes the client.
func openWriter(ctx context.Context, dst *kafka.Cluster, link string) (*writer, error) {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	part, _, end, err := bounds(ctx, dst, link)
	for created := false; (created && kafka.Transient(err) || errors.Is(err, kerr.UnknownTopicOrPartition)) && pause.For(ctx, pollEvery); created = true {
		err = create(ctx, dst, link)
		if err == nil {
			part, _, end, err = bounds(ctx, dst, link)
		}
	}
	if err != nil {
		return nil, writeError{fmt.Errorf("topic %s on cluster %s: %w", Topic(link), dst.Name(), err)}
	}
	// A partition that does not know the producer accepts any first sequence, so the client waits for its first response.
	client, err := dst.NewProducer("pending", kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.StopProducerOnDataLossDetected(),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(0))
	return &writer{client: client, name: uuid.NewString()[:8], part: part, end: end}, err
}

// write returns when all in-sync replicas have the extents.
func (w *writer) write(ctx context.Context, extents []extent) error {
	var records []*kgo.Record
	for _, e := range extents {
		e.V = version
		e.Writer = w.name
		e.Size = len(e.batches)
		for ; e.At == 0 || e.At < e.Size; e.At += pieceBytes {
			r := &kgo.Record{Topic: w.part.Topic, Key: statelog.Marshal(e), Value: e.batches[e.At:min(e.At+pieceBytes, e.Size)]}
			w.bytes += int64(len(r.Key) + len(r.Value))
			records = append(records, r)
		}
	}
	if len(records) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, w.client.Close)() // an idempotent producer gives up no record that it has sent
	defer kafka.RefreshWhileOverdue(w.client)()
	err := w.client.ProduceSync(ctx, records...).FirstErr()
	if err == nil && records[0].Offset < w.end {
		err = errors.New("it has lost records")
	}
	if err != nil {
		return writeError{fmt.Errorf("write to topic %s: %w", w.part.Topic, cmp.Or(ctx.Err(), err))}
	}
	w.end = records[len(records)-1].Offset + 1
	return nil
}

// joiner puts the pieces of extents together. It has each writer's unfinished one.
type joiner map[string]extent

// add returns the extent that a record completes. It ignores other programs' records, and pieces whose beginning was deleted.
func (j joiner) add(key, value []byte) (e extent, complete bool) {
	if json.Unmarshal(key, &e) != nil || e.V != version {
		return e, false
	}
	if e.At > 0 {
		e.batches = j[e.Writer].batches
	}
	delete(j, e.Writer)
	if len(e.batches) != e.At {
		return e, false
	}
	e.batches = append(e.batches, value...)
	if len(e.batches) < e.Size {
		j[e.Writer] = e
	}
	return e, len(e.batches) == e.Size
}

// extents yields the extents at the offsets [from, to) of the pending topic. An error is yielded last.
func extents(ctx context.Context, log logscan.Log, from, to int64) iter.Seq2[extent, error] {
	return func(yield func(extent, error) bool) {
		pieces := make(joiner)
		for r, err := range log.Records(ctx, from, to) {
			if e, complete := pieces.add(r.Key, r.Value); (complete || err != nil) && !yield(e, err) {
				return
			}
		}
	}
}
