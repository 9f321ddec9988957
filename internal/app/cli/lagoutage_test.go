package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"lockstep/api"
	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/pause"
	"lockstep/internal/test/kafkatest"
)

func TestLag_IsUnknownFifteenSecondsAfterTheSourceFails(t *testing.T) {
	t.Parallel()
	const lanes, repartitioned = "", "purpose: staging, unmasked: [orders], repartition: [orders], "
	for name, c := range map[string]struct {
		keys string
		fail func(*kafkatest.Relay)
	}{
		"killed":                {lanes, (*kafkatest.Relay).Refuse},
		"silent":                {lanes, (*kafkatest.Relay).Silence},
		"killed, repartitioned": {repartitioned, (*kafkatest.Relay).Refuse},
		"silent, repartitioned": {repartitioned, (*kafkatest.Relay).Silence},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				src := kafkatest.NewFake(t, kfake.ClusterID("a"), kfake.SeedTopics(1, "orders"))
				relay := kafkatest.NewRelay(t, src)
				p := servicetest.StartBetween(t, relay, kafkatest.NewFake(t, kfake.ClusterID("b")),
					"  - {name: dr, source: a, target: b, "+c.keys+"topics: {include: [orders]}}\n")
				run := lockstep(t).For(p)
				awaitOutput(t, p, "lag --lanes --warn 0", "LAG OK")
				for range 20 { // the fetch responses of an idle lane have no offsets, and still confirm them
					pause.For(t.Context(), time.Second)
					run.Want(pluginOK, "lag", "--lanes", "--warn", "0")
				}

				c.fail(relay)
				records, _ := numbered("orders", 14)
				kafkatest.Produce(t, src, "orders", 0, records)
				pause.For(t.Context(), 16*time.Second)
				run.Line(ui.ExitOK, "lag", "the lag of 1 lane is not known")
				check := run.Line(pluginUnknown, "lag --lanes --warn 0", "lag is not known", "lanes_records=U")
				if strings.Contains(check.Text(), "not known: copying") {
					t.Error("the check gives no cause")
				}
				if lag := clitest.JSON[api.LagAnswer](run, "lag").Lag[0]; lag.Records != nil || lag.Seconds != nil {
					t.Errorf("the JSON has a lag: %+v", lag)
				}
				if metrics := scrape(t, p); strings.Contains(metrics, "lockstep_lane_lag_records{") || !strings.Contains(metrics, `lockstep_lanes_lag_unknown{link="dr"} 1`) {
					t.Error("the metrics have a lag")
				}

				relay.Restore()
				awaitOutput(t, p, "lag --lanes --warn 0", "LAG OK")
			})
		})
	}
}
