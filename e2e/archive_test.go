package e2e

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// Writers are killed and compete under traffic. Then the source is lost, and restores to two times equal what it held then.
func TestArchive_RestoresTwoTimesThroughKills(t *testing.T) {
	kafkatest.Long(t)
	cs := kafkatest.StartAll(t, kafkatest.Options{}, kafkatest.Options{})
	src, dst, some := cs[0], cs[1], sequel()
	secret := "planted-" + kafkatest.Nonce(16)
	create := func(name string, partitions int32, configs map[string]string) string {
		return kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: secret + "-" + name, Partitions: partitions, Configs: configs})
	}
	busy := trafficTopics(t, src, 1) // plain, transactions, compacted
	deleted := create("deleted", 3, map[string]string{"max.message.bytes": "2000000", "retention.ms": "864000000"})
	stamped, empty := create("stamped", 1, map[string]string{"message.timestamp.type": "LogAppendTime"}), create("empty", 2, nil)
	kept := append([]string{stamped, empty}, busy...)
	for _, codec := range []string{"", "gzip", "snappy", "lz4", "zstd"} {
		for _, txn := range []kafkatest.Txn{kafkatest.NoTxn, kafkatest.Commit, kafkatest.Abort} { // the log ends with aborted records
			kafkatest.Produce(t, src, deleted, 0, some(64), kafkatest.ProduceOptions{Codec: codec, Txn: txn, BatchRecords: 32})
		}
		kafkatest.Produce(t, src, stamped, 0, some(32), kafkatest.ProduceOptions{Codec: codec})
	}
	large := noisy(1500, 10_000, 1) // too much for one commit object
	for i, r := range large {
		r.Value = append(r.Value, secret...)
		r.Key, r.Headers = fmt.Append(nil, secret, i), []kgo.RecordHeader{{Key: secret, Value: []byte(secret)}}
	}
	kafkatest.Produce(t, src, deleted, 2, large, kafkatest.ProduceOptions{BatchRecords: 10})
	groups := []string{secret + "-middle", secret + "-end", secret + "-aborted", secret + "-later"}
	commitGroups := func(topics []string) {
		middle, end := stands{}, stands{}
		for topic, es := range logEnds(t, src, topics...) {
			for p, e := range es {
				middle[laneKey(topic, int32(p))], end[laneKey(topic, int32(p))] = e/2, e
			}
		}
		stand(t, src, groups[0], middle)
		stand(t, src, groups[1], end)
	}

	a := newArchive(t, src, ".*")
	x := startTraffic(t, src, busy, seeded(t)).dense()
	first, second := a.writer(), a.writer()
	for _, point := range []string{"archive_before_commit:1", "archive_after_commit:1", "archive_before_commit:3", "archive_after_commit:3"} {
		first.launch("LOCKSTEP_FAILPOINT=" + point)
		first.exits(-1, startPatience)
	}
	first.launch()
	second.launch()
	a.awaitCommit()
	var early clusterContents
	var earlyAt string
	x.paused(func() {
		topics := append([]string{deleted}, kept...)
		commitGroups(topics)
		stand(t, src, groups[2], at(deleted, 0, 150))
		early = contentsOf(t, src, "", topics, groups...)
		earlyAt = a.awaitCommit()
	})

	deleteTopic(t, src, deleted)
	added := create("added", 1, nil)
	addPartitions(t, src, empty, 3)
	setTopic(t, src, busy[0], map[string]string{"retention.ms": "1728000000"})
	for _, w := range []*service{first, second} { // the other writer has to continue, and this one wakes up with an old state
		w.now().freeze(t)
		kafkatest.Produce(t, src, added, 0, some(50))
		a.awaitCommit()
		w.now().thaw(t)
		a.awaitCommit()
	}
	first.kill()
	second.kill()
	x.end()
	commitGroups(kept)
	stand(t, src, groups[3], at(added, 0, 70))
	late := contentsOf(t, src, "", append(kept, added), groups...)
	lateAt := a.writeOnce()
	kafkatest.Produce(t, src, added, 0, some(50))
	stand(t, src, groups[3], at(added, 0, 120))
	a.writeOnce()
	src.Kill(t, 1)

	a.command("archive", "check", "--read-data").want(t, 0)
	a.command("archive", "list").want(t, 0).says(t, deleted).show(t)
	a.wantHidden(secret, busy[0], src.ID(), "retention.ms")
	for _, point := range []string{"after_open:1", "before_answer:2", "after_send:2", "failover_seal:1", "failover_after_groups:1", "failover_after_promote:1"} {
		a.killRestore(point, dst, earlyAt)
	}
	a.restore(dst, earlyAt).want(t, 0).show(t)
	early.wantOn(t, dst, "")
	a.restore(dst, lateAt).want(t, 3).show(t) // the topics have the records of another restore
	a.restore(dst, lateAt, renamedTo("late.")...).want(t, 0).show(t)
	late.wantOn(t, dst, "late.")
	early.wantOn(t, dst, "")
	for _, topic := range []string{added, "late." + deleted} {
		if topicExists(t, dst, topic) {
			t.Errorf("%s was restored to a time at which it did not exist", topic)
		}
	}
}

