package archives_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/restore"
	"lockstep/internal/feature/filler"
	"lockstep/internal/statelog"
	"lockstep/internal/test/kafkatest"
)

// withTwoTopics archives orders and payments, each with 10 records and a group, and returns the commit's time.
func (v *vault) withTwoTopics() (at string) {
	v.Helper()
	for i, topic := range []string{"orders", "payments"} {
		v.topic(topic, 2)
		v.produce(topic, 10, uint64(i))
	}
	v.commit(v.src, "billing", "orders", 4)
	v.commit(v.src, "audit", "payments", 10)
	return v.archive()
}

func (v *vault) deleteOnTarget(topic string) {
	v.Helper()
	_, err := kadm.NewClient(v.dst.Admin()).DeleteTopic(v.Context(), topic)
	v.must(err)
}

// follow runs the first restore that an output advises.
func (v *vault) follow(out clitest.Output) clitest.Output {
	v.Helper()
	_, line, found := strings.Cut(out.Stdout, "lockstep restore ")
	if !found {
		v.Fatalf("no command is advised:\n%s", out.Stdout)
	}
	line, _, _ = strings.Cut(line, "\n")
	return v.run(0, strings.Fields("restore --yes "+strings.ReplaceAll(line, "'", ""))...).Contains("result: restored 1 topic")
}

func (v *vault) wantEnded(out clitest.Output) clitest.Output {
	v.Helper()
	if strings.Contains(out.Stdout, "result: restored") || strings.Contains(out.Stderr, "resumes") {
		v.Errorf("it takes the earlier restore for its own:\n%s", out.Text())
	}
	return out.Contains("result: this restore ended earlier, at 20", "plan: this restore ended earlier, at 20").Contains("copies nothing and sets no group back")
}

func TestRestore_RepeatedSaysWhatHasChanged(t *testing.T) {
	t.Parallel()
	for _, offsets := range []string{"map", "preserve"} {
		t.Run(offsets, func(t *testing.T) {
			t.Parallel()
			v, _, dst := fakeVault(t)
			flags := []string{"--at", v.withTwoTopics(), "--offsets", offsets}
			v.restore(0, flags...)
			kafkatest.Produce(t, dst, "payments", 0, kafkatest.Records(3, 7), kafkatest.ProduceOptions{Txn: kafkatest.Abort})
			kafkatest.Produce(t, dst, "payments", 1, []*kgo.Record{{Headers: []kgo.RecordHeader{{Key: filler.Header}}}})
			if out := v.wantEnded(v.restore(0, flags...)).Says("no topic has newer records"); strings.Contains(out.Text(), "moved") {
				t.Errorf("no group has moved:\n%s", out.Text())
			}

			kafkatest.Produce(t, dst, "orders", 0, kafkatest.Records(3, 8), kafkatest.ProduceOptions{Txn: kafkatest.Commit})
			kafkatest.Produce(t, dst, "orders", 1, kafkatest.Records(2, 9))
			v.commit(dst, "billing", "orders", 9)
			const gained = "orders has gained 5 records"
			out := v.wantEnded(v.restore(0, flags...)).Says(gained, "groups that have moved: billing", "--rename").ErrorSays(gained)
			var plan restore.Plan
			v.must(json.Unmarshal([]byte(v.restore(0, append(flags, "--dry-run", "-o", "json")...).Stdout), &plan))
			if e := plan.Ended; e == nil || time.Since(e.At) > time.Minute || len(e.Gained) != 1 || e.Gained["orders"].Records != 5 || !slices.Equal(e.Moved, []string{"billing"}) {
				t.Errorf("the plan has %+v", e)
			}

			v.deleteOnTarget("orders")
			v.follow(out)
			v.wantRecords("orders", v.held("orders"))
			v.wantUnread("billing", "orders", 6)
			v.archive()
			v.restore(3, "--offsets", offsets).Contains("already has records", "ended at 20")
		})
	}
}

func TestRestore_RepeatedNamesTheCommandForALostTopic(t *testing.T) {
	t.Parallel()
	for how := range losses {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			v, _, _ := fakeVault(t)
			v.restoresLostTopic(how)
		})
	}
}

