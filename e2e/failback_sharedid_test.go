package e2e

import (
	"testing"

	"lockstep/internal/test/kafkatest"
)

// A running producer has the id that Lockstep has on the target, and raises its epoch there with every failed send. The link must
// copy again after the way back.
func TestFailback_AfterAProducerSharedLockstepsID(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	const epochsAhead = 5
	cs := kafkatest.StartAll(t, kafkatest.Options{}, kafkatest.Options{})
	r, c := newRound(t, cs[0], cs[1], 1)
	r.s = newService(t, c)
	kafkatest.Produce(t, r.src, r.topic, 0, kafkatest.Records(5, 1), kafkatest.ProduceOptions{Plain: true})
	r.s.once(0)
	own := kafkatest.Headers(t, r.dst, r.topic, 0, 0)[0]
	accepts := func(c *kafkatest.Cluster, epoch int16) bool {
		return kafkatest.ProduceRaw(t, c, r.topic, 0, kafkatest.NewBatch(own.PID, epoch, 0, 1).Bytes()).ErrorCode == 0
	}
	if !accepts(r.src, 0) {
		t.Fatal("the source rejects the producer")
	}
	r.s.once(0)
	last := kafkatest.Headers(t, r.dst, r.topic, 0, 5)[0]
	r.turns("failover", "run", r.s.link(), "--planned", "--quiet", "1s").says(t, "has Lockstep's producer id")
	if accepts(r.dst, last.Epoch) {
		t.Error("the target takes a batch of the producer for a retry of Lockstep's")
	}
	if !accepts(r.dst, last.Epoch+epochsAhead) {
		t.Fatal("the target rejects a higher epoch")
	}
	r.s.repeats = epochsAhead // the link takes and logs a term for each epoch
	r.s.start()
	r.turns("failback", "run", r.s.link(), "--quiet", "1s")
	r.back().copied(r.dst, r.topic)
	r.turns("failover", "run", r.back().link(), "--planned", "--quiet", "1s")
	r.turns("failback", "run", r.back().link(), "--quiet", "1s")
	kafkatest.Produce(t, r.src, r.topic, 0, kafkatest.Records(5, 2))
	r.s.copied(r.src, r.topic)
	r.s.equal(r.src, r.dst, r.topic)
}
