package archives_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/app/cli"
	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/test/kafkatest"
)

func TestMain(m *testing.M) {
	servicetest.ShareMemory()
	kafkatest.Main(m)
}

// vault is an archive in a directory, with its source and a target.
type vault struct {
	*testing.T
	src, dst         kafkatest.Target
	dir, key, config string
}

func fakeVault(t *testing.T, opts ...kfake.Opt) (v *vault, src, dst *kafkatest.Fake) {
	t.Helper()
	src, dst = kafkatest.FakePair(t, opts...)
	return newVault(t, src, dst, ".*"), src, dst
}

func newVault(t *testing.T, src, dst kafkatest.Target, topics string) *vault {
	t.Helper()
	home := t.TempDir()
	v := &vault{t, src, dst, filepath.Join(home, "vault"), filepath.Join(home, "vault.key"), filepath.Join(home, "lockstep.yaml")}
	v.must(os.WriteFile(v.config, fmt.Appendf(nil, `
node: {data_dir: %q}
api: {listen: %q}
clusters: {primary: {brokers: [%q]}}
archives: [{name: vault, source: primary, url: "file://%s", key: "file:vault.key", topics: {include: [%q]}, every: 100ms}]
`, filepath.Join(home, "data"), kafkatest.Address(t), src.Brokers()[0], v.dir, topics), 0o600))
	v.run(0, "archive", "keygen", v.key)
	return v
}

func (v *vault) must(err error) {
	if v.Helper(); err != nil {
		v.Fatal(err)
	}
}

func (v *vault) run(exit int, args ...string) clitest.Output {
	v.Helper()
	return clitest.New(v.T, cli.Run).Want(exit, args...)
}

// archive commits what the source holds, and returns the time of the commit.
func (v *vault) archive() string {
	v.Helper()
	v.run(0, "run", "--once", "-c", v.config)
	var list struct {
		At string `json:"complete_at"`
	}
	v.must(json.Unmarshal([]byte(v.read(0, "list", "-o", "json").Stdout), &list))
	return list.At
}

func (v *vault) read(exit int, verb string, flags ...string) clitest.Output {
	v.Helper()
	return v.run(exit, append([]string{"archive", verb, v.dir, "--key", v.key}, flags...)...)
}

func (v *vault) restore(exit int, flags ...string) clitest.Output {
	v.Helper()
	return v.run(exit, append([]string{"restore", "file://" + v.dir, "--key", v.key, "--to", v.dst.Brokers()[0], "--yes", "--timeout", "1m"}, flags...)...)
}

// topic creates a topic on the source. configs are key=value.
func (v *vault) topic(name string, partitions int32, configs ...string) {
	v.Helper()
	o := kafkatest.TopicOptions{Name: name, Partitions: partitions, Configs: make(map[string]string)}
	for _, c := range configs {
		key, value, _ := strings.Cut(c, "=")
		o.Configs[key] = value
	}
	kafkatest.Topic(v, v.src, o)
}

func (v *vault) produce(topic string, n int, seed uint64, o ...kafkatest.ProduceOptions) {
	v.Helper()
	kafkatest.Produce(v, v.src, topic, 0, kafkatest.Records(n, seed), o...)
}

func (v *vault) commit(c kafkatest.Target, group, topic string, offset int64) {
	v.Helper()
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: topic, At: offset, LeaderEpoch: -1, Metadata: "note of " + group})
	v.must(kadm.NewClient(c.Admin()).CommitAllOffsets(v.Context(), group, offsets))
}

func describe(records []*kgo.Record) (out []string) {
	for _, r := range records {
		out = append(out, fmt.Sprintf("%d %#v %#v %#v", r.Timestamp.UnixMilli(), r.Key, r.Value, r.Headers))
	}
	return out
}

// held returns the records of a topic's first partition on the source.
func (v *vault) held(topic string) []string {
	v.Helper()
	return describe(kafkatest.Read(v, v.src, topic, 0, true))
}

func (v *vault) wantRecords(topic string, want []string) {
	v.Helper()
	if got := describe(kafkatest.Read(v, v.dst, topic, 0, false)); !slices.Equal(got, want) {
		v.Errorf("%s has %d records, which are not the %d of the source", topic, len(got), len(want))
	}
}

// wantUnread checks how many records of a topic's first partition a group has yet to read on the target.
func (v *vault) wantUnread(group, topic string, want int) (metadata string) {
	v.Helper()
	offsets, err := kadm.NewClient(v.dst.Admin()).FetchOffsets(v.Context(), group)
	v.must(err)
	at, ok := offsets.Lookup(topic, 0)
	unread := slices.DeleteFunc(kafkatest.Read(v, v.dst, topic, 0, true), func(r *kgo.Record) bool { return r.Offset < at.At })
	if !ok || len(unread) != want {
		v.Errorf("group %s is at %+v with %d records to read, want %d", group, at, len(unread), want)
	}
	return at.Metadata
}

func (v *vault) wantConfigs(topic string, want ...string) {
	v.Helper()
	kafkatest.Eventually(v, 5*time.Second, func() (bool, string) {
		described, err := kadm.NewClient(v.dst.Admin()).DescribeTopicConfigs(v.Context(), topic)
		v.must(err)
		var got []string
		for _, c := range described[0].Configs {
			got = append(got, c.Key+"="+c.MaybeValue())
		}
		return !slices.ContainsFunc(want, func(c string) bool { return !slices.Contains(got, c) }), fmt.Sprintf("%s has %v, want %v", topic, got, want)
	})
}

// damage changes the last byte of a commit, which is in its records.
func (v *vault) damage(commit int) (repair func()) {
	flip := func() {
		file := filepath.Join(v.dir, fmt.Sprintf("log/%012d", commit))
		raw, err := os.ReadFile(file)
		v.must(err)
		raw[len(raw)-1] ^= 1
		v.must(os.WriteFile(file, raw, 0o600))
	}
	flip()
	return flip
}
