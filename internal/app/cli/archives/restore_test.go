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
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/app/cli"
	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/test/kafkatest"
)

func TestRestore_TwoTimesOnKafka(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{})
	v := newVault(t, c, c, "orders")
	v.topic("orders", 3, "retention.ms=864000000", "max.message.bytes=2000000")
	v.produce("orders", 10, 1, kafkatest.ProduceOptions{Txn: kafkatest.Abort})
	v.produce("orders", 100, 2, kafkatest.ProduceOptions{Txn: kafkatest.Commit, Codec: "lz4", BatchRecords: 7})
	v.produce("orders", 10, 3, kafkatest.ProduceOptions{Txn: kafkatest.Abort}) // the log ends in offsets without records
	v.commit(c, "billing", "orders", 51)
	early, before := v.archive(), v.held("orders")
	v.produce("orders", 50, 4)
	v.commit(c, "billing", "orders", kafkatest.End(t, c, "orders", 0)-5)
	late, all := v.archive(), v.held("orders")

	v.restore(3).Contains("already has records in orders", "--rename")
	if out := v.restore(0, "--at", early, "--rename", "old.{topic}").Contains("100 records copied, 100 verified"); strings.Contains(out.Stderr, "level=") {
		t.Errorf("a restore without a fault logs:\n%s", out.Stderr)
	}
	v.wantRecords("old.orders", before)
	v.wantUnread("billing", "old.orders", 60)

	_, err := c.Kadm().DeleteTopic(t.Context(), "orders")
	v.must(err)
	kafkatest.AwaitApplied(t, c)
	v.archive()
	v.read(0, "list").Contains(strings.TrimSuffix(early, "Z"), strings.TrimSuffix(late, "Z"))
	v.restore(3, "--topics", "orders").Contains("orders was last archived at " + strings.TrimSuffix(late, "Z"))
	v.restore(0, "--at", late)
	v.wantRecords("orders", all)
	v.wantUnread("billing", "orders", 5)
	v.wantConfigs("orders", "retention.ms=864000000", "max.message.bytes=2000000")
	v.read(0, "check", "--read-data").Contains("no fault")

	v.produce("orders", 5, 5)
	v.commit(c, "billing", "orders", kafkatest.End(t, c, "orders", 0)-1)
	v.restore(0, "--at", late).Contains("0 records copied")
	v.wantUnread("billing", "orders", 1)
}

func TestRestore_NewTopicsEmptyPartitionsAndOddRecords(t *testing.T) {
	t.Parallel()
	v, src, dst := fakeVault(t)
	v.topic("empty", 4)
	v.archive()
	v.topic("odd", 2, "retention.ms=-1")
	kafkatest.Produce(t, src, "odd", 0, []*kgo.Record{
		{Timestamp: time.UnixMilli(1), Headers: []kgo.RecordHeader{{Key: "null"}, {Key: "empty", Value: []byte{}}, {Key: "null"}}},
		{Timestamp: time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC), Key: []byte{}, Value: []byte{}},
	})
	v.commit(src, "connect-sink", "empty", 0)
	v.archive()
	want := v.held("odd")
	src.Close()
	if v.restore(0, "--dry-run").Contains("restores 2 topics and 1 group"); dst.TopicInfo("odd") != nil {
		t.Error("a dry run created a topic")
	}
	v.restore(0)
	v.wantRecords("odd", want)
	v.wantUnread("connect-sink", "empty", 0)
	if empty, odd := len(dst.PartitionInfos("empty")), len(dst.PartitionInfos("odd")); empty != 4 || odd != 2 {
		t.Errorf("the topics have %d and %d partitions, want 4 and 2", empty, odd)
	}
}

