package replicator

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/internal/test/kafkatest"
	"lockstep/offsetsync"
)

func TestLane_DrainedLeavesUnsentBatchesBehind(t *testing.T) {
	t.Parallel()
	_, l, s := newOpenLane(t)
	feed(t, l, 100, 1, 1)
	o := l.take(s)
	l.drain()
	if _, ok := l.progress(true); !ok {
		t.Log("nothing to store yet")
	}
	l.mu.Lock()
	if l.drainedLocked() {
		t.Error("drained with an unanswered batch")
	}
	l.mu.Unlock()
	l.settle(o, 10, nil)
	p, ok := l.progress(true)
	if !ok || !p.Clean || p.Cursor.Src != 101 || p.Cursor.Count != 1 {
		t.Fatalf("progress %+v, %v", p, ok)
	}
	if l.take(s) != nil {
		t.Fatal("a draining lane sent a batch")
	}
}

func TestLane_DrainIsNotCleanWhileABatchMayStillLand(t *testing.T) {
	t.Parallel()
	_, l, s := newOpenLane(t)
	feed(t, l, 100, 1)
	l.settle(l.take(s), -1, errors.New("connection cut"))
	l.drain()
	l.m.opener.endRepair(l, nil) // the log did not show it: a late copy may still come
	if p, ok := l.progress(true); ok && p.Clean {
		t.Fatal("ended cleanly although a batch may still land")
	}
}

// What a lane that is on its way to a new term holds is not known before the target's log was read, and a lane that
// diverged does not get to know it by being stopped once more.
func TestLane_NoCleanEndForAnUnknownPosition(t *testing.T) {
	t.Parallel()
	for name, before := range map[string]func(l *lane, s *sender){
		"on its way to a new term": func(l *lane, s *sender) { l.settle(l.take(s), -1, kerr.InvalidProducerEpoch) },
		"diverged":                 func(l *lane, _ *sender) { l.stop(model.ReasonDiverged, "other records") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, l, s := newOpenLane(t)
			feed(t, l, 100, 1, 1)
			l.settle(l.take(s), 10, nil)
			before(l, s)
			l.stop(model.ReasonSourceDeleted, "the topic does not exist any more")
			if p, ok := l.progress(false); ok && p.Clean {
				t.Fatalf("a clean end at %+v", p.Cursor)
			}
		})
	}
}

func TestLane_StoredCleanEndIsNotTakenBack(t *testing.T) {
	t.Parallel()
	_, l, s := newOpenLane(t)
	feed(t, l, 100, 1)
	l.settle(l.take(s), 10, nil)
	l.drain()
	p, ok := l.progress(true)
	if !ok || !p.Clean {
		t.Fatalf("progress %+v, %v", p, ok)
	}
	l.progressStored(p)
	if p, ok := l.progress(false); ok {
		t.Fatalf("the timer would store %+v over the clean end", p)
	}
}

func TestLane_StopAfterARefusalIsAClearEnd(t *testing.T) {
	t.Parallel()
	_, l, s := newOpenLane(t)
	feed(t, l, 100, 1, 1)
	l.settle(l.take(s), 10, nil)
	l.settle(l.take(s), -1, kerr.InvalidTimestamp)
	if p, ok := l.progress(false); !ok || !p.Clean || p.Cursor.Src != 101 {
		t.Fatalf("progress %+v, %v: a refused batch leaves nothing in doubt", p, ok)
	}
}

// Lanes are released and taken up again, many times, while others run at full speed: these keep their openings, and the
// targets' logs get no marker.
func TestRelease_OthersDoNotNotice(t *testing.T) {
	t.Parallel()
	onBoth(t, func(t *testing.T, src, dst kafkatest.Target) {
		r := newRig(t, src, dst, nil)
		topic, busy := r.topic(1, nil), r.topic(2, nil)
		r.offer(topic, busy)
		r.copied(busy, 0, 1)
		before := r.lane(busy, 0).Opening
		for range 10 {
			r.produce(topic, 0, 40)
			r.produce(busy, 0, 200)
			r.produce(busy, 1, 20)
			ctx, cancel := context.WithTimeout(t.Context(), orderPatience)
			r.m.Release(ctx, []model.Lane{r.id(topic, 0), r.id("unknown", 7)}, model.StateClosed, model.ReasonNone)
			if s := r.lane(topic, 0); s.State != model.StateClosed || ctx.Err() != nil {
				t.Fatalf("released, the lane is %+v (%v)", s, ctx.Err())
			}
			st, _ := r.view.Lane(r.id(topic, 0))
			if end := kafkatest.End(t, dst, topic, 0); !st.Clean && r.view.Barrier(ctx) == nil {
				if st, _ = r.view.Lane(r.id(topic, 0)); !st.Clean || st.Cursor.Dst != end {
					t.Fatalf("its stored end is %+v, clean %v; the target ends at %d", st.Cursor, st.Clean, end)
				}
			}
			cancel()
			r.offer(topic)
		}
		r.copied(topic, 0)
		r.copied(busy, 0, 1)
		if now := r.lane(busy, 0).Opening; now != before {
			t.Errorf("the busy lane was opened again: %d, before %d", now, before)
		}
		for topic, want := range map[string]int64{topic: 400, busy: 2000} {
			r.equal(topic, kafkatest.CompareOptions{})
			if end := kafkatest.End(t, dst, topic, 0); end != want {
				t.Errorf("the target %s ends at %d, want %d", topic, end, want)
			}
		}
	})
}

