package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/api"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// takeoverProperties store offsets so seldom that a restart after a kill replays.
const takeoverProperties = `clusters = primary, backup
primary.bootstrap.servers = %s
backup.bootstrap.servers = %s
primary->backup.enabled = true
primary->backup.topics = orders
replication.policy.class = org.apache.kafka.connect.mirror.%s
sync.group.offsets.enabled = true
sync.group.offsets.interval.seconds = 1
emit.checkpoints.interval.seconds = 1
refresh.groups.interval.seconds = 1
backup->primary.emit.heartbeats.enabled = false
backup.offset.flush.interval.ms = 600000
backup.scheduled.rebalance.max.delay.ms = 0

replication.factor = 1
checkpoints.topic.replication.factor = 1
heartbeats.topic.replication.factor = 1
offset-syncs.topic.replication.factor = 1
config.storage.replication.factor = 1
offset.storage.replication.factor = 1
status.storage.replication.factor = 1
offset.storage.partitions = 3
status.storage.partitions = 1
sync.topic.acls.enabled = false
backup.plugin.discovery = service_load
`

// mirrorMakerPatience covers the start of a JVM, and the session of a worker that was killed.
const mirrorMakerPatience = 2 * time.Minute

// takeoverScene is a real MirrorMaker 2 that copies the topic orders between clusters of its own.
type takeoverScene struct {
	t          *testing.T
	src, dst   *kafkatest.Cluster
	file       string
	mirror     string
	some       func(int) []*kgo.Record
	mirrorRuns int
}

const ordersPartitions = 2

func (x *takeoverScene) startMirrorMaker() *process {
	x.t.Helper()
	argv, err := kafkatest.MirrorMakerCommand()
	if err != nil {
		x.t.Fatal(err)
	}
	x.mirrorRuns++
	p := startBinary(x.t, argv[0], fmt.Sprintf("%s.%d.log", x.file, x.mirrorRuns), nil, append(argv[1:], x.file)...)
	x.t.Cleanup(func() {
		if p.kill(x.t); x.t.Failed() {
			x.t.Log(tail(p.log(), 15))
		}
	})
	return p
}

// write adds a committed and an aborted transaction to each partition.
func (x *takeoverScene) write(n int) {
	for p := range int32(ordersPartitions) {
		kafkatest.Produce(x.t, x.src, "orders", p, x.some(3), kafkatest.ProduceOptions{Txn: kafkatest.Abort})
		kafkatest.Produce(x.t, x.src, "orders", p, x.some(n), kafkatest.ProduceOptions{Txn: kafkatest.Commit})
	}
}

// writeUntil keeps writing until each partition of the mirror has grown by n records.
func (x *takeoverScene) writeUntil(n int64) {
	x.t.Helper()
	was := logEnds(x.t, x.dst, x.mirror)
	kafkatest.Eventually(x.t, mirrorMakerPatience, func() (bool, string) {
		rest(x.t.Context(), 500*time.Millisecond)
		x.write(20)
		now := logEnds(x.t, x.dst, x.mirror)
		for p, end := range was[x.mirror] {
			if now[x.mirror][p] < end+n {
				return false, fmt.Sprintf("the mirror has grown from %v to %v", was, now)
			}
		}
		return true, ""
	})
}

func TestAdopt_RunningMirrorMaker(t *testing.T) {
	kafkatest.Long(t)
	for policy, mirror := range map[string]string{"DefaultReplicationPolicy": "primary.orders", "IdentityReplicationPolicy": "orders"} {
		t.Run(policy, func(t *testing.T) {
			newTakeoverScene(t, policy, mirror, "").takeOver(policy)
		})
	}
}

func newTakeoverScene(t *testing.T, policy, mirror, more string) *takeoverScene {
	o := kafkatest.SharedOptions(kafkatest.Kafka4, 1)
	both := kafkatest.StartAll(t, o, o)
	x := &takeoverScene{t: t, src: both[0], dst: both[1], file: filepath.Join(t.TempDir(), "mm2.properties"), mirror: mirror, some: sequel()}
	text := fmt.Sprintf(takeoverProperties, strings.Join(x.src.Brokers(), ","), strings.Join(x.dst.Brokers(), ","), policy)
	if err := os.WriteFile(x.file, []byte(text+more), 0o600); err != nil {
		t.Fatal(err)
	}
	kafkatest.Topic(t, x.src, kafkatest.TopicOptions{Name: "orders", Partitions: ordersPartitions})
	x.write(2000)
	return x
}

