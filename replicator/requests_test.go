package replicator

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
	"lockstep/replicator/batch"
)

// killedWithoutMarkers returns clusters that offer no WriteTxnMarkers, after a process that had copied 5 records in the
// returned term was killed.
func killedWithoutMarkers(t *testing.T) (*fakes, model.Term) {
	t.Helper()
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.WriteTxnMarkers.Int16(), -1)
	src, dst := kafkatest.FakePair(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "orders"), kfake.MaxVersions(versions))
	f := &fakes{t: t, src: src, dst: dst, topic: "orders"}
	f.start()
	f.offer()
	f.produce(0, 5)
	f.copied(0)
	old := f.m.terms.newest()
	f.killedAfter(1, func() {})
	return f, old
}

// awaitTrouble waits until the lane retries because of an error that contains the text.
func (f *fakes) awaitTrouble(reason model.Reason, text string) {
	f.t.Helper()
	kafkatest.Eventually(f.t, fakePatience, func() (bool, string) {
		l := f.m.lane(f.lane(0))
		l.mu.Lock()
		defer l.mu.Unlock()
		cause := l.fault.cause
		return l.state != model.StateStopped && cause.reason == reason && strings.Contains(cause.detail, text), string(l.state) + " " + string(cause.reason) + " " + cause.detail
	})
}

func (f *fakes) mustEqual() {
	f.t.Helper()
	f.copied(0)
	kafkatest.MustEqual(f.t, f.src, f.dst, []kafkatest.Pair{{Src: f.topic, Dst: f.topic}})
}

func TestRecover_WithoutSealWaitsForALateBatch(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		f, old := killedWithoutMarkers(t)
		f.produce(0, 1)
		late := kafkatest.FetchRaw(t, f.src, f.topic, 0, 5, false).RecordBatches
		clear(late[:8])                             // the base offset
		copy(late[12:], []byte{255, 255, 255, 255}) // the leader epoch
		batch.Stamp(late, old.PID, old.Epoch, 5)
		var looks atomic.Int32
		var written atomic.Bool
		f.dst.ControlKey(int16(kmsg.DescribeProducers), func(kmsg.Request) (kmsg.Response, error, bool) {
			f.dst.KeepControl()
			if looks.Add(1) == 2 { // the first one is before the wait
				f.dst.SleepControl(func() { written.Store(kafkatest.ProduceRaw(t, f.dst, f.topic, 0, late).ErrorCode == 0) })
			}
			return nil, nil, false
		})
		f.start()
		f.offer()
		if f.mustEqual(); !written.Load() {
			t.Error("the lane was opened before the late batch was written")
		}
	})
}

//lockstep:race
func TestRecover_WithoutSealWaitsForUnreplicatedBatches(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		f, old := killedWithoutMarkers(t)
		var last atomic.Int32
		last.Store(5) // one record more than can be read
		f.dst.ControlKey(int16(kmsg.DescribeProducers), func(req kmsg.Request) (kmsg.Response, error, bool) {
			f.dst.KeepControl()
			resp := req.ResponseKind().(*kmsg.DescribeProducersResponse)
			resp.Topics = []kmsg.DescribeProducersResponseTopic{{Topic: f.topic, Partitions: []kmsg.DescribeProducersResponseTopicPartition{{
				ActiveProducers: []kmsg.DescribeProducersResponseTopicPartitionActiveProducer{{ProducerID: old.PID, ProducerEpoch: int32(old.Epoch), LastSequence: last.Load()}},
			}}}}
			return resp, nil, true
		})
		f.produce(0, 1)
		f.start()
		f.offer()
		f.awaitTrouble(model.ReasonLeaderUnavailable, "above its high watermark")
		if end := kafkatest.End(t, f.dst, f.topic, 0); end != 5 {
			t.Errorf("the target's end offset is %d while a batch was not replicated", end)
		}
		last.Store(4) // a new leader does not have it
		f.mustEqual()
	})
}

// Event Hubs responds with POLICY_VIOLATION when it throttles a request beyond its timeout.
//
//lockstep:race
func TestLane_PolicyViolationIsRetriedAsThrottling(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.FakePair(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "orders"))
	f := &fakes{t: t, src: src, dst: dst, topic: "orders"}
	var throttled atomic.Bool
	dst.ControlKey(int16(kmsg.Produce), func(kreq kmsg.Request) (kmsg.Response, error, bool) {
		dst.KeepControl()
		resp := kreq.ResponseKind().(*kmsg.ProduceResponse)
		for _, topic := range kreq.(*kmsg.ProduceRequest).Topics {
			rt := kmsg.ProduceResponseTopic{Topic: topic.Topic, TopicID: topic.TopicID}
			for _, p := range topic.Partitions {
				rp := kmsg.NewProduceResponseTopicPartition()
				rp.Partition, rp.BaseOffset, rp.ErrorCode = p.Partition, -1, kerr.PolicyViolation.Code
				rt.Partitions = append(rt.Partitions, rp)
			}
			resp.Topics = append(resp.Topics, rt)
		}
		return resp, nil, throttled.Load()
	})
	f.start()
	f.produce(0, 5)
	throttled.Store(true)
	f.offer()
	f.awaitTrouble(model.ReasonThrottled, "state")
	throttled.Store(false)
	f.copied(0)

	throttled.Store(true)
	f.produce(0, 5)
	f.awaitTrouble(model.ReasonThrottled, "batch of")
	throttled.Store(false)
	f.mustEqual()
}
