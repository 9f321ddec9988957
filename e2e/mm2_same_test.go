package e2e

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/checkpoint/mm2"
	"lockstep/internal/test/kafkatest"
)

// smallClusters are the properties for clusters of one broker, and for a quick start.
const smallClusters = `
replication.factor = 1
checkpoints.topic.replication.factor = 1
heartbeats.topic.replication.factor = 1
A->B.offset-syncs.topic.replication.factor = 1
config.storage.replication.factor = 1
offset.storage.replication.factor = 1
status.storage.replication.factor = 1
offset.storage.partitions = 1
status.storage.partitions = 1
sync.topic.acls.enabled = false
refresh.topics.interval.seconds = 5
refresh.groups.interval.seconds = 5
emit.checkpoints.interval.seconds = 2
offset.lag.max = 0
`

// mirrorShape is a properties file, with what both programs must make of it. Every cluster in produced starts with topic t of
// ten records, of which group on-ALIAS has read four.
type mirrorShape struct {
	properties string
	produced   []string
	// topics has each cluster's topics, with the keys of their heartbeats or checkpoints.
	topics map[string][]string
	// readers are the policy and the separator that RemoteClusterUtils is given, and answers what it says on each cluster.
	policy, separator string
	questions         string
	answers           map[string][]string
}

// workerState matches the topics in which each program keeps its own state. They are the only ones that may differ.
var workerState = regexp.MustCompile(`^(__.*|mm2-(configs|offsets|status)\..\.internal|lockstep\..*\.state)$`)

var mirrorShapes = map[string]mirrorShape{
	"both directions": {
		properties: "A->B.enabled = true\nB->A.enabled = true\ntopics = .*\nB->A.offset-syncs.topic.replication.factor = 1\n",
		produced:   []string{"A", "B"},
		topics: map[string][]string{
			"A": {"B.checkpoints.internal on-B:B.t/0", "B.heartbeats A,B", "B.t", "heartbeats B,A", "mm2-offset-syncs.B.internal", "t"},
			"B": {"A.checkpoints.internal on-A:A.t/0", "A.heartbeats B,A", "A.t", "heartbeats A,B", "mm2-offset-syncs.A.internal", "t"},
		},
		policy: "DefaultReplicationPolicy", separator: ".", questions: "hops A\nhops B\nupstream\nheartbeats\ncheckpoints\ntranslate OTHER on-OTHER\n",
		answers: map[string][]string{
			"A": {"hops -1", "hops 1", "upstream [B]", "heartbeats [B.heartbeats, heartbeats]", "checkpoints [B.checkpoints.internal]", "translate on-B B.t/0 4 =kept"},
			"B": {"hops 1", "hops -1", "upstream [A]", "heartbeats [A.heartbeats, heartbeats]", "checkpoints [A.checkpoints.internal]", "translate on-A A.t/0 4 =kept"},
		},
	},
	"a chain with the same names": {
		properties: `A->B.enabled = true
B->C.enabled = true
topics = t
replication.policy.class = org.apache.kafka.connect.mirror.IdentityReplicationPolicy
replication.policy.separator = _
replication.policy.internal.topic.separator.enabled = false
A->B.offset-syncs.topic.location = target
B->C.emit.checkpoints.enabled = false
B->C.emit.offset-syncs.enabled = false
A->C.emit.heartbeats.enabled = false
C->A.emit.heartbeats.enabled = false
C->B.emit.heartbeats.enabled = false
`,
		produced: []string{"A"},
		topics: map[string][]string{
			"A": {"heartbeats B,A", "t"},
			"B": {"A.checkpoints.internal on-A:t/0", "A_heartbeats B,A", "heartbeats A,B", "mm2-offset-syncs.A.internal", "t"},
			"C": {"B_A_heartbeats B,A", "B_heartbeats A,B", "heartbeats B,C", "t"},
		},
		policy: "IdentityReplicationPolicy", separator: "_", questions: "hops A\nhops B\nupstream\n",
		answers: map[string][]string{"B": {"hops 1", "hops -1", "upstream [A]"}, "C": {"hops 2", "hops 1", "upstream [A, B]"}},
	},
}

