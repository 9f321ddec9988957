package replicator

import (
	"context"
	"sync"
	"testing"
	"time"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/internal/test/kafkatest"
	"lockstep/offsetsync"
)

// A node that expects a lane reports ready once it knows both leaders, or after a timeout if the topic does not exist.
//
//lockstep:race
func TestExpect_LeadersFirst(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		src, dst := kafkatest.FakePair(t)
		r := newRig(t, src, dst, nil)
		there := kafkatest.Topic(t, src)
		kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: there})
		for topic, exists := range map[string]bool{there: true, "nowhere": false} {
			knows := func() bool {
				_, source := r.m.srcLeaders.Lookup(kafka.Part{Topic: topic})
				_, target := r.m.dstLeaders.Lookup(kafka.Part{Topic: topic})
				return source && target
			}
			began, ready := time.Now(), make(chan bool, 1)
			end := r.m.Expect(model.Lane{Link: r.link, Topic: topic}, model.Identity{DstTopic: topic}, func() { ready <- knows() })
			if known, took := <-ready, time.Since(began); took < expectTimeout && (!known || !exists) {
				t.Errorf("topic %s: ready after %s, leaders known: %t", topic, took, known)
			}
			if exists {
				kafkatest.Eventually(t, fakePatience, func() (bool, string) { return knows(), "nobody looks for the leaders" })
			}
			if end(); knows() {
				t.Errorf("topic %s: somebody still looks for its leaders", topic)
			}
		}
	})
}

// A poll cannot be woken, so a lane that joined quiet ones would stall until their long poll ends.
func TestExpect_ShortensPollsFirst(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		src, dst := kafkatest.FakePair(t)
		r := newRig(t, src, dst, nil)
		topic := kafkatest.Topic(t, src)
		kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: topic})
		f := &fetcher{pool: r.m.fetchers}
		f.pool.longPolls.Add(1) // one that never ends
		began, ready := time.Now(), make(chan struct{})
		end := r.m.Expect(model.Lane{Link: r.link, Topic: topic}, model.Identity{DstTopic: topic}, func() { close(ready) })
		if <-ready; time.Since(began) < expectTimeout {
			t.Errorf("ready after %s, during a long poll", time.Since(began))
		}
		if wait := f.beginPoll(false, false); wait != shortPoll {
			t.Errorf("while a lane is expected, a poll waits %s", wait)
		}
		end()
		kafkatest.Eventually(t, 5*time.Second, func() (bool, string) { return f.beginPoll(false, false) == longPoll, "polls are still short" })
	})
}

// A worker hears that a lane is its own before it has read that the one before ended well. It must not take the lane for that of a
// dead worker, which costs a term and a marker.
func TestHandOver_QuickerThanTheStateTopic(t *testing.T) {
	t.Parallel()
	onBoth(t, func(t *testing.T, src, dst kafkatest.Target) {
		var newest *lateLog
		one := newRig(t, src, dst, func(o *Options) {
			newest = &lateLog{Log: o.Log}
			o.Shared, o.View = true, offsetsync.NewView(newest)
		})
		topic := one.topic(1, nil)
		as := one.assignments(topic)
		as[0].Epoch = 1
		one.m.Offer(as)
		one.produce(topic, 0, 10)
		one.copied(topic, 0)
		two := one.beside()

		newest.hold()
		one.m.Release(t.Context(), []model.Lane{one.id(topic, 0)}, model.StateClosed, model.ReasonNone)
		as[0].Epoch = 2
		two.m.Offer(as)
		one.produce(topic, 0, 10)
		two.copied(topic, 0)
		if end := kafkatest.End(t, dst, topic, 0); end != 20 {
			t.Errorf("the target ends at %d, want 20: a hand-over leaves no marker", end)
		}
	})
}

// lateLog is a state log that delivers nothing from hold on, until a barrier asks for it.
type lateLog struct {
	*statelog.Log

	mu   sync.Mutex
	held chan struct{} // closed by the next barrier; nil while entries pass
}

func (l *lateLog) hold() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.held = make(chan struct{})
}

func (l *lateLog) Start(ctx context.Context, fn func([]statelog.Entry)) (wait func() error) {
	return l.Log.Start(ctx, func(es []statelog.Entry) {
		l.mu.Lock()
		held := l.held
		l.mu.Unlock()
		if held != nil {
			select {
			case <-held:
			case <-ctx.Done():
			}
		}
		fn(es)
	})
}

func (l *lateLog) Barrier(ctx context.Context) error {
	l.mu.Lock()
	if l.held != nil {
		close(l.held)
		l.held = nil
	}
	l.mu.Unlock()
	return l.Log.Barrier(ctx)
}