// A broker forgets the producer of old records at once, and deletes them as soon as the topic's retention applies.
func TestArchive_OldRecordsSurviveKillsAndRetention(t *testing.T) {
	kafkatest.Long(t)
	cs := kafkatest.StartAll(t, kafkatest.Options{Properties: map[string]string{"log.initial.task.delay.ms": "3600000"}}, // no retention yet
		kafkatest.Options{Properties: map[string]string{"log.retention.check.interval.ms": "200", "producer.id.expiration.check.interval.ms": "200"}})
	src, dst := cs[0], cs[1]
	records := noisy(2000, 10_000, 1)
	for i, r := range records {
		r.Timestamp = time.Now().AddDate(0, -1, 0).Add(time.Duration(i) * time.Second)
	}
	own := kafkatest.Topic(t, src, kafkatest.TopicOptions{Configs: map[string]string{"retention.ms": "86400000"}})
	inherited, recent := kafkatest.Topic(t, src), kafkatest.Topic(t, src)
	kafkatest.Produce(t, src, own, 0, records, kafkatest.ProduceOptions{BatchRecords: 20})
	kafkatest.Produce(t, src, inherited, 0, records[:10])
	kafkatest.Produce(t, src, recent, 0, sequel()(10))
	stand(t, src, "billing", at(own, 0, 1234))
	want := contentsOf(t, src, "", []string{own, inherited, recent}, "billing")
	want.configs[own+" retention.ms"], want.configs[inherited+" retention.ms"] = "-1", "-1"
	a := newArchive(t, src, ".*")
	point := a.writeOnce()
	src.Kill(t, 1)

	a.killRestore("after_send:5", dst, point)
	if end := kafkatest.End(t, dst, own, 0); end == 0 || end >= int64(len(records)) {
		t.Fatalf("the restore was killed after %d of %d records", end, len(records))
	}
	awaitForgotten(t, dst, own)
	a.killRestore("before_answer:3", dst, point)
	a.killRestore("after_send:3", dst, point)
	a.restore(dst, point).want(t, 0).says(t, "retention").show(t)
	kafkatest.AwaitApplied(t, dst)
	control := kafkatest.Topic(t, dst)
	for n := range int64(2) { // a complete retention check lies between two deletions
		kafkatest.Produce(t, dst, control, 0, records[:1])
		kafkatest.Eventually(t, 10*time.Second, func() (bool, string) {
			return kafkatest.LogStart(t, dst, control, 0) > n, "retention has not deleted an old record of another topic"
		})
	}
	want.wantOn(t, dst, "")
}

