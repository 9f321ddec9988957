package reset

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"lockstep/checkpoint"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
)

func TestPeek_EmptyResponseIsNotTheEnd(t *testing.T) {
	t.Parallel()
	fake := kafkatest.NewFake(t, kfake.NumBrokers(1))
	topic := kafkatest.Topic(t, fake)
	kafkatest.Produce(t, fake, topic, 0, kafkatest.Records(3, 1))
	fake.EmptyFetches(t, topic, 2)
	c := linktest.Dial(t, "primary", fake)
	at := Place{Key: checkpoint.Key{Topic: topic}, Offset: 1}
	if r := Peek(t.Context(), c, []Place{at})[at]; r.End || r.Err != nil || r.Offset != 1 {
		t.Errorf("the record at offset 1 is %+v", r)
	}
}
