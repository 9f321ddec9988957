package releasetest

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/base/pause"
	"lockstep/internal/test/kafkatest"
)

// The files of the archived run. Each archive is a directory beside them, with the name of its vault.
const (
	sourceDir = "source" // the data directory of the simulated source, which keeps its topic ids
	keyFile   = "vault.key"
)

// vault is one way to write an archive.
type vault struct {
	version   byte // 2 has keep_for
	encrypted bool
}

func (v vault) name() string {
	if v.encrypted {
		return fmt.Sprintf("v%d-encrypted", v.version)
	}
	return fmt.Sprintf("v%d-plain", v.version)
}

// archiver is a commit whose binary wrote archives.
type archiver struct {
	commit  string
	vaults  []vault
	schemas bool
}

// archivers includes commits between the releases: an archive outlives the binary that began it.
func archivers() []archiver {
	v1, v2 := []vault{{1, false}, {1, true}}, []vault{{2, false}, {2, true}}
	return []archiver{
		{"1c72703e", v1, false},
		{"264f2d6b", v2, true},
		{"669974df", append(v1, v2...), true},
		{"4eff9c3b", append(v1, v2...), true},
		{"de5f4160", append(v1, v2...), true},
	}
}

func archivesOf(commit string) string {
	return filepath.Join("testdata", "stored", commit[:7]+"-archives.zip")
}

func exists(file string) bool {
	_, err := os.Stat(file)
	return err == nil
}

// record has the commit's binary write its archives, unless they are stored already.
func (a archiver) record(t *testing.T) {
	t.Helper()
	if exists(archivesOf(a.commit)) {
		return
	}
	out := t.TempDir()
	r := &recording{t: t, program: binary(t, treeOf(t, a.commit)), dir: t.TempDir(), src: archivedSource(t, out)}
	output(t, out, r.program, "archive", "keygen", keyFile)
	registry := ""
	if a.schemas {
		registry = archivedRegistry(t).URL
	}
	file := archiveConfig(t, r.src, registry, out, "36s", a.vaults...)
	commit := func() { output(t, r.dir, r.program, "run", "--once", "-c", file) }

	r.fillForArchives()
	commit()
	for p := range int32(2) {
		r.produce(orders, p, kafkatest.NoTxn)
	}
	kafkatest.Produce(t, r.src, users, 0, []*kgo.Record{kgo.KeyStringRecord("ann", "new"), {Key: []byte("bob")}})
	commit()
	for _, v := range a.vaults {
		kafkatest.Eventually(t, time.Minute, func() (bool, string) {
			if v.version == 1 || !exists(filepath.Join(out, v.name(), "log", "000000000001")) {
				return true, ""
			}
			pause.For(t.Context(), 15*time.Second) // few commits keep the files small
			commit()
			return false, "the first commit has not expired"
		})
	}
	r.produce(orders, 0, kafkatest.Commit)
	commit()
	r.src.Close()
	saveZip(t, archivesOf(a.commit), out)
}

// archivedSource starts the source whose data is below dir.
func archivedSource(t *testing.T, dir string) *kafkatest.Fake {
	t.Helper()
	return kafkatest.NewFake(t, kfake.NumBrokers(1), kfake.ClusterID("archived"), kfake.DataDir(filepath.Join(dir, sourceDir)))
}

func (r *recording) fillForArchives() {
	t := r.t
	kafkatest.CreateTopic(t, r.src, kafkatest.TopicOptions{Name: orders, Partitions: 2, Configs: map[string]string{"retention.ms": "-1"}})
	kafkatest.CreateTopic(t, r.src, kafkatest.TopicOptions{Name: users, Configs: map[string]string{"cleanup.policy": "compact"}})
	var offsets kadm.Offsets
	for p := range int32(2) {
		for _, txn := range []kafkatest.Txn{kafkatest.Commit, kafkatest.Abort, kafkatest.Commit} {
			r.produce(orders, p, txn)
		}
		offsets.Add(kadm.Offset{Topic: orders, Partition: p, At: committed, LeaderEpoch: -1, Metadata: metadata})
	}
	check(t, kadm.NewClient(r.src.Admin()).CommitAllOffsets(t.Context(), group, offsets))
	ann := &kgo.Record{Key: []byte("ann"), Value: []byte("old"), Headers: []kgo.RecordHeader{{Key: "trace", Value: []byte("1")}}}
	kafkatest.Produce(t, r.src, users, 0, []*kgo.Record{ann, kgo.KeyStringRecord("bob", "old")}, kafkatest.ProduceOptions{Codec: "gzip"})
	allow(t, r.src, orders, kadm.OpRead)
	setQuota(t, r.src, group)
}

// archivedRegistry has a subject with a config, whose first version is deleted softly.
func archivedRegistry(t *testing.T) *kafkatest.Registry {
	t.Helper()
	registry := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{FirstID: 40})
	registry.Register(orders+"-value", kafkatest.RegistrySchema{Schema: `"int"`})
	registry.Register(orders+"-value", kafkatest.RegistrySchema{Schema: `"long"`})
	registry.Must("DELETE", "/subjects/"+orders+"-value/versions/1", "")
	registry.Must("PUT", "/config/"+orders+"-value", `{"compatibility":"FULL"}`)
	return registry
}

// archiveConfig returns a configuration file for the vaults in dir. registry may be empty.
func archiveConfig(t *testing.T, src *kafkatest.Fake, registry, dir, keepFor string, vaults ...vault) string {
	t.Helper()
	if registry != "" {
		registry = fmt.Sprintf(", schema_registry: {url: %q}", registry)
	}
	text := fmt.Appendf(nil, "node: {data_dir: %q}\napi: {listen: %q}\nclusters: {primary: {brokers: [%q]%s}}\narchives:\n",
		t.TempDir(), kafkatest.Address(t), src.Brokers()[0], registry)
	for _, v := range vaults {
		keys := "encryption: none"
		if v.encrypted {
			keys = fmt.Sprintf("key: %q", "file:"+filepath.Join(dir, keyFile))
		}
		if v.version == 2 {
			keys += ", keep_for: " + keepFor
		}
		text = fmt.Appendf(text, "  - {name: %s, source: primary, url: %q, topics: {include: [\".*\"]}, every: 100ms, %s}\n", v.name(), filepath.Join(dir, v.name()), keys)
	}
	file := filepath.Join(t.TempDir(), "lockstep.yaml")
	writeFile(t, file, text)
	return file
}