//lockstep:race
func TestRestore_DamageIsIncompleteAndResumes(t *testing.T) {
	t.Parallel()
	v, src, _ := fakeVault(t)
	v.topic("users", 1, "cleanup.policy=compact", "delete.retention.ms=1")
	kafkatest.Produce(t, src, "users", 0, kafkatest.KeyedRecords(20, 1000, 1))
	early := v.archive()
	for seed, txn := range []kafkatest.Txn{kafkatest.Abort, kafkatest.Commit} { // a hole, which must not count as expired tombstones
		kafkatest.Produce(t, src, "users", 0, kafkatest.KeyedRecords(20, 1000, uint64(2+seed)), kafkatest.ProduceOptions{Txn: txn})
	}
	v.commit(src, "billing", "users", 51)
	v.archive()
	want, repair := v.held("users"), v.damage(2)
	v.read(1, "check", "--read-data").Contains("log/000000000002: damaged")
	v.restore(5).Contains("log/000000000002: damaged", "only part")
	v.restore(3, "--at", early).Contains("an unfinished restore")

	repair()
	kafkatest.Produce(t, src, "users", 0, kafkatest.KeyedRecords(5, 1000, 9))
	v.archive()
	if out := v.restore(0).Contains("resumes", "20 records copied, 40 verified"); strings.Contains(out.Stderr, "tombstones") {
		t.Errorf("a false gap:\n%s", out.Stderr)
	}
	v.restore(3, "--at", early).Contains("already has records")
	v.wantRecords("users", want)
	v.wantUnread("billing", "users", 10)
}

func TestRestore_ForcedStaysIncomplete(t *testing.T) {
	t.Parallel()
	v, _, _ := fakeVault(t)
	v.topic("orders", 1, "retention.ms=864000000")
	for seed := range uint64(3) {
		v.produce("orders", 10, seed)
		v.archive()
	}
	repair := v.damage(2)
	v.restore(5, "--force").Contains("it holds orders/0 from offset 10 to 19")
	v.wantRecords("orders", slices.Delete(v.held("orders"), 10, 20))
	v.wantConfigs("orders", "retention.ms=864000000")
	v.restore(5, "--no-verify").Contains("finished this restore with --force")
	repair()
	v.restore(5).Contains("10 records are missing", "finished this restore with --force")
}

func TestRestore_RetentionKeepsWhatWasRestored(t *testing.T) {
	t.Parallel()
	v, _, dst := fakeVault(t)
	for name, config := range map[string]string{"old": "retention.ms=60000", "large": "retention.bytes=100", "young": "retention.ms=864000000"} {
		v.topic(name, 1, config)
		kafkatest.Produce(t, v.src, name, 0, kafkatest.KeyedRecords(50, 50, 1))
	}
	v.archive()
	kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: "old", Configs: map[string]string{"retention.ms": "60000"}}) // as a topic operator does
	kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: "young", Configs: map[string]string{"retention.ms": "-1"}})
	v.restore(0).Contains("--topic old --add-config retention.ms=60000", "--topic large --add-config retention.bytes=100")
	dst.ApplyRetention()
	v.wantRecords("old", v.held("old"))
	v.wantRecords("large", v.held("large"))
	v.wantConfigs("young", "retention.ms=864000000")
}

func TestRestore_IntoTheEmptiedTopicTwice(t *testing.T) {
	t.Parallel()
	src := kafkatest.NewFake(t)
	v := newVault(t, src, src, ".*")
	v.topic("orders", 1)
	v.produce("orders", 30, 1)
	v.commit(src, "billing", "orders", 20)
	at, want := v.archive(), v.held("orders")
	for range 2 {
		end := kafkatest.End(t, src, "orders", 0)
		_, err := kadm.NewClient(src.Admin()).AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "retention.ms", Value: new("1")}}, "orders")
		v.must(errors.Join(err, src.DeleteRecords("orders", 0, end)))
		v.commit(src, "billing", "orders", end)
		v.restore(0, "--at", at)
		v.wantRecords("orders", want)
		v.wantUnread("billing", "orders", 10)
		v.wantConfigs("orders", "retention.ms=604800000")
	}
}

func TestRestore_DeletedRecordsStayDeletedAndGapsAreReported(t *testing.T) {
	t.Parallel()
	v, src, _ := fakeVault(t)
	v.topic("orders", 1)
	v.produce("orders", 10, 1)
	v.commit(src, "billing", "orders", 3)
	v.archive()
	first := v.held("orders")
	v.produce("orders", 20, 2) // one batch, with the new log start offset inside
	v.must(src.DeleteRecords("orders", 0, 15))
	v.archive()
	const gap = "orders/0: offsets 10 to 14 were deleted before they were archived"
	v.read(0, "list").Contains(gap)
	v.restore(0).Contains(gap, "--include-expired")
	v.wantRecords("orders", v.held("orders"))
	v.wantUnread("billing", "orders", 15)
	v.restore(5, "--include-expired", "--rename", "all.{topic}").Contains("lacks: " + gap)
	if got := describe(kafkatest.Read(t, v.dst, "all.orders", 0, true)); !slices.Equal(got[:10], first) || !slices.Equal(got[len(got)-15:], v.held("orders")) {
		t.Errorf("all.orders has %d records, and not those before and after the gap", len(got))
	}
}

