package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"lockstep/internal/base/bucket"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
)

// KeeperOptions configure a Keeper.
type KeeperOptions struct {
	Place    string // the store's location, as Open takes it
	Clusters []string
	// Dial returns the clients of a cluster, and a function that releases them.
	Dial   func(cluster string) (c *kafka.Cluster, done func(), err error)
	Every  time.Duration
	Keep   Keep
	By     string
	Logger *slog.Logger
}

// Keeper takes snapshots of clusters on a schedule, and deletes expired ones. The newest good snapshot in the store determines
// when the next is due, whichever process took it, so the schedule survives a change of process.
type Keeper struct {
	o   KeeperOptions
	log *slog.Logger

	mu   sync.Mutex // guards last
	last map[string]Status
}

// Status is the state of one cluster's scheduled snapshots.
type Status struct {
	Cluster  string
	Every    time.Duration
	Good     time.Time // when the newest good one was taken; zero: there is none
	Failures int       // since then, or since the start
	told     time.Time
}

// NewKeeper returns a Keeper. It does no I/O.
func NewKeeper(o KeeperOptions) *Keeper {
	k := &Keeper{o: o, log: cmp.Or(o.Logger, slog.New(slog.DiscardHandler)), last: make(map[string]Status)}
	for _, c := range o.Clusters {
		k.last[c] = Status{Cluster: c, Every: o.Every}
	}
	return k
}

// Run takes snapshots of all clusters concurrently, until ctx is done.
func (k *Keeper) Run(ctx context.Context) {
	var wg sync.WaitGroup
	for _, c := range k.o.Clusters {
		wg.Go(func() {
			for wait := time.Duration(0); pause.For(ctx, wait); {
				wait = k.round(ctx, c)
			}
		})
	}
	wg.Wait()
}

// Status returns the status of each cluster, in the order of KeeperOptions.Clusters.
func (k *Keeper) Status() []Status {
	k.mu.Lock()
	defer k.mu.Unlock()
	return xslices.Map(k.o.Clusters, func(c string) Status { return k.last[c] })
}

func (k *Keeper) change(cluster string, to func(*Status)) Status {
	k.mu.Lock()
	defer k.mu.Unlock()
	s := k.last[cluster]
	to(&s)
	k.last[cluster] = s
	return s
}

const (
	patience    = 5 * time.Minute  // timeout of one round
	firstRetry  = 10 * time.Second // after a failure, and twice as long after each further one
	lastRetry   = 15 * time.Minute
	toldAgainIn = time.Hour // between log lines about a lasting failure
)

var errIncomplete = errors.New("the snapshot is incomplete")

// round takes a snapshot if one is due, and returns the delay until the next round.
func (k *Keeper) round(ctx context.Context, cluster string) time.Duration {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	due, err := k.once(ctx, cluster)
	if errors.Is(ctx.Err(), context.Canceled) {
		return 0 // shutting down
	}
	if err == nil {
		k.mended(cluster)
		return due
	}
	s := k.change(cluster, func(s *Status) { s.Failures++ })
	// One incomplete snapshot may only have met a leader or coordinator that was moving.
	if lasting := s.Failures > 1 || !errors.Is(err, errIncomplete); lasting && time.Since(s.told) > toldAgainIn {
		k.change(cluster, func(s *Status) { s.told = time.Now() })
		k.log.Error("no good snapshot was taken; retrying", "cluster", cluster, "error", err, "failures", s.Failures, "last_good", s.Good)
	}
	return min(k.o.Every, lastRetry, firstRetry<<min(s.Failures-1, 10))
}

// mended resets a cluster's failure count, and logs the recovery.
func (k *Keeper) mended(cluster string) {
	n := 0
	k.change(cluster, func(s *Status) { n, s.Failures, s.told = s.Failures, 0, time.Time{} })
	if n > 0 {
		k.log.Info("snapshots succeed again", "cluster", cluster, "failures", n)
	}
}

// once takes a snapshot if the newest good one is old enough, and then deletes expired ones.
func (k *Keeper) once(ctx context.Context, cluster string) (due time.Duration, err error) {
	store, err := Open(ctx, k.o.Place, true)
	if err != nil {
		return 0, err
	}
	defer store.Close()
	es, err := store.List(ctx, cluster)
	if err != nil {
		return 0, err
	}
	if i := slices.IndexFunc(es, Entry.Good); i >= 0 {
		k.change(cluster, func(s *Status) { s.Good = es[i].TakenAt })
		if age := time.Since(es[i].TakenAt); age < k.o.Every {
			return min(k.o.Every-age, k.o.Every), nil // another machine's clock may be ahead
		}
	}
	e, err := k.take(ctx, store, cluster, es)
	if err != nil {
		return 0, err
	}
	k.tidy(ctx, store, append([]Entry{e}, es...))
	return k.o.Every, nil
}

// take takes a snapshot and stores it. One that is not Good is an error, and is stored only if the store has none younger than Every.
func (k *Keeper) take(ctx context.Context, store *Store, cluster string, before []Entry) (e Entry, err error) {
	c, done, err := k.o.Dial(cluster)
	if err != nil {
		return e, err
	}
	defer done()
	s, err := Take(ctx, c)
	if err != nil {
		return e, err
	}
	s.By = k.o.By
	e = Entry{Cluster: cluster, TakenAt: s.TakenAt, Summary: s.Summary()}
	if !e.Good() && len(before) > 0 && time.Since(before[0].TakenAt) < k.o.Every {
		return e, lacking(e.Summary)
	}
	e.Name, err = store.Put(ctx, s)
	if err != nil {
		return e, err
	}
	if !e.Good() {
		return e, lacking(e.Summary)
	}
	k.good(e)
	return e, nil
}

func lacking(s Summary) error {
	var out []string
	for _, m := range s.Missing {
		if !m.Lasting {
			out = append(out, fmt.Sprintf("%s: %s", m.Part, m.Why))
		}
	}
	return fmt.Errorf("%w: %s", errIncomplete, strings.Join(out, "; "))
}

// good records and logs a good snapshot. With a cluster's first one, it warns of the parts that are permanently missing.
func (k *Keeper) good(e Entry) {
	first := false
	k.change(e.Cluster, func(s *Status) { first, s.Good = s.Good.IsZero(), e.TakenAt })
	for _, m := range e.Summary.Missing {
		if first {
			k.log.Warn("snapshots lack data that the cluster does not return", "cluster", e.Cluster, "part", string(m.Part), "why", m.Why)
		}
	}
	k.log.Info("snapshot taken", "cluster", e.Cluster, "name", e.Name, "groups", e.Summary.Groups, "topics", e.Summary.Topics, "store", bucket.Describe(k.o.Place))
}

// tidy deletes expired snapshots. It stops at the first failure; a later round tries again.
func (k *Keeper) tidy(ctx context.Context, store *Store, es []Entry) {
	for _, e := range k.o.Keep.Surplus(es, time.Now()) {
		if err := store.Remove(ctx, e.Name); err != nil {
			k.log.Warn("old snapshots could not be removed", "cluster", e.Cluster, "error", err)
			return
		}
		k.log.Info("old snapshot removed", "cluster", e.Cluster, "name", e.Name)
	}
}
