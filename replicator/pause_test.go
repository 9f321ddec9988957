package replicator

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

func TestOrder_PauseOutlivesARestart(t *testing.T) {
	t.Parallel()
	onBoth(t, func(t *testing.T, src, dst kafkatest.Target) {
		r := newRig(t, src, dst, nil)
		topic, later := r.topic(2, nil), r.topic(1, nil)
		r.produce(topic, 0, 100)
		r.produce(topic, 1, 100)
		r.offer(topic)
		r.copied(topic, 0, 1)
		r.refuses(model.Order{Kind: model.OrderResume}, "not paused")
		r.does(model.Order{Kind: model.OrderPause, By: "anna", Reason: "maintenance"})
		held := func() {
			t.Helper()
			for p := range int32(2) {
				if s := r.shows(topic, p, model.StatePaused); s.Reason != model.ReasonPaused || s.Remedy != "lockstep links resume "+r.link || s.Cursor.Src != 100 {
					t.Errorf("lane %+v", s)
				}
				if end := kafkatest.End(t, dst, topic, p); end != 100 {
					t.Errorf("the target ends at %d, want 100", end)
				}
			}
			s := r.m.Status()
			if s.Reason != model.ReasonPaused || !strings.Contains(s.Detail, "anna: maintenance") || s.Remedy == "" || s.Since.IsZero() {
				t.Errorf("link %+v", s)
			}
			if since := r.lane(topic, 0).Since; !since.Equal(s.Since) {
				t.Errorf("the lane is paused since %v, its link since %v", since, s.Since)
			}
		}
		held()
		r.produce(topic, 0, 50)
		r.produce(later, 0, 10)
		r.offer(later) // one that appears while the link is paused
		r.shows(later, 0, model.StatePaused)
		r.await(topic, 0, func(s model.LaneStatus) bool { return s.LagRecords() == 50 }) // one that is paused falls behind, and says so
		r.beats()
		r.does(model.Order{Kind: model.OrderPause}) // again: it is a fact already
		r.stop()
		r.start()
		r.offer(topic, later)
		held()
		r.shows(later, 0, model.StatePaused)
		r.beats()
		if s := r.order(model.Order{Kind: model.OrderRetry, Lanes: ref(topic, 0)}); s[0].Refused == "" {
			t.Errorf("a lane of a paused link was retried: %+v", s)
		}
		r.does(model.Order{Kind: model.OrderResume, By: "anna"})
		r.copied(topic, 0, 1)
		r.copied(later, 0)
		r.equal(topic, kafkatest.CompareOptions{})
		r.equal(later, kafkatest.CompareOptions{})
		if end := kafkatest.End(t, dst, topic, 0); end != 150 {
			t.Errorf("the target ends at %d, want 150: pause and resume leave no marker", end)
		}
		if s := r.m.Status(); s.Reason != model.ReasonNone {
			t.Errorf("link %+v", s)
		}
		r.gaps()
	})
}

// beats waits until the owner shows once more that it lives.
func (r *rig) beats() {
	r.t.Helper()
	first, _ := r.view.LastBeat()
	kafkatest.Eventually(r.t, orderPatience, func() (bool, string) {
		now, ok := r.view.LastBeat()
		return ok && now.Seen.After(first.Seen), fmt.Sprintf("last beat %+v", now)
	})
}