// With exactly-once, the mirror holds MirrorMaker 2's transactions and markers, and no duplicate.
func TestAdopt_ExactlyOnceMirrorMaker(t *testing.T) {
	kafkatest.Long(t)
	const policy = "DefaultReplicationPolicy"
	x := newTakeoverScene(t, policy, "primary.orders", "backup.exactly.once.source.support = enabled\nprimary.consumer.isolation.level = read_committed\n")
	commitAt(t, x.src, "behind", "orders", 0, 150)
	s, mirrorMaker := x.service(), x.startMirrorMaker()
	kafkatest.Eventually(t, mirrorMakerPatience, func() (bool, string) {
		return committedAt(t, x.dst, "behind", x.mirror, 0) >= 0, "MirrorMaker 2 has not synced the group"
	})
	x.writeUntil(50)
	mirrorMaker.kill(t)
	if !slices.ContainsFunc(kafkatest.Headers(t, x.dst, x.mirror, 0, 0), kafkatest.Batch.Control) {
		t.Fatal("MirrorMaker 2 has used no transaction")
	}
	x.write(20)
	kafkatest.Eventually(t, mirrorMakerPatience, func() (bool, string) {
		plan := x.plan(s, 0, 3)
		return plan[0].Refused == "" && plan[1].Refused == "", fmt.Sprintf("%+v", plan)
	})
	x.start(s)
	s.copied(x.src, "orders")
	kafkatest.MustEqual(t, x.src, x.dst, []kafkatest.Pair{{Src: "orders", Dst: x.mirror}})
	awaitCommitted(t, x.dst, "behind", x.mirror, 0, readTakenOver(t, x.src, x.dst, "orders", x.mirror, 0).lastCopy(150), 30*time.Second)
	s.command("verify", s.link()).want(t, 0).says(t, "no difference")
}

func (x *takeoverScene) takeOver(policy string) {
	t, src, dst := x.t, x.src, x.dst
	groups := map[string]int64{"behind": 150, "replayed": 1900}
	for group, at := range groups {
		commitAt(t, src, group, "orders", 0, at)
	}
	s := x.service()

	first := x.startMirrorMaker()
	kafkatest.Eventually(t, mirrorMakerPatience, func() (bool, string) {
		return committedAt(t, dst, "replayed", x.mirror, 0) >= 0, "MirrorMaker 2 has not synced a group"
	})
	x.writeUntil(50)
	if step := x.plan(s, 3)[0]; !strings.Contains(step.Refused, "and copies the partition") || step.Match == nil {
		t.Errorf("while MirrorMaker 2 runs idle, the plan is %+v", step)
	}
	first.kill(t)
	x.storeOffset(0, 999) // as an earlier flush would have; the other partition is replayed from its start
	second := x.startMirrorMaker()
	x.writeUntil(1200)
	second.kill(t)
	x.write(20)

	var plan []model.OrderStep
	kafkatest.Eventually(t, mirrorMakerPatience, func() (bool, string) {
		plan = x.plan(s, 0, 3)
		return plan[0].Refused == "" && plan[1].Refused == "", fmt.Sprintf("%+v", plan)
	})
	if !slices.ContainsFunc(plan[0].Match.Notes, func(n model.MatchNote) bool {
		return n.Kind == "duplicate" && n.Source[0] <= 1900 && 1900 < n.Source[1]
	}) {
		t.Errorf("the plan lists no duplicates around the group: %+v", plan[0].Match)
	}
	if !slices.ContainsFunc(plan[1].Match.Notes, func(n model.MatchNote) bool { return n.Kind == "not_compared" }) {
		t.Errorf("the plan does not mention the replay before the map: %+v", plan[1].Match)
	}
	x.start(s)
	x.write(20)
	s.copied(src, "orders")
	for p, step := range plan {
		readTakenOver(t, src, dst, "orders", x.mirror, int32(p)).checkRecords(step.Match)
	}
	x.checkGroups(policy, groups)
	s.command("verify", s.link()).want(t, 0).says(t, "no difference", "before the topic was adopted")
	x.handBack(s)
}

// service runs MirrorMaker 2's own file, while its commands get the imported one.
func (x *takeoverScene) service() *service {
	c := linkBetween(x.src, x.dst, nil)
	c.links[0].name = "primary-to-backup"
	s := newService(x.t, c)
	imported := lockstep(x.t, "import", "mm2", x.file).want(x.t, 0).stdout
	if err := os.WriteFile(s.file, fmt.Appendf(nil, "%s\napi: {listen: %q}\n", imported, s.conf.listen), 0o600); err != nil {
		x.t.Fatal(err)
	}
	return s
}

