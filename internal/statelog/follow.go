package statelog

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"lockstep/internal/base/grace"
	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// ErrFollowed is returned by Follow while another Follow of the same Log runs.
var ErrFollowed = errors.New("state log is already being followed")

// ErrNoTopic is returned by Follow when there is no state topic.
var ErrNoTopic = errors.New("the topic does not exist")

// ErrLost is wrapped by Follow's error when the delivered entries no longer match the log, because the topic was deleted,
// emptied, or truncated by an unclean election. The caller has to rebuild any state that it derived from them.
var ErrLost = errors.New("records that were already read are no longer in the log")

// ErrTruncated is the ErrLost of a log that has lost its end. What remains is an earlier state of each partition.
var ErrTruncated = fmt.Errorf("%w, as after an unclean election", ErrLost)

// metadataAge is the usual pause before a metadata request is retried.
const metadataAge = 100 * time.Millisecond

// leadersEvery is how often the leaders are looked up while all fetches succeed. A leader that has lost its controllers keeps
// responding, without the records that its successor gets.
const leadersEvery = 2 * time.Second

func newBackoff() pause.Backoff { return pause.Backoff{First: metadataAge, Max: 2 * time.Second} }

// Follow reads the log from its start and then tails it until ctx is done. It calls fn from one goroutine with entries of one
// or more partitions; each partition's come in log order, once. Compaction removes overwritten entries, so the state delivered
// before the end of the log may be incomplete. fn may retain entries; their values share memory.
//
// Follow waits for unavailable brokers and, once it has found the topic, for a rejected login.
// It returns ctx's cause or a permanent error: [ErrNoTopic], [ErrLost], a missing ACL,
// or undecodable bytes.
func (l *Log) Follow(ctx context.Context, fn func([]Entry)) error { return l.Start(ctx, fn)() }

// Start runs Follow in a new goroutine; wait returns its error. A Barrier after Start always refers to this Follow, whereas
// one after `go Follow` may still return the error of an earlier one.
func (l *Log) Start(ctx context.Context, fn func([]Entry)) (wait func() error) {
	if !l.follow.begin() {
		return func() error { return ErrFollowed }
	}
	l.memory.reset()
	var g errgroup.Group
	g.Go(func() error {
		err := l.followOnce(ctx, func(entries []Entry) {
			l.memory.add(l.opts.Remember, entries)
			fn(entries)
		})
		if ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		l.follow.end(err)
		return err
	})
	return g.Wait
}

func (l *Log) followOnce(ctx context.Context, fn func([]Entry)) error {
	cl, err := l.dst.NewClient("state-follow")
	if err != nil {
		return l.errorf("follow", err)
	}
	defer cl.Close()
	ctx, cancel := context.WithCancel(ctx)
	r := &reader{l: l, cl: cl, fn: fn, events: make(chan event), busy: map[int32]*fetching{}}
	err = r.run(ctx)
	cancel()
	r.drain()
	if err != nil {
		return l.errorf("follow", err)
	}
	return nil
}

// reader is the state of one Follow, and belongs to its goroutine. Fetches and metadata requests run in short goroutines that
// only send an event.
type reader struct {
	l  *Log
	cl *kgo.Client
	fn func([]Entry)

	id          model.TopicID
	parts       []part
	busy        map[int32]*fetching // by broker
	events      chan event
	outstanding int
	looking     bool          // a metadata request is outstanding
	delay       time.Duration // before the next metadata request
	faults      int           // consecutive errors
	failure     grace.Failure // lasts until all partitions are readable
}

// part is the reader's progress in one partition.
type part struct {
	pos       int64 // next offset to deliver
	first     int64 // pos at the beginning: nothing has been delivered while they are equal
	leader    int32 // -1: to be looked up
	epoch     int32 // of the leader, -1 unknown
	lastEpoch int32 // of the batch before pos, -1 unknown
	fetching  bool
	readable  bool  // its latest fetch succeeded
	end       int64 // high watermark as last seen, -1 unknown
}

