package archives_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"lockstep/internal/feature/archive"
	"lockstep/internal/test/kafkatest"
)

// sixCommits has ten records in each.
func sixCommits(t *testing.T) (v *vault, times []string) {
	t.Helper()
	v, _, _ = fakeVault(t)
	v.topic("orders", 1, "retention.ms=864000000")
	for seed := range uint64(6) {
		v.produce("orders", 10, seed)
		times = append(times, v.archive())
	}
	return v, times
}

func TestRepair_EachHarmCostsOneCommitAndIsUndone(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	other, _ := sixCommits(t)
	for how, harm := range map[string]func(file string) error{
		"it is missing":   os.Remove,
		"no valid header": func(file string) error { return os.Truncate(file, 0) },
		"cannot be read":  func(file string) error { return errors.Join(os.Remove(file), os.Symlink(file, file)) },
		"wrong key": func(file string) error {
			return errors.Join(os.Remove(file), os.Link(filepath.Join(other.dir, "log/000000000002"), file))
		},
	} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			v, times := sixCommits(t)
			v.must(harm(filepath.Join(v.dir, "log/000000000002")))
			v.read(1, "check").Contains("fault: log/000000000002", how, "1 damaged object")
			v.read(0, "list").Contains("incomplete: ", "log/000000000002")
			v.restore(1).Contains("--force", strings.TrimSuffix(times[0], "Z"))
			v.restore(5, "--force", "--rename", "forced.{topic}").Contains("lacks: ", "orders/0 from offset 10 to 19")
			v.wantRecords("forced.orders", slices.Delete(v.held("orders"), 10, 20))
			v.wantConfigs("forced.orders", "retention.ms=864000000")
			v.run(0, "archive", "repair", "-c", v.config).Contains("repaired 1 object; archived 10 offsets")
			v.read(0, "check", "--read-data").Contains("a repair has dealt with 1 damaged object")
			v.run(0, "archive", "repair", "vault", "-c", v.config).Contains("nothing needs a repair")
			v.restore(0)
			v.wantRecords("orders", v.held("orders"))
		})
	}
}

func TestRepair_LetsAnUnfinishedRestoreResume(t *testing.T) {
	t.Parallel()
	v, times := sixCommits(t)
	v.damage(3)
	v.restore(5, "--at", times[4]).Contains("lockstep archive repair")
	v.run(0, "archive", "repair", "--quick", "-c", v.config).Contains("nothing needs")
	v.run(0, "archive", "repair", v.dir, "-c", v.config).Contains("repaired 1 object")
	v.restore(0, "--at", times[4]).Contains("resumes")
	v.wantRecords("orders", v.held("orders")[:50])
}

func TestRepair_SaysWhatIsLostForGood(t *testing.T) {
	t.Parallel()
	v, times := sixCommits(t)
	v.damage(2)
	_, err := kadm.NewClient(v.src.Admin()).DeleteRecords(t.Context(), kadm.Offsets{"orders": {0: {Topic: "orders", At: 30}}})
	v.must(err)
	const lost = "lost: orders/0: offsets 10 to 19"
	v.run(5, "archive", "repair", "-c", v.config).Contains(lost, "some earlier times")
	v.read(0, "check", "--read-data").Contains(lost)
	v.restore(5, "--at", times[3], "--rename", "old.{topic}")
	v.restore(0)
	v.wantRecords("orders", v.held("orders"))
}

func TestRepair_RekeyLetsAnAddedKeyRestoreEverything(t *testing.T) {
	t.Parallel()
	v, _ := sixCommits(t)
	recovery := *v
	recovery.key = filepath.Join(t.TempDir(), "recovery.key")
	var made struct{ Recipient string }
	v.must(json.Unmarshal([]byte(v.run(0, "archive", "keygen", recovery.key, "-o", "json").Stdout), &made))
	v.edit("every:", fmt.Sprintf("recipients: [%q], every:", made.Recipient))
	v.topic("later", 1)
	v.produce("later", 5, 1)
	added := v.archive()

	v.read(0, "list").Contains(archive.KeyName(made.Recipient), "--rekey")
	recovery.read(0, "list").Contains("this key opens the commits from " + strings.TrimSuffix(added, "Z"))
	recovery.read(5, "check").Contains("not checked: the oldest 6 commits")
	recovery.restore(0, "--topics", "later")
	v.wantRecords("later", v.held("later"))
	recovery.restore(5, "--force", "--rename", "forced.{topic}").Contains("wrong key", "5 records copied")
	recovery.export(5, t.TempDir()).Contains("wrote 5 records")

	_, err := kadm.NewClient(v.src.Admin()).DeleteRecords(t.Context(), kadm.Offsets{"orders": {0: {Topic: "orders", At: 20}}})
	v.must(err)
	v.run(0, "archive", "repair", "--rekey", "-c", v.config).Contains("1 whole partition")
	recovery.read(0, "list").Contains("restores")
	recovery.read(0, "check", "--read-data")
	recovery.restore(0, "--rename", "all.{topic}")
	v.wantRecords("all.orders", v.held("orders"))
	recovery.export(5, t.TempDir()).Contains("wrote 45 records")
	recovery.export(5, t.TempDir(), "--from", "1999-01-01").Contains("wrote 45 records")
	v.export(0, t.TempDir()).Contains("wrote 65 records")
}

//lockstep:race
func TestRepair_BadInput(t *testing.T) {
	t.Parallel()
	v, _, _ := fakeVault(t)
	v.run(1, "archive", "repair", "-c", v.config).Contains("there is no archive")
	v.archive()
	v.run(2, "archive", "repair", "vualt", "-c", v.config).Contains("archives: vault")
	v.run(2, "archive", "repair", v.dir, "--key", v.key, "-c", v.config).Contains("the writer's configuration")
	for _, share := range []string{"", "0/7", "8/7", "1/0", "0%", "101%", "10", "-1%", "1%/2", "0.5%"} {
		v.read(2, "check", "--share", share).Contains("--share")
	}
	for _, share := range []string{"7/7", "100%", "1%"} {
		v.read(0, "check", "--share", share).Contains(share)
	}
	v.must(os.RemoveAll(v.dir))
	v.run(3, "run", "--once", "-c", v.config).Contains("mount its volume")
	v.run(1, "validate", "-c", v.config).Contains("mount its volume")
}

//lockstep:race
func TestRepair_SaysThatLostCommitsNamedTopics(t *testing.T) {
	t.Parallel()
	v, times := sixCommits(t)
	v.must(errors.Join(os.Remove(filepath.Join(v.dir, "log/000000000001")), os.Remove(filepath.Join(v.dir, "state/000000000001"))))
	if out := v.restore(1).Contains("log/000000000001"); strings.Contains(out.Stderr, "--force") {
		t.Errorf("--force would not help: %s", out.Stderr)
	}
	const lost = "topics that unusable commits introduced"
	v.run(5, "archive", "repair", "-c", v.config).Contains("lost: ", lost, "1 whole partition")
	v.read(0, "check").Contains(lost)
	v.read(0, "list").Contains(lost)
	v.export(5, t.TempDir()).Contains(lost)
	v.restore(1, "--at", times[4])
	v.restore(5, "--include-expired", "--rename", "all.{topic}").Contains(lost)
	v.restore(0)
	v.wantRecords("orders", v.held("orders"))
}
