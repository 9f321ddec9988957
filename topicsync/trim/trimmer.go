package trim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/topicsync/configs"
	"lockstep/topicsync/drift"
)

const (
	defaultInterval    = 30 * time.Second
	defaultHold        = 10 * time.Minute
	defaultEmptiedHold = 24 * time.Hour
	// reprobeAfter is the pause before a denied topic is probed again.
	reprobeAfter = 5 * time.Minute
)

// Maps give the offset maps of a link's lanes.
type Maps interface {
	// Lanes returns the lanes as the state topic holds them at the time of the call, without those whose map must not be
	// used. Their functions may be called until the next call.
	Lanes(ctx context.Context) (map[model.Lane]Lane, error)
}

// Options configure a Trimmer.
type Options struct {
	Link           string
	Source, Target *kafka.Cluster
	Maps           Maps
	Made           func(topic string, dst model.TopicID) bool // whether Lockstep created the source topic's mirror with that id
	// Opened reports whether Lockstep wrote the retention.ms among the explicit configs of a source topic's mirror. Without it,
	// every topic that Topics returns and that sets -1 is trimmed.
	Opened func(topic string, explicit map[string]string) bool
	// Topics returns the topics that the link copies; none unless it uses open retention.
	Topics func() []drift.Topic
	// Interval is the time between passes; 30 s when 0. Hold is the delay before a source's log start offset is applied; 10 min
	// when 0. EmptiedHold is that delay for a log that lost all its records; a day when 0.
	Interval, Hold, EmptiedHold time.Duration
	Now                         func() time.Time
	Logger                      *slog.Logger
}

// Trimmer advances the log start offsets of a link's mirrors to match the source's, and tracks where the target denies that.
type Trimmer struct {
	o         Options
	log       *slog.Logger
	histories map[srcPartition]history
	logged    map[string]bool // see logFirstTrim

	mu     sync.Mutex        // guards the fields below
	probed map[string]bool   // target topics with a conclusive DeleteRecords response
	denied map[string]denial // by target topic
	warned bool              // a missing Delete ACL was logged; reset once no topic is denied
}

// denial is the last DeleteRecords that the target rejected for a topic.
type denial struct {
	at  time.Time
	err error
}

// srcPartition identifies a source partition. The id gives a recreated topic a new history.
type srcPartition struct {
	topic     string
	id        model.TopicID
	partition int32
}

// New returns a Trimmer. It does no I/O.
func New(o Options) *Trimmer {
	o.Interval = cmp.Or(o.Interval, testInterval(), defaultInterval)
	o.Hold = cmp.Or(o.Hold, testInterval(), defaultHold)
	o.EmptiedHold = cmp.Or(o.EmptiedHold, defaultEmptiedHold)
	if o.Now == nil {
		o.Now = time.Now
	}
	return &Trimmer{o: o, log: cmp.Or(o.Logger, slog.New(slog.DiscardHandler)), histories: make(map[srcPartition]history), logged: make(map[string]bool),
		probed: make(map[string]bool), denied: make(map[string]denial)}
}

// Can reports whether a target topic may be trimmed: true unless its last DeleteRecords was denied.
func (t *Trimmer) Can(topic string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, denied := t.denied[topic]
	return !denied
}

// Forbidden returns the error by which the target forbids every user to delete in a topic; nil if it does not, or if only an ACL
// is missing.
func (t *Trimmer) Forbidden(topic string) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := t.denied[topic].err; err != nil && !drift.Denied(err) {
		return fmt.Errorf("delete records of topic %s on cluster %s: %w", topic, t.o.Target.Name(), err)
	}
	return nil
}

// CanNew is Can for topics that do not exist yet: true unless every probed topic was denied.
func (t *Trimmer) CanNew() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.denied) == 0 || len(t.denied) < len(t.probed)
}

// Run makes passes until ctx ends. Only the owner of the link may run it.
func (t *Trimmer) Run(ctx context.Context) {
	tick := time.NewTicker(t.o.Interval)
	defer tick.Stop()
	for ctx.Err() == nil {
		t.Pass(ctx)
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
	}
}

