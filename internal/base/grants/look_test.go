package grants

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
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
	c := linktest.Dial(t, "service", relay)
	got, err := Look(t.Context(), c, []Grant{{Resource: Topic, Name: Name{Text: topic}, Operation: Write}}, nil)
	if err != nil || len(got.Missing) > 0 || len(got.Unknown) != 1 {
		t.Errorf("%+v, %v; want WRITE unknown", got, err)
	}
}
