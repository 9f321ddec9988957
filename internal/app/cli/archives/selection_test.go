package archives_test

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/feature/archive"
	"lockstep/internal/statelog"
	"lockstep/internal/test/kafkatest"
)

// selects replaces the archive's topics section, and runs the job.
func (v *vault) selects(exit int, topics string) clitest.Output {
	v.Helper()
	text, err := os.ReadFile(v.config)
	v.must(err)
	v.must(os.WriteFile(v.config, regexp.MustCompile(`topics: \{.*\}, every`).ReplaceAll(text, []byte("topics: {"+topics+"}, every")), 0o600))
	return v.run(exit, "run", "--once", "-c", v.config)
}

func (v *vault) drop(topic string) {
	v.Helper()
	_, err := kadm.NewClient(v.src.Admin()).DeleteTopic(v.Context(), topic)
	v.must(err)
}

// wantHistory checks the rows of archive list, each as "topic began_by ended_by".
func (v *vault) wantHistory(want ...string) {
	v.Helper()
	var list struct {
		Topics []struct {
			Name string
			archive.Period
		}
	}
	v.must(json.Unmarshal([]byte(v.read(0, "list", "-o", "json").Stdout), &list))
	var got []string
	for _, t := range list.Topics {
		got = append(got, strings.TrimSpace(fmt.Sprint(t.Name, " ", t.BeganBy, " ", t.EndedBy)))
	}
	if strings.Join(got, ", ") != strings.Join(want, ", ") {
		v.Errorf("the archive has %q, want %q", got, want)
	}
}

func timeText(t *testing.T, at string) string {
	t.Helper()
	parsed, err := time.Parse(time.RFC3339Nano, at)
	if err != nil {
		t.Fatal(err)
	}
	return archive.TimeText(parsed)
}

func TestSelection_ATopicDoesNotLeaveInSilence(t *testing.T) {
	t.Parallel()
	const warning = "no longer selects"
	v, _, _ := fakeVault(t)
	v.selects(0, "include: [orders, refunds]").Contains("the archive selects no topic")
	v.topic("orders", 1)
	v.topic("refunds", 1)
	v.write("refunds", january(1, 0), "a")
	last := timeText(t, v.archive())

	v.selects(0, "include: [orders, refnuds]").Contains(warning+" 1 topic", "refunds", "level=WARN")
	v.run(0, "run", "--once", "-c", v.config).Contains(warning)
	v.run(0, "validate", "-c", v.config).Contains("no longer selected, although the source still has them: refunds")
	v.restore(0, "--dry-run").Contains("refunds was last archived at " + last + ", and then no longer selected")
	place := t.TempDir()
	v.export(0, place).Contains("refunds is no longer selected")
	v.selects(5, "include: [odrers]").Contains("selects no topic, although the source still has orders, refunds")
	if out := v.selects(0, "include: [orders], exclude: ['ref.*']"); strings.Contains(out.Stdout+out.Stderr, warning) {
		t.Errorf("an excluded topic is warned of:\n%s%s", out.Stdout, out.Stderr)
	}

	v.write("refunds", january(1, 1), "b")
	v.selects(0, "include: ['.*']")
	v.wantHistory("orders created unselected", "orders selected", "refunds created unselected", "refunds selected")
	v.restore(0, "--dry-run").Contains("selected again before that time: orders, refunds")
	v.export(0, place).Contains("refunds was not selected after " + last)
	v.wantExported("a b", place)
}

func TestSelection_ExportCoversTheRepeatsOfAQuietTopic(t *testing.T) {
	t.Parallel()
	v, _, _ := fakeVault(t)
	v.topic("orders", 1)
	v.write("orders", january(1, 0), "a", "b")
	v.archive()
	place := t.TempDir()
	v.read(0, "export", "--into", place).Contains("wrote 2 records in 1 file")
	v.selects(5, "include: [odrers]")
	v.selects(0, "include: [orders]")
	v.read(0, "export", "--into", place).Contains("wrote 0 records in 1 file")
	v.read(0, "export", "--into", place).Contains("wrote 0 records in 0 files")
	if files := v.exportedFiles(place); len(files) != 2 || !strings.Contains(files[1], "-r2-0000000000000000000-0000000000000000001-1.") {
		t.Errorf("no single name says that the second run needs no export once the first has expired: %q", files)
	}
}

