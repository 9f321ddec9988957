// Package repartition copies the topics of a staging link whose records go to the partition of their masked key. It uses an ordinary
// producer in place of lanes, so it writes each record at least once and keeps no offset map. DESIGN.md has the reasons.
package repartition

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"lockstep/config"
	"lockstep/internal/base/parallel"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/rules"
	"lockstep/replicator/batch"
	"lockstep/topicsync"
)

const (
	// busyTopics is how many topics are copied at one time. Each holds up to mergeBytes of fetched batches.
	busyTopics = 4
	// requestTimeout bounds the requests other than fetches and produce requests.
	requestTimeout = 30 * time.Second
)

// Link is what repartitioned topics share with the link's lanes. replicator.Manager implements it.
type Link interface {
	Rules() *rules.Set
	// RulesFor returns a topic's rules, or with refused why it may not be copied. An error is temporary.
	RulesFor(ctx context.Context, topic, mirror string) (t *rules.Topic, refused string, err error)
	// StartOffsets applies start to partitions. born says that they are younger than the link.
	StartOffsets(ctx context.Context, parts []kafka.Part, born bool) (map[kafka.Part]kafka.Offset, error)
	// StopAt returns a topic's stop_at in milliseconds since 1970, and false if it has none.
	StopAt(topic string) (int64, bool)
	// Limit waits until limits.bytes_per_second allows n more bytes.
	Limit(ctx context.Context, n int64)
}

// Options are what a Copier needs.
type Options struct {
	Config         func() config.Link // as it is now
	Link           Link
	Source, Target *kafka.Cluster
	Journal        *Journal
	// Held says why a topic may not be written now, such as a pause, and what ends that; or "".
	Held func(topic string) (why string, remedy model.Advice)
	// Retire removes what lanes have stored of a topic.
	Retire func(ctx context.Context, topic string) error
	// Remake has a topic's deleted mirror created and offered again.
	Remake func(topic string)
	// ToLanes offers a topic that is no longer repartitioned to the lanes.
	ToLanes func(ctx context.Context, ready []topicsync.Ready) error
	Logger  *slog.Logger
}

// Copier copies the repartitioned topics of one link. Its methods may be called from any goroutine.
type Copier struct {
	Options
	codecs func() (*batch.Codecs, error) // most links never need them
	busy   chan struct{}                 // holds an element for each topic that is being copied

	control parallel.Mutex  // held while workers are stopped and started; taken before mu
	running context.Context //nolint:containedctx // ends the workers, which outlive the calls that start them; nil outside Start

	mu     sync.Mutex // guards topics and what they publish; never held across I/O
	topics map[string]*topic
}

// New returns a Copier without topics. It sends no request.
func New(opt Options) *Copier {
	codecs := sync.OnceValues(func() (*batch.Codecs, error) { return batch.NewCodecs(batch.MaxDecompressed) })
	return &Copier{Options: opt, codecs: codecs, busy: make(chan struct{}, busyTopics), topics: make(map[string]*topic)}
}

// Start lets the Copier take offers. stop stores the topics' progress, and keeps their last status until the next Start.
func (c *Copier) Start(ctx context.Context) (stop func()) {
	c.control.Lock()
	defer c.control.Unlock()
	c.Clear()
	ctx, cancel := context.WithCancel(ctx)
	c.running = ctx
	return func() {
		cancel()
		c.control.Lock()
		defer c.control.Unlock()
		for _, t := range c.all() {
			t.halt()
		}
		c.running = nil
	}
}

// Clear drops the status of a Copier that is stopped.
func (c *Copier) Clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.topics)
}

func (c *Copier) all() []*topic {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Collect(maps.Values(c.topics))
}

func (c *Copier) find(name string) *topic {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.topics[name]
}

// Has reports whether a source topic is the Copier's now, and so has no lanes.
func (c *Copier) Has(topic string) bool { return c.find(topic) != nil }

// halted returns a topic without a running worker, and adds it if it is new. The caller holds control.
func (c *Copier) halted(name string) *topic {
	t := c.find(name)
	if t == nil {
		t = &topic{Copier: c, name: name, partitions: make(map[int32]*partition)}
		c.mu.Lock()
		c.topics[name] = t
		c.mu.Unlock()
	}
	t.halt()
	return t
}

// remove stops a topic and drops it. The caller holds control.
func (c *Copier) remove(name string) {
	if t := c.find(name); t != nil {
		t.halt()
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.topics, name)
	}
}

// Offer takes the partitions of repartitioned topics, and returns the others. It also keeps a topic that is no longer repartitioned
// until its mirror is refreshed. born says whether a partition is younger than the link.
func (c *Copier) Offer(ready []topicsync.Ready, born func(topicsync.Ready) bool) (others []topicsync.Ready) {
	c.control.Lock()
	defer c.control.Unlock()
	cfg, changed := c.Config(), make(map[string]*topic)
	for _, r := range ready {
		name := r.Lane.Topic
		if !c.Journal.Takes(cfg, name) {
			others = append(others, r)
			continue
		}
		t := c.halted(name)
		if t.identity.Differs(r.Identity) {
			clear(t.partitions)
		}
		t.identity, t.gone, changed[name] = r.Identity, model.ReasonNone, t
		t.partition(r.Lane.Partition).ready, t.born = &r, born(r)
	}
	for _, t := range changed {
		t.start()
	}
	return others
}

// Gone stops the repartitioned topics among the lanes' topics, and returns the other lanes.
func (c *Copier) Gone(lanes []model.Lane, why model.Reason) (others []model.Lane) {
	c.control.Lock()
	defer c.control.Unlock()
	cfg, changed := c.Config(), make(map[string]*topic)
	for _, id := range lanes {
		if !c.Journal.Takes(cfg, id.Topic) {
			others = append(others, id)
			continue
		}
		t := c.halted(id.Topic)
		t.gone, changed[id.Topic] = why, t
		t.partition(id.Partition).ready = nil
	}
	for _, t := range changed {
		t.start()
	}
	return others
}

// Leave stops and drops topics that the link no longer selects.
func (c *Copier) Leave(topics []string) {
	c.control.Lock()
	defer c.control.Unlock()
	for _, name := range topics {
		c.remove(name)
	}
}

// Reached reports whether all that was readable at a time is copied, apart from the partitions that it returns, which are stopped.
func (c *Copier) Reached(at time.Time) (done bool, stopped []model.LaneStatus) {
	c.mu.Lock()
	done = true
	for _, t := range c.topics {
		done = done && (t.shown.idle || !t.shown.copiedAsOf.Before(at))
	}
	c.mu.Unlock()
	return done, slices.DeleteFunc(c.Status(), func(s model.LaneStatus) bool {
		return s.State != model.StateStopped && s.State != model.StatePaused && s.State != model.StateClosed
	})
}
