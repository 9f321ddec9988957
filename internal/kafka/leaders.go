package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/base/grace"
	"lockstep/internal/base/pause"
	"lockstep/internal/model"
)

const (
	leadersRefresh = 5 * time.Second
	leadersBackoff = time.Second // longest pause between two refreshes while a leader is missing
)

// Leaders tracks the leaders of the partitions registered with Want. It refreshes metadata periodically, and at once when a
// leader turns out to be wrong. A leader of an older epoch never replaces a newer one, unless the topic was recreated. It is
// safe for concurrent use.
type Leaders struct {
	c       *Cluster
	rate    time.Duration
	each    time.Duration
	kick    chan struct{}
	failure grace.Failure // of the metadata requests; for Run only

	mu      sync.Mutex // guards the fields below
	parts   map[partKey]*tracked
	tick    uint64 // grows with each refresh that is sent
	changed chan struct{}
	lastErr error // of the last refresh
}

// tracked is the known state of one wanted partition.
type tracked struct {
	leader Leader // Broker -1 while there is none
	id     model.TopicID
	isr    []int32
	err    error  // why the metadata names no leader
	wants  int    // how many Want calls are not yet undone by Drop
	stale  uint64 // 0, or the tick of the first refresh that can make the leader usable again
}

func (t *tracked) usable() bool { return t.leader.Broker >= 0 && t.stale == 0 }

// LeadersOptions set how often Leaders refreshes metadata. The zero value is usable.
type LeadersOptions struct {
	Refresh time.Duration // between two metadata requests while nothing seems to have changed; 5 s when 0
	// PerPartition times the number of wanted partitions replaces Refresh where that is longer.
	PerPartition time.Duration
}

// NewLeaders returns Leaders that track no partition yet.
func NewLeaders(c *Cluster, opts LeadersOptions) *Leaders {
	return &Leaders{
		c: c, rate: cmp.Or(opts.Refresh, leadersRefresh), each: opts.PerPartition,
		kick: make(chan struct{}, 1), parts: map[partKey]*tracked{}, changed: make(chan struct{}),
	}
}

// Want starts tracking partitions; a new one triggers a refresh. Each Want is undone by one Drop.
func (l *Leaders) Want(parts ...Part) {
	l.mu.Lock()
	fresh := false
	for _, p := range parts {
		t := l.parts[p.key()]
		if t == nil {
			t = &tracked{leader: Leader{-1, -1}}
			l.parts[p.key()] = t
			fresh = true
		}
		t.wants++
	}
	l.mu.Unlock()
	if fresh {
		l.Refresh()
	}
}

// Drop undoes a Want.
func (l *Leaders) Drop(parts ...Part) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range parts {
		if t := l.parts[p.key()]; t != nil {
			t.wants--
			if t.wants <= 0 {
				delete(l.parts, p.key())
			}
		}
	}
}

// Lookup returns the leader of a wanted partition, or false while it has none or its leader is marked Stale.
func (l *Leaders) Lookup(p Part) (Leader, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	t := l.parts[p.key()]
	if t == nil || !t.usable() {
		return Leader{-1, -1}, false
	}
	return t.leader, true
}

// InSync reports whether a broker is in a wanted partition's ISR, according to the newest metadata.
func (l *Leaders) InSync(p Part, broker int32) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	t := l.parts[p.key()]
	return t != nil && slices.Contains(t.isr, broker)
}

// Replicated reports whether a wanted partition has followers in its ISR, according to the newest metadata.
func (l *Leaders) Replicated(p Part) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	t := l.parts[p.key()]
	return t != nil && len(t.isr) > 1
}

// Missing says why Lookup gives no leader. It returns nil while the leader is only being looked up, for the first time or again.
func (l *Leaders) Missing(p Part) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch t := l.parts[p.key()]; {
	case l.lastErr != nil:
		return l.lastErr
	case t == nil || t.err == nil:
		return nil
	case errors.Is(t.err, kerr.LeaderNotAvailable):
		return fmt.Errorf("%s has no leader on cluster %s: no in-sync replica is available", p, l.c.Name())
	default:
		return fmt.Errorf("find the leader of %s on cluster %s: %w", p, l.c.Name(), t.err)
	}
}

