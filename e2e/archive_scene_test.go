package e2e

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/storetest"
)

// testArchive is an encrypted archive of some topics of a cluster, on a MinIO of its own with object lock.
type testArchive struct {
	t        *testing.T
	store    *storetest.MinIO
	url, key string
	env      []string // of the store's clients
	conf     conf     // of each writer
}

func newArchive(t *testing.T, src *kafkatest.Cluster, include string) *testArchive {
	t.Helper()
	store := storetest.StartMinIO(t)
	a := archiveAt(t, src, include, store.URL("kafka"), store.Env())
	a.store = store
	return a
}

// archiveAt returns an archive in another store.
func archiveAt(t *testing.T, src *kafkatest.Cluster, include, url string, env []string) *testArchive {
	t.Helper()
	a := &testArchive{t: t, url: url, env: env, key: filepath.Join(t.TempDir(), "vault.key")}
	lockstep(t, "archive", "keygen", a.key).want(t, 0)
	a.conf = conf{primary: src.Brokers(), backup: src.Brokers(), more: fmt.Sprintf(
		"archives: [{name: vault, source: primary, url: %q, key: %q, topics: {include: ['%s']}, every: 300ms}]", a.url, "file:"+a.key, include)}
	return a
}

// writer returns another instance with its own data directory, not yet started.
func (a *testArchive) writer() *service {
	s := newService(a.t, a.conf)
	s.storeEnv = a.env
	return s
}

// command runs a command on the archive, without a configuration file.
func (a *testArchive) command(args ...string) result {
	a.t.Helper()
	return lockstep(a.t, slices.Concat(a.env, args, []string{a.url, "--key", a.key})...)
}

func restoreArgs(dst kafkatest.Target, at string, more ...string) []string {
	return append([]string{"restore", "--to", dst.Brokers()[0], "--at", at, "--yes"}, more...)
}

// renamedTo returns the flags that put a prefix before the names of topics and groups.
func renamedTo(prefix string) []string {
	return []string{"--rename", prefix + "{topic}", "--rename-groups", prefix + "{group}"}
}

func (a *testArchive) restore(dst kafkatest.Target, at string, more ...string) result {
	a.t.Helper()
	return a.command(restoreArgs(dst, at, more...)...)
}

// killRestore runs a restore that has to reach a failpoint.
func (a *testArchive) killRestore(point string, dst kafkatest.Target, at string) {
	a.t.Helper()
	a.command(append([]string{"LOCKSTEP_FAILPOINT=" + point}, restoreArgs(dst, at)...)...).want(a.t, -1)
}

// writeOnce archives the source as it is, with its configs, ACLs and quotas, and returns a time for --at.
func (a *testArchive) writeOnce() string {
	a.t.Helper()
	a.writer().once(0)
	return restorePoint()
}

// awaitCommit waits until a running writer has archived the present records and groups, and returns a time for --at.
// The first commit after now may have read the source earlier, so it waits for two.
func (a *testArchive) awaitCommit() string {
	a.t.Helper()
	var listed struct {
		CompleteAt time.Time `json:"complete_at"`
	}
	after := time.Now()
	for range 2 {
		kafkatest.Eventually(a.t, 20*time.Second, func() (bool, string) {
			r := a.command("archive", "list", "-o", "json")
			return json.Unmarshal([]byte(r.stdout), &listed) == nil && listed.CompleteAt.After(after), r.String()
		})
		after = listed.CompleteAt
	}
	return restorePoint()
}

func restorePoint() string { return time.Now().UTC().Format("2006-01-02T15:04:05.000Z") }

// wantHidden fails the test if the name or content of an object has one of the texts, or the key.
func (a *testArchive) wantHidden(texts ...string) {
	a.t.Helper()
	objects := a.store.Objects(a.t)
	if len(objects) == 0 {
		a.t.Fatal("the bucket is empty")
	}
	for key, content := range objects {
		for _, text := range append(texts, a.secretKey()) {
			if strings.Contains(key, text) || bytes.Contains(content, []byte(text)) {
				a.t.Errorf("%s contains %q", key, text)
			}
		}
	}
}

