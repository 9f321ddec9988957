package takeover

import (
	"errors"
	"strings"
	"testing"

	"lockstep/checkpoint"
	"lockstep/internal/model"
	"lockstep/replicator"
)

func TestWorkers_CopyWhatTheirTasksSelect(t *testing.T) {
	t.Parallel()
	const east = `{"properties":{"source.cluster.alias":"east","topics":"orders, my-.*","topics.exclude":"my-own",`
	tasks := newTaskConfigs()
	for _, r := range [][2]string{
		{"task-east->west.Source-0", east + `"task.assigned.partitions":"orders-0,my-topic-12"}}`},
		{"task-east->west.Source-1", east + `"task.assigned.partitions":"dropped-0"}}`},
		{"commit-east->west.Source", `{"tasks":1}`},
		{"task-Other-0", `{"properties":{"source.cluster.alias":"north","task.assigned.partitions":"elsewhere-0",
			"replication.policy.class":"org.apache.kafka.connect.mirror.IdentityReplicationPolicy"}}`},
		{"commit-Other", `{"tasks":1}`},
		{"task-Checkpoints-0", `{"properties":{"source.cluster.alias":"east","task.assigned.groups":"app"}}`},
		{"commit-Checkpoints", `{"tasks":1}`},
		{"task-Deleted-0", east + `"task.assigned.partitions":"deleted-0"}}`},
		{"commit-Deleted", `{"tasks":1}`},
		{"session-key", `not JSON`},
	} {
		tasks.add([]byte(r[0]), []byte(r[1]))
	}
	tasks.add([]byte("connector-Deleted"), nil)
	running := workers{running: []worker{{connectors: tasks.connectors()}}, aliases: []string{"east"}}
	for _, c := range []struct {
		prefix, topic string
		partition     int32
		want          bool
	}{
		{"east.", "orders", 0, true}, {"east.", "my-topic", 12, true},
		{"east.", "orders", 1, true}, {"east.", "my-new", 0, true}, // after its next refresh
		{"", "elsewhere", 0, true}, // whatever it calls the source
		{"", "orders", 0, false}, {"east.", "my-own", 0, false}, {"east.", "dropped", 0, false}, {"east.", "elsewhere", 0, false}, {"east.", "deleted", 0, false},
	} {
		r := replicator.MatchRequest{Lane: model.Lane{Topic: c.topic, Partition: c.partition}, Identity: model.Identity{DstTopic: c.prefix + c.topic}}
		if err := running.copies(r, true); errors.Is(err, replicator.ErrWriterActive) != c.want {
			t.Errorf("%+v: %v", c, err)
		}
	}
	for _, strict := range []bool{true, false} {
		if err := (workers{running: []worker{{}}}).copies(replicator.MatchRequest{}, strict); errors.Is(err, replicator.ErrWriterActive) != strict {
			t.Errorf("a worker whose configs cannot be read, strict %t: %v", strict, err)
		}
	}
}

func TestUncheckedText_AsksForTheGroupOnlyIfItIsNotSet(t *testing.T) {
	t.Parallel()
	for configured, want := range map[string]string{
		"":   "or set mirrormaker.connect_group and grant DESCRIBE on that group",
		"dr": "or check that this is its group.id and grant DESCRIBE on that group",
	} {
		if got := uncheckedText("west", configured, []string{"dr"}, nil); !strings.HasSuffix(got, want) {
			t.Errorf("connect_group %q: %s", configured, got)
		}
	}
}

const storedKey = `["MirrorSourceConnector",{"cluster":"east","partition":3,"topic":"orders"}]`

func TestStoredOffset(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		key   string
		value []byte
		want  int64
		ok    bool
	}{
		"stored":         {storedKey, []byte(`{"offset":12345}`), 12345, true},
		"reset":          {storedKey, nil, -1, true},
		"not a number":   {storedKey, []byte(`{"offset":"x"}`), 0, false},
		"another source": {`["MirrorSourceConnector",{"cluster":"north","partition":3,"topic":"orders"}]`, []byte(`{"offset":1}`), 0, false},
		"checkpoints":    {`["MirrorCheckpointConnector",{"partition":3,"topic":"orders","group":"app"}]`, []byte(`{"offset":0}`), 0, false},
	} {
		k, got, ok := storedOffset([]byte(c.key), c.value, []string{"east"})
		if ok != c.ok || got != c.want || ok && k != (checkpoint.Key{Topic: "orders", Partition: 3}) {
			t.Errorf("%s: %s at %d, %v", name, k, got, ok)
		}
	}
}

func FuzzConnectRecords(f *testing.F) {
	f.Add([]byte(storedKey), []byte(`{"offset":1}`))
	f.Add([]byte("task-Source-0"), []byte(`{"properties":{"task.assigned.partitions":"orders-0"}}`))
	f.Fuzz(func(t *testing.T, key, value []byte) {
		if _, offset, ok := storedOffset(key, value, []string{"east"}); ok && offset < -1 {
			t.Errorf("offset %d", offset)
		}
		tasks := newTaskConfigs()
		if tasks.add(key, value); len(tasks.connectors()) > 0 {
			t.Error("a task is assigned without a commit record")
		}
	})
}