func TestRestore_RepeatedNamesTheCommandForALostTopicOnKafka(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	dst := kafkatest.Start(t, kafkatest.Options{})
	for how := range losses {
		newVault(t, kafkatest.NewFake(t), dst, ".*").restoresLostTopic(how)
	}
}

var losses = map[string]func(v *vault, topic string){
	"deleted": (*vault).deleteOnTarget,
	"recreated": func(v *vault, topic string) {
		v.deleteOnTarget(topic)
		kafkatest.Topic(v, v.dst, kafkatest.TopicOptions{Name: topic, Partitions: 2})
	},
	"emptied": func(v *vault, topic string) {
		admin := kadm.NewClient(v.dst.Admin())
		ends, err := admin.ListEndOffsets(v.Context(), topic)
		v.must(err)
		_, err = admin.DeleteRecords(v.Context(), ends.Offsets())
		v.must(err)
	},
}

func (v *vault) restoresLostTopic(how string) {
	v.Helper()
	flags := []string{"--at", v.withTwoTopics(), "--rename", how + ".{topic}", "--groups", "audit", "--topic-config", "payments:segment.ms=800000", "--topic-config", "segment.bytes=2000000"}
	v.restore(0, flags...)
	v.produce("orders", 1, 5)
	want := v.held("orders")[:10]
	v.archive()
	losses[how](v, how+".orders")
	v.restore(5, append(flags, "--no-verify")...)
	out := v.wantEnded(v.restore(5, flags...)).Says(how + ".orders was deleted or emptied")
	if n := strings.Count(out.Stdout, "problem: "); n != 1 {
		v.Errorf("one loss makes %d problems:\n%s", n, out.Stdout)
	}
	v.follow(out).Contains("and 0 groups")
	v.wantRecords(how+".orders", want)
	v.wantConfigs(how+".orders", "segment.bytes=2000000")
}

func TestRestore_InterruptedStartsOverAfterALostTopic(t *testing.T) {
	t.Parallel()
	v, _, _ := fakeVault(t)
	v.withTwoTopics()
	v.produce("orders", 5, 3)
	v.archive()
	repair := v.damage(2)
	v.restore(5)
	repair()
	v.deleteOnTarget("orders")
	v.restore(5).Contains("resumes", "delete its other topics too")
	v.deleteOnTarget("payments")
	v.restore(0).Contains("25 records copied")
}

func TestRestore_GivesUpOnAnotherRestoresLeaderlessState(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	v, _, dst := fakeVault(t)
	v.withTwoTopics()
	var other restore.Plan
	v.must(json.Unmarshal([]byte(v.restore(0, "--topics", "orders", "-o", "json").Stdout), &other))
	dst.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets, kmsg.Fetch}, Topic: statelog.Topic(other.Link), Err: kerr.LeaderNotAvailable, Count: -1})
	v.restore(0, "--topics", "payments").Contains("ignoring another restore")
	v.wantRecords("payments", v.held("payments"))
}

func TestRestore_IsNotStoppedByAnotherRestoresTopics(t *testing.T) {
	t.Parallel()
	v, _, dst := fakeVault(t)
	v.withTwoTopics()
	var other restore.Plan
	v.must(json.Unmarshal([]byte(v.restore(0, "--topics", "orders", "-o", "json").Stdout), &other))
	for name, fault := range map[string]kfake.Fault{
		"deleting":   {Topic: "orders", Err: kerr.UnknownTopicOrPartition},
		"leaderless": {Topic: "orders", Err: kerr.LeaderNotAvailable},
		"denied":     {Topic: statelog.Topic(other.Link), Err: kerr.TopicAuthorizationFailed},
	} {
		fault.Keys, fault.Count = []kmsg.Key{kmsg.ListOffsets}, -1
		active := dst.Fault(fault)
		v.restore(0, "--topics", "payments", "--rename", name+".{topic}", "--dry-run").Contains(other.Link)
		v.restore(1, "--topics", "orders", "--dry-run")
		active.Remove()
	}
}