func TestRestore_NeverSucceedsWithoutItsGroups(t *testing.T) {
	t.Parallel()
	v, src, dst := fakeVault(t)
	v.topic("orders", 1)
	v.produce("orders", 10, 1)
	v.commit(src, "billing", "orders", 4)
	at := v.archive()

	denied := dst.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetCommit}, Err: kerr.GroupAuthorizationFailed, Count: -1})
	v.restore(5).Contains("1 group could not be synced")
	denied.Remove()
	v.restore(0)
	if got := v.wantUnread("billing", "orders", 6); got != "note of billing" {
		t.Errorf("the metadata is %q", got)
	}

	member, err := kgo.NewClient(kgo.SeedBrokers(dst.Brokers()...), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"))
	v.must(err)
	defer member.Close()
	v.must(member.PollFetches(t.Context()).Err())
	v.restore(3, "--rename", "b.{topic}").Contains("groups with members", "billing")
	v.restore(0, "--rename", "b.{topic}", "--rename-groups", "b.{group}")
	v.wantUnread("b.billing", "b.orders", 6)

	src.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetFetch}, Err: kerr.GroupAuthorizationFailed, Count: -1})
	v.run(5, "run", "--once", "-c", v.config).Contains("billing")
	v.restore(5, "--rename", "c.{topic}", "--rename-groups", "c.{group}").Contains("not read for this commit: groups", strings.TrimSuffix(at, "Z"))
	v.wantUnread("c.billing", "c.orders", 6)
	v.restore(0, "--rename", "d.{topic}", "--no-groups")
}

//lockstep:race
func TestRestore_BadInput(t *testing.T) {
	t.Parallel()
	v, _, dst := fakeVault(t)
	v.topic("orders", 1)
	v.archive()
	other := filepath.Join(t.TempDir(), "other.key")
	v.run(0, "archive", "keygen", other)
	v.run(3, "archive", "keygen", other).Contains("exists")
	secret, err := os.ReadFile(other)
	v.must(err)
	kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: "wide.orders", Partitions: 2})
	for _, c := range []struct {
		exit              int
		flag, value, want string
	}{
		{1, "--key", other, "wrong key"},
		{1, "--key", "", "no key is given; give its key with --key"},
		{2, "--key", v.config, "line 2 is not a key"},
		{2, "--key", string(secret), "name of a file"},
		{2, "--at", "", "--at is empty"},
		{2, "--at", "yesterday", "--at"},
		{3, "--at", "-1h", "the archive begins at"},
		{2, "--topics", "", "--topics"},
		{2, "--topics", "(", "--topics"},
		{3, "--topics", "orders,ordres", "ordres"},
		{3, "--groups", "billing", "matches no group"},
		{2, "--rename", "x", "--rename"},
		{3, "--rename", "wide.{topic}", "2 partitions"},
		{2, "--rename-groups", "x", "--rename-groups"},
		{2, "--topic-config", "retention.ms", "key=value"},
		{2, "--to", "", "--to"},
		{2, "--to", "127.0.0.1:port", "--to"},
	} {
		if out := v.restore(c.exit, c.flag, c.value).Contains(c.want); strings.Contains(out.Stderr, string(secret[len(secret)-20:len(secret)-1])) {
			t.Errorf("%s: the error shows the key", c.flag)
		}
	}
	v.restore(2, "--to", "primry", "-c", v.config).Contains("only primary")
	v.run(1, "archive", "list", t.TempDir(), "--key", v.key).Contains("there is no archive at")
	v.run(1, "archive", "check", v.dir, "--key", other).Contains("wrong key")
	if dst.TopicInfo("orders") != nil {
		t.Error("a refused restore created its topic")
	}
	v.restore(5, "--at", time.Now().Add(time.Hour).Format(time.RFC3339)).Contains("there is no commit in the")
}

