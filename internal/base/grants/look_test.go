package grants

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/config"
	"lockstep/internal/kafka"
	"lockstep/internal/test/kafkatest"
)

// A failback cannot be forced, so a service that leaves the authorized operations empty must not seem to deny them.
func TestLook_EmptyListOfOperationsIsNoDenial(t *testing.T) {
	t.Parallel()
	fake := kafkatest.NewFake(t)
	topic, relay := kafkatest.Topic(t, fake), kafkatest.NewRelay(t, fake, kmsg.DescribeACLs)
	relay.Edit(func(resp kmsg.Response) {
		if m, ok := resp.(*kmsg.MetadataResponse); ok && len(m.Topics) > 0 {
			m.Topics[0].AuthorizedOperations = 0
		}
	})
	c, err := kafka.Dial(config.Cluster{Name: "service", Brokers: relay.Brokers()}, kafka.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	got, err := Look(t.Context(), c, []Grant{{Resource: Topic, Name: Name{Text: topic}, Operation: Write}}, nil)
	if err != nil || len(got.Missing) > 0 || len(got.Unknown) != 1 {
		t.Errorf("%+v, %v; want WRITE unknown", got, err)
	}
}
