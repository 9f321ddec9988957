package replicator

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

func TestOrder_RebuildInTheSameTopic(t *testing.T) {
	t.Parallel()
	onBoth(t, func(t *testing.T, src, dst kafkatest.Target) {
		r, topic := lostItsEnd(t, src, dst)
		deleteBelow(t, src, topic, 0, 10)
		s := r.does(model.Order{Kind: model.OrderRebuild, All: true, By: "anna"})
		if s[0].Deletes != 50 || s[0].Leaves != 10 {
			t.Errorf("step %+v, want 50 records deleted and 10 left", s[0])
		}
		r.copied(topic, 0)
		r.gaps(topic + "/0 0 10 rebuilt")
		if start := kafkatest.LogStart(t, dst, topic, 0); start != 51 {
			t.Errorf("the target's log starts at %d, want 51, behind the marker", start)
		}
		r.equal(topic, kafkatest.CompareOptions{})
		r.translates(topic, 0, map[int64]string{0: "51 before_start", 10: "51 exact", 99: "140 exact", 100: "141 exact"})
		r.stop() // a restart deletes nothing more
		r.start()
		r.offer(topic)
		r.produce(topic, 0, 5)
		r.copied(topic, 0)
		r.equal(topic, kafkatest.CompareOptions{})
	})
}

// forgetDeletions imitates a broker that crashes soon after DeleteRecords, and forgets its log start offset. Until crashed is set,
// it acknowledges the requests and deletes nothing.
func forgetDeletions(dst *kafkatest.Fake) (crashed *atomic.Bool) {
	crashed = new(atomic.Bool)
	dst.ControlKey(int16(kmsg.DeleteRecords), func(req kmsg.Request) (kmsg.Response, error, bool) {
		dst.KeepControl()
		return undeletedWith(req, 0), nil, !crashed.Load()
	})
	return crashed
}

func TestOrder_RebuiltLaneStopsIfItCannotDeleteAgain(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		src, dst := kafkatest.FakePair(t)
		r, topic := lostItsEnd(t, src, dst)
		crashed := forgetDeletions(dst)
		r.does(model.Order{Kind: model.OrderRebuild, All: true})
		r.copied(topic, 0)
		r.stop()
		crashed.Store(true)
		dst.ControlKey(int16(kmsg.DeleteRecords), func(req kmsg.Request) (kmsg.Response, error, bool) {
			dst.KeepControl()
			return undeletedWith(req, kerr.PolicyViolation.Code), nil, true
		})
		r.start()
		r.offer(topic)
		if s := r.stopsAs(topic, 0, model.ReasonDiverged); !strings.Contains(s.Detail, "below offset 51, and a compacted topic") {
			t.Errorf("detail %q", s.Detail)
		}
	})
}

//lockstep:race
func TestOrder_RebuildIsAdvisedWithItsConditionForACompactedMirror(t *testing.T) {
	t.Parallel()
	for _, compacted := range []bool{false, true} {
		l := new(lane)
		l.reason = model.ReasonDiverged
		l.limits.Compacted = compacted
		if got := l.adviceLocked(0).String(); strings.Contains(got, "compacted only") != compacted {
			t.Errorf("compacted: %t, remedy: %s", compacted, got)
		}
	}
}

//lockstep:race
func TestOrder_RebuildDeletesWhatTheBrokerServesAgain(t *testing.T) {
	t.Parallel()
	for name, notice := range map[string]func(r *rig, dst *kafkatest.Fake, topic string){
		"at a new leader": func(r *rig, dst *kafkatest.Fake, topic string) {
			if err := dst.MoveTopicPartition(topic, 0, (dst.LeaderFor(topic, 0)+1)%3); err != nil {
				r.t.Fatal(err)
			}
		},
		"at a later start": func(r *rig, _ *kafkatest.Fake, topic string) {
			r.stop()
			r.start()
			r.offer(topic)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				src, dst := kafkatest.FakePair(t)
				r, topic := lostItsEnd(t, src, dst)
				crashed := forgetDeletions(dst)
				r.does(model.Order{Kind: model.OrderRebuild, All: true})
				r.copied(topic, 0)
				r.die() // the next opening is no rebuild
				r.start()
				r.offer(topic)
				r.produce(topic, 0, 5)
				r.copied(topic, 0)
				crashed.Store(true)
				notice(r, dst, topic)
				kafkatest.Eventually(t, orderPatience, func() (bool, string) {
					start := kafkatest.LogStart(t, dst, topic, 0)
					return start == 51, fmt.Sprint("the target's log starts at ", start)
				})
				r.produce(topic, 0, 5)
				r.copied(topic, 0)
				r.equal(topic, kafkatest.CompareOptions{})
			})
		})
	}
}

