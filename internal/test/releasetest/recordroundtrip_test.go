package releasetest

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/checkpoint"
	"lockstep/checkpoint/mm2"
	"lockstep/internal/test/kafkatest"
)

// What the recorded round trip works with.
const (
	reverseLink  = "dr-back"
	connectTopic = "connect_configs"
	sinkGroup    = "connect-s3"
	holed        = "holed" // another program has copied it, except for source offsets 1000 to 1002
	rewound      = "rewound"
	kept         = "kept"
	deleted      = "deleted"   // on both clusters
	customers    = "customers" // staging repartitions it
	segmentBytes = "50000000"  // another client sets it on the mirror of orders
	periodFrom   = "2020-01-01T00:00:00Z"
	usersFrom    = "2021-01-01T00:00:00Z" // a later refresh of one topic
)

// The files of that run, each a []stateRecord.
const (
	beforeFile      = "roundtrip/before.json" // the standby link before its failover
	afterFile       = "roundtrip/after.json"  // and after its failback
	reverseFile     = "roundtrip/reverse.json"
	repartitionFile = "roundtrip/staging.json"
)

// recordRoundTrip stores the records that are new in 0.4.0, before and after a failover and a failback.
func recordRoundTrip(t *testing.T, program, out string) {
	t.Helper()
	r := &recording{t: t, program: program, dir: t.TempDir(), out: out}
	r.src, r.dst = kafkatest.FakePair(t)
	r.fillForRoundTrip()
	r.fillHoled()
	writeFile(t, filepath.Join(r.dir, "n1.yaml"), fmt.Appendf(nil, `
node: {id: n1, data_dir: n1}
api: {listen: %q}
clusters: {primary: {brokers: [%q]}, backup: {brokers: [%q]}}
links:
  - {name: dr, source: primary, target: backup, topics: {include: [orders, connect_configs, holed, deleted, differing]}, acls: {sync: true}}
  - {name: dr-back, source: backup, target: primary, topics: {include: [orders, connect_configs, holed]}, acls: {sync: true}, reverse_of: dr}
  - name: staging
    purpose: staging
    source: primary
    target: backup
    topics: {include: [customers, users]}
    mask_key: "a key that masks test records only"
    unmasked: [users]
    repartition: [customers]
    rules: [{topics: [customers], format: json, strict: true, allow: [key as any, value as any, headers as any], mask: [{field: key, with: hash}]}]
`, kafkatest.Address(t), r.src.Brokers()[0], r.dst.Brokers()[0]))

	r.startNode("n1", "--adopt")
	r.awaitKeys("sink/", "lane/"+deleted+"/", "lane/"+holed+"/", "topic/"+orders)
	r.awaitValue(staging, "repartition/", `"next":5`)
	r.awaitValue(staging, "lane/"+users+"/0/cursor/", `"src":5`)
	r.respondToProbe(0)
	r.lockstep("links", "refresh", staging, "--from", periodFrom, "--yes")
	r.lockstep("links", "refresh", staging, "--from", usersFrom, "--topics", users, "--yes")

	r.addForeignRecord()
	r.awaitValue(link, "verify/mismatch/", `"foreign":true`)
	check(t, r.src.MoveTopicPartition(orders, 0, (r.src.LeaderFor(orders, 0)+1)%3))
	r.produce(orders, 0, kafkatest.NoTxn)
	r.awaitKeys("lane/" + orders + "/0/epochs/")
	_, err := kadm.NewClient(r.dst.Admin()).AlterTopicConfigs(t.Context(), []kadm.AlterConfig{
		{Name: "retention.ms", Value: new(retention)}, {Name: "segment.bytes", Value: new(segmentBytes)}}, orders)
	check(t, err)
	check(t, r.src.DeleteTopic(deleted))
	check(t, r.dst.DeleteTopic(deleted))
	r.awaitValue(link, "lane/"+deleted+"/", `"recreated":true`)
	r.awaitValue(link, "topic/"+orders, `"reverted":true`)
	r.stop()
	saveJSON(t, filepath.Join(out, beforeFile), readState(t, r.dst, link))
	saveJSON(t, filepath.Join(out, repartitionFile), readState(t, r.dst, staging))

	r.lockstep("failover", "run", link, "--planned", "--quiet", "0.5", "--yes", "--force")
	r.lockstep("failback", "run", link, "--quiet", "0.5", "--yes")
	saveJSON(t, filepath.Join(out, afterFile), readState(t, r.dst, link))
	saveJSON(t, filepath.Join(out, reverseFile), readState(t, r.src, reverseLink))
}

func (r *recording) fillForRoundTrip() {
	t := r.t
	kafkatest.CreateTopic(t, r.src, kafkatest.TopicOptions{Name: orders, Configs: map[string]string{"retention.ms": retention}})
	for _, topic := range []string{deleted, differing, users, customers} {
		kafkatest.CreateTopic(t, r.src, kafkatest.TopicOptions{Name: topic})
	}
	for _, topic := range []string{orders, deleted, users} {
		r.produce(topic, 0, kafkatest.NoTxn)
	}
	for range 3 {
		r.produce(differing, 0, kafkatest.NoTxn)
	}
	for n := range 5 {
		kafkatest.Produce(t, r.src, customers, 0, []*kgo.Record{kgo.KeyStringRecord(fmt.Sprint("customer ", n), "{}")})
	}
	allow(t, r.src, orders, kadm.OpRead, kadm.OpWrite)
	allow(t, r.dst, orders, kadm.OpRead)

	kafkatest.CreateTopic(t, r.src, kafkatest.TopicOptions{Name: connectTopic, Configs: map[string]string{"cleanup.policy": "compact"}})
	kafkatest.Produce(t, r.src, connectTopic, 0, []*kgo.Record{kgo.KeyStringRecord("connector-s3", `{"properties":{"connector.class":"Sink","topics":"orders"}}`)})
	r.commit(sinkGroup, orders, 2)
}

// fillHoled leaves what MirrorMaker 2 would. Two groups are ahead on the target, one of them at a checkpoint.
func (r *recording) fillHoled() {
	t, checkpoints := r.t, "primary.checkpoints.internal"
	kafkatest.CreateTopic(t, r.src, kafkatest.TopicOptions{Name: holed})
	kafkatest.CreateTopic(t, r.dst, kafkatest.TopicOptions{Name: holed})
	kafkatest.CreateTopic(t, r.dst, kafkatest.TopicOptions{Name: checkpoints})
	var records, copies []*kgo.Record
	now := time.Now()
	for n := range 1100 {
		records = append(records, &kgo.Record{Value: fmt.Append(nil, n), Timestamp: now})
		if n < 1000 || n > 1002 {
			copies = append(copies, &kgo.Record{Value: fmt.Append(nil, n), Timestamp: now})
		}
	}
	kafkatest.Produce(t, r.src, holed, 0, records)
	kafkatest.Produce(t, r.dst, holed, 0, copies)
	for name, at := range map[string]int64{rewound: 950, kept: 960} {
		r.commit(name, holed, 900)
		var offsets kadm.Offsets
		offsets.AddOffset(holed, 0, at, -1)
		check(t, kadm.NewClient(r.dst.Admin()).CommitAllOffsets(t.Context(), name, offsets))
	}
	key, value, err := mm2.Checkpoint{Group: rewound, Key: checkpoint.Key{Topic: holed}, Upstream: 950, Downstream: 950}.Encode()
	check(t, err)
	kafkatest.Produce(t, r.dst, checkpoints, 0, []*kgo.Record{{Key: key, Value: value}})
}
