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
	every       = 30 * time.Second
	hold        = 10 * time.Minute
	emptiedHold = 24 * time.Hour
	// askAgain is how long a denied topic is left alone.
	askAgain = 5 * time.Minute
)

// Maps give the offset maps of a link's lanes.
type Maps interface {
	// Lanes returns the lanes as the state topic holds them at the time of the call, without those whose map must not be
	// used. Their functions may be called until the next call.
	Lanes(ctx context.Context) (map[model.Lane]Lane, error)
}

// Options are what a Trimmer needs.
type Options struct {
	Link           string
	Source, Target *kafka.Cluster
	Maps           Maps
	Made           func(topic string, dst model.TopicID) bool // whether lockstep made the topic of that id, which a source topic is copied to
	// Opened reports whether Lockstep wrote the retention.ms among the explicit configs of a source topic's mirror. Without it,
	// every topic that Topics returns and that sets -1 is trimmed.
	Opened func(topic string, explicit map[string]string) bool
	// Topics returns the topics that the link copies; none while retention is not to be opened.
	Topics func() []drift.Topic
	// Interval is the time between two passes; 30 s when 0. Hold is how long a source's start stands before it is followed,
	// 10 min when 0; EmptiedHold the same for a log that holds nothing any more, a day when 0.
	Interval, Hold, EmptiedHold time.Duration
	Now                         func() time.Time
	Logger                      *slog.Logger
}

// Trimmer drops from a link's target what the source has dropped.
type Trimmer struct {
	o      Options
	log    *slog.Logger
	seen   map[lane]history
	logged map[string]bool // see logFirst

	mu     sync.Mutex        // guards the fields below
	tried  map[string]bool   // target topics of which it is known whether they may be trimmed
	denied map[string]denial // by target topic
	warned bool
}

// denial is the last DeleteRecords that the target refused for a topic.
type denial struct {
	at  time.Time
	err error
}

// lane is a partition of a source topic; one that was made again is another.
type lane struct {
	topic     string
	id        model.TopicID
	partition int32
}

// New returns a Trimmer. It does no I/O.
func New(o Options) *Trimmer {
	o.Interval, o.Hold, o.EmptiedHold = cmp.Or(o.Interval, testInterval(), every), cmp.Or(o.Hold, testInterval(), hold), cmp.Or(o.EmptiedHold, emptiedHold)
	if o.Now == nil {
		o.Now = time.Now
	}
	return &Trimmer{o: o, log: cmp.Or(o.Logger, slog.New(slog.DiscardHandler)), seen: make(map[lane]history), logged: make(map[string]bool),
		tried: make(map[string]bool), denied: make(map[string]denial)}
}

// Can reports whether nothing forbids to delete in a topic of the target, as far as it was tried.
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

// CanNew is Can for topics that are still to be made: unless it is forbidden in every topic that was tried.
func (t *Trimmer) CanNew() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.denied) == 0 || len(t.denied) < len(t.tried)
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

// Pass looks at the source once, and drops what is due. What fails is tried again by the next pass.
func (t *Trimmer) Pass(ctx context.Context) {
	topics := t.topics()
	if len(topics) > 0 && configs.Trimming(ctx, t.o.Target) != nil {
		return
	}
	t.probe(ctx, topics)
	due := t.look(ctx, topics)
	if len(due) == 0 {
		return
	}
	lanes, err := t.o.Maps.Lanes(ctx)
	if err != nil {
		t.log.Debug("read the offset maps", "error", err)
		return
	}
	wanted := make(map[kafka.Part]int64)
	for _, topic := range topics {
		for p := range int32(topic.Partitions) {
			start, ok := due[lane{topic.Src, topic.SrcID, p}]
			l, known := lanes[model.Lane{Link: t.o.Link, Topic: topic.Src, Partition: p}]
			if !ok || !known {
				continue
			}
			if to, ok := before(topic, l, start); ok {
				wanted[kafka.Part{Topic: topic.Dst, ID: topic.DstID, Partition: p}] = to
			}
		}
	}
	t.drop(ctx, topics, wanted)
}

// topics returns those that may be trimmed.
func (t *Trimmer) topics() []drift.Topic {
	return xslices.Filter(t.o.Topics(), func(topic drift.Topic) bool { return t.o.Made(topic.Src, topic.DstID) })
}

// look asks where the source's logs begin and end, and returns the starts that are to be followed. A partition that did
// not answer both is left out.
func (t *Trimmer) look(ctx context.Context, topics []drift.Topic) map[lane]int64 {
	var parts []kafka.Part
	for _, topic := range topics {
		for p := range int32(topic.Partitions) {
			parts = append(parts, kafka.Part{Topic: topic.Src, ID: topic.SrcID, Partition: p})
		}
	}
	if len(parts) == 0 {
		t.seen = make(map[lane]history)
		return nil
	}
	// The end last: a log that gets its first records in between does not look emptied.
	starts := t.o.Source.ListOffsets(ctx, parts, kafka.AtStart, false)
	tails := t.o.Source.ListOffsets(ctx, parts, kafka.AtEnd, false)
	now, due, seen := t.o.Now(), make(map[lane]int64), make(map[lane]history, len(parts))
	for _, p := range parts {
		l, start, end := lane{p.Topic, p.ID, p.Partition}, starts[p], tails[p]
		if start.Err != nil || end.Err != nil || start.Offset < 0 {
			seen[l] = t.seen[l]
			continue
		}
		h := t.seen[l].look(ends{start.Offset, end.Offset}, now)
		if to, rest, ok := h.due(now, t.o.Hold, t.o.EmptiedHold); ok {
			h, due[l] = rest, to
		}
		seen[l] = h
	}
	t.seen = seen
	return due
}

