package releasetest

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/feature/archive"
	"lockstep/internal/test/kafkatest"
	"lockstep/topicsync/quota"
)

// Each archive that an earlier binary wrote is restored whole, and again after this tree has continued it.
func TestStored_RestoresAndContinuesArchives(t *testing.T) {
	t.Parallel()
	program := binary(t, root)
	for _, a := range archivers() {
		if updating() {
			a.record(t)
		}
		for _, v := range a.vaults {
			t.Run(a.commit+"/"+v.name(), func(t *testing.T) {
				t.Parallel()
				s := storedArchive{t: t, program: program, vault: v, dir: unzip(t, archivesOf(a.commit))}
				s.src = archivedSource(t, s.dir)
				before := s.newest()
				s.checkFormat(before)
				equal(t, "a committed offset", before.Offsets[archive.OffsetKey{Group: group, Topic: orders}], archive.Committed{Offset: committed, Metadata: metadata})
				s.restore(a.schemas)

				kafkatest.Produce(t, s.src, orders, 1, kafkatest.Records(3, 1), kafkatest.ProduceOptions{Txn: kafkatest.Commit})
				output(t, t.TempDir(), program, "run", "--once", "-c", archiveConfig(t, s.src, archivedRegistry(t).URL, s.dir, "36500d", v))
				after := s.newest()
				equal(t, "the archive", after.Archive, before.Archive)
				equal(t, "the runs, which are new if a partition is read again", after.Topics[orders].Runs, before.Topics[orders].Runs)
				s.read("archive", "check", "--read-data")
				s.restore(true)
			})
		}
	}
}

// storedArchive is an archive in dir, with the source as it was at the last commit.
type storedArchive struct {
	vault
	t       *testing.T
	program string // of this tree
	dir     string
	src     *kafkatest.Fake
}

// read runs a command on the archive.
func (s storedArchive) read(args ...string) {
	s.t.Helper()
	args = append(args, filepath.Join(s.dir, s.name()))
	if s.encrypted {
		args = append(args, "--key", filepath.Join(s.dir, keyFile))
	}
	output(s.t, s.t.TempDir(), s.program, args...)
}

func (s storedArchive) newest() *archive.State {
	t := s.t
	t.Helper()
	var key archive.Key
	if s.encrypted {
		var err error
		key, err = archive.ParseKey(readFile(t, filepath.Join(s.dir, keyFile)))
		check(t, err)
	}
	a, err := archive.Open(t.Context(), filepath.Join(s.dir, s.name()), key)
	check(t, err)
	defer a.Close()
	state, err := a.At(t.Context(), time.Time{})
	check(t, err)
	return state
}

// checkFormat makes sure that the files are what their name says.
func (s storedArchive) checkFormat(newest *archive.State) {
	s.t.Helper()
	head := readFile(s.t, filepath.Join(s.dir, s.name(), "log", fmt.Sprintf("%012d", newest.Number)))
	equal(s.t, "the format", vault{head[4], head[5] == 1}.name(), s.name())
	equal(s.t, "commits have expired", newest.Kept.Bytes > 0, s.version == 2)
}

// restore compares a restore into an empty cluster with the source.
func (s storedArchive) restore(schemas bool) {
	t := s.t
	t.Helper()
	dst, registry := kafkatest.NewFake(t), kafkatest.NewRegistry(t, kafkatest.RegistryOptions{})
	args := []string{"restore", "--to", dst.Brokers()[0], "--acls", "--quotas", "--yes"}
	if schemas {
		args = append(args, "--schema-registry", registry.URL)
	}
	s.read(args...)

	admin := kadm.NewClient(dst.Admin())
	offsets, err := admin.FetchOffsets(t.Context(), group)
	check(t, err)
	equal(t, users, recordsFrom(t, dst, users, 0, 0), recordsFrom(t, s.src, users, 0, 0))
	for p := range int32(2) {
		equal(t, orders, recordsFrom(t, dst, orders, p, 0), recordsFrom(t, s.src, orders, p, 0))
		at, _ := offsets.Lookup(orders, p)
		equal(t, "what the group reads next", recordsFrom(t, dst, orders, p, at.At), recordsFrom(t, s.src, orders, p, committed))
	}
	configs, err := admin.DescribeTopicConfigs(t.Context(), users)
	check(t, err)
	equal(t, users+" is compacted", slices.ContainsFunc(configs[0].Configs, func(c kadm.Config) bool {
		return c.Key == "cleanup.policy" && c.MaybeValue() == "compact"
	}), true)
	equal(t, "ACLs", allowed(t, dst), []string{"orders READ"})
	quotas, err := quota.Read(t.Context(), dial(t, dst))
	check(t, err)
	equal(t, "quotas", len(quotas), 1)
	if schemas {
		source := archivedRegistry(t)
		for _, path := range []string{"/schemas/ids/40", "/schemas/ids/41", "/subjects/orders-value/versions", "/subjects/orders-value/versions/2", "/config/orders-value"} {
			equal(t, path, registry.Must("GET", path, ""), source.Must("GET", path, ""))
		}
	}
}

// recordsFrom describes the committed records from an offset on. There must be some.
func recordsFrom(t *testing.T, c *kafkatest.Fake, topic string, partition int32, offset int64) (out []string) {
	t.Helper()
	records := slices.DeleteFunc(kafkatest.Read(t, c, topic, partition, true), func(r *kgo.Record) bool { return r.Offset < offset })
	if len(records) == 0 {
		t.Fatalf("%s/%d has no records from offset %d on", topic, partition, offset)
	}
	for _, r := range records {
		out = append(out, fmt.Sprintf("%d %#v %#v %#v", r.Timestamp.UnixMilli(), r.Key, r.Value, r.Headers))
	}
	return out
}
