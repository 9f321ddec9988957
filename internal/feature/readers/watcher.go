package readers

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/config"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/waiting"
	"lockstep/internal/kafka"
	"lockstep/replicator"
)

const (
	reads       = 4 // quotas and share groups of two clusters
	readEvery   = 15 * time.Second
	readTimeout = 5 * time.Second
	// A first read is tried so often, a second apart, before lanes merge without its result.
	firstTries = 5
	// deniedPause follows a denial, which brokers log.
	deniedPause = time.Hour
)

// Watcher keeps the merge limits of one link up to date.
type Watcher struct {
	source, target *kafka.Cluster
	log            *slog.Logger
	every          time.Duration

	mu     sync.Mutex // guards the fields below; it is taken under a lane's lock
	policy policy
	limits map[string]replicator.MergeLimit // results of policy, by source topic
	logged map[string]bool                  // causes
}

// NewWatcher returns a watcher that allows no merging until Run has read both clusters.
func NewWatcher(link config.Link, source, target *kafka.Cluster, log *slog.Logger) *Watcher {
	w := &Watcher{source: source, target: target, log: log, every: readEvery, policy: policy{pending: reads},
		limits: make(map[string]replicator.MergeLimit), logged: make(map[string]bool)}
	w.SetLink(link)
	return w
}

// SetLink applies a reloaded configuration.
func (w *Watcher) SetLink(link config.Link) {
	merging := link.Merging()
	w.update(func() { w.policy.link, w.policy.merging = link, merging })
}

func (w *Watcher) update(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change()
	clear(w.limits)
}

// Limit returns the limit for a source topic. Each cause is logged once.
func (w *Watcher) Limit(topic string) replicator.MergeLimit {
	w.mu.Lock()
	defer w.mu.Unlock()
	limit, ok := w.limits[topic]
	if ok {
		return limit
	}
	limit = w.policy.limit(topic)
	w.limits[topic] = limit
	if limit.Cause != "" && w.policy.pending == 0 && !w.logged[limit.Cause] {
		w.logged[limit.Cause] = true
		w.log.Info("merging is limited", "topic", topic, "max_bytes", limit.Bytes, "cause", limit.Cause)
	}
	return limit
}

// Run reads both clusters until ctx ends.
func (w *Watcher) Run(ctx context.Context) {
	ctx = waiting.Untracked(ctx)
	w.update(func() { w.policy.pending = reads })
	var wg sync.WaitGroup
	for k, c := range map[*known]*kafka.Cluster{&w.policy.source: w.source, &w.policy.target: w.target} {
		wg.Go(func() { w.repeat(ctx, func(ctx context.Context) error { return w.readQuotas(ctx, c, k) }) })
		wg.Go(func() { w.repeat(ctx, func(ctx context.Context) error { return w.readShares(ctx, c, k) }) })
	}
	wg.Wait()
}

func (w *Watcher) readQuotas(ctx context.Context, c *kafka.Cluster, k *known) error {
	w.mu.Lock()
	link := w.policy.link
	w.mu.Unlock()
	quotas, err := Quotas(ctx, link, c)
	if err == nil {
		w.update(func() { k.quotas = quotas })
	}
	return err
}

func (w *Watcher) readShares(ctx context.Context, c *kafka.Cluster, k *known) error {
	shares, err := c.ShareTopics(ctx)
	w.update(func() {
		if err != nil { // some groups are missing
			shares = append(shares, k.shares...)
		}
		slices.SortFunc(shares, func(a, b kafka.ShareTopic) int {
			return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Topic, b.Topic))
		})
		k.shares = slices.Compact(shares)
	})
	return err
}

// repeat calls read until ctx ends. What cannot be read does not end merging, without which a distant target falls behind.
func (w *Watcher) repeat(ctx context.Context, read func(context.Context) error) {
	once := func() error {
		ctx, cancel := context.WithTimeout(ctx, readTimeout)
		defer cancel()
		if err := read(ctx); !kafka.Unsupported(err) {
			return err
		}
		return nil
	}
	err := once()
	for try := 1; try < firstTries && err != nil && !denied(err) && pause.For(ctx, time.Second); try++ {
		err = once()
	}
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		w.log.Info("merged batches are not limited for consumers that cannot be listed", "error", err)
	}
	w.update(func() { w.policy.pending-- })
	for (!denied(err) || pause.For(ctx, deniedPause)) && pause.For(ctx, w.every) {
		err = once()
	}
}

func denied(err error) bool { return errors.Is(err, kerr.ClusterAuthorizationFailed) }
