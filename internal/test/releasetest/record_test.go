package releasetest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/statelog"
	"lockstep/internal/test/kafkatest"
)

// What the recorded run works with.
const (
	link      = "dr"
	orders    = "orders" // two partitions, with committed and aborted transactions
	audit     = "audit"  // has a gap, and is paused at the end
	group     = "billing"
	committed = 14 // the group's offset in both partitions of orders
	metadata  = "batch 7"
	retention = "864000000"
	byteRate  = 1048576
)

// The files in a release's archive. Each node's data directory is there too, under the node's name.
const (
	stateFile    = "state.json"  // []stateRecord
	copiesFile   = "copies.json" // []copied
	snapshotsDir = "snapshots"
	backupFile   = "cluster.backup"
)

func nodeNames() []string { return []string{"n1", "n2", "n3"} }

// stateRecord is a record of the state topic.
type stateRecord struct {
	Partition int32
	Time      time.Time
	Key       string
	Value     []byte
}

// copied is where a record is on both clusters, as a consumer found it.
type copied struct {
	Topic     string
	Partition int32
	Src, Dst  int64
}

// recording is a run of the released binary: three nodes between two simulated clusters.
type recording struct {
	t        *testing.T
	program  string
	dir, out string // the working directory, and the one that becomes the archive
	src, dst *kafkatest.Fake
	nodes    []*exec.Cmd
}

// record has the released binary store everything that it can store, and saves that.
func record(t *testing.T) {
	t.Helper()
	r := &recording{t: t, program: binary(t, treeOf(t, Commit)), dir: t.TempDir(), out: t.TempDir()}
	r.src, r.dst = kafkatest.FakePair(t)
	r.fillSource()
	r.configure()
	r.start()
	r.restoreCluster()
	r.makeGap()
	r.lockstep("cluster", "drain", "n3", "--yes")
	drained := time.Now()
	r.lockstep("drill", "run", link)
	r.lockstep("snapshot", "create", "--cluster", "primary")
	for _, format := range []string{"json", "csv"} {
		export := r.lockstep("offsets", "export", "--link", link, "--side", "source", "--all-groups", "-o", format)
		writeFile(t, filepath.Join(r.out, "offsets."+format), []byte(export))
	}
	r.lockstep("offsets", "reset", "--link", link, "--group", "reports", "--topic", orders, "--to-offset", "3", "--yes")
	r.lockstep("topics", "pause", link+":"+audit, "--yes", "--reason", "maintenance")
	for p := range 2 { // the lanes of n3 have new nodes, which take a second to store their source offsets
		kafkatest.Eventually(t, time.Minute, func() (bool, string) {
			return slices.ContainsFunc(readState(t, r.dst, link), func(s stateRecord) bool {
				return strings.HasPrefix(s.Key, "seen/") && s.Time.After(drained) && s.Key != "seen/n3/0" && bytes.Contains(s.Value, fmt.Appendf(nil, `"p":%d,"e":23`, p))
			}), fmt.Sprintf("no node has stored the end offset of %s/%d", orders, p)
		})
	}
	r.stop()
	for _, node := range nodeNames() {
		check(t, os.CopyFS(filepath.Join(r.out, node), os.DirFS(filepath.Join(r.dir, node))))
	}
	check(t, os.CopyFS(filepath.Join(r.out, snapshotsDir), os.DirFS(filepath.Join(r.dir, snapshotsDir))))
	r.saveCopies(copiesFile, copied{Topic: orders}, copied{Topic: orders, Partition: 1}, copied{Topic: audit})
	r.src.Close()
	r.lockstep("failover", "run", link, "--yes", "--force")
	saveJSON(t, filepath.Join(r.out, stateFile), readState(t, r.dst, link))
	recordFeatures(t, r.program, r.out)
	recordSplitRun(t, r.program, r.out)
	recordRoundTrip(t, r.program, r.out)
	recordLoss(t, r.program, r.out)
	saveZip(t, storedBy(Commit), r.out)
}

func (r *recording) fillSource() {
	t, ctx, admin := r.t, r.t.Context(), kadm.NewClient(r.src.Admin())
	kafkatest.CreateTopic(t, r.src, kafkatest.TopicOptions{Name: orders, Partitions: 2, Configs: map[string]string{"retention.ms": retention}})
	kafkatest.CreateTopic(t, r.src, kafkatest.TopicOptions{Name: audit})
	var offsets kadm.Offsets
	for p := range int32(2) {
		for _, txn := range []kafkatest.Txn{kafkatest.Commit, kafkatest.Abort, kafkatest.Commit, kafkatest.NoTxn} {
			r.produce(orders, p, txn)
		}
		offsets.Add(kadm.Offset{Topic: orders, Partition: p, At: committed, LeaderEpoch: -1, Metadata: metadata})
	}
	r.produce(audit, 0, kafkatest.NoTxn)
	check(t, admin.CommitAllOffsets(ctx, group, offsets))
	allow(t, r.src, orders, kadm.OpRead, kadm.OpWrite)
	setQuota(t, r.src, group)
}

func setQuota(t *testing.T, c *kafkatest.Fake, user string) {
	t.Helper()
	_, err := kadm.NewClient(c.Admin()).AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: &user}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: byteRate}},
	}})
	check(t, err)
}

// produce writes five records whose values occur nowhere else in the partition.
func (r *recording) produce(topic string, partition int32, txn kafkatest.Txn) {
	end := kafkatest.End(r.t, r.src, topic, partition)
	var records []*kgo.Record
	for i := range int64(5) {
		records = append(records, kgo.StringRecord(fmt.Sprint(end+i)))
	}
	kafkatest.Produce(r.t, r.src, topic, partition, records, kafkatest.ProduceOptions{Txn: txn})
}

