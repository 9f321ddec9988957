package drill

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"lockstep/checkpoint"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
)

func TestRead_EmptyResponseIsNotTheEnd(t *testing.T) {
	t.Parallel()
	fake := kafkatest.NewFake(t, kfake.NumBrokers(1))
	topic := kafkatest.Topic(t, fake)
	kafkatest.Produce(t, fake, topic, 0, kafkatest.Records(3, 1))
	fake.EmptyFetches(t, topic, 2)
	c := linktest.Dial(t, "primary", fake)
	w, err := NewSides(SidesOptions{Source: c}).Read(t.Context(), Source, checkpoint.Key{Topic: topic}, 0, 0, 2)
	if err != nil || len(w.Records) != 2 {
		t.Errorf("read %d records, want 2: %v", len(w.Records), err)
	}
}