func TestArchive_StoreOutageLosesNothing(t *testing.T) {
	kafkatest.Long(t)
	src, dst := pair(t)
	topics, group := trafficTopics(t, src, 1), groupName("billing")
	a := newArchive(t, src, beginning(kafkatest.TopicPrefix(t)))
	w := a.writer().start()
	x := startTraffic(t, src, topics, seeded(t)).dense()
	a.awaitCommit()

	a.store.Kill(t)
	kafkatest.Produce(t, src, topics[0], 0, noisy(1500, 10_000, 1))
	stand(t, src, group, at(topics[0], 0, 200))
	a.command("archive", "check").want(t, 1).says(t, "unreachable").show(t)
	kafkatest.Eventually(t, 20*time.Second, func() (bool, string) {
		r := w.command("status")
		return strings.Contains(r.stdout, "unreachable"), r.String()
	})
	x.end()
	want := contentsOf(t, src, "", topics, group)
	a.store.Restart(t)
	point := a.awaitCommit()
	w.stop()

	a.command("archive", "check", "--read-data").want(t, 0)
	a.restore(dst, point).want(t, 0)
	want.wantOn(t, dst, "")
	if log := w.now().log(); strings.Contains(log, a.secretKey()) || strings.Contains(log, a.store.Password()) {
		t.Error("the log has the key or the store's password")
	}
}

// Object lock does not prevent delete markers. They make the archive incomplete until it is repaired, or read with versions=oldest.
func TestArchive_DeletedObjectsAreFoundAndStillReadable(t *testing.T) {
	kafkatest.Long(t)
	src, dst := pair(t)
	topic := kafkatest.Topic(t, src)
	kafkatest.Produce(t, src, topic, 0, noisy(1500, 10_000, 1))
	a := newArchive(t, src, exactly(topic))
	point := a.writeOnce()
	keys := slices.Sorted(maps.Keys(a.store.Objects(t)))
	pack := slices.IndexFunc(keys, func(key string) bool { return strings.HasPrefix(key, "kafka/pack/") })
	if pack < 0 {
		t.Fatalf("no pack among %q", keys)
	}
	a.store.Delete(t, keys[pack])
	a.command("archive", "check").want(t, 1).says(t, strings.TrimPrefix(keys[pack], "kafka/")).show(t)
	a.restore(dst, point).want(t, 5).show(t)
	w := a.writer().start()
	lockstep(t, slices.Concat(a.env, []string{"archive", "repair", "-c", w.file})...).want(t, 0).says(t, "repaired 1 object").show(t)
	a.awaitCommit()
	w.stop()
	a.command("archive", "check", "--read-data").want(t, 0)
	a.restore(dst, point, renamedTo("repaired.")...).want(t, 0)
	contentsOf(t, src, "", []string{topic}).wantOn(t, dst, "repaired.")

	for _, key := range keys {
		a.store.Delete(t, key)
	}
	a.url += "&versions=oldest"
	a.command("archive", "check", "--read-data").want(t, 0)
	a.restore(dst, point).want(t, 0)
	contentsOf(t, src, "", []string{topic}).wantOn(t, dst, "")
}

