package takeover

import (
	"errors"
	"testing"

	"lockstep/checkpoint"
	"lockstep/internal/model"
	"lockstep/replicator"
)

func TestWorkers_CopyWhatTheirTasksAreAssigned(t *testing.T) {
	t.Parallel()
	tasks := newTaskConfigs()
	for _, r := range [][2]string{
		{"task-east->west.Source-0", `{"properties":{"source.cluster.alias":"east","task.assigned.partitions":"orders-0,my-topic-12"}}`},
		{"task-east->west.Source-1", `{"properties":{"source.cluster.alias":"east","task.assigned.partitions":"dropped-0"}}`},
		{"commit-east->west.Source", `{"tasks":1}`},
		{"task-Other-0", `{"properties":{"source.cluster.alias":"north","task.assigned.partitions":"elsewhere-0"}}`},
		{"commit-Other", `{"tasks":1}`},
		{"task-Deleted-0", `{"properties":{"source.cluster.alias":"east","task.assigned.partitions":"deleted-0"}}`},
		{"commit-Deleted", `{"tasks":1}`},
		{"session-key", `not JSON`},
	} {
		tasks.add([]byte(r[0]), []byte(r[1]))
	}
	tasks.add([]byte("connector-Deleted"), nil)
	running := workers{{assigned: tasks.assigned([]string{"east"})}}
	for lane, want := range map[model.Lane]bool{
		{Topic: "orders"}: true, {Topic: "my-topic", Partition: 12}: true,
		{Topic: "orders", Partition: 1}: false, {Topic: "dropped"}: false, {Topic: "elsewhere"}: false, {Topic: "deleted"}: false,
	} {
		if err := running.copies(lane); errors.Is(err, replicator.ErrWriterActive) != want {
			t.Errorf("%s: %v, want active: %v", lane, err, want)
		}
	}
	if err := (workers{{}}).copies(model.Lane{Topic: "any"}); !errors.Is(err, replicator.ErrWriterActive) {
		t.Errorf("a worker whose configs cannot be read: %v", err)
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
		if tasks.add(key, value); len(tasks.assigned(nil)) > 0 {
			t.Error("a task is assigned without a commit record")
		}
	})
}
