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

// Options configure a Writer. Beat and Logger are optional.
type Options struct {
	Names         Names
	Src, Dst      *kafka.Cluster
	SyncsOnSource bool // offset syncs go to the source
	// Writes selects the topics to write, like config.MirrorMaker.Writes. Nil: all but the source's heartbeats.
	Writes func(part string) bool
	// Copies returns the target's name of each source topic whose heartbeats are to be copied. Nil: the link's own heartbeats
	// are written to Names.RemoteHeartbeats instead.
	Copies func(topic string) (dst string, ok bool)
	// HeartbeatsCopied reports whether the link itself copies the source's heartbeats to Names.RemoteHeartbeats. The Writer calls
	// it before each heartbeat, and skips that topic if so. Nil means false.
	HeartbeatsCopied func() bool
	Beat             time.Duration // between heartbeats; a second when 0
	Logger           *slog.Logger
}

// retryEvery is the pause before a failed load or write is retried.
const retryEvery = 2 * time.Second

// Status reports whether one of the topics is in sync.
type Status struct {
	Topic string
	Err   error     // nil if the topic is in sync
	Since time.Time // when the failures started; zero if Err is nil
}

// Writer maintains MirrorMaker 2's topics for one link. It implements checkpoint.Listener.
type Writer struct {
	opts    Options
	clients []*topicClient
	topics  []*topicClient          // the clients with a status
	jobs    []func(context.Context) // one for each topic
	inboxes []inbox                 // one for each syncer

	mu       sync.Mutex              // guards status and failures
	status   map[*topicClient]Status // no entry before a topic's first attempt
	failures map[*topicClient]grace.Failure
}

// New returns a Writer. It sends no request.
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

// addClient returns a client that gets its producer in Run.
func (w *Writer) addClient(topic string, c *kafka.Cluster) *topicClient {
	tc := &topicClient{topic: topic, cluster: c, log: w.opts.Logger.With("topic", topic)}
	w.clients = append(w.clients, tc)
	return tc
}

// addTopic is addClient for a topic with a status.
func (w *Writer) addTopic(topic string, c *kafka.Cluster) *topicClient {
	tc := w.addClient(topic, c)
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
		add(tc, w.newSourceHeartbeater(tc).emit)
	}
	if !o.Writes(config.HeartbeatCopies) {
		return
	}
	tc := w.addTopic(o.Names.RemoteHeartbeats(), o.Dst)
	if o.Copies != nil {
		add(tc, (&relay{src: o.Src, dst: tc, copies: o.Copies}).copyAll)
	} else {
		add(tc, (&heartbeater{topicClient: tc, names: o.Names, skips: o.HeartbeatsCopied}).emit)
	}
}

func (w *Writer) newSourceHeartbeater(onSource *topicClient) *sourceHeartbeater {
	o := w.opts
	back := Names{Source: o.Names.Target, Target: o.Names.Source}
	b := &sourceHeartbeater{onSource: &heartbeater{topicClient: onSource, names: back}}
	if o.Copies != nil && o.Writes(config.HeartbeatCopies) {
		notCopied := func() bool {
			_, ok := o.Copies(onSource.topic)
			return !ok
		}
		b.onTarget = &heartbeater{topicClient: w.addClient(o.Names.RemoteHeartbeats(), o.Dst), names: back, skips: notCopied}
	}
	return b
}

// Passed implements checkpoint.Listener. It never blocks: the pass replaces an older one that is still waiting.
func (w *Writer) Passed(p checkpoint.Pass) {
	for _, in := range w.inboxes {
		in.put(p)
	}
}

// Status returns each topic's status. A topic that Run has not tried yet counts as in sync.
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

// Run writes the topics until ctx ends, and retries failures. It returns an error only if it cannot create a producer.
func (w *Writer) Run(ctx context.Context) error {
	for _, c := range []*kafka.Cluster{w.opts.Dst, w.opts.Src} {
		if !slices.ContainsFunc(w.clients, func(tc *topicClient) bool { return tc.cluster == c }) {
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

// setProducer makes cl the producer for all topics on cluster c.
func (w *Writer) setProducer(cl *kgo.Client, c *kafka.Cluster) {
	for _, tc := range w.clients {
		if tc.cluster == c {
			tc.producer = cl
		}
	}
}

// syncer keeps one topic in sync with the passes of group sync.
type syncer interface {
	ensureExists(context.Context) error
	load(context.Context) error // reads the topic; must succeed before writePass
	// writePass writes the changes in a pass. encodeErr reports values that MirrorMaker's formats cannot hold. After err, the
	// topic must be loaded again.
	writePass(context.Context, checkpoint.Pass) (encodeErr, err error)
}

// runSyncer loads a topic, then writes the newest pass whenever one arrives. After a failure it starts over, because the topic
// may have been deleted.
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

// recordStatus updates a topic's status, and logs failures and recoveries.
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
	_, reason := kafka.Classify(err)
	if err != nil {
		if failure.Failed(time.Now(), string(reason), kafka.Transient(err)) {
			tc.log.Warn("topic for readers of MirrorMaker 2 is not in sync", "error", err)
		}
	} else if failure.Ended(time.Now()) > 0 {
		tc.log.Info("topic for readers of MirrorMaker 2 is in sync again")
	}
	w.failures[tc] = failure
}

// inbox holds the newest pass until its syncer receives it.
type inbox chan checkpoint.Pass

func newInbox() inbox { return make(inbox, 1) }

// put replaces the waiting pass, if any. It must not be called concurrently.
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
