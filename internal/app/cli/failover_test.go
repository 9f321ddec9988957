package cli

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"lockstep/api"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

func TestFailover_SaysWhichClientsMustRestart(t *testing.T) {
	t.Parallel()
	const advice = "stop all consumers and producers"
	src, dst := kafkatest.FakePair(t, kfake.SeedTopics(1, "orders"))
	file := configFor(t, src, dst)
	lockstep(t).Want(ui.ExitOK, "run", "--once", "-c", file)
	out, errs, _ := lockstep(t).Run("failover", "plan", "-o", "json", "-c", file)
	var got api.FailoverPlan
	if err := json.Unmarshal([]byte(out), &got); err != nil || got.Plan.Safe != "yes" || !strings.HasPrefix(got.Plan.Clients, advice) {
		t.Errorf("%v: %s%s", err, out, errs)
	}
	for _, args := range [][]string{{"plan"}, {"run", "--yes"}} {
		out, errs, code := lockstep(t).Run(append([]string{"failover", "-c", file}, args...)...)
		if code != ui.ExitOK || strings.Count(out+errs, "clients: "+advice) != 1 {
			t.Errorf("%v: exit code %d: %s%s", args, code, out, errs)
		}
	}
}
