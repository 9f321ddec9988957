package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/base/xslices"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/soakcheck"
)

const (
	soakPrefix    = "app-"
	soakPlain     = soakPrefix + "plain" // the group reads it
	soakTxns      = soakPrefix + "txns"
	soakCompacted = soakPrefix + "compacted"
	soakBursts    = soakPrefix + "bursts"

	soakPartitions = 3 // of each of these, so that every broker leads one
	burstRecords   = 1500
)

// soakApps are the producers and the consumer group. They run on one cluster at a time, and enter every record in the ledger.
type soakApps struct {
	s            *soak
	topic, group string               // a plain topic, and the group that reads it
	writers      []func(*soakWorkers) // further producers
	phase        int                  // failovers so far
	on           *soakCluster

	producers, reader *soakWorkers
	plain, bursts     *kgo.Client
	created           int
	transactionPause  atomic.Int64
	written           atomic.Int64 // acknowledged records in the first partition of topic
	read              soakcheck.Reads

	mu        sync.Mutex       // guards the fields below
	temporary map[string]int32 // topics that come and go, with their partitions
	begun     [][]int          // the ids of each transaction's records
}

// soakWorkers are goroutines with their clients.
type soakWorkers struct {
	finishing, aborting context.Context
	finish, abort       context.CancelFunc
	wg                  sync.WaitGroup
}

// addApps creates a topic, and an application that writes and reads it.
func (s *soak) addApps(topic, group string) *soakApps {
	kafkatest.Topic(s.t, s.src, kafkatest.TopicOptions{Name: topic, Partitions: soakPartitions, Replicas: 3})
	a := &soakApps{s: s, topic: topic, group: group, on: s.source, temporary: map[string]int32{}}
	s.allApps = append(s.allApps, a)
	return a
}

func (s *soak) eachApp(do func(*soakApps)) {
	for _, a := range s.allApps {
		do(a)
	}
}

// addMainApps is addApps with a topic of every kind.
func (s *soak) addMainApps() *soakApps {
	a := s.addApps(soakPlain, soakGroup)
	for _, topic := range []string{soakTxns, soakBursts} {
		kafkatest.Topic(s.t, s.src, kafkatest.TopicOptions{Name: topic, Partitions: soakPartitions, Replicas: 3})
	}
	kafkatest.CompactedTopic(s.t, s.src, kafkatest.TopicOptions{Name: soakCompacted, Partitions: soakPartitions, Replicas: 3, Configs: map[string]string{"segment.ms": "5000"}})
	a.writers = append(a.writers, a.writeCompacted)
	for i, codec := range []kgo.CompressionCodec{kgo.GzipCompression(), kgo.SnappyCompression()} {
		a.writers = append(a.writers, func(w *soakWorkers) { a.transactions(w, i, codec) })
	}
	a.transactionPause.Store(int64(700 * time.Millisecond))
	return a
}

func (a *soakApps) newWorkers() *soakWorkers {
	w := &soakWorkers{}
	w.aborting, w.abort = context.WithCancel(context.Background())
	w.finishing, w.finish = context.WithCancel(w.aborting)
	a.s.t.Cleanup(w.kill)
	return w
}

// stop lets the workers finish what they have begun.
func (w *soakWorkers) stop() {
	w.finish()
	limit := time.AfterFunc(kafkatest.Deadline(15*time.Second), w.abort)
	defer limit.Stop()
	w.wg.Wait()
}

// kill leaves what they have begun in doubt.
func (w *soakWorkers) kill() {
	w.abort()
	w.wg.Wait()
}

// client gives up on a broker sooner than by default, so that traffic resumes while a fault lasts.
func (a *soakApps) client(w *soakWorkers, opts ...kgo.Opt) *kgo.Client {
	quick := []kgo.Opt{kgo.WithContext(w.aborting), kgo.ProduceRequestTimeout(3 * time.Second), kgo.RequestTimeoutOverhead(2 * time.Second), kgo.MetadataMaxAge(3 * time.Second)}
	return ownClient(a.s.t, a.on, append(quick, opts...)...)
}

func (a *soakApps) start() {
	a.startProducers()
	a.startReader()
}

// moveTo starts the applications on the other cluster, after a failover.
func (a *soakApps) moveTo(c *soakCluster) {
	a.phase++
	a.on = c
	a.start()
}

// awaitWritten waits until the producers have written some more records.
func (a *soakApps) awaitWritten() {
	had := a.written.Load()
	kafkatest.Eventually(a.s.t, 15*time.Second, func() (bool, string) { return a.written.Load() > had+50, "the producers write nothing" })
}

// stopWithUnread stops the applications so that the group has records left to read.
func (a *soakApps) stopWithUnread() {
	a.awaitWritten()
	a.reader.stop()
	a.awaitWritten()
	a.producers.stop()
}

func (a *soakApps) kill() {
	a.producers.kill()
	a.reader.kill()
}

