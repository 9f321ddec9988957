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
	opts   Options
	boards []*board
	jobs   []func(context.Context) // one for each board
	passes []inbox                 // one for each keeper

	mu       sync.Mutex        // guards status and failures
	status   map[*board]Status // one that was not tried yet is missing
	failures map[*board]grace.Failure
}

// New prepares a writer. It asks no broker.
func New(o Options) *Writer {
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	o.Beat = cmp.Or(o.Beat, time.Second)
	if o.Writes == nil {
		o.Writes = config.MirrorMaker{Topics: true}.Writes
	}
	w := &Writer{opts: o, status: map[*board]Status{}, failures: map[*board]grace.Failure{}}
	if o.Writes(config.Checkpoints) {
		b := w.board(o.Names.Checkpoints(), o.Dst)
		w.addKeeper(b, &checkpoints{board: b})
	}
	if o.Writes(config.OffsetSyncs) {
		on := o.Dst
		if o.SyncsOnSource {
			on = o.Src
		}
		b := w.board(o.Names.OffsetSyncs(o.SyncsOnSource), on)
		w.addKeeper(b, &offsetSyncs{board: b})
	}
	w.addHeartbeats(o)
	return w
}

func (w *Writer) board(topic string, c *kafka.Cluster) *board {
	b := &board{topic: topic, cluster: c, log: w.opts.Logger.With("topic", topic)}
	w.boards = append(w.boards, b)
	return b
}

func (w *Writer) addKeeper(b *board, k keeper) {
	in := newInbox()
	w.passes = append(w.passes, in)
	w.jobs = append(w.jobs, func(ctx context.Context) { w.keep(ctx, k, b, in) })
}

func (w *Writer) addHeartbeats(o Options) {
	add := func(b *board, once func(context.Context) error) {
		w.jobs = append(w.jobs, func(ctx context.Context) { w.repeat(ctx, b, once) })
	}
	if o.Writes(config.Heartbeats) {
		b := w.board(o.Names.Heartbeats(), o.Dst)
		add(b, (&beat{board: b, names: o.Names}).once)
	}
	if o.Writes(config.SourceHeartbeats) { // MirrorMaker 2 writes these even if the opposite flow is not enabled
		b := w.board(o.Names.Heartbeats(), o.Src)
		add(b, (&beat{board: b, names: Names{Source: o.Names.Target, Target: o.Names.Source}}).once)
	}
	if !o.Writes(config.HeartbeatCopies) {
		return
	}
	if b := w.board(o.Names.RemoteHeartbeats(), o.Dst); o.Copies != nil {
		add(b, (&relay{src: o.Src, dst: b, copies: o.Copies}).once)
	} else {
		add(b, (&beat{board: b, names: o.Names, copied: o.HeartbeatsCopied}).once)
	}
}

// Passed implements checkpoint.Listener: it hands the pass over and returns. A pass that nobody has looked at yet gives way
// to the newer one.
func (w *Writer) Passed(p checkpoint.Pass) {
	for _, in := range w.passes {
		in.put(p)
	}
}

// Status returns what each topic looks like. Before Run has tried them, all are in sync.
func (w *Writer) Status() []Status {
	w.mu.Lock()
	defer w.mu.Unlock()
	out := make([]Status, len(w.boards))
	for i, b := range w.boards {
		out[i] = w.status[b]
		out[i].Topic = b.topic
	}
	return out
}

// Run keeps the topics until ctx ends; what fails is repeated. It fails only when it cannot make a client.
func (w *Writer) Run(ctx context.Context) error {
	for _, c := range []*kafka.Cluster{w.opts.Dst, w.opts.Src} {
		if !slices.ContainsFunc(w.boards, func(b *board) bool { return b.cluster == c }) {
			continue
		}
		cl, err := newWriter(c)
		if err != nil {
			return err
		}
		defer cl.Close()
		w.use(cl, c)
	}
	var wg sync.WaitGroup
	for _, job := range w.jobs {
		wg.Go(func() { job(ctx) })
	}
	wg.Wait()
	return nil
}

// use gives the client to all boards of its cluster.
func (w *Writer) use(cl *kgo.Client, c *kafka.Cluster) {
	for _, b := range w.boards {
		if b.cluster == c {
			b.writer = cl
		}
	}
}

// keeper is a topic that follows the passes.
type keeper interface {
	ensure(context.Context) error
	load(context.Context) error // what stands in the topic; nothing is taken before
	// take writes what is new. faults are about what MirrorMaker's formats cannot hold; err is that the topic may not be as
	// it was loaded.
	take(context.Context, checkpoint.Pass) (faults, err error)
}

// keep loads what stands in a topic and then lets it follow the newest pass. After a failure it begins anew: somebody may
// have deleted the topic.
func (w *Writer) keep(ctx context.Context, k keeper, b *board, in inbox) {
	var pass *checkpoint.Pass
	loaded := false
	for ctx.Err() == nil {
		faults, err := w.turn(ctx, k, loaded, pass)
		loaded = err == nil
		var again <-chan time.Time
		if err != nil {
			again = time.After(retryEvery)
		} else {
			pass = nil
		}
		if ctx.Err() == nil {
			w.note(b, errors.Join(faults, err))
		}
		select {
		case p := <-in:
			pass = &p
		case <-again:
		case <-ctx.Done():
		}
	}
}

func (w *Writer) turn(ctx context.Context, k keeper, loaded bool, pass *checkpoint.Pass) (faults, err error) {
	if !loaded {
		if err := k.ensure(ctx); err != nil {
			return nil, err
		}
		if err := k.load(ctx); err != nil {
			return nil, err
		}
	}
	if pass == nil {
		return nil, nil
	}
	return k.take(ctx, *pass)
}

// note remembers what became of a topic, and logs when that changes.
func (w *Writer) note(b *board, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	was := w.status[b]
	now := Status{Topic: b.topic, Err: err, Since: was.Since}
	switch {
	case err == nil:
		now.Since = time.Time{}
	case was.Err == nil:
		now.Since = time.Now()
	}
	w.status[b] = now
	failure := w.failures[b]
	switch _, reason := kafka.Classify(err); {
	case err != nil && failure.Failed(time.Now(), string(reason), kafka.Transient(err)):
		b.log.Warn("topic for readers of MirrorMaker 2 is not in sync", "error", err)
	case err == nil && failure.Ended(time.Now()) > 0:
		b.log.Info("topic for readers of MirrorMaker 2 is in sync again")
	}
	w.failures[b] = failure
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