// A restore that stops before its first record leaves empty topics with unlimited retention.
//
//lockstep:race
func TestRestore_SecondAttemptAppliesRetention(t *testing.T) {
	t.Parallel()
	v, _, _ := fakeVault(t)
	v.topic("orders", 1, "retention.ms=864000000")
	v.archive()
	v.produce("orders", 10, 1)
	v.archive()
	repair := v.damage(2)
	v.restore(5).Contains("0 records copied")
	v.wantConfigs("orders", "retention.ms=-1")

	repair()
	v.restore(0)
	v.wantRecords("orders", v.held("orders"))
	v.wantConfigs("orders", "retention.ms=864000000")
}

func TestRestore_VerifiesWhatTheTargetHolds(t *testing.T) {
	t.Parallel()
	v, src, dst := fakeVault(t)
	v.topic("orders", 1, "retention.ms=-1")
	v.produce("orders", 10, 1)
	v.topic("users", 1, "cleanup.policy=compact")
	kafkatest.Produce(t, src, "users", 0, kafkatest.KeyedRecords(50, 5, 1), kafkatest.ProduceOptions{BatchRecords: 5})
	v.archive()
	v.restore(0).Contains("60 verified")
	dst.Compact()
	v.restore(0)
	v.must(dst.DeleteRecords("orders", 0, 3))
	v.restore(5).Contains("orders/0: offsets 0 to 2 could not be compared (target_deleted)")
}

//lockstep:race
func TestRestore_OffsetsCanBeTranslated(t *testing.T) {
	t.Parallel()
	v, src, dst := fakeVault(t)
	v.topic("orders", 1)
	v.produce("orders", 100, 1)
	v.must(src.DeleteRecords("orders", 0, 40))
	v.archive()
	var result struct {
		Link string `json:"link"`
	}
	v.must(json.Unmarshal([]byte(v.restore(0, "-o", "json").Stdout), &result))
	v.must(os.WriteFile(v.config, fmt.Appendf(nil, `
api: {listen: %q}
clusters: {primary: {brokers: [%q]}, backup: {brokers: [%q]}}
links: [{name: %s, source: primary, target: backup, topics: {include: [".*"]}}]
`, kafkatest.Address(t), src.Brokers()[0], dst.Brokers()[0], result.Link), 0o600))
	v.run(0, "translate", "-c", v.config, "-o", "csv", "--topic", "orders", "--partition", "0", "--offset", "77").Contains(",37,")
}

func TestRestore_GivesUpOnAFailingStoreAndResumes(t *testing.T) {
	t.Parallel()
	v, src, dst := fakeVault(t)
	v.topic("users", 1, "cleanup.policy=compact")
	kafkatest.Produce(t, src, "users", 0, kafkatest.KeyedRecords(5000, 100_000, 1)) // the plan would read all of a small commit
	v.archive()
	log := filepath.Join(v.dir, "log")
	dst.ControlKey(kmsg.CreateTopics.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) { // the plan is made
		dst.DropControl()
		if err := errors.Join(os.Rename(log, log+".away"), os.Symlink(log, log)); err != nil {
			t.Error(err)
		}
		return nil, nil, false
	})
	v.restore(4, "--timeout", "5s").Contains("cannot read the archive", "the same command resumes it").ErrorSays("symbolic links")
	v.must(errors.Join(os.Remove(log), os.Rename(log+".away", log)))
	v.restore(0)
	v.wantRecords("users", v.held("users"))
}

func TestRestore_OnAStandbyIsNamedByTheFailbackPlan(t *testing.T) {
	t.Parallel()
	v, src, dst := fakeVault(t)
	v.topic("orders", 1)
	v.produce("orders", 5, 1)
	v.archive()
	v.restore(0, "--rename", "test.{topic}", "--no-groups")
	links := servicetest.Configure(t, src, dst, "  - {name: dr, source: a, target: b, topics: {include: ['.*']}}\n"+
		"  - {name: dr-back, reverse_of: dr, source: b, target: a, topics: {include: ['.*']}}\n")
	r := clitest.New(t, cli.Run).For(links)
	r.Line(0, "run --once")
	r.Line(0, "failover run dr --yes")
	kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: "refunds"})
	r.Line(0, "failback plan dr", "WARNING: link dr-back would create 1 topic on a (test.orders), which a restore (restore-",
		"link dr-back would create 1 topic on a (refunds), which clients have created on b")
	clitest.Edit(t, links.File, "target: a, topics: {", `target: a, topics: {exclude: ['test\..*'], `)
	if out := r.Line(0, "failback plan dr").Text(); strings.Contains(out, "test.orders") {
		t.Error(out)
	}
}