// Pass polls the source once, and deletes the records that are due. The next pass retries failures.
func (t *Trimmer) Pass(ctx context.Context) {
	topics := t.ownedTopics()
	if len(topics) > 0 && configs.Trimming(ctx, t.o.Target) != nil {
		return
	}
	t.probe(ctx, topics)
	due := t.pollSource(ctx, topics)
	if len(due) == 0 {
		return
	}
	lanes, err := t.o.Maps.Lanes(ctx)
	if err != nil {
		t.log.Debug("read the offset maps", "error", err)
		return
	}
	deleteBefore := make(map[kafka.Part]int64)
	for _, topic := range topics {
		for p := range int32(topic.Partitions) {
			start, ok := due[srcPartition{topic.Src, topic.SrcID, p}]
			l, known := lanes[model.Lane{Link: t.o.Link, Topic: topic.Src, Partition: p}]
			if !ok || !known {
				continue
			}
			if to, ok := trimOffset(topic, l, start); ok {
				deleteBefore[kafka.Part{Topic: topic.Dst, ID: topic.DstID, Partition: p}] = to
			}
		}
	}
	t.deleteRecords(ctx, topics, deleteBefore)
}

// ownedTopics returns the topics whose mirrors count as created by Lockstep.
func (t *Trimmer) ownedTopics() []drift.Topic {
	return xslices.Filter(t.o.Topics(), func(topic drift.Topic) bool { return t.o.Made(topic.Src, topic.DstID) })
}

// pollSource adds the source's current offsets to the histories, and returns the log start offsets that are due. It skips a
// partition if either ListOffsets request fails.
func (t *Trimmer) pollSource(ctx context.Context, topics []drift.Topic) map[srcPartition]int64 {
	var parts []kafka.Part
	for _, topic := range topics {
		for p := range int32(topic.Partitions) {
			parts = append(parts, kafka.Part{Topic: topic.Src, ID: topic.SrcID, Partition: p})
		}
	}
	if len(parts) == 0 {
		t.histories = make(map[srcPartition]history)
		return nil
	}
	// The high watermark is read last, so that a log that gets its first records in between does not appear emptied.
	starts := t.o.Source.ListOffsets(ctx, parts, kafka.AtStart, false)
	ends := t.o.Source.ListOffsets(ctx, parts, kafka.AtEnd, false)
	now := t.o.Now()
	due := make(map[srcPartition]int64)
	histories := make(map[srcPartition]history, len(parts))
	for _, p := range parts {
		l := srcPartition{p.Topic, p.ID, p.Partition}
		start := starts[p]
		end := ends[p]
		if start.Err != nil || end.Err != nil || start.Offset < 0 {
			histories[l] = t.histories[l]
			continue
		}
		h := t.histories[l].observe(logOffsets{start.Offset, end.Offset}, now)
		if to, rest, ok := h.due(now, t.o.Hold, t.o.EmptiedHold); ok {
			h = rest
			due[l] = to
		}
		histories[l] = h
	}
	t.histories = histories
	return due
}

// deleteRecords advances the target's log start offsets to deleteBefore, where they are lower and the topic's retention is open.
func (t *Trimmer) deleteRecords(ctx context.Context, topics []drift.Topic, deleteBefore map[kafka.Part]int64) {
	parts := slices.Collect(maps.Keys(deleteBefore))
	if len(parts) == 0 {
		return
	}
	for p, start := range t.o.Target.ListOffsets(ctx, parts, kafka.AtStart, false) {
		if start.Err != nil || start.Offset >= deleteBefore[p] {
			delete(deleteBefore, p)
		}
	}
	if len(deleteBefore) == 0 {
		return
	}
	open := t.withOpenRetention(ctx, topics, deleteBefore)
	maps.DeleteFunc(deleteBefore, func(p kafka.Part, _ int64) bool { return !open[p.Topic] })
	if len(deleteBefore) > 0 && ctx.Err() == nil {
		responses := t.o.Target.DeleteRecords(ctx, deleteBefore)
		t.recordResponses(responses, open)
		t.logFirstTrim(responses)
	}
}

