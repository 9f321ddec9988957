package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/ui"
	"lockstep/internal/feature/archive"
	"lockstep/internal/test/kafkatest"
)

//lockstep:race
func TestArchiveWithoutLinks_ValidateAndRunOnce(t *testing.T) {
	t.Parallel()
	src, dir := kafkatest.NewFake(t), filepath.Join(t.TempDir(), "vault")
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders", Partitions: 2})
	kafkatest.Produce(t, src, "orders", 0, kafkatest.Records(20, 1))
	key, _, _ := archive.GenerateKey()
	other, _, _ := archive.GenerateKey()
	run := func(key, line string, want int, texts ...string) {
		t.Helper()
		file := clitest.TempFile(t, "lockstep.yaml", fmt.Sprintf(`clusters: {primary: {brokers: [%q]}}
archives: [{name: vault, source: primary, url: %q, key: %q, topics: {include: [orders, refnds]}}]
node: {data_dir: %q}
api: {listen: "127.0.0.1:0"}
`, src.Brokers()[0], dir, key, t.TempDir()))
		if out := lockstep(t).With("-c", file).Line(want, line, texts...).Text(); strings.Contains(out, planted) {
			t.Errorf("%s prints the key:\n%s", line, out)
		}
	}
	run(key, "validate", ui.ExitOK, "archive vault topics: selected: 1 topic with 2 partitions", `"refnds" matches no topic`)
	if _, err := os.Stat(dir); err == nil {
		t.Error("validate created the archive")
	}
	run(key, "run --once", ui.ExitOK, "archive vault holds 1 topic with 2 partitions")
	run(key, "run --once -o json", ui.ExitOK, `"commit": 2`)
	run(other, "validate", ui.ExitFailed, "wrong key")
	run(other, "run --once", ui.ExitFailed, "wrong key")
	run("AGE-SECRET-KEY-1"+planted, "run", ui.ExitFailed, "archive vault: key")
}