// The process dies after storing a rebuild's opening, before it deletes the old records. The next process deletes them before
// it copies.
//
//lockstep:race
func TestOrder_RebuildDiesBeforeItDeletes(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.FakePair(t)
	r, topic := lostItsEnd(t, src, dst)
	var broken, refused atomic.Bool
	broken.Store(true)
	dst.ControlKey(int16(kmsg.DeleteRecords), func(req kmsg.Request) (kmsg.Response, error, bool) {
		dst.KeepControl()
		q, _ := req.(*kmsg.DeleteRecordsRequest)
		if !broken.Load() || q.Topics[0].Partitions[0].Offset == 0 { // the latter only asks whether it may
			return nil, nil, false
		}
		refused.Store(true)
		return undeleted(q), nil, true
	})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan []model.OrderStep, 1)
	go func() {
		steps, _ := r.m.Order(ctx, model.Order{Kind: model.OrderRebuild, Lanes: ref(topic, 0)})
		ended <- steps
	}()
	kafkatest.Eventually(t, orderPatience, func() (bool, string) { return refused.Load(), "nothing was to be deleted yet" })
	if n := len(kafkatest.Read(t, dst, topic, 0, true)); n != 50 {
		t.Fatalf("the target holds %d records, want the old 50 and no new one before those are gone", n)
	}
	cancel()
	if steps := <-ended; len(steps) != 1 || steps[0].Done {
		t.Errorf("steps %+v", steps)
	}
	r.die()
	r.start()
	r.offer(topic)
	r.await(topic, 0, func(s model.LaneStatus) bool { return s.State == model.StateOpening })
	if n := len(kafkatest.Read(t, dst, topic, 0, true)); n != 50 {
		t.Fatalf("the target holds %d records, want the old 50 and no new one before those are gone", n)
	}
	broken.Store(false)
	r.copied(topic, 0)
	r.equal(topic, kafkatest.CompareOptions{})
	r.gaps()
	first := kafkatest.LogStart(t, dst, topic, 0)
	got := kafkatest.Read(t, dst, topic, 0, true)
	r.translates(topic, 0, map[int64]string{0: fmt.Sprint(got[0].Offset, " exact"), 99: fmt.Sprint(got[99].Offset, " exact")})
	if first < 51 {
		t.Errorf("the target's log starts at %d", first)
	}
}

func TestOrder_RebuildRefusedByACompactedTopic(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	r, topic := func() (*rig, string) {
		r := newRig(t, kafkatest.Shared(t, kafkatest.Kafka3, 1), kafkatest.Shared(t, kafkatest.Kafka4, 1), nil)
		topic := r.topic(1, map[string]string{"cleanup.policy": "compact"})
		kafkatest.Produce(t, r.src, topic, 0, kafkatest.KeyedRecords(50, 50, 1))
		r.offer(topic)
		r.copied(topic, 0)
		r.loseEnd(topic, 0)
		r.offer(topic)
		r.stopsAs(topic, 0, model.ReasonDiverged)
		return r, topic
	}()
	r.refuses(model.Order{Kind: model.OrderRebuild, Lanes: ref(topic, 0)}, "delete it on the target, and rebuild its lanes once they show target_lost")
	// Which is what the operator does.
	deleteTopicNow(t, r.dst, topic)
	r.m.Gone([]model.Lane{r.id(topic, 0)}, model.ReasonTargetLost)
	r.onRemake = func(string) {
		kafkatest.Topic(t, r.dst, kafkatest.TopicOptions{Name: topic, Configs: map[string]string{"cleanup.policy": "compact"}})
		r.offer(topic)
	}
	r.does(model.Order{Kind: model.OrderRebuild, Lanes: ref(topic, 0)})
	r.copied(topic, 0)
	r.equal(topic, kafkatest.CompareOptions{})
}

// Another client deletes a mirror of three partitions, recreates it with two, and produces to it.
func TestOrder_RebuildATopicThatOthersMadeAgain(t *testing.T) {
	t.Parallel()
	for _, away := range []bool{false, true} {
		t.Run(fmt.Sprint("away ", away), func(t *testing.T) {
			t.Parallel()
			onBoth(t, func(t *testing.T, src, dst kafkatest.Target) {
				r := newRig(t, src, dst, nil)
				topic := r.topic(3, nil)
				for p := range int32(3) {
					r.produce(topic, p, 40)
				}
				r.offer(topic)
				r.copied(topic, 0, 1, 2)
				if away {
					r.stop()
				}
				deleteTopicNow(t, dst, topic)
				kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: topic, Partitions: 2})
				kafkatest.Produce(t, dst, topic, 1, kafkatest.Records(9, 999))
				if away {
					r.start()
				}
				r.offer(topic)
				r.stopsAs(topic, 0, model.ReasonTargetLost)
				r.stopsAs(topic, 1, model.ReasonTargetLost)
				if !away {
					r.stopsAs(topic, 2, model.ReasonTargetLost)
				}
				r.onRemake = func(string) {
					growTopic(t, dst, topic, 3)
					r.offer(topic)
				}
				steps := r.does(model.Order{Kind: model.OrderRebuild, All: true})
				if len(steps) != 3 || steps[0].Deletes != 0 || steps[1].Deletes != 9 {
					t.Errorf("steps %+v", steps)
				}
				r.copied(topic, 0, 1, 2)
				r.equal(topic, kafkatest.CompareOptions{})
				r.gaps()
				for p, first := range []int64{1, 10, 1} { // behind a marker, and behind what others wrote
					r.translates(topic, int32(p), map[int64]string{0: fmt.Sprint(first, " exact"), 39: fmt.Sprint(first+39, " exact")})
				}
			})
		})
	}
}

func undeleted(q *kmsg.DeleteRecordsRequest) kmsg.Response {
	return undeletedWith(q, kerr.UnknownServerError.Code)
}

func undeletedWith(req kmsg.Request, code int16) kmsg.Response {
	q, _ := req.(*kmsg.DeleteRecordsRequest)
	resp, _ := q.ResponseKind().(*kmsg.DeleteRecordsResponse)
	rt := kmsg.NewDeleteRecordsResponseTopic()
	rt.Topic = q.Topics[0].Topic
	rp := kmsg.NewDeleteRecordsResponseTopicPartition()
	rp.ErrorCode = code
	rt.Partitions = append(rt.Partitions, rp)
	resp.Topics = append(resp.Topics, rt)
	return resp
}