// fetching is an outstanding fetch.
type fetching struct {
	cancel    context.CancelFunc
	abandoned bool // one of its partitions has another leader now
}

// event is the result of one fetch or metadata request.
type event struct {
	broker int32
	fetch  *fetched
	meta   *kafka.Meta
	err    error
}

func (r *reader) run(ctx context.Context) error {
	if err := r.locate(ctx); err != nil {
		return err
	}
	tick := time.NewTicker(leadersEvery)
	defer tick.Stop()
	for {
		r.launch(ctx)
		select {
		case <-tick.C:
			r.lookUp(ctx, 0)
		case e := <-r.events:
			r.outstanding--
			if err := r.handle(ctx, e); err != nil {
				return err
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// drain waits for the outstanding requests, whose context must already be cancelled.
func (r *reader) drain() {
	for ; r.outstanding > 0; r.outstanding-- {
		<-r.events
	}
}

func (r *reader) goDo(do func() event) {
	r.outstanding++
	go func() { r.events <- do() }()
}

// locate finds the topic's id and log start offsets, and retries transient errors.
func (r *reader) locate(ctx context.Context) error {
	for {
		err := r.locateOnce(ctx)
		if err == nil || errors.Is(err, ErrNoTopic) || ctx.Err() != nil || stands(err) {
			return err
		}
		r.fault(err)
		if !pause.For(ctx, r.delay) {
			return context.Cause(ctx)
		}
	}
}

func (r *reader) locateOnce(ctx context.Context) error {
	t, ok, err := r.l.describe(ctx)
	if err != nil {
		return err
	}
	if !ok {
		return ErrNoTopic
	}
	if n := len(t.Parts); n != Partitions {
		return &SettingsError{Topic: r.l.topic, Cluster: r.l.dst.Name(), Wrong: []Wrong{partitionsWrong(t.address, r.l.topic, n)}}
	}
	starts, err := r.l.offsets(ctx, kafka.AtStart)
	if err != nil {
		return err
	}
	r.id, r.parts = t.ID, make([]part, Partitions)
	for p := range r.parts {
		r.parts[p] = part{pos: starts[p], first: starts[p], leader: -1, epoch: -1, lastEpoch: -1, end: -1}
		r.l.follow.deliver(int32(p), starts[p])
	}
	r.l.follow.announce()
	return nil
}

// offsets lists every partition's log start offset (kafka.AtStart) or high watermark (kafka.AtEnd).
func (l *Log) offsets(ctx context.Context, at int64) ([]int64, error) {
	out := make([]int64, Partitions)
	for p, o := range l.dst.ListOffsets(ctx, l.parts(), at, false) {
		if o.Err != nil {
			return nil, o.Err
		}
		out[p.Partition] = o.Offset
	}
	return out, nil
}

// launch starts a fetch from each leader that has none outstanding, and a metadata request if a leader is unknown.
func (r *reader) launch(ctx context.Context) {
	byBroker := map[int32][]int32{}
	lost := false
	for p := range r.parts {
		switch pt := &r.parts[p]; {
		case pt.fetching:
		case pt.leader < 0:
			lost, pt.readable = true, false
		case r.busy[pt.leader] == nil:
			byBroker[pt.leader] = append(byBroker[pt.leader], int32(p))
		}
	}
	for broker, ps := range byBroker {
		ctx, cancel := context.WithCancel(ctx)
		r.busy[broker] = &fetching{cancel: cancel}
		req := r.request(ps)
		r.goDo(func() event { return r.fetch(ctx, broker, req, ps) })
	}
	if lost {
		r.lookUp(ctx, r.delay)
	}
}

// lookUp starts a metadata request, unless one is outstanding.
func (r *reader) lookUp(ctx context.Context, wait time.Duration) {
	if !r.looking {
		r.looking = true
		r.goDo(func() event { return r.look(ctx, wait) })
	}
}

// look requests metadata after a backoff of wait. It uses the reader's own client, which thereby learns the brokers' current
// addresses.
func (r *reader) look(ctx context.Context, wait time.Duration) event {
	if wait > 0 && !pause.For(ctx, wait) {
		return event{err: context.Cause(ctx), meta: &kafka.Meta{}}
	}
	meta, err := r.l.dst.MetadataWith(ctx, r.cl, r.l.topic)
	return event{meta: &meta, err: err}
}

func (r *reader) handle(ctx context.Context, e event) error {
	if e.meta != nil {
		r.looking = false
		return r.found(e)
	}
	f := r.busy[e.broker]
	f.cancel()
	delete(r.busy, e.broker)
	for _, p := range e.fetch.parts {
		r.parts[p].fetching = false
	}
	if f.abandoned {
		return nil
	}
	if e.err != nil {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		r.fault(fmt.Errorf("fetch from %s: %w", r.l.dst.BrokerName(e.broker), e.err))
		for _, p := range e.fetch.parts {
			r.parts[p].leader = -1
		}
		return nil
	}
	return r.take(e.fetch)
}

// found updates the leaders from a metadata event. It returns only permanent errors.
func (r *reader) found(e event) error {
	if e.err != nil {
		if !slices.ContainsFunc(r.parts, func(p part) bool { return p.leader < 0 }) {
			return nil // a routine look-up, and the fetches work
		}
		if stands(e.err) && !errors.Is(e.err, kerr.SaslAuthenticationFailed) { // the login has worked, so its password is being rotated
			return e.err
		}
		r.fault(e.err)
		return nil
	}
	t := e.meta.Topics[r.l.topic]
	if t.ID.Differs(r.id) {
		return fmt.Errorf("the topic was created again: %w", ErrLost)
	}
	if t.Err != nil && stands(t.Err) {
		return t.Err
	}
	for p := range r.parts {
		pt := &r.parts[p]
		switch pm, ok := t.Part(int32(p)); {
		case pt.leader >= 0 && (!ok || pm.Epoch <= pt.epoch):
		case t.Err != nil:
			r.fault(t.Err)
		case !ok || pm.Leader < 0:
			r.move(pt, -1, pt.epoch)
			r.fault(fmt.Errorf("partition %d has no leader", p))
		default:
			r.move(pt, pm.Leader, pm.Epoch)
		}
	}
	return nil
}

// move sets a partition's leader, and cancels its fetch from the former one, which may never respond.
func (r *reader) move(pt *part, leader, epoch int32) {
	if f := r.busy[pt.leader]; f != nil && pt.fetching && leader != pt.leader {
		f.abandoned = true
		f.cancel()
		r.l.refreshProducer()
	}
	pt.leader, pt.epoch = leader, epoch
}

// refreshProducer makes the producing client refresh its metadata, which it otherwise does only after a write has timed out.
func (l *Log) refreshProducer() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.producer != nil {
		l.producer.ForceMetadataRefresh()
	}
}

// fault records a transient error: it lengthens the backoff, and logs once when errors have lasted for the grace period.
func (r *reader) fault(err error) {
	if r.failure.Failed(r.l.now(), "", true) {
		r.l.log.Warn("the state topic cannot be read completely at present", "error", err)
	}
	r.delay = newBackoff().Delay(r.faults)
	r.faults++
}

// healthy resets the backoff after a good response from any broker, and logs the recovery once all partitions are readable.
func (r *reader) healthy() {
	if !slices.ContainsFunc(r.parts, func(p part) bool { return !p.readable }) && r.failure.Ended(r.l.now()) > 0 {
		r.l.log.Info("the state topic can be read again")
	}
	r.faults, r.delay = 0, 0
}

// stands reports whether an error is permanent: waiting for brokers does not clear it.
func stands(err error) bool {
	var s *SettingsError
	return errors.As(err, &s) || errors.Is(err, ErrLost) || errors.Is(err, kerr.TopicAuthorizationFailed) ||
		errors.Is(err, kerr.ClusterAuthorizationFailed) || errors.Is(err, kerr.SaslAuthenticationFailed) ||
		errors.Is(err, kerr.UnsupportedVersion)
}