func TestSelection_PlanNamesDeletedTopics(t *testing.T) {
	t.Parallel()
	v, _, _ := fakeVault(t)
	for _, topic := range []string{"orders", "refunds", "returns"} {
		v.topic(topic, 1)
		v.write(topic, january(1, 0), topic)
	}
	last := timeText(t, v.archive())
	v.drop("refunds")
	v.drop("returns")
	if out := v.run(0, "run", "--once", "-c", v.config); strings.Contains(out.Stdout, "WARNING") {
		t.Errorf("a deleted topic is warned of:\n%s", out.Stdout)
	}
	named := "refunds, returns were last archived at " + last + ", and then deleted on the source"
	v.restore(0, "--dry-run").Contains(named)
	v.restore(0, "--dry-run", "--topics", ".*s").Contains(named)
	v.read(3, "serve", "--topics", "re.*").Contains(named)
	v.read(0, "list").Contains("refunds was deleted on the source at")

	v.topic("returns", 1) // as a producer does that is still running
	v.archive()
	v.drop("returns")
	v.archive()
	v.restore(3, "--topics", "returns").Contains("returns was last archived at " + last)
	v.restore(0, "--at", last).Contains("restored 3 topics")
}

func TestSelection_SkipDoesNotTakeOlderRecordsForThoseOfItsPeriod(t *testing.T) {
	t.Parallel()
	v, _, _ := fakeVault(t)
	v.topic("orders", 1)
	v.topic("refunds", 1)
	v.write("refunds", january(1, 0), "old")
	v.selects(0, "include: [orders, returns]")
	first := v.archive()
	v.topic("returns", 1)
	v.write("returns", january(1, 1), "bad")
	second := v.archive()
	v.topic("reviews", 1)
	v.selects(0, "include: ['.*']")
	v.write("reviews", january(1, 2), "bad")
	third := v.archive()
	v.restore(0, "--dry-run", "--skip", first+".."+third, "--topics", "reviews").Contains("1 record of reviews")
	v.restore(3, "--skip", first+".."+third).Contains("refunds was selected or restored in that period")
	v.restore(0, "--skip", first+".."+second).Contains("1 record of returns", "leaves out nothing of refunds")
	v.wantRecords("refunds", v.held("refunds"))
	v.wantRecords("returns", nil)
}

func TestRestored_IntoTheSource(t *testing.T) {
	t.Parallel()
	src := kafkatest.NewFake(t)
	restoreIntoTheSource(newVault(t, src, src, "orders"), func() {})
}

func TestRestored_UnreadableStateTopicFailsNoCommit(t *testing.T) {
	t.Parallel()
	src := kafkatest.NewFake(t)
	v := newVault(t, src, src, "orders")
	v.topic("orders", 1, "retention.ms=-1")
	v.write("orders", january(1, 0), "a")
	good := v.archive()
	v.drop("orders")
	var restored struct{ Link string }
	v.must(json.Unmarshal([]byte(v.restore(0, "--at", good, "-o", "json").Stdout), &restored))
	denied := src.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: statelog.Topic(restored.Link), Err: kerr.TopicAuthorizationFailed, Count: -1})
	v.run(0, "run", "--once", "-c", v.config).Contains("cannot read the state of a restore", "TOPIC_AUTHORIZATION_FAILED")
	v.wantHistory("orders selected deleted", "orders created")
	denied.Remove()
	v.archive()
	v.wantHistory("orders selected deleted", "orders restored")
}

func TestRestored_IntoRealKafka(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{})
	restoreIntoTheSource(newVault(t, c, c, "orders"), func() { kafkatest.AwaitApplied(t, c) })
}

func restoreIntoTheSource(v *vault, awaitDeletion func()) {
	v.topic("orders", 1, "retention.ms=-1")
	v.write("orders", january(1, 0), "a", "b")
	good := v.archive()
	v.drop("orders")
	awaitDeletion()
	v.archive()
	v.restore(0, "--at", good, "--offsets", "preserve", "--reserve", "0").Contains("until the archive's next commit")
	v.write("orders", january(1, 0), "a", "c") // an application may repeat itself
	end := kafkatest.End(v, v.src, "orders", 0)
	v.archive()
	v.wantHistory("orders selected deleted", "orders restored")
	place := v.TempDir()
	v.export(0, place)
	v.wantExported("a b a c", place)

	v.restore(0, "--at", good, "--offsets", "preserve", "--reserve", "1", "--rename", "again.{topic}")
	if got := kafkatest.End(v, v.src, "again.orders", 0); got <= end {
		v.Errorf("the second restore ends at %d, although a job may have stored offset %d since the first", got, end)
	}
	v.selects(0, "include: [again.orders], exclude: [orders]")
	v.selects(0, "include: [orders], exclude: [again.orders]")
	v.wantHistory("again.orders restored unselected", "orders selected deleted", "orders restored unselected", "orders selected")
	v.export(0, place, "--topics", "orders")
	v.wantExported("a b a c", place)
}
