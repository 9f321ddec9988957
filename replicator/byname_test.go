package replicator

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// copiedByName returns a rig without topic ids on either side that has copied 100 records of a topic.
func copiedByName(t *testing.T) (r *rig, topic string) {
	t.Helper()
	src, dst := kafkatest.FakePair(t, kfake.NumBrokers(1), kafkatest.WithoutTopicIDs())
	r = newRig(t, src, dst, nil)
	topic = r.topic(1, map[string]string{"retention.ms": "-1"})
	r.produce(topic, 0, 100)
	r.offer(topic)
	r.copied(topic, 0)
	if id := r.assignments(topic)[0].Identity; !id.Src.IsZero() || !id.Dst.IsZero() {
		t.Fatalf("the fake clusters have topic ids: %+v", id)
	}
	return r, topic
}

// refill recreates a topic with other records.
func refill(t *testing.T, c kafkatest.Target, topic string, records int) {
	t.Helper()
	if _, err := kadm.NewClient(c.Admin()).DeleteTopic(t.Context(), topic); err != nil {
		t.Fatal(err)
	}
	kafkatest.Topic(t, c, kafkatest.TopicOptions{Name: topic})
	if records > 0 {
		kafkatest.Produce(t, c, topic, 0, kafkatest.Records(records, 999))
	}
}

func TestByName_RecreatedWhileStopped(t *testing.T) {
	t.Parallel()
	for _, records := range []int{0, 30, 100, 300} {
		t.Run(fmt.Sprint("source ", records), func(t *testing.T) {
			t.Parallel()
			r, topic := copiedByName(t)
			r.stop()
			refill(t, r.src, topic, records)
			r.start()
			r.offer(topic)
			r.stopsAs(topic, 0, model.ReasonRecreated)
			if replaced, _ := r.m.Replaced(); replaced != nil || kafkatest.End(t, r.dst, topic, 0) != 100 {
				t.Errorf("the whole link stopped (%+v), or the mirror was written to", replaced)
			}
		})
		t.Run(fmt.Sprint("mirror ", records), func(t *testing.T) {
			t.Parallel()
			r, topic := copiedByName(t)
			r.stop()
			refill(t, r.dst, topic, records)
			r.produce(topic, 0, 10)
			r.start()
			r.offer(topic)
			r.stopsAs(topic, 0, model.ReasonTargetLost)
			if end := kafkatest.End(t, r.dst, topic, 0); end != int64(records) {
				t.Errorf("the new topic ends at %d, want %d", end, records)
			}
		})
	}
}

// The new topic's log starts at offset 20. Offsets below that must not be translated by the old topic's map.
//
//lockstep:race
func TestByName_AcceptStartsAnEmptyMap(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		r, topic := copiedByName(t)
		refill(t, r.src, topic, 300)
		r.stopsAs(topic, 0, model.ReasonRecreated)
		deleteBelow(t, r.src, topic, 0, 20)
		r.does(model.Order{Kind: model.OrderAccept, Topics: []string{topic}})
		r.copied(topic, 0)
		r.equal(topic, kafkatest.CompareOptions{DstFrom: map[int32]int64{0: 100}})
		r.stop()
		r.start()
		r.offer(topic)
		r.shows(topic, 0, model.StateCopying)
		first := kafkatest.Read(t, r.dst, topic, 0, true)[100].Offset
		for _, src := range []int64{5, 20} {
			if got, _ := r.view.Translate(r.id(topic, 0), src); got.Offset != first {
				t.Errorf("source offset %d is translated as %+v, want %d", src, got, first)
			}
		}
	})
}

// Retention removes the batch that a lane reads again, and the records that the opener compares. Neither is a recreation, and the
// mirror is trimmed.
//
//lockstep:race
func TestByName_RetentionIsNoRecreation(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		r, topic := copiedByName(t)
		tr, now := r.trimmer(topic, true)
		r.drops(r.s, topic, 100)
		r.produce(topic, 0, 50)
		r.copied(topic, 0)
		if s := r.lane(topic, 0); s.Opening != 1 {
			t.Errorf("the lane was opened %d times", s.Opening)
		}
		kafkatest.Eventually(t, orderPatience, func() (bool, string) {
			*now = now.Add(11 * time.Minute)
			tr.Pass(t.Context())
			got := kafkatest.LogStart(t, r.dst, topic, 0)
			return got == 100, fmt.Sprintf("the mirror starts at %d", got)
		})
		r.stop()
		r.drops(r.s, topic, 150)
		r.produce(topic, 0, 50)
		r.start()
		r.offer(topic)
		r.copied(topic, 0)
		r.equal(topic, kafkatest.CompareOptions{DstFrom: map[int32]int64{0: 150}})
	})
}