// The writer has only the ACLs that docs/permissions.md lists.
func TestArchive_ReadOnlySourceWithACLsAndQuotas(t *testing.T) {
	kafkatest.Long(t)
	o := kafkatest.Options{Authorizer: true, Properties: map[string]string{"super.users": "User:ANONYMOUS;User:admin"},
		Security: kafkatest.Security{SASL: "PLAIN", Users: map[string]string{"admin": "admin", "archiver": "archiver", "billing": "billing"}}}
	cs := kafkatest.StartAll(t, o, o)
	src, dst := cs[0], cs[1]
	topic := kafkatest.Topic(t, src)
	kafkatest.Produce(t, src, topic, 0, sequel()(100))
	stand(t, src, "invoices", at(topic, 0, 40))
	for _, b := range []*kadm.ACLBuilder{
		aclOf().Topics(topic).Allow("User:archiver").Operations(kadm.OpRead, kadm.OpDescribeConfigs),
		aclOf().Groups("invoices").Allow("User:archiver").Operations(kadm.OpDescribe),
		aclOf().Clusters().Allow("User:archiver").Operations(kadm.OpDescribe, kadm.OpDescribeConfigs),
		aclOf().Topics(topic).Groups("invoices").Allow("User:billing").Operations(kadm.OpRead),
		aclOf().Topics(topic).Allow("User:billing").Operations(kadm.OpWrite),
	} {
		grant(t, src, b.AllowHosts("*"))
	}
	setQuota(t, src, "billing", "consumer_byte_rate", 5e6)
	want := contentsOf(t, src, "", []string{topic}, "invoices")
	acls := permissionsOf(t, src, "billing")
	a := newArchive(t, src, ".*")
	a.conf.primaryMore, a.conf.backup, a.conf.backupUser = sasl("archiver"), dst.Brokers(), "admin"
	point := a.writeOnce()
	setQuota(t, src, "billing", "consumer_byte_rate", 7e6)
	grant(t, src, aclOf().Topics(topic).Allow("User:billing").AllowHosts("*").Operations(kadm.OpDescribeConfigs))
	a.writeOnce()
	src.Kill(t, 1)

	a.wantHidden("billing", "invoices", "consumer_byte_rate")
	a.command("restore", "-c", a.writer().file, "--to", "backup", "--at", point, "--acls", "--quotas", "--yes").want(t, 0).show(t)
	want.wantOn(t, dst, "")
	if diff := cmp.Diff(acls, permissionsOf(t, dst, "billing")); diff != "" {
		t.Errorf("ACLs (-source +restored):\n%s", diff)
	}
	if got := quotaOf(t, dst, "billing", "consumer_byte_rate"); got != 5e6 {
		t.Errorf("the restored quota is %v", got)
	}
	if _, err := consumeAs(t, dst, "billing", topic, "invoices"); err != nil {
		t.Errorf("billing reads: %v", err)
	}
	if err := produceAs(t, dst, "billing", topic, ""); err != nil {
		t.Errorf("billing writes: %v", err)
	}
}

// The source loses the end of three logs. Before the writer looks again, one stays short, one regains its length, and one passes it.
func TestArchive_TruncatedSourceKeepsBothHistories(t *testing.T) {
	kafkatest.Long(t)
	src, some := kafkatest.Start(t, kafkatest.Options{}), sequel()
	topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: 3})
	for p := range int32(3) {
		kafkatest.Produce(t, src, topic, p, some(100), kafkatest.ProduceOptions{BatchRecords: 10})
		stand(t, src, "billing", at(topic, p, 90))
	}
	before := contentsOf(t, src, "", []string{topic}, "billing")
	a := newArchive(t, src, exactly(topic))
	w := a.writer().start()
	beforeAt := a.awaitCommit()

	w.now().freeze(t)
	src.Kill(t, 1)
	for p := range int32(3) {
		src.CutLog(t, 1, topic, p, 60)
	}
	src.Restart(t, 1)
	kafkatest.AwaitLeaders(t, src, topic)
	for p, n := range []int{10, 40, 70} {
		kafkatest.Produce(t, src, topic, int32(p), some(n), kafkatest.ProduceOptions{BatchRecords: 10})
		stand(t, src, "billing", at(topic, int32(p), 65))
	}
	after := contentsOf(t, src, "", []string{topic}, "billing")
	w.now().thaw(t)
	afterAt := a.awaitCommit()
	w.stop()

	a.command("archive", "check", "--read-data").want(t, 0)
	a.restore(src, beforeAt, renamedTo("before.")...).want(t, 0)
	before.wantOn(t, src, "before.")
	a.restore(src, afterAt, renamedTo("after.")...).want(t, 0)
	after.wantOn(t, src, "after.")
}