// The real MirrorMaker 2 and Lockstep run the same file, each on clusters of its own. Topic names, the keys of heartbeats and
// checkpoints, and the answers of RemoteClusterUtils are the same.
func TestMirrorMaker_SameFileSameTopics(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	java := kafkatest.NewJava(t, "../checkpoint/mm2/testdata/Readers.java")
	original, err := kafkatest.MirrorMakerCommand()
	if err != nil {
		t.Fatal(err)
	}
	for name, shape := range mirrorShapes {
		for runner, argv := range map[string][]string{"MirrorMaker": original, "Lockstep": {program(t), "run", "--mm2"}} {
			t.Run(name+"/"+runner, func(t *testing.T) {
				clusters, _ := shape.start(t, argv)
				shape.await(t, clusters)
				for alias, want := range shape.answers {
					questions := strings.ReplaceAll(shape.questions, "OTHER", map[string]string{"A": "B", "B": "A"}[alias])
					got := java.Run(t, questions, "org.apache.kafka.connect.mirror.Readers", strings.Join(clusters[alias].Brokers(), ","),
						"org.apache.kafka.connect.mirror."+shape.policy, shape.separator, "A")
					if diff := cmp.Diff(want, got); diff != "" {
						t.Errorf("RemoteClusterUtils on %s: %s", alias, diff)
					}
				}
				shape.await(t, clusters) // a loop would have made more topics by now
			})
		}
	}
}

// With flows in both directions and their heartbeats running, the applications of A move to B and back, by the file alone. Unlike
// MirrorMaker 2, Lockstep writes checkpoints for a group with offsets in a mirror, under the original topic's name.
func TestMirrorMaker_FailbackByTheirFile(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	shape := mirrorShapes["both directions"]
	shape.properties += "sync.group.offsets.enabled = true\n"
	shape.topics = map[string][]string{
		"A": slices.Concat([]string{"B.checkpoints.internal on-A:t/0 on-B:B.t/0"}, shape.topics["A"][1:]),
		"B": slices.Concat([]string{"A.checkpoints.internal on-A:A.t/0 on-B:t/0"}, shape.topics["B"][1:]),
	}
	clusters, command := shape.start(t, []string{program(t), "run", "--mm2"}, "LOCKSTEP_MM2_FAILBACK=true")
	a, b := clusters["A"], clusters["B"]
	shape.await(t, clusters)
	commitAt(t, b, "moved", "A.t", 0, 6)
	awaitCommitted(t, a, "moved", "t", 0, 6, groupPatience)
	kafkatest.Eventually(t, groupPatience, func() (bool, string) {
		got := topicsWithKeys(t, a)
		return len(got) > 0 && strings.Contains(got[0], " moved:t/0"), fmt.Sprint(got)
	})

	for _, leg := range []struct {
		link       string
		live, idle *kafkatest.Cluster
		from, to   string
	}{{"A-to-B", b, a, "A.t", "t"}, {"A-to-B-back", a, b, "t", "A.t"}} {
		command("failover", "run", leg.link, "--planned", "--quiet", "0.5", "--yes").show(t).want(t, 0)
		kafkatest.Produce(t, leg.live, leg.from, 0, ofKeys(leg.link, 5))
		command("failback", "run", leg.link, "--quiet", "0.5", "--yes").show(t).want(t, 0)
		want := kafkatest.Read(t, leg.live, leg.from, 0, true)
		var got []*kgo.Record
		kafkatest.Eventually(t, copyPatience, func() (bool, string) {
			got = kafkatest.Read(t, leg.idle, leg.to, 0, true)
			return len(got) == len(want), fmt.Sprintf("%d of %d records", len(got), len(want))
		})
		commitAt(t, leg.live, "on-A", leg.from, 0, want[len(want)-2].Offset)
		awaitCommitted(t, leg.idle, "on-A", leg.to, 0, got[len(got)-2].Offset, groupPatience)
	}
	kafkatest.MustEqual(t, a, b, []kafkatest.Pair{{Src: "t", Dst: "A.t"}, {Src: "B.t", Dst: "t"}})
	for alias, c := range clusters {
		name := func(line, want string) bool { return strings.Fields(line)[0] == strings.Fields(want)[0] }
		if got := topicsWithKeys(t, c); !slices.EqualFunc(got, shape.topics[alias], name) {
			t.Errorf("cluster %s has %q", alias, got)
		}
	}
}