// Pausing one topic leaves the others copying. Resuming the link does not resume that topic.
//
//lockstep:race
func TestOrder_PauseOfATopic(t *testing.T) {
	t.Parallel()
	onBoth(t, func(t *testing.T, src, dst kafkatest.Target) {
		r := newRig(t, src, dst, nil)
		held, free := r.topic(1, nil), r.topic(1, nil)
		r.offer(held, free)
		r.copied(held, 0)
		r.copied(free, 0)
		pause := model.Order{Kind: model.OrderPause, Topics: []string{held}, By: "anna"}
		resume := model.Order{Kind: model.OrderResume, Topics: []string{held}}
		r.does(pause)
		r.shows(held, 0, model.StatePaused)
		r.produce(held, 0, 10)
		r.produce(free, 0, 10)
		r.copied(free, 0)
		r.does(model.Order{Kind: model.OrderPause, By: "ben"})
		r.shows(free, 0, model.StatePaused)
		r.stop()
		r.start()
		r.offer(held, free)
		r.shows(held, 0, model.StatePaused)
		r.does(model.Order{Kind: model.OrderResume})
		r.produce(free, 0, 10)
		r.copied(free, 0)
		if s := r.lane(held, 0); s.State != model.StatePaused || !strings.HasSuffix(s.Detail, "by anna") || kafkatest.End(t, dst, held, 0) != 0 {
			t.Errorf("the topic is paused still, its lane is %+v", s)
		}
		if s := r.m.Status(); s.Reason != model.ReasonNone {
			t.Errorf("the link is not paused: %+v", s)
		}
		r.does(resume)
		r.copied(held, 0)
		r.equal(held, kafkatest.CompareOptions{})
		r.equal(free, kafkatest.CompareOptions{})
		if end := kafkatest.End(t, dst, free, 0); end != 20 {
			t.Errorf("the target ends at %d, want 20", end)
		}
	})
}

// holdProduce lets a simulated broker keep batches for a topic until the returned channel is closed.
func holdProduce(c *kafkatest.Fake, topic string, id model.TopicID) chan struct{} {
	answer := make(chan struct{})
	c.ControlKey(int16(kmsg.Produce), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		q, _ := req.(*kmsg.ProduceRequest)
		if slices.ContainsFunc(q.Topics, func(t kmsg.ProduceRequestTopic) bool { return t.Topic == topic || t.TopicID == id }) {
			c.SleepControl(func() { <-answer })
		}
		return nil, nil, false
	})
	return answer
}

// A pause that another node of the cluster was ordered to make holds here too, and so does its end.
func TestPause_OfAnotherNodeIsFollowed(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.FakePair(t)
	r := newRig(t, src, dst, nil)
	topic := r.topic(1, nil)
	r.offer(topic)
	r.produce(topic, 0, 10)
	r.copied(topic, 0)
	p := model.Pause{ID: "p", By: "somebody", At: time.Now()}
	if err := r.m.store.PutPause(t.Context(), p); err != nil {
		t.Fatal(err)
	}
	r.shows(topic, 0, model.StatePaused)
	r.produce(topic, 0, 10)
	p.Lifted = true
	if err := r.m.store.PutPause(t.Context(), p); err != nil {
		t.Fatal(err)
	}
	r.copied(topic, 0)
	r.equal(topic, kafkatest.CompareOptions{})
}

// A worker offers its assignments repeatedly. A lane that another worker has with a higher assignment epoch stays closed until
// a still higher one names this worker.
//
//lockstep:race
func TestOffer_LaterAssignmentOfAnotherWorker(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		src, dst := kafkatest.FakePair(t)
		one := newRig(t, src, dst, nil)
		topic := one.topic(1, nil)
		as := func(epoch uint64) Assignment {
			a := one.assignments(topic)[0]
			a.Epoch = epoch
			return a
		}
		one.m.Offer([]Assignment{as(1)})
		one.produce(topic, 0, 10)
		one.copied(topic, 0)
		two := one.beside()
		two.m.Offer([]Assignment{as(2)})
		one.produce(topic, 0, 10)
		two.copied(topic, 0)
		one.shows(topic, 0, model.StateClosed)
		one.m.Offer([]Assignment{as(1)})
		one.shows(topic, 0, model.StateClosed)
		one.m.Offer([]Assignment{as(3)})
		one.produce(topic, 0, 10)
		one.copied(topic, 0)
		two.shows(topic, 0, model.StateClosed)
		one.equal(topic, kafkatest.CompareOptions{})
	})
}
