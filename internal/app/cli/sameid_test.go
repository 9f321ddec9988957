package cli

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

//lockstep:race
func TestCommands_TellOneClusterFromTwoWithOneID(t *testing.T) {
	t.Parallel()
	start := func() string {
		return kafkatest.NewFake(t, kfake.ClusterID("shared"), kfake.NumBrokers(1)).Brokers()[0]
	}
	source := start()
	for target, c := range map[string]struct{ says, omits string }{
		start(): {"CLUSTER_ID", "same cluster"},
		strings.Replace(source, "127.0.0.1", "localhost", 1): {"one and the same cluster", "CLUSTER_ID"},
	} {
		file := clitest.TempFile(t, "lockstep.yaml", fmt.Sprintf("clusters: {a: {brokers: [%q]}, b: {brokers: [%q]}}\nnode: {data_dir: %q}\napi: {listen: %q}\n"+
			"links: [{name: dr, source: a, target: b, topics: {include: [x]}}]", source, target, t.TempDir(), kafkatest.Address(t)))
		for _, args := range [][]string{
			{"validate", "-c", file},
			{"run", "--once", "-c", file},
			{"run", "--adopt", "--dry-run", "-c", file},
			{"init", "-c", filepath.Join(t.TempDir(), "new.yaml"), "--source", source, "--target", target},
		} {
			out, errs, code := lockstep(t).Run(args...)
			if said := strings.Join(strings.Fields(out+errs), " "); code == ui.ExitOK || !strings.Contains(said, c.says) || strings.Contains(said, c.omits) {
				t.Errorf("%v: exit code %d, want %q and not %q in: %s", args, code, c.says, c.omits, said)
			}
		}
	}
}
