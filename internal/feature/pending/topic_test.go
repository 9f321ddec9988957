package pending

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/config"
	"lockstep/internal/kafka"
	"lockstep/internal/test/kafkatest"
)

//lockstep:race
func TestWriter_LeavesAFrozenLeaderWhenItIsFenced(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		must := (&rig{t: t}).must
		fake := kafkatest.NewFake(t, kfake.NumBrokers(3), kfake.SeedTopics(1, Topic("dr")))
		must(fake.MoveTopicPartition(Topic("dr"), 0, 2))
		dst, err := kafka.Dial(config.Cluster{Name: "c", Brokers: fake.Brokers()[:1]}, kafka.Options{})
		must(err)
		t.Cleanup(dst.Close)
		w, err := openWriter(t.Context(), dst, "dr")
		must(err)
		t.Cleanup(w.client.Close)
		must(w.write(t.Context(), []extent{{To: 1}}))

		asked := make(chan struct{})
		fake.ControlKey(kmsg.Produce.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			close(asked)
			return nil, nil, true // no response
		})
		written := make(chan error, 1)
		go func() { written <- w.write(t.Context(), []extent{{From: 1, To: 2}}) }()
		<-asked
		must(fake.RemoveNode(2))
		must(<-written)
	})
}
