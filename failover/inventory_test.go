package failover

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/checkpoint"
	"lockstep/internal/statelog"
	"lockstep/topicsync"
)

func anInventory() Inventory {
	return Inventory{
		Topics: map[string]SourceTopic{"orders": {Partitions: 3, Grown: t0, Problem: "policy violation", Remedy: "raise the limit"}},
		Groups: map[string]SourceGroup{"a/b": {Streams: true, Unsynced: []SourceOffset{{Topic: "orders", Partition: 1, Offset: 5, State: checkpoint.StateExistsOnTarget}}}},
	}
}

func TestInventoryLog_StoresOnlyChanges(t *testing.T) {
	t.Parallel()
	state := &topic{}
	log, inv := NewInventoryLog(state.reader(), state), anInventory()
	store := func(wantRecords int) {
		t.Helper()
		before := len(state.entries)
		if err := log.Store(t.Context(), inv); err != nil {
			t.Fatal(err)
		}
		other := state.reader()
		read := NewInventoryLog(other, state)
		if err := other.Barrier(t.Context()); err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff(inv, read.Stored()); d != "" || len(state.entries)-before != wantRecords {
			t.Errorf("%d records were written, want %d; another process reads: %s", len(state.entries)-before, wantRecords, d)
		}
	}
	store(3)
	store(0)
	inv.Topics["pay"] = SourceTopic{Partitions: 1}
	delete(inv.Groups, "a/b")
	store(2)
}

// The file holds what a release writes, one key and value a line. Later releases have to read it.
func TestGolden_Inventory(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile(filepath.Join("testdata", "golden", "source.v1"))
	if err != nil {
		t.Fatal(err)
	}
	state := &topic{}
	for line := range strings.Lines(string(text)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		state.entries = append(state.entries, statelog.Entry{Key: key, Value: []byte(value)})
	}
	r := state.reader()
	log := NewInventoryLog(r, state)
	if err := r.Barrier(t.Context()); err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(anInventory(), log.Stored()); d != "" {
		t.Error(d)
	}
}

func TestInventory_OnlyLaterTopicsAreNew(t *testing.T) {
	t.Parallel()
	copied := func(name string, partitions int) topicsync.TopicStatus {
		return topicsync.TopicStatus{Topic: name, State: topicsync.TopicCopied, Partitions: partitions}
	}
	later := t0.Add(time.Hour)
	inv := Inventory{}.WithTopics([]topicsync.TopicStatus{copied("same", 1), copied("grows", 1), copied("gone", 1), copied("__consumer_offsets", 50)}, t0).
		WithTopics([]topicsync.TopicStatus{copied("same", 1), copied("grows", 2), copied("new", 1), {Topic: "gone", State: topicsync.TopicSourceDeleted}}, later)
	want := map[string]SourceTopic{"same": {Partitions: 1}, "grows": {Partitions: 2, Grown: later}, "new": {Partitions: 1, Grown: later}}
	if d := cmp.Diff(want, inv.Topics); d != "" {
		t.Error(d)
	}
}

//lockstep:race
func TestInventory_RetriedErrorIsNoProblem(t *testing.T) {
	t.Parallel()
	got := Inventory{}.WithTopics([]topicsync.TopicStatus{
		{Topic: "new", State: topicsync.TopicWaiting, Partitions: 1, Err: kerr.ThrottlingQuotaExceeded, Detail: "throttled"},
		{Topic: "rejected", State: topicsync.TopicFailed, Partitions: 1, Err: kerr.PolicyViolation, Detail: "policy violation"},
	}, t0)
	want := map[string]SourceTopic{"new": {Partitions: 1}, "rejected": {Partitions: 1, Problem: "policy violation"}}
	if d := cmp.Diff(want, got.Topics); d != "" {
		t.Error(d)
	}
}

func TestInventory_GroupsOutliveAFailedPass(t *testing.T) {
	t.Parallel()
	got := anInventory().WithGroups(checkpoint.Pass{At: t0, Err: errors.New("no coordinator")})
	if d := cmp.Diff(anInventory().Groups, got.Groups); d != "" || got.GroupsError != "no coordinator" {
		t.Errorf("the error is %q; %s", got.GroupsError, d)
	}
}

//lockstep:race
func TestInventory_StoresOnlyFirstOffsetsOfAPausedLink(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		onHold bool
		base   checkpoint.Base
		stored int
	}{
		"first committed during a pause": {onHold: true, stored: 1},
		"synced before the pause":        {onHold: true, base: checkpoint.Base{Source: 1, At: t0}},
		"groups.sync is false":           {},
	} {
		row := checkpoint.Row{Group: "billing", Key: checkpoint.Key{Topic: "orders"}, Source: 3, State: checkpoint.StateSyncOff, Base: c.base}
		inv := Inventory{}.WithGroups(checkpoint.Pass{At: t0, OnHold: c.onHold, Rows: []checkpoint.Row{row}})
		if got := inv.Groups["billing"].Unsynced; len(got) != c.stored {
			t.Errorf("%s: stored %v, want %d offsets", name, got, c.stored)
		}
	}
}
