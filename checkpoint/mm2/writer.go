package mm2

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/checkpoint"
	"lockstep/config"
	"lockstep/internal/base/grace"
	"lockstep/internal/kafka"
)

// Options are what a Writer needs. Beat and Logger may be left out.
type Options struct {
	Names         Names
	Src, Dst      *kafka.Cluster
	SyncsOnSource bool // offset syncs go to the source
	// Writes says which of the parts that config.MirrorMaker.Writes knows are written. Nil: all but the source's heartbeats.
	Writes func(part string) bool
	// Copies returns the target's name of each source topic whose heartbeats are to be copied. Nil: the link's own heartbeats
	// are written to Names.RemoteHeartbeats instead.
	Copies func(topic string) (dst string, ok bool)
	// HeartbeatsCopied is asked before each heartbeat whether the link itself copies the source's heartbeats to
	// Names.RemoteHeartbeats, which then is not ours to write to. Nil: it does not.
	HeartbeatsCopied func() bool
	Beat             time.Duration // between heartbeats; a second when 0
	Logger           *slog.Logger
}

// retryEvery is the pause before what failed is tried again.
const retryEvery = 2 * time.Second

// Status is what one of the topics looks like from here.
type Status struct {
	Topic string
	Err   error     // why it is not in sync; nil when it is
	Since time.Time // since when it is not
}

// Writer keeps MirrorMaker 2's topics of one link. It implements checkpoint.Listener.
type Writer struct {
	opts    Options
	topics  []*topicClient
	jobs    []func(context.Context) // one for each board
	inboxes []inbox                 // one for each keeper

	mu       sync.Mutex              // guards status and failures
	status   map[*topicClient]Status // one that was not tried yet is missing
	failures map[*topicClient]grace.Failure
}

// New prepares a writer. It asks no broker.
func New(o Options) *Writer {
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	o.Beat = cmp.Or(o.Beat, time.Second)
	if o.Writes == nil {
		o.Writes = config.MirrorMaker{Topics: true}.Writes
	}
	w := &Writer{opts: o, status: map[*topicClient]Status{}, failures: map[*topicClient]grace.Failure{}}
	if o.Writes(config.Checkpoints) {
		tc := w.addTopic(o.Names.Checkpoints(), o.Dst)
		w.addSyncer(tc, &checkpointSyncer{topicClient: tc})
	}
	if o.Writes(config.OffsetSyncs) {
		on := o.Dst
		if o.SyncsOnSource {
			on = o.Src
		}
		tc := w.addTopic(o.Names.OffsetSyncs(o.SyncsOnSource), on)
		w.addSyncer(tc, &offsetSyncer{topicClient: tc})
	}
	w.addHeartbeats(o)
	return w
}

func (w *Writer) addTopic(topic string, c *kafka.Cluster) *topicClient {
	tc := &topicClient{topic: topic, cluster: c, log: w.opts.Logger.With("topic", topic)}
	w.topics = append(w.topics, tc)
	return tc
}

func (w *Writer) addSyncer(tc *topicClient, s syncer) {
	in := newInbox()
	w.inboxes = append(w.inboxes, in)
	w.jobs = append(w.jobs, func(ctx context.Context) { w.runSyncer(ctx, s, tc, in) })
}

func (w *Writer) addHeartbeats(o Options) {
	add := func(tc *topicClient, once func(context.Context) error) {
		w.jobs = append(w.jobs, func(ctx context.Context) { w.repeat(ctx, tc, once) })
	}
	if o.Writes(config.Heartbeats) {
		tc := w.addTopic(o.Names.Heartbeats(), o.Dst)
		add(tc, (&heartbeater{topicClient: tc, names: o.Names}).emit)
	}
	if o.Writes(config.SourceHeartbeats) { // MirrorMaker 2 writes these even if the opposite flow is not enabled
		tc := w.addTopic(o.Names.Heartbeats(), o.Src)
		add(tc, (&heartbeater{topicClient: tc, names: Names{Source: o.Names.Target, Target: o.Names.Source}}).emit)
	}
	if !o.Writes(config.HeartbeatCopies) {
		return
	}
	if tc := w.addTopic(o.Names.RemoteHeartbeats(), o.Dst); o.Copies != nil {
		add(tc, (&relay{src: o.Src, dst: tc, copies: o.Copies}).copyAll)
	} else {
		add(tc, (&heartbeater{topicClient: tc, names: o.Names, copied: o.HeartbeatsCopied}).emit)
	}
}

