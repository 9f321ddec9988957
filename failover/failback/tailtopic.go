package failback

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/failover"
	"lockstep/internal/feature/produce"
	"lockstep/internal/kafka"
	"lockstep/replicator/batch"
	"lockstep/topicsync"
)

// The headers that the export adds to a record: the run, and the record's origin on the old source.
const (
	headerRun       = "lockstep.run"
	headerTopic     = "lockstep.topic"
	headerPartition = "lockstep.partition"
	headerOffset    = "lockstep.offset"
	// headerTimestamp is the record's own time in milliseconds. Its timestamp is that of the export, if retention goes by that.
	headerTimestamp = "lockstep.timestamp"
	// headerOmitted marks a record that is too large for the topic, and is only in the file. The value is the reason.
	headerOmitted = "lockstep.omitted"
)

// TailTopic returns the topic on a link's target to which its failback exports the records that were never copied.
func TailTopic(link string) string { return "lockstep." + link + ".tail" }

func (j *job) tailTopic() string { return TailTopic(j.Forth.Link.Name) }

// tailWriter writes the old source's uncopied records to the tail topic, each once even if the run is resumed.
type tailWriter struct {
	*produce.Producer
	run, topic   string
	lastExported map[string]int64 // by "topic/partition": the last source offset that earlier attempts wrote
	omitted      int              // records that are only in the file
	first        time.Time        // the timestamp of the run's first record
	retention    time.Duration    // of the topic; 0 if it is unlimited or not known
	ageless      bool             // the topic is known not to delete records by their age, so they keep their timestamps
}

const (
	keyMaxMessage = "max.message.bytes"
	// The max.message.bytes that is first requested for the tail topic is at least tailBytes; smaller values are tried if the
	// cluster rejects it. tailHeadroom is added to the limits of the exported topics, to make room for the extra headers.
	tailBytes    = 33 << 20
	tailHeadroom = 1 << 20
	// Brokers delete whole segments, by their newest record. A short tailSegment keeps a later export from prolonging an earlier one.
	tailRetention = 30 * 24 * time.Hour
	tailSegment   = 24 * time.Hour
)

// newTailWriter creates the tail topic if necessary, and returns a writer that skips the records of the run's earlier attempts.
func (j *job) newTailWriter(ctx context.Context, run string) (*tailWriter, error) {
	w := &tailWriter{run: run, topic: j.tailTopic(), lastExported: make(map[string]int64), first: time.Now()}
	size := j.tailTopicBytes(ctx)
	created, err := j.Forth.Dst.CreateFitted(ctx, false, j.tailTopicSpec(size))
	if errors.Is(err, kerr.TopicAlreadyExists) {
		j.growTailTopic(ctx, size)
	} else if err != nil {
		return nil, fmt.Errorf("create topic %s on cluster %s: %w", w.topic, j.Forth.Dst.Name(), err)
	}
	if err := j.findExported(ctx, w); err != nil {
		return nil, err
	}
	if has, readErr := j.Forth.Dst.DescribeTopic(ctx, w.topic); readErr == nil && has.Err == nil {
		w.retention, w.ageless = retentionOf(has.Values()), has.Values()["retention.ms"] == "-1"
	} else if err == nil {
		w.retention = retentionOf(created.Configs)
	}
	limit := produce.DefaultMessageBytes
	if limits, readErr := produce.BatchLimits(ctx, j.Forth.Dst, []string{w.topic}); readErr == nil {
		limit = limits[w.topic]
	} else if n, _ := strconv.Atoi(created.Configs[keyMaxMessage]); n > 0 && err == nil { // Lockstep may lack DESCRIBE_CONFIGS
		limit = min(n, produce.DefaultLargestBatch)
	}
	w.Producer, err = produce.NewProducer(j.Forth.Dst, "tail", limit, kgo.ManualPartitioner())
	return w, err
}

// retentionOf returns how long a topic keeps records; 0 unless their age alone decides that.
func retentionOf(configs map[string]string) time.Duration {
	age, err := time.ParseDuration(configs["retention.ms"] + "ms")
	if err != nil || configs["cleanup.policy"] != "delete" || configs["retention.bytes"] != "-1" {
		return 0
	}
	return max(age, 0)
}

// tailTopicBytes returns the max.message.bytes that the tail topic needs for the old source's records.
func (j *job) tailTopicBytes(ctx context.Context) int {
	size := tailBytes
	limits, _ := topicsync.ReadLimits(ctx, j.Forth.Src, j.tailTopics()) // at worst, large records are only in the file
	for _, l := range limits {
		size = max(size, min(int(l.MaxMessageBytes)+tailHeadroom, produce.ClientBytes))
	}
	return size
}

func (j *job) tailTopicSpec(size int) kafka.TopicSpec {
	return kafka.TopicSpec{Fallbacks: map[string][]string{keyMaxMessage: kafka.SizeCapsBelow(size)},
		NewTopic: kafka.NewTopic{Name: j.tailTopic(), Partitions: 1, Replication: -1, Configs: map[string]string{
			"cleanup.policy": "delete", "retention.ms": strconv.FormatInt(tailRetention.Milliseconds(), 10), "retention.bytes": "-1",
			"segment.ms": strconv.FormatInt(tailSegment.Milliseconds(), 10), keyMaxMessage: strconv.Itoa(size)}}}
}