func (a *soakApps) startProducers() {
	w := a.newWorkers()
	a.producers = w
	a.plain = a.client(w, kgo.ProducerBatchCompression(kgo.Lz4Compression()))
	a.bursts = a.client(w, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(2048), kgo.ProducerLinger(0))
	w.wg.Go(func() {
		r := rand.New(rand.NewPCG(a.s.seed, 3))
		for ; w.finishing.Err() == nil; rest(w.finishing, 250*time.Millisecond) {
			a.send(a.plain, a.records(r, a.topic, soakPartitions, 24))
			a.sendTemporary(r)
		}
		for _, cl := range []*kgo.Client{a.plain, a.bursts} {
			_ = cl.Flush(w.aborting) // what is left stays in doubt
			cl.Close()
		}
	})
	for _, write := range a.writers {
		w.wg.Go(func() { write(w) })
	}
}

func (a *soakApps) writeCompacted(w *soakWorkers) {
	cl := a.client(w, kgo.ProducerBatchCompression(kgo.ZstdCompression()))
	defer cl.Close()
	for r := rand.New(rand.NewPCG(a.s.seed, 8)); w.finishing.Err() == nil; rest(w.finishing, 250*time.Millisecond) {
		a.send(cl, a.records(r, soakCompacted, soakPartitions, 12))
	}
	_ = cl.Flush(w.aborting) // what is left stays in doubt
}

// records makes n records, which go round the partitions. In the compacted topic some are tombstones.
func (a *soakApps) records(r *rand.Rand, topic string, partitions int32, n int) []*kgo.Record {
	rs := some(r, topic, 0, n)
	for i, record := range rs {
		record.Partition = int32(i) % partitions
		if topic == soakCompacted && r.IntN(10) == 0 {
			record.Value = nil
		}
		a.s.ledger.Add(a.phase, record)
	}
	return rs
}

// send does not wait, so that a partition without a leader does not hold up the others.
func (a *soakApps) send(cl *kgo.Client, rs []*kgo.Record) {
	for _, r := range rs {
		cl.TryProduce(context.Background(), r, func(r *kgo.Record, err error) {
			if err != nil {
				return
			}
			a.s.ledger.Resolve(soakcheck.Committed, r)
			if r.Topic == a.topic && r.Partition == 0 {
				a.written.Add(1)
			}
		})
	}
}

func (a *soakApps) sendTemporary(r *rand.Rand) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for topic, partitions := range a.temporary {
		a.send(a.plain, a.records(r, topic, partitions, int(partitions)))
	}
}

// burst sends many small batches at once, which makes lanes merge them.
func (a *soakApps) burst() {
	a.send(a.bursts, a.records(a.s.rand, soakBursts, soakPartitions, burstRecords))
}

// transactions commits most and aborts some. After an error it starts a new client with the same id, as applications do.
func (a *soakApps) transactions(w *soakWorkers, n int, codec kgo.CompressionCodec) {
	r := rand.New(rand.NewPCG(a.s.seed, uint64(4+n)))
	for w.finishing.Err() == nil {
		cl := a.client(w, kgo.TransactionalID(fmt.Sprint("app-writer-", n)), kgo.TransactionTimeout(10*time.Second), kgo.ProducerBatchCompression(codec))
		limit := time.AfterFunc(time.Hour, cl.Close)
		for w.finishing.Err() == nil {
			limit.Reset(15 * time.Second)
			err := a.transaction(w.aborting, cl, r)
			rest(w.finishing, time.Duration(a.transactionPause.Load()))
			if err != nil {
				break
			}
		}
		limit.Stop()
		cl.Close()
	}
}

func (a *soakApps) transaction(ctx context.Context, cl *kgo.Client, r *rand.Rand) error {
	if err := cl.BeginTransaction(); err != nil {
		return err
	}
	rs := a.records(r, soakTxns, soakPartitions, 2+r.IntN(20))
	a.mu.Lock()
	a.begun = append(a.begun, xslices.Map(rs, func(r *kgo.Record) int { return soakcheck.RecordOf(r).ID }))
	a.mu.Unlock()
	if err := produce(ctx, cl, rs); err != nil {
		a.s.ledger.Resolve(soakcheck.Aborted, rs...)
		return err
	}
	if r.IntN(4) == 0 {
		a.s.ledger.Resolve(soakcheck.Aborted, rs...)
		return cl.EndTransaction(ctx, kgo.TryAbort)
	}
	err := cl.EndTransaction(ctx, kgo.TryCommit)
	if err == nil {
		a.s.ledger.Resolve(soakcheck.Committed, rs...)
	}
	return err
}

// startReader runs a member of the group. After a failover it reads nothing unless the group has committed offsets.
func (a *soakApps) startReader() {
	w, phase, from := a.newWorkers(), a.phase, kgo.NewOffset().AtStart()
	a.reader = w
	if phase > 0 {
		from = kgo.NewOffset().AtCommitted()
	}
	cl := a.client(w, kgo.ConsumerGroup(a.group), kgo.ConsumeTopics(a.topic), kgo.ConsumeResetOffset(from), kgo.SessionTimeout(10*time.Second),
		kgo.AutoCommitInterval(time.Second), kgo.FetchMaxWait(time.Second))
	w.wg.Go(func() {
		defer cl.Close()
		for ; w.finishing.Err() == nil; rest(w.finishing, 300*time.Millisecond) {
			cl.PollFetches(w.finishing).EachRecord(func(r *kgo.Record) { a.read.Add(phase, soakcheck.RecordOf(r).ID) })
		}
		if err := cl.CommitUncommittedOffsets(w.aborting); err != nil && w.aborting.Err() == nil {
			a.s.t.Errorf("the group's last commit: %v", err)
		}
	})
}
