package e2e

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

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
	s     *soak
	seed  uint64
	phase int // failovers so far
	on    *soakCluster

	producers, reader *soakWorkers
	plain, bursts     *kgo.Client
	created           int
	transactionPause  atomic.Int64

	mu        sync.Mutex       // guards the fields below
	temporary map[string]int32 // topics that come and go, with their partitions
	begun     [][]int          // the ids of each transaction's records
	read      [2]map[int]bool  // ids of the records that the group has read in each phase
}

// soakWorkers are goroutines with their clients.
type soakWorkers struct {
	finishing, aborting context.Context
	finish, abort       context.CancelFunc
	wg                  sync.WaitGroup
}

func newSoakApps(s *soak, seed uint64) *soakApps {
	for _, topic := range []string{soakPlain, soakTxns, soakBursts} {
		kafkatest.Topic(s.t, s.src, kafkatest.TopicOptions{Name: topic, Partitions: soakPartitions, Replicas: 3})
	}
	kafkatest.CompactedTopic(s.t, s.src, kafkatest.TopicOptions{Name: soakCompacted, Partitions: soakPartitions, Replicas: 3, Configs: map[string]string{"segment.ms": "5000"}})
	a := &soakApps{s: s, seed: seed, temporary: map[string]int32{}, read: [2]map[int]bool{{}, {}}}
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

func (a *soakApps) start(on *soakCluster) {
	a.on = on
	a.startProducers()
	a.startReader()
}

func (a *soakApps) startProducers() {
	w := a.newWorkers()
	a.producers = w
	a.plain = a.client(w, kgo.ProducerBatchCompression(kgo.Lz4Compression()))
	a.bursts = a.client(w, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(2048), kgo.ProducerLinger(0))
	compacted := a.client(w, kgo.ProducerBatchCompression(kgo.ZstdCompression()))
	w.wg.Go(func() {
		r := rand.New(rand.NewPCG(a.seed, 3))
		for ; w.finishing.Err() == nil; rest(w.finishing, 250*time.Millisecond) {
			a.send(a.plain, a.records(r, soakPlain, soakPartitions, 24))
			a.send(compacted, a.records(r, soakCompacted, soakPartitions, 12))
			a.sendTemporary(r)
		}
		for _, cl := range []*kgo.Client{a.plain, a.bursts, compacted} {
			_ = cl.Flush(w.aborting) // what is left stays in doubt
			cl.Close()
		}
	})
	for i, codec := range []kgo.CompressionCodec{kgo.GzipCompression(), kgo.SnappyCompression()} {
		w.wg.Go(func() { a.transactions(w, i, codec) })
	}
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
			if err == nil {
				a.s.ledger.Resolve(soakcheck.Committed, r)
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
	r := rand.New(rand.NewPCG(a.seed, uint64(4+n)))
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
	cl := a.client(w, kgo.ConsumerGroup(soakGroup), kgo.ConsumeTopics(soakPlain), kgo.ConsumeResetOffset(from), kgo.SessionTimeout(10*time.Second),
		kgo.AutoCommitInterval(time.Second), kgo.FetchMaxWait(time.Second))
	w.wg.Go(func() {
		defer cl.Close()
		for ; w.finishing.Err() == nil; rest(w.finishing, 300*time.Millisecond) {
			fetches := cl.PollFetches(w.finishing)
			a.mu.Lock()
			fetches.EachRecord(func(r *kgo.Record) { a.read[phase][soakcheck.RecordOf(r).ID] = true })
			a.mu.Unlock()
		}
		if err := cl.CommitUncommittedOffsets(w.aborting); err != nil && w.aborting.Err() == nil {
			a.s.t.Errorf("the group's last commit: %v", err)
		}
	})
}

// hasRead reports in which phases the group has read a record.
func (a *soakApps) hasRead(id int) (before, after bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.read[0][id], a.read[1][id]
}

// changeTopics creates a topic first if the change needs one and there is none.
func (a *soakApps) changeTopics(change topicChange) {
	a.mu.Lock()
	topics := slices.Sorted(maps.Keys(a.temporary))
	a.mu.Unlock()
	if len(topics) == 0 || change == topicComes || change == topicComesAndGo {
		topics = []string{a.createTopic()}
	}
	switch change {
	case topicGrows:
		a.growTopic(topics[len(topics)-1])
	case topicComesAndGo:
		rest(a.s.t.Context(), time.Duration(a.s.rand.Int64N(int64(2*time.Second)))) // about when its mirror is created
		a.deleteTopic(topics[0])
	case topicGoes:
		a.deleteTopic(topics[0])
	}
}

func (a *soakApps) createTopic() string {
	a.created++
	topic := fmt.Sprintf("%stemporary-%02d", soakPrefix, a.created)
	a.s.step("  " + topic + " is created")
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: topic, NumPartitions: 2, ReplicationFactor: 3}}
	a.on.admin(req, func(r kmsg.Response) int16 { return r.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode }, kerr.TopicAlreadyExists)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.temporary[topic] = 2
	return topic
}

func (a *soakApps) growTopic(topic string) {
	a.s.step("  " + topic + " grows")
	a.mu.Lock()
	partitions := a.temporary[topic] + 1
	a.mu.Unlock()
	req := kmsg.NewPtrCreatePartitionsRequest()
	req.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: topic, Count: partitions}}
	a.on.admin(req, func(r kmsg.Response) int16 { return r.(*kmsg.CreatePartitionsResponse).Topics[0].ErrorCode }, kerr.InvalidPartitions)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.temporary[topic] = partitions
}

// deleteTopic first waits for the responses to what was sent, because the topic's log cannot resolve a doubt afterwards.
func (a *soakApps) deleteTopic(topic string) {
	a.mu.Lock()
	delete(a.temporary, topic)
	ctx, cancel := context.WithTimeout(a.s.t.Context(), kafkatest.Deadline(30*time.Second))
	defer cancel()
	err := a.plain.Flush(ctx)
	a.mu.Unlock()
	if err != nil {
		a.s.t.Fatalf("wait for the producer: %v", err)
	}
	a.plain.PurgeTopicsFromClient(topic)
	a.s.step("  " + topic + " is deleted")
	a.s.observer.setDeleted(topic)
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Topics = []kmsg.DeleteTopicsRequestTopic{{Topic: &topic}}
	a.on.admin(req, func(r kmsg.Response) int16 { return r.(*kmsg.DeleteTopicsResponse).Topics[0].ErrorCode }, kerr.UnknownTopicOrPartition)
}
