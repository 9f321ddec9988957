package cli

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

func TestConnectSinks_FailedSearchIsAWarningInAFailback(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		g := newConnectLink(t, "", "")
		g.run(ui.ExitOK, "run --once")
		g.run(ui.ExitOK, plannedRun)
		compactedTopic(t, g.dst, "secret", 1)
		addSink(t, g.dst, "secret", "hidden")
		g.dst.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "secret", Err: kerr.TopicAuthorizationFailed, Count: -1})
		g.run(ui.ExitOK, "failback plan dr -o json", "sinks_unchecked", "1 group may stay excluded", "(connect-hidden)")
		g.run(ui.ExitOK, "failback run dr --yes --quiet 10ms", "connect-hidden")
	})
}

//lockstep:race
func TestConnectSinks_FailedSearchIsAWarningInRunOnce(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		g := newConnectLink(t, "", "")
		g.run(ui.ExitOK, "run --once") // so that only the search fetches
		g.src.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "ours", Err: kerr.TopicAuthorizationFailed, Count: -1, When: func(r kmsg.Request) bool {
			topics := r.(*kmsg.FetchRequest).Topics
			return len(topics) == 1 && len(topics[0].Partitions) == 1 && topics[0].Partitions[0].FetchOffset == 0
		}})
		g.run(ui.ExitOK, "run --once", "may stay excluded", "connect-other")
	})
}