// drop moves the starts of target logs that begin earlier, of topics whose retention is open.
func (t *Trimmer) drop(ctx context.Context, topics []drift.Topic, wanted map[kafka.Part]int64) {
	parts := slices.Collect(maps.Keys(wanted))
	if len(parts) == 0 {
		return
	}
	for p, start := range t.o.Target.ListOffsets(ctx, parts, kafka.AtStart, false) {
		if start.Err != nil || start.Offset >= wanted[p] {
			delete(wanted, p)
		}
	}
	if len(wanted) == 0 {
		return
	}
	open := t.opened(ctx, topics, wanted)
	maps.DeleteFunc(wanted, func(p kafka.Part, _ int64) bool { return !open[p.Topic] })
	if len(wanted) > 0 && ctx.Err() == nil {
		responses := t.o.Target.DeleteRecords(ctx, wanted)
		t.deleted(responses, open)
		t.logFirst(responses)
	}
}

// logFirst logs the mirrors that this process has trimmed for the first time.
func (t *Trimmer) logFirst(responses map[kafka.Part]kafka.Offset) {
	var topics []string
	for p, r := range responses {
		if r.Err == nil && !t.logged[p.Topic] {
			t.logged[p.Topic], topics = true, append(topics, p.Topic)
		}
	}
	if slices.Sort(topics); len(topics) > 0 {
		t.log.Info("deleting from mirrors the records that the source has deleted", "dst_topics", phrase.List(topics))
	}
}

// probe finds out whether topics may be trimmed: new ones, and from time to time those that were denied. An offset at the very beginning deletes nothing.
func (t *Trimmer) probe(ctx context.Context, topics []drift.Topic) {
	parts := make(map[kafka.Part]int64)
	t.mu.Lock()
	there := make(map[string]bool)
	for _, topic := range topics {
		there[topic.Dst] = true
		last, denied := t.denied[topic.Dst]
		if !t.tried[topic.Dst] || denied && t.o.Now().Sub(last.at) >= askAgain {
			parts[kafka.Part{Topic: topic.Dst, ID: topic.DstID}] = 0
		}
	}
	gone := func(topic string) bool { return !there[topic] }
	maps.DeleteFunc(t.denied, func(topic string, _ denial) bool { return gone(topic) })
	maps.DeleteFunc(t.logged, func(topic string, _ bool) bool { return gone(topic) })
	maps.DeleteFunc(t.tried, func(topic string, _ bool) bool { return gone(topic) })
	t.mu.Unlock()
	if len(parts) == 0 {
		return
	}
	answers := t.o.Target.DeleteRecords(ctx, parts)
	maps.DeleteFunc(parts, func(p kafka.Part, _ int64) bool { return !errors.Is(answers[p].Err, kerr.PolicyViolation) })
	t.deleted(answers, t.opened(ctx, topics, parts))
}

// deleted takes what became of deletions. POLICY_VIOLATION is Kafka's response for a topic that is only compacted, so it is a
// denial only for the topics in open.
func (t *Trimmer) deleted(answers map[kafka.Part]kafka.Offset, open map[string]bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for p, a := range answers {
		switch {
		case a.Err == nil:
			delete(t.denied, p.Topic)
			t.tried[p.Topic] = true
			t.log.Debug("the mirror begins where the source does", "topic", p.Topic, "partition", p.Partition, "dst_start", a.Offset)
		case errors.Is(a.Err, kerr.TopicAuthorizationFailed):
			t.denied[p.Topic], t.tried[p.Topic] = denial{t.o.Now(), a.Err}, true
			if !t.warned {
				t.warned = true
				t.log.Warn("not authorized to delete from the mirror the records that the source deleted; the source's retention is used instead", "topic", p.Topic,
					"remedy", drift.Grant("Delete", "--topic "+p.Topic))
			}
		case kafka.Unsupported(a.Err), errors.Is(a.Err, kerr.PolicyViolation) && (open[p.Topic] || t.denied[p.Topic].err != nil):
			t.denied[p.Topic], t.tried[p.Topic] = denial{t.o.Now(), a.Err}, true // the pass over the configs reports it
		default: // also of a topic that is only compacted
			t.tried[p.Topic] = t.tried[p.Topic] || errors.Is(a.Err, kerr.PolicyViolation)
			t.log.Debug("cannot delete from the mirror the records that the source deleted", "topic", p.Topic, "partition", p.Partition, "error", a.Err)
		}
	}
	if len(t.denied) == 0 {
		t.warned = false
	}
}