func (r *recording) configure() {
	listen := []string{kafkatest.Address(r.t), kafkatest.Address(r.t), kafkatest.Address(r.t)}
	for i, node := range nodeNames() {
		writeFile(r.t, filepath.Join(r.dir, node+".yaml"), fmt.Appendf(nil, `
node: {id: %s, data_dir: %[1]s}
api: {listen: %q}
cluster: {listen: %q, peers: ["n1=%s", "n2=%s", "n3=%s"]}
snapshots: {store: %s}
clusters:
  primary: {brokers: [%q]}
  backup: {brokers: [%q]}
links:
  - {name: %s, source: primary, target: backup, topics: {include: [".*"]}, acls: {sync: true}, quotas: {sync: true}}
`, node, kafkatest.Address(r.t), listen[i], listen[0], listen[1], listen[2], snapshotsDir, r.src.Brokers()[0], r.dst.Brokers()[0], link))
	}
}

func (r *recording) lockstep(args ...string) string {
	r.t.Helper()
	return output(r.t, r.dir, r.program, append(args, "-c", "n1.yaml")...)
}

// await runs a command until its output has a text a number of times.
func (r *recording) await(text string, times int, args ...string) {
	r.t.Helper()
	kafkatest.Eventually(r.t, time.Minute, func() (bool, string) {
		out, err := command(r.t, r.dir, r.program, append(args, "-c", "n1.yaml")...).CombinedOutput()
		return err == nil && strings.Count(string(out), text) == times, string(out)
	})
}

func (r *recording) startNode(node string, flags ...string) {
	cmd := command(r.t, r.dir, r.program, append([]string{"run", "-c", node + ".yaml"}, flags...)...)
	cmd.Stderr = r.t.Output()
	check(r.t, cmd.Start())
	r.t.Cleanup(func() { _ = cmd.Wait() }) // after a failure: the test's context has killed it
	r.nodes = append(r.nodes, cmd)
}

func (r *recording) start() {
	for _, node := range nodeNames() {
		r.startNode(node)
	}
	r.await("alive", 3, "cluster", "members", "-o", "csv")
	r.await("copying", 3, "lanes", "list", "-o", "csv")
	r.await("synced", 1, "groups", "list", "-o", "csv")
}

func (r *recording) stop() {
	for _, cmd := range r.nodes {
		check(r.t, cmd.Process.Signal(syscall.SIGTERM))
		check(r.t, cmd.Wait())
	}
	r.nodes = nil
}

// restoreCluster restarts the nodes from a backup. That gives each a Raft snapshot, which otherwise takes ten minutes.
func (r *recording) restoreCluster() {
	backup := filepath.Join(r.out, backupFile)
	r.lockstep("cluster", "backup", "--to", backup)
	r.stop()
	for _, node := range nodeNames() {
		check(r.t, os.RemoveAll(filepath.Join(r.dir, node, "cluster")))
	}
	writeFile(r.t, filepath.Join(r.dir, "n1", "cluster", "restore.snapshot"), readFile(r.t, backup))
	r.start()
}

// makeGap deletes source offsets 5 to 7 of audit before they are copied.
func (r *recording) makeGap() {
	r.lockstep("topics", "pause", link+":"+audit, "--yes")
	r.produce(audit, 0, kafkatest.NoTxn)
	var below kadm.Offsets
	below.AddOffset(audit, 0, 8, -1)
	_, err := kadm.NewClient(r.src.Admin()).DeleteRecords(r.t.Context(), below)
	check(r.t, err)
	r.lockstep("topics", "resume", link+":"+audit, "--yes")
	r.await(audit, 1, "gaps", "-o", "csv")
	kafkatest.Eventually(r.t, time.Minute, func() (bool, string) {
		n := len(kafkatest.Read(r.t, r.dst, audit, 0, true))
		return n == 7, fmt.Sprint(n, " records of audit are copied")
	})
}

func (r *recording) saveCopies(file string, partitions ...copied) {
	var all []copied
	for _, c := range partitions {
		copies := kafkatest.Read(r.t, r.dst, c.Topic, c.Partition, true)
		for _, src := range kafkatest.Read(r.t, r.src, c.Topic, c.Partition, true) {
			i := slices.IndexFunc(copies, func(dst *kgo.Record) bool { return bytes.Equal(dst.Value, src.Value) })
			if i < 0 {
				r.t.Fatalf("offset %d of %s/%d was not copied", src.Offset, c.Topic, c.Partition)
			}
			c.Src, c.Dst = src.Offset, copies[i].Offset
			all = append(all, c)
		}
	}
	saveJSON(r.t, filepath.Join(r.out, file), all)
}

func readState(t *testing.T, dst *kafkatest.Fake, link string) (all []stateRecord) {
	t.Helper()
	for p := range int32(statelog.Partitions) {
		for _, rec := range kafkatest.Read(t, dst, statelog.Topic(link), p, false) {
			all = append(all, stateRecord{p, rec.Timestamp.UTC(), string(rec.Key), rec.Value})
		}
	}
	return all
}

func saveJSON[T any](t *testing.T, file string, list []T) {
	t.Helper()
	b, err := json.Marshal(list)
	check(t, err)
	writeFile(t, file, b)
}

func loadJSON[T any](t *testing.T, file string) (list []T) {
	t.Helper()
	check(t, json.Unmarshal(readFile(t, file), &list))
	return list
}
