package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/api"
	"lockstep/internal/test/kafkatest"
)

const (
	lakeTopic        = "orders"
	lakeGroup        = "connect-lake"
	controlTopic     = "control-iceberg"
	coordinatorGroup = lakeGroup + "-coord"
	lakeBatch        = 100 // records
	storeOffsets     = "java IcebergOffsets.java store .*"
)

// icebergScene is a Connect cluster whose Iceberg sink writes batches of numbered records to a table. It has no database.
type icebergScene struct {
	connectScene
	reader   *kafkatest.Java
	produced int
}

// newIcebergScene returns when the table has the first batch. Both links get linkKeys.
func newIcebergScene(t *testing.T, linkKeys ...string) *icebergScene {
	t.Helper()
	kafkatest.RequireTool(t, "curl")
	c := &icebergScene{reader: kafkatest.NewIcebergReader(t)}
	cs := kafkatest.StartAll(t, kafkatest.Options{}, kafkatest.Options{})
	c.connectScene = connectScene{t: t, dir: t.TempDir(), src: cs[0], dst: cs[1], active: cs[0]}
	if err := os.CopyFS(c.dir, os.DirFS("../docs/runbooks")); err != nil {
		t.Fatal(err)
	}
	kafkatest.Topic(t, c.src, kafkatest.TopicOptions{Name: lakeTopic, Partitions: 1})
	kafkatest.Topic(t, c.src, kafkatest.TopicOptions{Name: controlTopic, Partitions: 1})
	const expired = 2000 // so that the mirror does not reach the table's offset during a test
	kafkatest.Produce(t, c.src, controlTopic, 0, kafkatest.Records(expired, 1))
	deleteBefore(t, c.src, controlTopic, 0, expired)
	c.worker = kafkatest.StartIcebergConnect(t, c.src)
	c.worker.Create(t, "lake", map[string]string{
		"connector.class":                    "IcebergSink",
		"topics":                             lakeTopic,
		"iceberg.tables":                     "shop.orders",
		"iceberg.tables.auto-create-enabled": "true",
		"iceberg.catalog.type":               "hadoop",
		"iceberg.catalog.warehouse":          c.dir,
		"iceberg.control.commit.interval-ms": "2000",
		"iceberg.control.commit.timeout-ms":  "3000",
	})
	c.sinkBatch()
	all, groups := []string{".*"}, c.runbookLine("groups: .*")
	c.s = newService(t, conf{primary: c.src.Brokers(), backup: c.dst.Brokers(), links: []linkConf{
		{name: "dr", include: all, more: append([]string{groups}, linkKeys...)},
		{name: "dr-back", include: all, back: true, more: append([]string{groups, "reverse_of: dr"}, linkKeys...)},
	}})
	c.mustShell(c.runbookLine("curl .* > lake.json"))
	return c
}

// startLinks returns when both of the sink's groups are synced.
func (c *icebergScene) startLinks() {
	c.t.Helper()
	c.s.start()
	c.s.copied(c.src, lakeTopic, controlTopic, "connect-configs")
	c.s.awaitStands(c.dst, lakeGroup, standing(c.t, c.src, lakeGroup))
	kafkatest.Eventually(c.t, groupPatience, func() (bool, string) {
		return len(standing(c.t, c.dst, coordinatorGroup)) > 0, "the coordinator's group is not synced"
	})
}

// sinkBatch produces a batch, and waits until the task has announced it and the coordinator has committed or dropped it.
func (c *icebergScene) sinkBatch() {
	c.t.Helper()
	records := make([]*kgo.Record, lakeBatch)
	for i := range records {
		records[i] = &kgo.Record{Value: fmt.Appendf(nil, `{"id":%d}`, c.produced+i)}
	}
	c.produced += lakeBatch
	kafkatest.Produce(c.t, c.active, lakeTopic, 0, records)
	c.awaitConsumed(lakeGroup, lakeTopic)
	c.awaitConsumed(coordinatorGroup, controlTopic)
}

func (c *icebergScene) awaitConsumed(group, topic string) {
	c.t.Helper()
	end := kafkatest.End(c.t, c.active, topic, 0)
	kafkatest.Eventually(c.t, 30*time.Second, func() (bool, string) {
		runs, status := c.worker.Runs(c.t, "lake")
		at := committedAt(c.t, c.active, group, topic, 0)
		return runs && at >= end, fmt.Sprintf("group %s is at %d of %d; %s", group, at, end, status)
	})
}

