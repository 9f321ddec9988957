package atrisk

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
	"lockstep/offsetsync"
)

// stateTopic delivers each record as it is written.
type stateTopic struct {
	read    func(statelog.Entry) error
	written int
}

func (s *stateTopic) Handle(_ string, fn func(statelog.Entry) error) { s.read = fn }
func (*stateTopic) Barrier(context.Context) error                    { return nil }

func (s *stateTopic) Put(_ context.Context, entries ...statelog.Entry) error {
	for _, e := range entries {
		s.written++
		if err := s.read(e); err != nil {
			return err
		}
	}
	return nil
}

func everyTopic(string) bool { return true }

func TestTracker_FollowsALaneThatNeverCatchesUp(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		const lag = 2 * maxPending
		src := kafkatest.NewFake(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "orders"))
		state := new(stateTopic)
		var cursor int64
		tracker := Tracker{Source: linktest.Dial(t, "a", src), Log: NewLog(state, state), Cursors: func() Cursors {
			return Cursors{Lanes: map[model.Lane]offsetsync.Mapped{{Topic: "orders"}: {Map: offsetsync.NewMap(cursor, 0)}}}
		}}
		for end := int64(1); end <= 4*lag; end++ {
			kafkatest.Produce(t, src, "orders", 0, kafkatest.Records(1, 1))
			cursor = max(0, end-lag)
			if err := tracker.Step(t.Context(), "", everyTopic, nil); err != nil {
				t.Fatal(err)
			}
			if stable := append(tracker.Log.Stored().topic("orders").Stable, 0)[0]; stable > cursor || stable < cursor-lag {
				t.Fatalf("offset %d is stored at cursor %d", stable, cursor)
			}
		}
		if tracker.Step(t.Context(), "another", everyTopic, nil) == nil {
			t.Error("another cluster is observed")
		}
		cursor = 5 * lag
		if tracker.Step(t.Context(), "", everyTopic, nil) == nil {
			t.Error("a truncated log is observed")
		}
		cursor = 1
		if tracker.Log.Stored().Copied(tracker.Cursors(), everyTopic) {
			t.Error("the observation holds while the partition is rebuilt")
		}
	})
}

func TestLog_WritesOnlyWhatHasChanged(t *testing.T) {
	t.Parallel()
	state := new(stateTopic)
	log := NewLog(state, state)
	var o Observation
	for i := range 5 {
		o.Topics = append(o.Topics, Topic{Name: fmt.Sprint(i), ID: model.TopicID{1}, Stable: make([]int64, 600), Ends: make([]int64, 600)})
	}
	o.Topics = append(o.Topics, Topic{Name: "not copied"})
	store := func(want int) {
		t.Helper()
		state.written = 0
		if err := log.store(t.Context(), o); err != nil || state.written != want || !slices.EqualFunc(log.Stored().Topics, o.Topics, Topic.equal) {
			t.Errorf("%d records give %d topics (%v), want %d and %d", state.written, len(log.Stored().Topics), err, want, len(o.Topics))
		}
	}
	store(4)
	store(0)
	o.Topics[2].Stable[7]++
	store(1)
	o.Topics = o.Topics[:2]
	store(3)
}