// Await waits until a wanted partition has a leader. It returns false if ctx is done first.
func (l *Leaders) Await(ctx context.Context, p Part) bool {
	for {
		changed := l.Changed()
		if _, ok := l.Lookup(p); ok {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}

// Stale records that the leader of an epoch (-1 for the current one) rejected a request or did not respond. Lookup then
// returns no leader until metadata requested after this call arrives. Stale does nothing if a newer leader is already known.
func (l *Leaders) Stale(p Part, epoch int32) {
	l.mu.Lock()
	t := l.parts[p.key()]
	if t == nil || epoch >= 0 && t.leader.Epoch > epoch {
		l.mu.Unlock()
		return
	}
	if t.stale == 0 {
		t.stale = l.tick + 1
		l.notifyLocked()
	}
	l.mu.Unlock()
	l.Refresh()
}

// Changed returns a channel that is closed when any result of Lookup, InSync or Missing next changes. Call it before them.
func (l *Leaders) Changed() <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.changed
}

func (l *Leaders) notifyLocked() {
	close(l.changed)
	l.changed = make(chan struct{})
}

// Refresh requests metadata soon. Unlike Stale, it leaves the known leaders in use meanwhile.
func (l *Leaders) Refresh() { pause.Wake(l.kick) }

// Run refreshes metadata until ctx is done: every few seconds, within 100 ms after Want and Stale, and with a backoff of up to
// a second while a leader is missing. It returns nil.
func (l *Leaders) Run(ctx context.Context) error {
	backoff := pause.Backoff{First: minMetadataAge, Max: leadersBackoff}
	for {
		next := l.interval()
		if missing := l.refresh(ctx); missing {
			next = backoff.Next()
		} else {
			backoff.Reset()
		}
		// The minimum pause also applies to wake-ups, so that many partitions of one broken broker cause one request.
		if !pause.For(ctx, minMetadataAge) || !pause.OrWake(ctx, next-minMetadataAge, l.kick) {
			return nil
		}
	}
}

// interval returns the time between two metadata requests while nothing seems to have changed.
func (l *Leaders) interval() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return max(l.rate, l.each*time.Duration(len(l.parts)))
}

// refresh requests metadata once, and reports whether that failed or a wanted partition still has no usable leader.
func (l *Leaders) refresh(ctx context.Context) (missing bool) {
	topics, tick := l.begin()
	if len(topics) == 0 {
		return false
	}
	meta, err := l.c.Metadata(ctx, topics...)
	if ctx.Err() != nil {
		return true
	}
	l.noteError(err)
	l.tell(err)
	if err != nil {
		return true
	}
	return l.learn(meta, tick)
}

// noteError records the outcome of a refresh for Missing.
func (l *Leaders) noteError(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if (err == nil) != (l.lastErr == nil) {
		l.notifyLocked()
	}
	l.lastErr = err
}

// tell logs that the leaders became unknown, or known again.
func (l *Leaders) tell(err error) {
	switch report, recovered := l.failure.Observe(time.Now(), err); {
	case report:
		l.c.log.Warn("partition leaders are currently unknown", "error", err)
	case recovered:
		l.c.log.Info("partition leaders are known again")
	}
}

// begin lists the wanted topics and numbers the refresh.
func (l *Leaders) begin() ([]string, uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.tick++
	seen := map[string]bool{}
	var topics []string
	for key := range l.parts {
		if !seen[key.topic] {
			seen[key.topic] = true
			topics = append(topics, key.topic)
		}
	}
	return topics, l.tick
}

// learn applies the response to refresh number tick, and reports whether a wanted partition still has no usable leader.
func (l *Leaders) learn(meta Meta, tick uint64) (missing bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	changed := false
	for key, t := range l.parts {
		was, usable := *t, t.usable()
		t.learn(meta, key, tick)
		changed = changed || was.leader != t.leader || usable != t.usable() || !slices.Equal(was.isr, t.isr) || (was.err == nil) != (t.err == nil)
		missing = missing || !t.usable()
	}
	if changed {
		l.notifyLocked()
	}
	return missing
}

func (t *tracked) learn(meta Meta, key partKey, tick uint64) {
	info, err := meta.leaderOf(Part{Topic: key.topic, Partition: key.partition})
	// Leader epochs start at 0 again in a recreated topic. Without an id, the only sign of that is that the known leader failed.
	switch again := info.id.Differs(t.id) || (t.id.IsZero() || info.id.IsZero()) && !t.usable(); {
	case err != nil:
		// Keep the epoch, so that a broker with stale metadata cannot bring back an older leader.
		t.leader.Broker, t.err = -1, err
		return
	case !again && info.Epoch >= 0 && info.Epoch < t.leader.Epoch:
		return // this broker has not heard of the newer leader yet
	}
	part, _ := meta.Topics[key.topic].Part(key.partition)
	t.leader, t.id, t.err = info.Leader, info.id, nil
	if !slices.Equal(t.isr, part.ISR) {
		t.isr = part.ISR
	}
	if tick >= t.stale {
		t.stale = 0
	}
}