// logFirstTrim logs the mirrors that this process has trimmed for the first time.
func (t *Trimmer) logFirstTrim(responses map[kafka.Part]kafka.Offset) {
	var topics []string
	for p, r := range responses {
		if r.Err == nil && !t.logged[p.Topic] {
			t.logged[p.Topic] = true
			topics = append(topics, p.Topic)
		}
	}
	slices.Sort(topics)
	if len(topics) > 0 {
		t.log.Info("deleting from mirrors the records that the source has deleted", "dst_topics", phrase.List(topics))
	}
}

// probe tests whether DeleteRecords is allowed on new topics, and periodically on denied ones. It sends offset 0, which
// deletes nothing.
func (t *Trimmer) probe(ctx context.Context, topics []drift.Topic) {
	parts := make(map[kafka.Part]int64)
	t.mu.Lock()
	current := make(map[string]bool)
	for _, topic := range topics {
		current[topic.Dst] = true
		last, denied := t.denied[topic.Dst]
		if !t.probed[topic.Dst] || denied && t.o.Now().Sub(last.at) >= reprobeAfter {
			parts[kafka.Part{Topic: topic.Dst, ID: topic.DstID}] = 0
		}
	}
	gone := func(topic string) bool { return !current[topic] }
	maps.DeleteFunc(t.denied, func(topic string, _ denial) bool { return gone(topic) })
	maps.DeleteFunc(t.logged, func(topic string, _ bool) bool { return gone(topic) })
	maps.DeleteFunc(t.probed, func(topic string, _ bool) bool { return gone(topic) })
	t.mu.Unlock()
	if len(parts) == 0 {
		return
	}
	responses := t.o.Target.DeleteRecords(ctx, parts)
	maps.DeleteFunc(parts, func(p kafka.Part, _ int64) bool { return !errors.Is(responses[p].Err, kerr.PolicyViolation) })
	t.recordResponses(responses, t.withOpenRetention(ctx, topics, parts))
}

// recordResponses updates probed and denied from DeleteRecords responses. Kafka also returns POLICY_VIOLATION for a topic that
// is only compacted, so that is a denial only for topics in open, or already denied.
func (t *Trimmer) recordResponses(responses map[kafka.Part]kafka.Offset, open map[string]bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for p, a := range responses {
		switch {
		case a.Err == nil:
			delete(t.denied, p.Topic)
			t.probed[p.Topic] = true
			t.log.Debug("the mirror begins where the source does", "topic", p.Topic, "partition", p.Partition, "dst_start", a.Offset)
		case errors.Is(a.Err, kerr.TopicAuthorizationFailed):
			t.denied[p.Topic] = denial{t.o.Now(), a.Err}
			t.probed[p.Topic] = true
			if !t.warned {
				t.warned = true
				t.log.Warn("not authorized to delete from the mirror the records that the source deleted; the source's retention is used instead", "topic", p.Topic,
					"remedy", drift.Grant("Delete", "--topic "+p.Topic))
			}
		case kafka.Unsupported(a.Err), errors.Is(a.Err, kerr.PolicyViolation) && (open[p.Topic] || t.denied[p.Topic].err != nil):
			t.denied[p.Topic] = denial{t.o.Now(), a.Err} // config sync reports the denial
			t.probed[p.Topic] = true
		default: // includes topics that are only compacted
			t.probed[p.Topic] = t.probed[p.Topic] || errors.Is(a.Err, kerr.PolicyViolation)
			t.log.Debug("cannot delete from the mirror the records that the source deleted", "topic", p.Topic, "partition", p.Partition, "error", a.Err)
		}
	}
	if len(t.denied) == 0 {
		t.warned = false
	}
}
