package e2e

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// A backlog as ordinary producers leave it: tiny batches in several codecs, between committed and aborted transactions.
func TestMerge_BacklogArrivesInFewBatchesAndTranslatesExactly(t *testing.T) {
	t.Parallel()
	src, dst := pair(t)
	topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{})
	some := sequel()
	for _, codec := range []string{"", "lz4", "gzip", "snappy", "zstd"} {
		kafkatest.Produce(t, src, topic, 0, some(30), kafkatest.ProduceOptions{Codec: codec, BatchRecords: 1})
		kafkatest.Produce(t, src, topic, 0, some(4), kafkatest.ProduceOptions{Codec: codec, Txn: kafkatest.Abort})
		kafkatest.Produce(t, src, topic, 0, some(6), kafkatest.ProduceOptions{Codec: codec, Txn: kafkatest.Commit, BatchRecords: 2})
	}
	s := newService(t, linkBetween(src, dst, []string{topic})).start()
	s.equal(src, dst, topic)
	s.stop()
	if from, to := len(rawBatches(t, src, topic, 0)), len(rawBatches(t, dst, topic, 0)); to > from/10 {
		t.Errorf("%d batches of the source arrived as %d", from, to)
	}
	truth := readTruth(t, src, dst, topic, 0)
	truth.checkForth(t, s.translateAll(false, logEnds(t, src, topic))[laneKey(topic, 0)])
	truth.checkBack(t, s.translateAll(true, logEnds(t, dst, topic))[laneKey(topic, 0)])
}

// Three batches are no backlog, but one poll brings them for many partitions.
func TestMerge_FewBatchesInManyPartitions(t *testing.T) {
	t.Parallel()
	const parts, batches = 48, 3
	src, dst := pair(t)
	topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: parts})
	some := sequel()
	for p := range int32(parts) {
		kafkatest.Produce(t, src, topic, p, some(batches), kafkatest.ProduceOptions{Codec: []string{"", "lz4", "snappy"}[p%3], BatchRecords: 1})
	}
	s := newService(t, linkBetween(src, dst, []string{topic})).start()
	s.equal(src, dst, topic)
	s.stop()
	translated, arrived := s.translateAll(false, logEnds(t, src, topic)), 0
	for p := range int32(parts) {
		readTruth(t, src, dst, topic, p).checkForth(t, translated[laneKey(topic, p)])
		arrived += len(rawBatches(t, dst, topic, p))
	}
	if arrived >= parts*batches {
		t.Errorf("%d batches of the source arrived as %d", parts*batches, arrived)
	}
}

// A target topic with a compression.type of its own applies max.message.bytes to the batch that the broker makes. An open
// lane learns of a new compression.type only from that rejection.
func TestMerge_TargetThatRecompresses(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{})
	kafkatest.Produce(t, src, topic, 0, kafkatest.Records(1, 1))
	s := newService(t, linkBetween(src, dst, []string{topic})).start()
	s.copied(src, topic)
	setTopic(t, dst, topic, map[string]string{"compression.type": "uncompressed"})
	var records []*kgo.Record
	for i := range 300 { // 3 MB, and some 30 KB compressed
		records = append(records, &kgo.Record{Value: fmt.Append(nil, i, strings.Repeat("the same words ", 700))})
	}
	kafkatest.Produce(t, src, topic, 0, records, kafkatest.ProduceOptions{Codec: "lz4", BatchRecords: 2, Txn: kafkatest.Commit}) // readable at once
	kafkatest.Produce(t, src, topic, 0, noisy(1, 900_000, 1))
	s.equal(src, dst, topic)
	s.stop()
	if markers(t, dst, topic, 0) == 0 {
		t.Error("no merged batch was rejected: the test did not test much")
	}
}

// With the target far away lanes merge by themselves. Connections break inside of responses, and the process is killed.
func TestMerge_FarTargetWithCutsAndKills(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, _ := pair(t)
	dst := kafkatest.Start(t, kafkatest.Options{Proxied: true})
	seed := seeded(t)
	r := rand.New(rand.NewPCG(seed, 100))
	topics := trafficTopics(t, src, 1)
	x := startTraffic(t, src, topics, seed).dense()
	s := newService(t, linkBetween(src, dst, topics))
	s.repeats = 80
	dst.Proxy(1).Delay(35 * time.Millisecond)
	for run := range 4 {
		s.env = nil
		if run%2 == 1 {
			s.env = []string{stress}
		}
		s.start()
		for range 3 {
			s.reached(stableEnds(t, src, topics...))
			dst.Proxy(1).CutAfter(r.Int64N(2000))
		}
		s.kill()
	}
	dst.Proxy(1).Delay(0)
	s.start()
	x.end()
	s.equal(src, dst, topics...)
	s.stop()
	for _, topic := range topics {
		for p := range partitions(t, src, topic) {
			readTruth(t, src, dst, topic, p).checkForth(t, s.translateAll(false, logEnds(t, src, topic))[laneKey(topic, p)])
		}
	}
	if !slices.ContainsFunc(topics, func(topic string) bool {
		return len(rawBatches(t, dst, topic, 0)) < len(rawBatches(t, src, topic, 0))/2
	}) {
		t.Error("no partition has much fewer batches on the target: the test did not test much")
	}
}