// Passed implements checkpoint.Listener: it hands the pass over and returns. A pass that nobody has looked at yet gives way
// to the newer one.
func (w *Writer) Passed(p checkpoint.Pass) {
	for _, in := range w.inboxes {
		in.put(p)
	}
}

// Status returns what each topic looks like. Before Run has tried them, all are in sync.
func (w *Writer) Status() []Status {
	w.mu.Lock()
	defer w.mu.Unlock()
	out := make([]Status, len(w.topics))
	for i, tc := range w.topics {
		out[i] = w.status[tc]
		out[i].Topic = tc.topic
	}
	return out
}

// Run keeps the topics until ctx ends; what fails is repeated. It fails only when it cannot make a client.
func (w *Writer) Run(ctx context.Context) error {
	for _, c := range []*kafka.Cluster{w.opts.Dst, w.opts.Src} {
		if !slices.ContainsFunc(w.topics, func(tc *topicClient) bool { return tc.cluster == c }) {
			continue
		}
		cl, err := newProducer(c)
		if err != nil {
			return err
		}
		defer cl.Close()
		w.setProducer(cl, c)
	}
	var wg sync.WaitGroup
	for _, job := range w.jobs {
		wg.Go(func() { job(ctx) })
	}
	wg.Wait()
	return nil
}

// setProducer gives the client to all boards of its cluster.
func (w *Writer) setProducer(cl *kgo.Client, c *kafka.Cluster) {
	for _, tc := range w.topics {
		if tc.cluster == c {
			tc.producer = cl
		}
	}
}

// syncer is a topic that follows the passes.
type syncer interface {
	ensureExists(context.Context) error
	load(context.Context) error // what stands in the topic; nothing is taken before
	// writePass writes what is new. faults are about what MirrorMaker's formats cannot hold; err is that the topic may not be as
	// it was loaded.
	writePass(context.Context, checkpoint.Pass) (faults, err error)
}

// runSyncer loads what stands in a topic and then lets it follow the newest pass. After a failure it begins anew: somebody may
// have deleted the topic.
func (w *Writer) runSyncer(ctx context.Context, s syncer, tc *topicClient, in inbox) {
	var pass *checkpoint.Pass
	loaded := false
	for ctx.Err() == nil {
		encodeErr, err := w.syncOnce(ctx, s, loaded, pass)
		loaded = err == nil
		var retry <-chan time.Time
		if err != nil {
			retry = time.After(retryEvery)
		} else {
			pass = nil
		}
		if ctx.Err() == nil {
			w.recordStatus(tc, errors.Join(encodeErr, err))
		}
		select {
		case p := <-in:
			pass = &p
		case <-retry:
		case <-ctx.Done():
		}
	}
}

func (w *Writer) syncOnce(ctx context.Context, s syncer, loaded bool, pass *checkpoint.Pass) (encodeErr, err error) {
	if !loaded {
		if err := s.ensureExists(ctx); err != nil {
			return nil, err
		}
		if err := s.load(ctx); err != nil {
			return nil, err
		}
	}
	if pass == nil {
		return nil, nil
	}
	return s.writePass(ctx, *pass)
}

// recordStatus remembers what became of a topic, and logs when that changes.
func (w *Writer) recordStatus(tc *topicClient, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	prev := w.status[tc]
	next := Status{Topic: tc.topic, Err: err, Since: prev.Since}
	switch {
	case err == nil:
		next.Since = time.Time{}
	case prev.Err == nil:
		next.Since = time.Now()
	}
	w.status[tc] = next
	failure := w.failures[tc]
	switch _, reason := kafka.Classify(err); {
	case err != nil && failure.Failed(time.Now(), string(reason), kafka.Transient(err)):
		tc.log.Warn("topic for readers of MirrorMaker 2 is not in sync", "error", err)
	case err == nil && failure.Ended(time.Now()) > 0:
		tc.log.Info("topic for readers of MirrorMaker 2 is in sync again")
	}
	w.failures[tc] = failure
}

// inbox holds the newest pass until somebody takes it.
type inbox chan checkpoint.Pass

func newInbox() inbox { return make(inbox, 1) }

// put replaces what nobody took yet. One puts at a time.
func (in inbox) put(p checkpoint.Pass) {
	for {
		select {
		case in <- p:
			return
		default:
		}
		select {
		case <-in:
		default:
		}
	}
}
