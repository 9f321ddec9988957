package replicator

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// Case 36: the source topic was made again, and is longer than what was copied.
func TestOrder_AcceptARecreatedSource(t *testing.T) {
	t.Parallel()
	onBoth(t, func(t *testing.T, src, dst kafkatest.Target) {
		r := newRig(t, src, dst, nil)
		topic := r.topic(1, nil)
		r.produce(topic, 0, 100)
		r.offer(topic)
		r.copied(topic, 0)
		deleteTopicNow(t, src, topic)
		kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: topic, Partitions: 2})
		r.produce(topic, 0, 500)
		r.produce(topic, 1, 50)
		growTopic(t, dst, topic, 2)
		r.offer(topic)
		r.stopsAs(topic, 0, model.ReasonRecreated)
		r.copied(topic, 1) // a partition that the old topic did not have is a new lane
		r.refuses(model.Order{Kind: model.OrderSkip, Lanes: ref(topic, 0), To: 200}, "topics accept")
		accept := model.Order{Kind: model.OrderAccept, Topics: []string{topic}}
		r.does(accept)
		r.copied(topic, 0, 1)
		r.gaps(topic + "/0 100 100 recreated: what the old topic held behind this offset is unknown")
		r.equal(topic, kafkatest.CompareOptions{DstFrom: map[int32]int64{0: 101}})
		if n := len(kafkatest.Read(t, dst, topic, 0, true)); n != 600 {
			t.Errorf("the target holds %d records, want the old 100 and the new 500", n)
		}
		r.translates(topic, 0, map[int64]string{0: "101 exact", 99: "200 exact", 499: "600 exact"})
		for _, s := range r.order(accept) {
			if s.Refused == "" {
				t.Errorf("a second accept: %+v", s)
			}
		}
	})
}

// The new source topic is smaller than the old one.
func TestOrder_AcceptASmallerSource(t *testing.T) {
	t.Parallel()
	onBoth(t, func(t *testing.T, src, dst kafkatest.Target) {
		r := newRig(t, src, dst, nil)
		topic := r.topic(2, nil)
		r.produce(topic, 0, 10)
		r.produce(topic, 1, 10)
		r.offer(topic)
		r.copied(topic, 0, 1)
		deleteTopicNow(t, src, topic)
		r.m.Gone([]model.Lane{r.id(topic, 0), r.id(topic, 1)}, model.ReasonSourceDeleted)
		r.refuses(model.Order{Kind: model.OrderRetry, Lanes: ref(topic, 0)}, "source topic is gone")
		kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: topic, Partitions: 1})
		r.produce(topic, 0, 20)
		r.offer(topic)
		r.stopsAs(topic, 0, model.ReasonRecreated)
		r.stopsAs(topic, 1, model.ReasonSourceDeleted)
		r.does(model.Order{Kind: model.OrderAccept, Topics: []string{topic}})
		r.copied(topic, 0)
		if n := len(kafkatest.Read(t, dst, topic, 0, true)); n != 30 {
			t.Errorf("the target holds %d records, want 30", n)
		}
	})
}

func TestOrder_AdoptWhatTheTargetHolds(t *testing.T) {
	t.Parallel()
	for from, first := range map[string]int64{"": 0, "earliest": 0, "latest": 40} {
		t.Run("from "+from, func(t *testing.T) {
			t.Parallel()
			onBoth(t, func(t *testing.T, src, dst kafkatest.Target) {
				r := newRig(t, src, dst, nil)
				topic := r.topic(1, nil)
				kafkatest.Produce(t, dst, topic, 0, kafkatest.Records(30, 999))
				r.produce(topic, 0, 40)
				r.offer(topic)
				r.stopsAs(topic, 0, model.ReasonNotEmpty)
				r.does(model.Order{Kind: model.OrderAdopt, Topics: []string{topic}, From: from})
				r.produce(topic, 0, 10)
				r.copied(topic, 0)
				r.equal(topic, kafkatest.CompareOptions{SrcFrom: map[int32]int64{0: first}, DstFrom: map[int32]int64{0: 30}})
				r.translates(topic, 0, map[int64]string{first: "31 exact", 49: fmt.Sprint(31+49-first, " exact")}) // a marker at 30
				r.refuses(model.Order{Kind: model.OrderAdopt, Topics: []string{topic}}, "not_empty")
			})
		})
	}
}

// What a lane of a young topic would begin with is what its plan says, whatever the link's start is.
//
//lockstep:race
func TestOrder_AdoptOfAYoungTopic(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.FakePair(t)
	r := newRig(t, src, dst, func(o *Options) { o.Tuning.Start.Latest = true })
	topic := r.topic(1, nil)
	r.produce(topic, 0, 10)
	kafkatest.Produce(t, dst, topic, 0, kafkatest.Records(3, 1), kafkatest.ProduceOptions{})
	r.offer(topic)
	r.stopsAs(topic, 0, model.ReasonNotEmpty)
	l := r.m.lane(r.id(topic, 0))
	l.mu.Lock()
	l.newTopic = true // as topicsync would report
	l.mu.Unlock()
	steps := r.does(model.Order{Kind: model.OrderAdopt, Topics: []string{topic}})
	r.copied(topic, 0)
	if from := 10 - (kafkatest.End(t, dst, topic, 0) - 4); !strings.Contains(steps[0].Does, fmt.Sprintf("from source offset %d,", from)) {
		t.Errorf("it began at source offset %d, the plan was: %s", from, steps[0].Does)
	}
}

//lockstep:race
func TestOrder_AdoptRefusedForAnotherLinksTopic(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.FakePair(t)
	first := newRig(t, src, dst, nil)
	topic := first.topic(1, nil)
	first.produce(topic, 0, 10)
	first.offer(topic)
	first.copied(topic, 0)
	second := newRig(t, src, dst, nil)
	second.m.Gone([]model.Lane{second.id(topic, 0)}, model.ReasonOtherLink) // as topicsync reports a refused claim
	second.stopsAs(topic, 0, model.ReasonOtherLink)
	steps := second.order(model.Order{Kind: model.OrderAdopt, Topics: []string{topic}})
	if len(steps) != 1 || steps[0].Done || !strings.Contains(steps[0].Refused, "another link") {
		t.Fatalf("steps %+v", steps)
	}
}