// resumeOn starts the worker on a cluster, and gives it a batch.
func (c *icebergScene) resumeOn(on *kafkatest.Cluster) {
	c.t.Helper()
	c.active = on
	c.worker = kafkatest.StartIcebergConnect(c.t, on)
	c.sinkBatch()
}

func (c *icebergScene) failOver(link, flags string) {
	c.t.Helper()
	c.lockstep("failover run "+link+flags).says(c.t, "WARNING: Connect sink lake on "+controlTopic, "offsets differ on the target", "lockstep runbook connect")
}

func (c *icebergScene) returnToSource() {
	c.t.Helper()
	c.lockstep("failback run dr")
	c.worker.Stop(c.t)
	c.failOver("dr-back", " --planned")
	c.translateTable("dr-back")
	c.resumeOn(c.src)
}

func (c *icebergScene) translateTable(link string) {
	c.t.Helper()
	c.mustShell(c.runbookLine("java IcebergOffsets.java read .*"))
	c.mustShell(strings.Replace(c.runbookLine("lockstep translate .*"), "--link dr", "--link "+link, 1))
	c.mustShell(c.runbookLine(storeOffsets))
}

func (c *icebergScene) shell(line string) (string, error) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), kafkatest.Deadline(time.Minute))
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", `lockstep() { "$BINARY" "$@" -c "$CONFIG"; }; `+line)
	cmd.Dir = c.dir
	cmd.Env = append(cleanEnv(), "BINARY="+program(c.t), "CONFIG="+c.s.file, "CONNECT="+c.worker.URL(), "no_proxy=*", "CLASSPATH="+kafkatest.IcebergClassPath(c.t))
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (c *icebergScene) mustShell(line string) {
	c.t.Helper()
	out, err := c.shell(line)
	c.t.Logf("$ %s\n%s", line, out)
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *icebergScene) tableDir() string { return filepath.Join(c.dir, "shop", "orders") }

// saveTable returns a function that undoes the table's later commits, and leaves their data files.
func (c *icebergScene) saveTable() (restore func()) {
	c.t.Helper()
	metadata, saved := filepath.Join(c.tableDir(), "metadata"), c.t.TempDir()
	if err := os.CopyFS(saved, os.DirFS(metadata)); err != nil {
		c.t.Fatal(err)
	}
	return func() {
		if err := errors.Join(os.RemoveAll(metadata), os.Rename(saved, metadata)); err != nil {
			c.t.Fatal(err)
		}
	}
}

// stopWithUnfinishedCommits adds two batches and stops the worker. The first is then in the table but not in the coordinator's
// committed offset, and the second is only announced on the control topic.
func (c *icebergScene) stopWithUnfinishedCommits() {
	c.t.Helper()
	before := committedAt(c.t, c.src, coordinatorGroup, controlTopic, 0)
	c.sinkBatch()
	restoreTable := c.saveTable()
	c.sinkBatch()
	c.worker.Stop(c.t)
	restoreTable()
	commitAt(c.t, c.src, coordinatorGroup, controlTopic, 0, before)
}

// loseSource kills the source before the announcements of two batches are copied. The table has only the first of them.
func (c *icebergScene) loseSource() {
	c.t.Helper()
	c.s.command("topics", "pause", "dr:"+controlTopic, "--yes").want(c.t, 0)
	c.s.awaitLane(controlTopic, 0, copyPatience, func(l api.LaneDetail) bool { return l.State == "paused" })
	c.sinkBatch()
	restoreTable := c.saveTable()
	c.sinkBatch()
	c.s.copied(c.src, lakeTopic)
	c.worker.Stop(c.t)
	c.src.Kill(c.t, 1)
	restoreTable()
}

// wantCopies checks how often the table has the records of each batch.
func (c *icebergScene) wantCopies(ofBatch ...int) {
	c.t.Helper()
	counts := c.reader.IcebergIDs(c.t, c.tableDir())
	for id := range c.produced {
		if got, want := counts[strconv.Itoa(id)], ofBatch[id/lakeBatch]; got != want {
			c.t.Fatalf("the table has record %d %d times, want %d", id, got, want)
		}
	}
}