func (a *testArchive) secretKey() string {
	a.t.Helper()
	file, err := os.ReadFile(a.key)
	_, secret, found := strings.Cut(string(file), "AGE-SECRET-KEY-")
	if err != nil || !found {
		a.t.Fatalf("%s has no age key: %v", a.key, err)
	}
	return strings.Fields(secret)[0]
}

// clusterContents is what applications see of some topics and groups. It has no offsets, which a restore changes.
type clusterContents struct {
	topics, groups []string
	records        map[string][]string // by topic/partition
	configs        map[string]string   // by topic and name
	next           map[string]string   // by group and topic/partition: the record that the group reads next
}

// contentsOf reads topics and groups whose names on this cluster have a prefix.
func contentsOf(t *testing.T, c *kafkatest.Cluster, prefix string, topics []string, groups ...string) clusterContents {
	t.Helper()
	kafkatest.AwaitApplied(t, c)
	out := clusterContents{topics, groups, map[string][]string{}, map[string]string{}, map[string]string{}}
	offsets := map[string][]int64{}
	for _, topic := range topics {
		for p := range partitions(t, c, prefix+topic) {
			kafkatest.Eventually(t, 10*time.Second, func() (bool, string) {
				return kafkatest.StableEnd(t, c, prefix+topic, p) == kafkatest.End(t, c, prefix+topic, p), "a transaction is open in " + topic
			})
			lane := laneKey(topic, p)
			out.records[lane] = nil
			for _, r := range kafkatest.Read(t, c, prefix+topic, p, true) {
				out.records[lane], offsets[lane] = append(out.records[lane], recordText(r)), append(offsets[lane], r.Offset)
			}
		}
		described, err := c.Kadm().DescribeTopicConfigs(t.Context(), prefix+topic)
		if err != nil || described[0].Err != nil {
			t.Fatalf("describe %s: %v, %v", topic, described, err)
		}
		for _, config := range described[0].Configs {
			out.configs[topic+" "+config.Key] = config.MaybeValue()
		}
	}
	for _, group := range groups {
		for _, o := range committed(t, c, prefix+group).Sorted() {
			lane := laneKey(strings.TrimPrefix(o.Topic, prefix), o.Partition)
			next := "the end"
			if i, _ := slices.BinarySearch(offsets[lane], o.At); i < len(offsets[lane]) {
				next = out.records[lane][i]
			}
			if o.At < 0 || o.At > kafkatest.End(t, c, o.Topic, o.Partition) {
				next = "out of range"
			}
			out.next[group+" "+lane] = next
		}
	}
	return out
}

// recordText tells null from empty.
func recordText(r *kgo.Record) string {
	text := func(b []byte) string {
		switch {
		case b == nil:
			return "null"
		case len(b) > 100:
			return fmt.Sprintf("sha256:%x", sha256.Sum256(b))
		}
		return fmt.Sprintf("%q", b)
	}
	out := fmt.Sprintf("%d %s=%s", r.Timestamp.UnixMilli(), text(r.Key), text(r.Value))
	for _, h := range r.Headers {
		out += fmt.Sprintf(" %q:%s", h.Key, text(h.Value))
	}
	return out
}

// wantOn fails the test unless a cluster has these contents under names with the prefix.
func (want clusterContents) wantOn(t *testing.T, c *kafkatest.Cluster, prefix string) {
	t.Helper()
	got := contentsOf(t, c, prefix, want.topics, want.groups...)
	for what, diff := range map[string]string{"records": cmp.Diff(want.records, got.records), "configs": cmp.Diff(want.configs, got.configs), "groups": cmp.Diff(want.next, got.next)} {
		if diff != "" {
			t.Errorf("%s with prefix %q (-source +restored):\n%s", what, prefix, head(diff, 40))
		}
	}
}
