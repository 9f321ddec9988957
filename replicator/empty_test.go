package replicator

import (
	"context"
	"math"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/config"
	"lockstep/internal/kafka"
	"lockstep/internal/kafkatest"
	"lockstep/internal/model"
)

func TestHeaders_ProveThatTheyReachedTheOffset(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		policy      string
		empties, to int64
		records     int
		err         string
	}{
		"empty responses are retried":     {policy: "delete", empties: 4, to: 3, records: 3},
		"and then an error":               {policy: "delete", empties: math.MaxInt64, to: 3, err: "no records"},
		"the log ends before the offset":  {policy: "delete", to: 5, records: 3, err: "ends at offset 3"},
		"compaction emptied the tail":     {policy: "compact", empties: math.MaxInt64, to: 3},
		"a compacted log that ends early": {policy: "compact", empties: math.MaxInt64, to: 5, err: "ends at offset 3"},
		"a compacted log is retried too":  {policy: "compact", empties: 2, to: 3, records: 3},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			fake := kafkatest.NewFake(t, kfake.NumBrokers(1))
			topic := kafkatest.Topic(t, fake, kafkatest.TopicOptions{Configs: map[string]string{"cleanup.policy": c.policy}})
			kafkatest.Produce(t, fake, topic, 0, kafkatest.KeyedRecords(3, 100, 1))
			fake.EmptyFetches(t, topic, c.empties)
			cl, err := kafka.Dial(config.Cluster{Name: "backup", Brokers: fake.Brokers()}, kafka.Options{Timeout: 3 * time.Second})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(cl.Close)
			records, failure := 0, ""
			for h, err := range Headers(t.Context(), cl, kafka.Part{Topic: topic}, 0, c.to) {
				if records += int(h.Count); err != nil {
					failure = err.Error()
				}
			}
			if records != c.records || (failure == "") != (c.err == "") || !strings.Contains(failure, c.err) {
				t.Errorf("read %d records with error %q, want %d and %q", records, failure, c.records, c.err)
			}
		})
	}
}

// The marker is a batch at the end of what a recovery reads, so not even a compacted log has an empty tail there.
func TestCase_RecoveryEndsOnlyAtItsMarker(t *testing.T) {
	t.Parallel()
	w := calmWorld(t)
	p := w.opened("a")
	w.sources[0].append(-1, 3)
	p.copy(0, 1)
	p.end("crash before the cursor was stored")
	p = w.runWorker("a")
	p.finishTask("own")
	reading := p.runTo(t, "enter", "read target")
	log := w.targets[0].log
	w.targets[0].log = nil // for one response
	p.resume(reading, orderGo)
	w.targets[0].log = log
	w.mustRest(t)
}

func TestReached_NotWhileFetchesReturnNothing(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.FakePair(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "orders"))
	f := &fakes{t: t, src: src, dst: dst, topic: "orders"}
	f.produce(0, 5)
	var late atomic.Bool
	late.Store(true)
	f.polls(func(req *kmsg.FetchRequest) kmsg.Response {
		if !late.Load() {
			return nil
		}
		return answerPart(req, 0, func(p *kmsg.FetchResponseTopicPartition) { p.HighWatermark, p.LastStableOffset = 5, 5 })
	})
	f.start()
	f.offer()
	l := f.m.lane(f.lane(0))
	kafkatest.Eventually(t, fakePatience, func() (bool, string) { return l.reached(5), "no empty response yet" })
	ends := map[model.Lane]int64{f.lane(0): 5}
	if done, _ := f.m.Reached(ends); done {
		t.Error("the end counts as reached, and nothing is copied")
	}
	late.Store(false)
	f.copied(0)
	if done, _ := f.m.Reached(ends); !done {
		t.Error("everything is copied, and the end does not count as reached")
	}
}

func TestReached_OverAnEmptyTailOfACompactedLog(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.FakePair(t, kfake.NumBrokers(1))
	f := &fakes{t: t, src: src, dst: dst, topic: "orders"}
	for _, c := range []kafkatest.Target{src, dst} {
		kafkatest.Topic(t, c, kafkatest.TopicOptions{Name: f.topic, Configs: map[string]string{"cleanup.policy": "compact"}})
	}
	kafkatest.Produce(t, src, f.topic, 0, kafkatest.KeyedRecords(5, 100, 1))
	src.EmptyFetches(t, f.topic, math.MaxInt64)
	f.start()
	f.offer()
	kafkatest.Eventually(t, fakePatience, func() (bool, string) {
		done, stopped := f.m.Reached(map[model.Lane]int64{f.lane(0): 5})
		return done && len(stopped) == 0, f.status(0).Detail
	})
}

// Records that arrive between the two requests must not be skipped.
func TestPositions_TimeAfterEveryRecord(t *testing.T) {
	t.Parallel()
	m, _, _ := newOpenLane(t)
	m.src = &growingLog{}
	p := kafka.Part{Topic: "orders"}
	if got := m.positions(t.Context(), []kafka.Part{p}, []int64{time.Now().UnixMilli()})[p]; got.Err != nil || got.Offset != 10 {
		t.Errorf("the start is %+v, want offset 10", got)
	}
}

// growingLog is a source with ten old records, which gets five new ones right after the first request by time.
type growingLog struct {
	cluster
	added int64
}

func (g *growingLog) ListOffsets(_ context.Context, parts []kafka.Part, at int64, _ bool) map[kafka.Part]kafka.Offset {
	if at == kafka.AtEnd {
		return map[kafka.Part]kafka.Offset{parts[0]: {Offset: 10 + g.added}}
	}
	g.added = 5
	return map[kafka.Part]kafka.Offset{parts[0]: {Offset: -1}}
}
