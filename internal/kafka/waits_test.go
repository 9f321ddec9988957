package kafka

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/waiting"
)

// A healthy leader holds a write back while a dead follower is still in its ISR.
func TestUnresponsive_DoesNotBlameALeaderThatWaitsForReplicas(t *testing.T) {
	t.Parallel()
	fake := newFake(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
	release := make(chan struct{})
	defer close(release)
	fake.ControlKey(kmsg.Produce.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		fake.SleepControl(func() { <-release })
		return nil, nil, false
	})
	c := dialFake(t, fake, Options{})
	ctx, stop := waiting.Track(testContext(t), waiting.Options{})
	defer stop()
	if _, err := c.Metadata(ctx, "t"); err != nil {
		t.Fatal(err)
	}
	cl, err := c.NewClient("state")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	cl.Produce(ctx, &kgo.Record{Topic: "t"}, nil)

	eventually(t, "a cause", func() bool { return c.Unresponsive() != "" })
	if got := c.Unresponsive(); !strings.Contains(got, fake.ListenAddrs()[0]+" has not acknowledged a write") {
		t.Errorf("the cause is %q, want an unacknowledged write", got)
	}
}