// start starts the clusters and a program, whose last argument is the file. command runs lockstep with that file.
func (s mirrorShape) start(t *testing.T, argv []string, env ...string) (clusters map[string]*kafkatest.Cluster, command func(args ...string) result) {
	t.Helper()
	aliases, dir := slices.Sorted(maps.Keys(s.topics)), t.TempDir()
	clusters, file := make(map[string]*kafkatest.Cluster), filepath.Join(dir, "mm2.properties")
	text := "clusters = " + strings.Join(aliases, ", ") + smallClusters + s.properties
	for i, c := range kafkatest.StartAll(t, make([]kafkatest.Options, len(aliases))...) {
		clusters[aliases[i]] = c
		text += fmt.Sprintf("%[1]s.bootstrap.servers = %[2]s\n%[1]s.plugin.discovery = service_load\n", aliases[i], strings.Join(c.Brokers(), ","))
	}
	for _, alias := range s.produced {
		c := clusters[alias]
		kafkatest.Produce(t, c, kafkatest.Topic(t, c, kafkatest.TopicOptions{Name: "t"}), 0, ofKeys(alias, 10))
		commitAt(t, c, "on-"+alias, "t", 0, 4)
	}
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	env = append(env, "LOCKSTEP_API__LISTEN="+kafkatest.Address(t), "LOCKSTEP_NODE__DATA_DIR="+filepath.Join(dir, "data"))
	p := startBinary(t, argv[0], filepath.Join(dir, "log"), env, slices.Concat(argv[1:], []string{file})...)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(tail(p.log(), 40))
		}
		if !p.ended() {
			p.kill(t)
		}
	})
	return clusters, func(args ...string) result { return lockstep(t, slices.Concat(env, args, []string{"--mm2", file})...) }
}

func (s mirrorShape) await(t *testing.T, clusters map[string]*kafkatest.Cluster) {
	t.Helper()
	kafkatest.Eventually(t, 2*time.Minute, func() (bool, string) {
		got := make(map[string][]string)
		for alias, c := range clusters {
			got[alias] = topicsWithKeys(t, c)
		}
		diff := cmp.Diff(s.topics, got)
		return diff == "", diff
	})
}

// topicsWithKeys lists a cluster's topics, each with the distinct keys of its heartbeats or checkpoints.
func topicsWithKeys(t *testing.T, c *kafkatest.Cluster) (out []string) {
	t.Helper()
	ends, err := c.Kadm().ListEndOffsets(t.Context())
	if err != nil || ends.Error() != nil { // a topic is being created
		return nil
	}
	for _, topic := range slices.Sorted(maps.Keys(ends)) {
		if workerState.MatchString(topic) {
			continue
		}
		keys := make(map[string]bool)
		for _, r := range kafkatest.Read(t, c, topic, 0, false) {
			if h, err := mm2.DecodeHeartbeat(r.Key, r.Value); err == nil && strings.HasSuffix(topic, "heartbeats") {
				keys[h.Source+","+h.Target] = true
			}
			if cp, err := mm2.DecodeCheckpoint(r.Key, r.Value); err == nil && strings.Contains(topic, "checkpoints") {
				keys[fmt.Sprintf("%s:%s/%d", cp.Group, cp.Topic, cp.Partition)] = true
			}
		}
		out = append(out, strings.Join(append([]string{topic}, slices.Sorted(maps.Keys(keys))...), " "))
	}
	return out
}
