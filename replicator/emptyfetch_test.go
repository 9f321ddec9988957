package replicator

import (
	"context"
	"math"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// The marker is a batch at the end of what a recovery reads, so not even a compacted log has an empty tail there.
//
//lockstep:race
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

//lockstep:race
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
//
//lockstep:race
func TestPositions_TimeAfterEveryRecord(t *testing.T) {
	t.Parallel()
	m, _, _ := newOpenLane(t)
	m.src = &growingLog{}
	p := kafka.Part{Topic: "orders"}
	if got := m.slicer.listOffsets(t.Context(), []kafka.Part{p}, []int64{time.Now().UnixMilli()})[p]; got.Err != nil || got.Offset != 10 {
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

func (g *growingLog) ReadMany(context.Context, map[kafka.Part]kafka.Read, bool) map[kafka.Part]kafka.Fetched {
	return map[kafka.Part]kafka.Fetched{{Topic: "orders"}: {Err: kerr.TopicAuthorizationFailed}}
}
