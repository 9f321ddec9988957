package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

func TestOffsetsReset_WarnsOfSkipsOrSaysThatItCouldNotCheck(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		slow func(*kafkatest.Relay)
		says string
	}{
		"a far target":         {func(r *kafkatest.Relay) { r.Lag(600 * time.Millisecond) }, "group billing would skip 5 records"},
		"no state topic comes": {func(r *kafkatest.Relay) { r.Delay(kmsg.Fetch, time.Hour) }, "link dr: could not check whether groups would skip records"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				src, dst := kafkatest.FakePair(t, kfake.NumBrokers(1))
				far := kafkatest.NewRelay(t, dst)
				i := newIncident(t, src, far)
				i.Stop()
				c.slow(far)
				lockstep(t).For(i.Node).Line(ui.ExitOK, "offsets reset --link dr --side target --group billing --topic orders --to-offset 20 --dry-run", c.says)
			})
		})
	}
}

func TestSwitchover_WaitsForASlowSource(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		src, dst := kafkatest.FakePair(t, kfake.NumBrokers(1))
		slow := kafkatest.NewRelay(t, src)
		i := newIncident(t, slow, dst)
		slow.Lag(2 * time.Second)
		lockstep(t).For(i.Node).Line(ui.ExitOK, "switchover --to b --quiet 1s --yes", "b is active, and a is its standby")
		awaitAt(t, dst, "billing", "orders", 15)
		slow.Lag(0)
		i.movedTo(dst, src, "dr-back")
	})
}

func TestSwitchover_AdvisesNoUnplannedFailoverForASilentSource(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		src, dst := kafkatest.FakePair(t, kfake.NumBrokers(1))
		silent := kafkatest.NewRelay(t, src)
		i := newIncident(t, silent, dst)
		silent.Lag(time.Hour)
		out := lockstep(t).For(i.Node).Line(ui.ExitRefused, "switchover --to b --yes", "a planned failover needs the source", "repeat this when a responds")
		if strings.Contains(ui.OneLine(out.Text()), "failover run") {
			t.Error(out.Text())
		}
	})
}