// growTailTopic tries to raise max.message.bytes of an existing tail topic. If that fails, large records are only in the file.
func (j *job) growTailTopic(ctx context.Context, size int) {
	limits, _ := topicsync.ReadLimits(ctx, j.Forth.Dst, []string{j.tailTopic()})
	if had := int(limits[j.tailTopic()].MaxMessageBytes); had > 0 && had < size {
		_ = alterTopics(ctx, j.Forth.Dst, setConfigs(map[string]string{keyMaxMessage: strconv.Itoa(size)}), j.tailTopic())
	}
}

// checkTailTopic finds why the tail topic cannot be created, or else notes if it will keep less than the file.
func (j *job) checkTailTopic(ctx context.Context, f *checks) {
	if j.tailOffsets() == 0 {
		return
	}
	fitted, err := j.Forth.Dst.CreateFitted(ctx, true, j.tailTopicSpec(j.tailTopicBytes(ctx)))
	if errors.Is(err, kerr.TopicAuthorizationFailed) { // without the ACL to create it, an existing topic gives this error too
		if meta, _ := j.Forth.Dst.Metadata(ctx, j.tailTopic()); len(meta.Topics[j.tailTopic()].Parts) > 0 {
			return
		}
	}
	if kafka.Rejects(err) || errors.Is(err, kerr.TopicAuthorizationFailed) {
		f.Fail(blocker("tail_topic"), fmt.Errorf("topic %s cannot be created on cluster %s for the export: %w", j.tailTopic(), j.Forth.Dst.Name(), err))
		return
	}
	for _, r := range fitted.Rejected {
		if r.Key == keyMaxMessage || strings.HasPrefix(r.Key, "retention.") {
			f.Put(remark("tail_topic").New(fmt.Sprintf("cluster %s rejects %s for topic %s, so large or old records may be only in the exported file", j.Forth.Dst.Name(), r, j.tailTopic()), nil))
		}
	}
}

// findExported fills w.lastExported from the records that earlier attempts of this run wrote. The first attempt only stores
// the tail topic's end offset, from which later ones read. So does one that finds some of those records deleted: it exports all again.
func (j *job) findExported(ctx context.Context, w *tailWriter) error {
	p := kafka.Part{Topic: w.topic}
	var start, end kafka.Offset
	if err := awaitLeaders(ctx, j.Forth.Dst, func() error {
		start = j.Forth.Dst.ListOffsets(ctx, []kafka.Part{p}, kafka.AtStart, false)[p]
		end = j.Forth.Dst.ListOffsets(ctx, []kafka.Part{p}, kafka.AtEnd, false)[p]
		return cmp.Or(start.Err, end.Err)
	}); err != nil {
		return fmt.Errorf("read topic %s: %w", w.topic, err)
	}
	began, err := failover.KeptOf[int64](j.Forth.Journal, w.run, keptExport)
	if err != nil {
		return err
	}
	if len(began) == 0 || began[0] < start.Offset || began[0] > end.Offset {
		return failover.KeepAll(ctx, j.hold, keptExport, []int64{end.Offset})
	}
	for r, err := range records(ctx, j.Forth.Dst, j.codecs, p, began[0], end.Offset, false) {
		if err != nil {
			return fmt.Errorf("read topic %s: %w", w.topic, err)
		}
		headers := make(map[string]string)
		for _, h := range r.Headers {
			headers[string(h.Key)] = string(h.Value)
		}
		if off, err := strconv.ParseInt(headers[headerOffset], 10, 64); err == nil && headers[headerRun] == w.run {
			if len(w.lastExported) == 0 {
				w.first = time.UnixMilli(r.Timestamp)
			}
			w.lastExported[headers[headerTopic]+"/"+headers[headerPartition]] = off
		}
	}
	return nil
}

// export writes a record with its origin headers, unless an earlier attempt did. A record that is too large loses its key,
// value and own headers.
func (w *tailWriter) export(ctx context.Context, l *lane, r batch.Record) error {
	var origin []kgo.RecordHeader
	for _, h := range [][2]string{{headerRun, w.run}, {headerTopic, l.Topic}, {headerPartition, strconv.Itoa(int(l.Partition))},
		{headerOffset, strconv.FormatInt(r.Offset, 10)}, {headerTimestamp, strconv.FormatInt(r.Timestamp, 10)}} {
		origin = append(origin, kgo.RecordHeader{Key: h[0], Value: []byte(h[1])})
	}
	rec := produce.RecordOf(r)
	rec.Topic = w.topic
	if !w.ageless {
		rec.Timestamp = time.Now()
	}
	rec.Headers = append(rec.Headers, origin...)
	if !produce.Fits(rec, w.Limit) {
		rec.Key = nil
		rec.Value = nil
		rec.Headers = append(origin, kgo.RecordHeader{Key: headerOmitted, Value: []byte("too_large")})
		w.omitted++
	}
	if last, ok := w.lastExported[fmt.Sprintf("%s/%d", l.Topic, l.Partition)]; ok && r.Offset <= last {
		return nil
	}
	return w.Put(ctx, rec)
}
