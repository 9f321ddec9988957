package demo

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// writer produces to every topic of a workload. Payments are in transactions, of which every fifth is aborted and retried. It
// numbers the records of each partition, so that a consumer knows which one must come next.
type writer struct {
	load       workload
	plain, txn *kgo.Client
	last       map[demoPart]int // number that was given last
	rounds     atomic.Int64     // that were written
	paying     sync.Mutex       // held while a transaction is open
	quit       chan struct{}
	done       chan error
}

// startWriter begins to write to a cluster, with the numbers after those that were given.
func startWriter(brokers []string, load workload, last map[demoPart]int) (w *writer, err error) {
	w = &writer{load: load, last: maps.Clone(last), quit: make(chan struct{}), done: make(chan error, 1)}
	w.plain, err = kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return nil, err
	}
	w.txn, err = kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.TransactionalID("demo-payments"))
	if err != nil {
		w.plain.Close()
		return nil, err
	}
	go func() { w.done <- w.write(context.Background()) }()
	return w, nil
}

// stop lets the writer finish what it is at.
func (w *writer) stop() error {
	close(w.quit)
	err := <-w.done
	w.plain.Close()
	w.txn.Close()
	return err
}

// die ends the writer in the middle of what it is at.
func (w *writer) die() {
	close(w.quit)
	w.plain.Close()
	w.txn.Close()
	<-w.done //nolint:errcheck // it ends with an error: its cluster is gone
}

// writes waits until so many more rounds of records are written.
func (w *writer) writes(ctx context.Context, n int64) error {
	until := w.rounds.Load() + n
	return poll(ctx, "records are written", func() (bool, error) { return w.rounds.Load() >= until, nil })
}

func (w *writer) write(ctx context.Context) error {
	for n := 1; ; n++ {
		next := time.After(w.load.pause())
		var records []*kgo.Record
		for _, g := range w.load.groups {
			if g.topic != paymentsTopic {
				records = append(records, w.batch(g.topic)...)
			}
		}
		if err := w.plain.ProduceSync(ctx, records...).FirstErr(); err != nil {
			return fmt.Errorf("write records: %w", err)
		}
		if err := w.transaction(ctx, n%5 != 0); err != nil {
			return fmt.Errorf("write payments: %w", err)
		}
		w.rounds.Add(1)
		select {
		case <-next:
		case <-w.quit:
			return nil
		}
	}
}

func (w *writer) transaction(ctx context.Context, commit bool) error {
	w.paying.Lock()
	defer w.paying.Unlock()
	before := maps.Clone(w.last)
	if err := w.txn.BeginTransaction(); err != nil {
		return err
	}
	if err := w.txn.ProduceSync(ctx, w.batch(paymentsTopic)...).FirstErr(); err != nil {
		return err
	}
	if err := w.txn.EndTransaction(ctx, kgo.TransactionEndTry(commit)); err != nil || commit {
		return err
	}
	w.last = before
	return nil
}

// betweenTransactions calls fn while no transaction is open.
func (w *writer) betweenTransactions(fn func()) {
	w.paying.Lock()
	defer w.paying.Unlock()
	fn()
}

// batch returns the next few records of each partition of a topic.
func (w *writer) batch(topic string) (out []*kgo.Record) {
	what := strings.TrimSuffix(topic, "s")
	for p := range partitionCount(topic) {
		part := demoPart{topic, p}
		for range 1 + rand.IntN(7) {
			w.last[part]++
			n := w.last[part]
			out = append(out, &kgo.Record{Topic: topic, Partition: p, Key: fmt.Appendf(nil, "customer-%d", n%97), Value: fmt.Appendf(nil, "%s %d", what, n),
				Headers: []kgo.RecordHeader{{Key: "trace", Value: fmt.Appendf(nil, "%x", n)}}})
		}
	}
	return out
}
