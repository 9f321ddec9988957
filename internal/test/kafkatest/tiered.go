package kafkatest

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// earliestLocal asks ListOffsets for the first offset that is still on the broker's disk.
const earliestLocal = -4

// Tiered is a cluster of one broker with tiered storage, whose remote reads a test can delay.
type Tiered struct {
	*Cluster
	delays string // see java/SlowRemoteStore.java
}

// StartTiered is Start for a Tiered cluster of a Kafka version.
func StartTiered(t testing.TB, version string) *Tiered {
	t.Helper()
	javac := requireJavac(t)
	in, err := loadInstall(version)
	if err != nil {
		failUnlessUnfetched(t, err)
	}
	classes, store := t.TempDir(), t.TempDir()
	execute(t, "", javac, "-nowarn", "-proc:none", "-cp", in.classPath(), "-d", classes, ownSource(t, "SlowRemoteStore.java"))
	delays := filepath.Join(store, "delays")
	if err := os.Mkdir(delays, 0o755); err != nil {
		t.Fatal(err)
	}
	return &Tiered{delays: delays, Cluster: Start(t, Options{Version: version, Properties: map[string]string{
		"remote.log.storage.system.enable":                         "true",
		"remote.log.storage.manager.class.name":                    "SlowRemoteStore",
		"remote.log.storage.manager.class.path":                    classes,
		"remote.log.storage.manager.impl.prefix":                   "rsm.config.",
		"rsm.config.dir":                                           store,
		"remote.log.manager.task.interval.ms":                      "200",
		"remote.log.metadata.manager.listener.name":                "INTERNAL",
		"remote.log.metadata.manager.impl.prefix":                  "rlmm.config.",
		"rlmm.config.remote.log.metadata.topic.num.partitions":     "1",
		"rlmm.config.remote.log.metadata.topic.replication.factor": "1",
		"rlmm.config.remote.log.metadata.topic.min.isr":            "1",
		"log.retention.check.interval.ms":                          "200",
	}})}
}

// Offload turns tiered storage on for a topic, and returns when all records of partition 0 are in the remote store only. Their
// timestamps must be in the past.
func (c *Tiered) Offload(t testing.TB, topic string) {
	t.Helper()
	resp, err := c.Kadm().AlterTopicConfigs(t.Context(), []kadm.AlterConfig{
		{Name: "remote.storage.enable", Value: kmsg.StringPtr("true")}, {Name: "local.retention.ms", Value: kmsg.StringPtr("1")},
	}, topic)
	if err != nil || resp[0].Err != nil {
		t.Fatalf("turn tiered storage on for %s: %v %+v", topic, err, resp)
	}
	end := End(t, c, topic, 0)
	Eventually(t, time.Minute, func() (bool, string) {
		local := mustOffset(t, c, topic, 0, earliestLocal, false)
		return local >= end, fmt.Sprintf("the local log of %s starts at %d and ends at %d", topic, local, end)
	})
}

// DelayReads delays each of the next n reads from the remote store by d. After remote.fetch.max.wait.ms, 500 by default, the broker
// responds to the fetch with no records and no error.
func (c *Tiered) DelayReads(t testing.TB, n int, d time.Duration) {
	t.Helper()
	for range n {
		if err := os.WriteFile(filepath.Join(c.delays, Nonce(12)), []byte(strconv.FormatInt(d.Milliseconds(), 10)), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// PendingDelays returns how many of the delays of DelayReads no read has taken yet.
func (c *Tiered) PendingDelays(t testing.TB) int {
	t.Helper()
	files, err := os.ReadDir(c.delays)
	if err != nil {
		t.Fatal(err)
	}
	return len(files)
}
