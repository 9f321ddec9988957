package e2e

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// wantPeriods checks how often the archive has begun a topic.
func (a *testArchive) wantPeriods(topic string, want int) {
	a.t.Helper()
	if list := a.command("archive", "list", "-o", "csv").want(a.t, 0).stdout; strings.Count(list, "\n"+topic+",") != want {
		a.t.Errorf("want %d rows of %s:\n%s", want, topic, list)
	}
}

func TestArchive_ElectionsRepeatNothingAndReplicasAreRestored(t *testing.T) {
	kafkatest.Long(t)
	c, some := kafkatest.Start(t, kafkatest.Options{Nodes: 3}), sequel()
	topic := kafkatest.Topic(t, c, kafkatest.TopicOptions{Partitions: 4, Replicas: 3, Configs: map[string]string{"min.insync.replicas": "2"}})
	kafkatest.Produce(t, c, topic, 3, some(10)) // it stays quiet through the elections
	stand(t, c, "billing", at(topic, 3, 4))
	a := newArchive(t, c, exactly(topic))
	w := a.writer().start()
	a.awaitCommit()
	for i, stop := range []func(testing.TB, int32){c.Stop, c.Kill, c.Stop} {
		stop(t, int32(i+1))
		for p := range int32(3) {
			kafkatest.Produce(t, c, topic, p, some(50))
		}
		a.awaitCommit()
		c.Restart(t, int32(i+1))
		kafkatest.Eventually(t, 30*time.Second, func() (bool, string) {
			details, err := c.Kadm().ListTopics(t.Context(), topic)
			inSync := 0
			details.EachPartition(func(p kadm.PartitionDetail) { inSync += len(p.ISR) })
			return inSync == 12, fmt.Sprint(details, err)
		})
	}
	want, point := contentsOf(t, c, "", []string{topic}, "billing"), a.awaitCommit()
	w.stop()
	a.wantPeriods(topic, 1)
	c.Stop(t, 2)
	a.restore(c, point, renamedTo("r.")...).want(t, 0).show(t)
	c.Restart(t, 2)
	want.wantOn(t, c, "r.")
	if details, err := c.Kadm().ListTopics(t.Context(), "r."+topic); err != nil || details["r."+topic].Partitions.NumReplicas() != 3 {
		t.Errorf("want 3 replicas: %v, %v", details, err)
	}
}

func TestArchive_OldFormatsAndNoTopicIDs(t *testing.T) {
	kafkatest.Long(t)
	cs := kafkatest.StartAll(t, kafkatest.Options{Version: kafkatest.Kafka27}, kafkatest.Options{})
	src, dst := cs[0], cs[1]
	a, held := newArchive(t, src, "orders"), make(map[string]clusterContents)
	for i, format := range []string{"0.10.2", "2.7"} {
		kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders", Configs: map[string]string{"message.format.version": format}})
		var point string
		for _, codec := range []string{"gzip", "", "snappy"} {
			kafkatest.Produce(t, src, "orders", 0, kafkatest.KeyedRecords(20+100*i, 10, uint64(i)), kafkatest.ProduceOptions{Plain: true, Codec: codec, BatchRecords: 10})
			stand(t, src, "billing", at("orders", 0, 13))
			point = a.writeOnce()
		}
		held[point] = contentsOf(t, src, "", []string{"orders"}, "billing")
		if _, err := src.Kadm().DeleteTopic(t.Context(), "orders"); err != nil {
			t.Fatal(err)
		}
		kafkatest.Eventually(t, 20*time.Second, func() (bool, string) {
			got, err := src.Kadm().ValidateCreateTopics(t.Context(), 1, 1, nil, "orders")
			return err == nil && got.Error() == nil, fmt.Sprint(got, err)
		})
	}
	a.wantPeriods("orders", 2)
	a.command("archive", "check", "--read-data").want(t, 0)
	for point, want := range held {
		prefix := kafkatest.Nonce(6) + "."
		a.restore(dst, point, renamedTo(prefix)...).want(t, 0).show(t)
		got := contentsOf(t, dst, prefix, want.topics, want.groups...) // the two versions have different configs
		if diff := cmp.Diff(want.records, got.records) + cmp.Diff(want.next, got.next); diff != "" {
			t.Errorf("at %s (-source +restored):\n%s", point, head(diff, 40))
		}
	}
}

func TestArchive_StreamsContinuesWithItsState(t *testing.T) {
	kafkatest.Long(t)
	cs := kafkatest.StartAll(t, kafkatest.Options{}, kafkatest.Options{})
	src, dst, java := cs[0], cs[1], kafkatest.NewJavaCounter(t)
	topic, want := kafkatest.Topic(t, src), make(map[string]int)
	produce := func(n int) {
		var records []*kgo.Record
		for i := range n {
			key := fmt.Sprint("k", i%5)
			records = append(records, kgo.KeyStringRecord(key, "v"))
			want[key]++
		}
		kafkatest.Produce(t, src, topic, 0, records)
	}
	a := newArchive(t, src, ".*")
	w := a.writer().start()
	produce(200)
	java.Count(t, src, "counter", topic, 200)
	produce(50)
	point := a.awaitCommit()
	w.stop()
	src.Kill(t, 1)
	a.restore(dst, point).want(t, 0).show(t)
	if got := java.Count(t, dst, "counter", topic, 250); !maps.Equal(got, want) {
		t.Errorf("the counts are %v, want %v", got, want)
	}
}

// The user has a fetch quota, and for the restored names the ACLs that docs/permissions.md lists.
func TestArchive_ThrottledUserWithTheDocumentedACLs(t *testing.T) {
	kafkatest.Long(t)
	c := kafkatest.Start(t, kafkatest.Options{Authorizer: true, Properties: map[string]string{"super.users": "User:ANONYMOUS;User:admin", "quota.window.num": "2"},
		Security: kafkatest.Security{SASL: "PLAIN", Users: map[string]string{"admin": "admin", "archiver": "archiver"}}})
	topic := kafkatest.Topic(t, c)
	kafkatest.Produce(t, c, topic, 0, kafkatest.Records(100_000, 1), kafkatest.ProduceOptions{BatchRecords: 1000})
	stand(t, c, "billing", at(topic, 0, 40))
	for _, b := range []*kadm.ACLBuilder{
		aclOf().Topics(topic).Operations(kadm.OpRead, kadm.OpDescribeConfigs),
		aclOf().Groups("billing").Operations(kadm.OpDescribe),
		aclOf().Clusters().Operations(kadm.OpDescribeConfigs),
		aclOf().Topics("r."+topic).Operations(kadm.OpCreate, kadm.OpAlter, kadm.OpWrite, kadm.OpRead, kadm.OpAlterConfigs, kadm.OpDelete),
		aclOf().Groups("r.billing").Operations(kadm.OpRead),
		aclOf().Topics("lockstep.restore-").ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpCreate, kadm.OpRead, kadm.OpWrite, kadm.OpAlterConfigs),
		aclOf().TransactionalIDs("lockstep.restore-").ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpWrite),
	} {
		grant(t, c, b.Allow("User:archiver").AllowHosts("*"))
	}
	setQuota(t, c, "archiver", "consumer_byte_rate", 1e6)
	want, a := contentsOf(t, c, "", []string{topic}, "billing"), newArchive(t, c, ".*")
	a.conf.primaryMore = sasl("archiver")
	a.writeOnce()
	a.command(append(renamedTo("r."), "restore", "-c", a.writer().file, "--to", "primary", "--yes")...).want(t, 0).show(t)
	want.wantOn(t, c, "r.")
}