func (x *takeoverScene) start(s *service) {
	env := []string{"LOCKSTEP_API__LISTEN=" + s.conf.listen, "LOCKSTEP_NODE__DATA_DIR=" + s.conf.dataDir}
	s.runs = append(s.runs, startProcess(x.t, filepath.Join(s.logs, "run.log"), env, "run", "--mm2", x.file, "--adopt"))
	s.awaitReady(s.now())
}

// plan returns the steps of a dry run, by partition.
func (x *takeoverScene) plan(s *service, codes ...int) (plan []model.OrderStep) {
	x.t.Helper()
	r := lockstep(x.t, "run", "--mm2", x.file, "--adopt", "--dry-run", "-o", "json")
	if !slices.Contains(codes, r.code) {
		x.t.Fatalf("want an exit code of %v: %s", codes, r)
	}
	for p := range int32(ordersPartitions) {
		plan = append(plan, stepsOf(x.t, r)[s.laneName("orders", p)])
	}
	return plan
}

// checkGroups compares the committed offsets on the target, and what RemoteClusterUtils makes of the checkpoints.
func (x *takeoverScene) checkGroups(policy string, groups map[string]int64) {
	t := x.t
	p := readTakenOver(t, x.src, x.dst, "orders", x.mirror, 0)
	for group, at := range groups {
		awaitCommitted(t, x.dst, group, x.mirror, 0, p.lastCopy(at), 30*time.Second)
		awaitCheckpoint(t, x.dst, group, x.mirror, at, p.lastCopy(at))
	}
	answers := kafkatest.NewJava(t, "../checkpoint/mm2/testdata/Readers.java").Run(t, "translate primary behind\ntranslate primary replayed\n",
		"org.apache.kafka.connect.mirror.Readers", strings.Join(x.dst.Brokers(), ","), "org.apache.kafka.connect.mirror."+policy, ".", "primary")
	for group, at := range groups {
		want := fmt.Sprintf("translate %s %s/0 %d =", group, x.mirror, p.lastCopy(at))
		if !slices.ContainsFunc(answers, func(line string) bool { return strings.HasPrefix(line, want) }) {
			t.Errorf("Java does not say %q but\n%s", want, strings.Join(answers, "\n"))
		}
	}
}

// handBack returns to MirrorMaker 2 as the manual says: with the lanes' offsets in its offsets topic, it copies nothing twice.
func (x *takeoverScene) handBack(s *service) {
	t := x.t
	s.command("links", "pause", s.link(), "--yes").want(t, 0)
	var listed struct{ Lanes []api.Lane }
	decode(t, s.command("lanes", "list", "-o", "json").want(t, 0), &listed)
	s.stop()
	resumed := kafkatest.CompareOptions{SrcUncommitted: true, SrcFrom: make(map[int32]int64), DstFrom: make(map[int32]int64)}
	for _, l := range listed.Lanes {
		x.storeOffset(l.Partition, l.SourceOffset-1)
		resumed.SrcFrom[l.Partition], resumed.DstFrom[l.Partition] = kafkatest.End(t, x.src, "orders", l.Partition), kafkatest.End(t, x.dst, x.mirror, l.Partition)
	}
	x.write(7) // and 3 aborted records
	x.startMirrorMaker()
	for p, from := range resumed.DstFrom {
		kafkatest.Eventually(t, mirrorMakerPatience, func() (bool, string) {
			return kafkatest.End(t, x.dst, x.mirror, p) >= from+10, "MirrorMaker 2 has not resumed"
		})
	}
	if len(resumed.DstFrom) != ordersPartitions {
		t.Fatalf("lanes list shows %+v", listed.Lanes)
	}
	kafkatest.MustEqual(t, x.src, x.dst, []kafkatest.Pair{{Src: "orders", Dst: x.mirror}}, resumed)
}

// storeOffset writes the last source offset that MirrorMaker 2 is to take as copied.
func (x *takeoverScene) storeOffset(partition int32, offset int64) {
	x.t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(x.dst.Brokers()...), kgo.DisableClientMetrics()) // it partitions keys as Java does
	if err != nil {
		x.t.Fatal(err)
	}
	defer cl.Close()
	key := fmt.Appendf(nil, `["MirrorSourceConnector",{"cluster":"primary","partition":%d,"topic":"orders"}]`, partition)
	stored := &kgo.Record{Topic: "mm2-offsets.primary.internal", Key: key, Value: fmt.Appendf(nil, `{"offset":%d}`, offset)}
	if err := cl.ProduceSync(x.t.Context(), stored).FirstErr(); err != nil {
		x.t.Fatal(err)
	}
}
