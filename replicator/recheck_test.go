package replicator

import (
	"context"
	"io"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/kafka"
	"lockstep/internal/test/kafkatest"
	"lockstep/replicator/batch"
)

// The mirror's limit is raised by a sync that fails at first, more often than a lane checks before it stops.
//
//lockstep:race
func TestRecheck_LimitIsSyncedBeforeALaneStops(t *testing.T) {
	t.Parallel()
	for name, known := range map[string]string{"the lane knows the low limit": "3000", "only the broker knows it": "100000"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				src, dst := kafkatest.FakePair(t)
				var syncs atomic.Int32
				r := newRig(t, src, dst, func(o *Options) {
					o.SyncConfigs = func(ctx context.Context, topic string) error {
						if syncs.Add(1) <= recheckTries {
							return io.EOF
						}
						_, err := o.Target.AlterTopics(ctx, false, kafka.TopicChange{Topic: topic, Configs: map[string]*string{"max.message.bytes": new("100000")}})
						return err
					}
				})
				topic := r.topic(1, map[string]string{"max.message.bytes": known})
				r.produce(topic, 0, 10)
				r.offer(topic)
				r.copied(topic, 0)
				setConfig(t, dst, topic, "max.message.bytes", "3000")
				kafkatest.Produce(t, src, topic, 0, []*kgo.Record{large(5000)})
				r.produce(topic, 0, 10)
				r.copied(topic, 0)
				r.equal(topic, kafkatest.CompareOptions{})
				if n := syncs.Load(); n != recheckTries+1 {
					t.Errorf("%d syncs, want %d", n, recheckTries+1)
				}
			})
		})
	}
}

// During the checks the lane holds no batch, and its polls are at the source's end.
func TestReached_NotWhileARefusedRecordIsRechecked(t *testing.T) {
	t.Parallel()
	_, l, _ := newOpenLane(t)
	l.m.opt.Limits = func(context.Context, string) (batch.Limits, error) { return l.limits, nil }
	l.limits.MaxBytes = batch.HeaderSize + 1
	feed(t, l, 100, 5)
	l.fetch.next, l.fetch.idleAt, l.source.stable = 105, 105, 105
	if !l.recheck.queued {
		t.Fatalf("the lane does not wait for a check: %+v", l.status(l.m.now()))
	}
	if l.reached(105) {
		t.Error("the end counts as reached, and nothing is copied")
	}
	l.stopAt = (&stopState{end: 105})
	if len(l.m.slicer.atStop([]*lane{l})) > 0 {
		t.Error("stop_at counts as reached, and nothing is copied")
	}
}