// The archive keeps records that the source deletes later. A restore starts at the source's log start, and has each key's last value.
func TestArchive_SourceCompactsAndDeletesArchivedRecords(t *testing.T) {
	kafkatest.Long(t)
	src, dst := pair(t)
	compacted, trimmed := kafkatest.CompactedTopic(t, src, kafkatest.TopicOptions{}), kafkatest.Topic(t, src)
	kafkatest.Produce(t, src, compacted, 0, kafkatest.KeyedRecords(90, 20, 1))
	kafkatest.Produce(t, src, trimmed, 0, sequel()(100), kafkatest.ProduceOptions{BatchRecords: 10})
	untrimmed := contentsOf(t, src, "", []string{trimmed})
	a := newArchive(t, src, beginning(kafkatest.TopicPrefix(t)))
	a.writeOnce()
	kafkatest.Produce(t, src, compacted, 0, kafkatest.KeyedRecords(90, 10, 2), kafkatest.ProduceOptions{BatchRecords: 10})
	kafkatest.Compact(t, src, compacted, 0)
	deleteBefore(t, src, trimmed, 0, 35) // inside a batch
	point := a.writeOnce()

	a.restore(dst, point).want(t, 0)
	contentsOf(t, src, "", []string{trimmed}).wantOn(t, dst, "")
	lastValues := func(c kafkatest.Target) map[string]string {
		last := map[string]string{}
		for _, r := range kafkatest.Read(t, c, compacted, 0, true) {
			last[string(r.Key)] = recordText(r)
		}
		return last
	}
	if diff := cmp.Diff(lastValues(src), lastValues(dst)); diff != "" {
		t.Errorf("last values (-source +restored):\n%s", diff)
	}
	a.restore(dst, point, "--topics", trimmed, "--include-expired", "--rename", "all.{topic}", "--no-groups").want(t, 0)
	untrimmed.wantOn(t, dst, "all.")
}

func TestArchive_RestoresBesideLiveTopics(t *testing.T) {
	kafkatest.Long(t)
	src, _ := pair(t)
	topic, group := kafkatest.Topic(t, src), groupName("billing")
	produced := 0
	produceMore := func() {
		var records []*kgo.Record
		for range 50 {
			records, produced = append(records, kgo.StringRecord(fmt.Sprint(produced))), produced+1
		}
		kafkatest.Produce(t, src, topic, 0, records)
	}
	produceMore()
	stand(t, src, group, at(topic, 0, 20))
	want := contentsOf(t, src, "", []string{topic}, group)
	a := newArchive(t, src, exactly(topic))
	w := a.writer().start()
	point := a.awaitCommit()
	live := kafkatest.NewJavaLiveClients(t).StartLiveClients(t, src.Brokers()[0],
		kafkatest.LiveClient{Name: "live", Kind: "subscribe", Topics: []string{topic}, Configs: []string{"group.id=" + group, "auto.commit.interval.ms=100"}})
	produceMore()
	awaitCommitted(t, src, group, topic, 0, 100, groupPatience)
	liveContents := contentsOf(t, src, "", []string{topic}, group)

	a.restore(src, point).want(t, 3).show(t)
	a.restore(src, point, renamedTo("restored.")...).want(t, 0).show(t)
	want.wantOn(t, src, "restored.")
	liveContents.wantOn(t, src, "")
	// Commit metadata is copied only where offsets map one to one, as here.
	if got, _ := committed(t, src, "restored."+group).Lookup("restored."+topic, 0); got.Metadata != "up to 20" {
		t.Errorf("the restored commit is %+v", got)
	}
	read := kafkatest.NewJavaConsumer(t).Consume(t, src, kafkatest.JavaConsumer{Group: "restored." + group, Topics: []string{"restored." + topic}, Records: 30})
	if len(read) != 30 || read[0].Value != "20" || read[29].Value != "49" {
		t.Errorf("the restored group read %v", read)
	}
	produceMore()
	awaitCommitted(t, src, group, topic, 0, 150, groupPatience)
	if got := live.Values(t, "live", topic); len(got) != 130 || !slices.IsSorted(got) || live.Exception(t, "live") != "" {
		t.Errorf("the live consumer read %v; exception %q", got, live.Exception(t, "live"))
	}
	w.stop()
}