// A closed lane is not opened by resuming the link: its topic was excluded.
func TestRelease_ClosedStaysClosedOverPauses(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.FakePair(t)
	r := newRig(t, src, dst, nil)
	out, in := r.topic(1, nil), r.topic(1, nil)
	r.offer(out, in)
	r.copied(out, 0)
	r.copied(in, 0)
	r.m.Release(t.Context(), []model.Lane{r.id(out, 0)}, model.StateClosed, model.ReasonNone)
	r.does(model.Order{Kind: model.OrderPause})
	r.does(model.Order{Kind: model.OrderResume})
	r.copied(in, 0)
	if s := r.lane(out, 0); s.State != model.StateClosed {
		t.Errorf("lane %+v", s)
	}
	if done, apart := r.m.Reached(map[model.Lane]int64{r.id(out, 0): 10, r.id(in, 0): 0}); !done || len(apart) != 1 {
		t.Errorf("reached %v, apart %+v: nobody is to wait for a closed lane", done, apart)
	}
	r.offer(out)
	r.copied(out, 0)
}

// A stopped lane keeps its reason while the link is paused, and closes when its topic is excluded.
func TestRelease_StoppedLane(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		src, dst := kafkatest.FakePair(t)
		r, topic := stuck(t, src, dst)
		r.does(model.Order{Kind: model.OrderPause})
		r.shows(topic, 1, model.StatePaused)
		r.stopsAs(topic, 0, model.ReasonTooLarge)
		r.does(model.Order{Kind: model.OrderResume})
		r.copied(topic, 1)
		r.m.Release(t.Context(), []model.Lane{r.id(topic, 0)}, model.StateClosed, model.ReasonNone)
		r.shows(topic, 0, model.StateClosed)
		r.offer(topic)
		r.stopsAs(topic, 0, model.ReasonTooLarge)
		if end := kafkatest.End(t, dst, topic, 0); end != 10 {
			t.Errorf("the target ends at %d, want 10", end)
		}
	})
}

// A lane with a produce request in flight keeps draining after Release has timed out, and closes when the response arrives.
func TestRelease_GoesOnAfterItsContext(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.FakePair(t)
	r := newRig(t, src, dst, nil)
	topic := r.topic(1, nil)
	r.offer(topic)
	r.copied(topic, 0)
	answer := holdProduce(dst, topic, r.m.lane(r.id(topic, 0)).snapshot().Now.Dst)
	r.produce(topic, 0, 5)
	r.awaitSent(topic, 0)
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	r.m.Release(ctx, []model.Lane{r.id(topic, 0)}, model.StateClosed, model.ReasonNone)
	if s := r.lane(topic, 0); s.State != model.StateDraining {
		t.Fatalf("lane %+v", s)
	}
	close(answer)
	if s := r.shows(topic, 0, model.StateClosed); s.Cursor.Src != 5 {
		t.Errorf("lane %+v", s)
	}
}

// A shutdown that runs out of time fails only if the target owes a response to a batch. Otherwise it releases the link.
func TestRun_ShutdownWithAClusterThatHangs(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		hang func(r *rig, src, dst *kafkatest.Fake, topic string) (resume chan struct{})
		want error
	}{
		"the source, while a lane opens": {hang: func(r *rig, src, _ *kafkatest.Fake, topic string) chan struct{} {
			resume := make(chan struct{})
			src.ControlKey(int16(kmsg.ListOffsets), func(kmsg.Request) (kmsg.Response, error, bool) {
				src.KeepControl()
				src.SleepControl(func() { <-resume })
				return nil, nil, false
			})
			r.offer(topic)
			kafkatest.Eventually(r.t, orderPatience, func() (bool, string) { return r.m.opening.Load() > 0, "no lane opens" })
			return resume
		}},
		"the target, with a batch in flight": {want: ErrForced, hang: func(r *rig, _, dst *kafkatest.Fake, topic string) chan struct{} {
			r.offer(topic)
			r.copied(topic, 0)
			resume := holdProduce(dst, topic, r.m.lane(r.id(topic, 0)).snapshot().Now.Dst)
			r.produce(topic, 0, 5)
			r.awaitSent(topic, 0)
			return resume
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				src, dst := kafkatest.FakePair(t, kfake.NumBrokers(1))
				r := newRig(t, src, dst, nil)
				topic := r.topic(1, nil)
				r.produce(topic, 0, 5)
				resume := tc.hang(r, src, dst, topic)
				r.kill() // ends the wait as drainTimeout does
				r.cancel()
				err := r.end()
				close(resume)
				if !errors.Is(err, tc.want) {
					t.Errorf("the run ended with %v, want %v", err, tc.want)
				}
				if released := r.storedClaim().Released; released != (tc.want == nil) {
					t.Errorf("the link is released: %t", released)
				}
				r.start()
				r.offer(topic)
				r.copied(topic, 0)
				r.equal(topic, kafkatest.CompareOptions{})
			})
		})
	}
}

// awaitSent waits until a lane has a batch in flight.
func (r *rig) awaitSent(topic string, partition int32) {
	r.t.Helper()
	kafkatest.Eventually(r.t, orderPatience, func() (bool, string) {
		l := r.m.lane(r.id(topic, partition))
		l.mu.Lock()
		defer l.mu.Unlock()
		return len(l.send.inflight) > 0, "nothing was sent"
	})
}

// storedClaim reads the link's claim from the state topic.
func (r *rig) storedClaim() offsetsync.Claim {
	r.t.Helper()
	log := statelog.New(r.d, r.link, statelog.Options{})
	defer log.Close()
	view := offsetsync.NewView(log)
	ctx, cancel := context.WithCancel(r.t.Context())
	wait := view.Start(ctx)
	err := view.Barrier(ctx)
	cancel()
	_ = wait()
	if err != nil {
		r.t.Fatal(err)
	}
	claim, _ := view.Claim()
	return claim
}
