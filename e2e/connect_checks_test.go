package e2e

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// rowVersion identifies a database change: version 0 is the row's insert.
type rowVersion struct{ id, version int }

// orderEvent is a record of Debezium. Each has a unique value, since that includes the time of capture.
type orderEvent struct {
	Op    string         `json:"op"`
	After map[string]int `json:"after"`
}

// changes returns every change that the database has committed.
func (c *connectScene) changes() []rowVersion {
	c.t.Helper()
	return c.selectChanges("SELECT id, version FROM sales.orders")
}

func (c *connectScene) selectChanges(statement string) (changes []rowVersion) {
	c.t.Helper()
	for line := range strings.Lines(c.db.SQL(c.t, statement)) {
		var row rowVersion
		if _, err := fmt.Sscan(line, &row.id, &row.version); err != nil {
			c.t.Fatalf("row %q: %v", line, err)
		}
		for version := range row.version + 1 {
			changes = append(changes, rowVersion{row.id, version})
		}
	}
	if len(changes) == 0 {
		c.t.Fatalf("no rows from %s", statement)
	}
	return changes
}

func (c *connectScene) records(on *kafkatest.Cluster, topic string) (all []*kgo.Record) {
	c.t.Helper()
	for p := range partitions(c.t, on, topic) {
		all = append(all, kafkatest.Read(c.t, on, topic, p, true)...)
	}
	return all
}

// captured returns the events in the active cluster. It fails the test if there are more snapshot events than the first snapshot had.
func (c *connectScene) captured() map[rowVersion]orderEvent {
	c.t.Helper()
	events, snapshot := map[rowVersion]orderEvent{}, 0
	for _, r := range c.records(c.active, changesTopic) {
		var e orderEvent
		if err := json.Unmarshal(r.Value, &e); err != nil {
			c.t.Fatalf("%s: %v", r.Value, err)
		}
		if e.Op == "r" {
			snapshot++
		}
		events[rowVersion{e.After["id"], e.After["version"]}] = e
	}
	if snapshot > snapshotRows {
		c.t.Fatalf("Debezium took a new snapshot: %d snapshot events, want %d", snapshot, snapshotRows)
	}
	return events
}

// await waits until both connectors run and a condition holds. A failed task fails the test at once.
func (c *connectScene) await(condition func() (bool, string)) {
	c.t.Helper()
	kafkatest.Eventually(c.t, 20*time.Second, func() (bool, string) {
		for _, connector := range []string{"shop", sinkConnector} {
			if runs, status := c.worker.Runs(c.t, connector); !runs {
				return false, status
			}
		}
		return condition()
	})
}

func (c *connectScene) awaitCaptured(changes []rowVersion) {
	c.t.Helper()
	c.await(func() (bool, string) {
		events := c.captured()
		missing := slices.DeleteFunc(slices.Clone(changes), func(v rowVersion) bool { return events[v].Op != "" })
		return len(missing) == 0, fmt.Sprintf("the topic lacks %d of %d changes: %v", len(missing), len(changes), missing[:min(len(missing), 30)])
	})
}

// awaitNewRow inserts a row, and waits until Debezium has captured it. The binary log has no column names, so the event has
// them only if the schema history is complete.
func (c *connectScene) awaitNewRow() rowVersion {
	c.t.Helper()
	inserted := c.selectChanges("INSERT INTO sales.orders (version) VALUES (0) RETURNING id, version")
	c.awaitCaptured(inserted)
	got := slices.Sorted(maps.Keys(c.captured()[inserted[0]].After))
	if want := slices.Concat(c.columns, []string{"id", "version"}); !slices.Equal(got, want) {
		c.t.Fatalf("a new row has the columns %v, want %v", got, want)
	}
	return inserted[0]
}

// awaitOffsetStored waits until Debezium has stored an offset after all changes made so far.
func (c *connectScene) awaitOffsetStored() {
	c.t.Helper()
	var end struct {
		File string `json:"file"`
		Pos  int64  `json:"pos"`
	}
	if _, err := fmt.Sscan(c.db.SQL(c.t, "SHOW MASTER STATUS"), &end.File, &end.Pos); err != nil {
		c.t.Fatal(err)
	}
	c.await(func() (bool, string) {
		stored := end
		for _, r := range c.records(c.active, "connect-offsets") {
			if err := json.Unmarshal(r.Value, &stored); err != nil {
				c.t.Fatalf("%s: %v", r.Value, err)
			}
		}
		return stored.File == end.File && stored.Pos > end.Pos, fmt.Sprintf("no stored offset is after %v", end)
	})
}

// sinkCounts returns how often the sink has written each value.
func (c *connectScene) sinkCounts() map[string]int {
	c.t.Helper()
	text, err := os.ReadFile(c.sinkFile())
	if err != nil {
		c.t.Fatal(err)
	}
	counts := map[string]int{}
	for line := range strings.Lines(string(text)) {
		counts[strings.TrimSpace(line)]++
	}
	return counts
}

// awaitSinkComplete waits until the sink has written all records that the active cluster has now, and returns them.
func (c *connectScene) awaitSinkComplete() []*kgo.Record {
	c.t.Helper()
	records := c.records(c.active, changesTopic)
	c.await(func() (bool, string) {
		counts := c.sinkCounts()
		for _, r := range records {
			if counts[string(r.Value)] == 0 {
				return false, fmt.Sprintf("the sink lacks offset %d of partition %d", r.Offset, r.Partition)
			}
		}
		return true, ""
	})
	return records
}

// awaitSinkSynced waits until the sink's committed offsets on the target are after all records copied so far, and returns those.
func (c *connectScene) awaitSinkSynced() []*kgo.Record {
	c.t.Helper()
	records := c.records(c.dst, changesTopic)
	c.await(func() (bool, string) {
		next := standing(c.t, c.dst, sinkGroup)
		uncommitted := func(r *kgo.Record) bool { return r.Offset >= next[laneKey(changesTopic, r.Partition)] }
		return !slices.ContainsFunc(records, uncommitted), fmt.Sprint("the sink's offsets on the target are ", next)
	})
	return records
}

func (c *connectScene) wantSunkOnce(records []*kgo.Record) {
	c.t.Helper()
	counts := c.sinkCounts()
	for _, r := range records {
		if n := counts[string(r.Value)]; n != 1 {
			c.t.Fatalf("the sink wrote offset %d of partition %d %d times, want once", r.Offset, r.Partition, n)
		}
	}
	c.t.Logf("the sink wrote each of %d records once", len(records))
}

// wantHistoryOnce checks that the active cluster has each of another cluster's schema changes, and no second copy of one.
func (c *connectScene) wantHistoryOnce(want map[string]int) {
	c.t.Helper()
	got := c.schemaChanges(c.active)
	if len(want) == 0 {
		c.t.Fatal("the schema history is empty")
	}
	for change, n := range want {
		if got[change] != n {
			c.t.Errorf("the schema history has this record %d times, want %d: %s", got[change], n, change)
		}
	}
}

func (c *connectScene) schemaChanges(on *kafkatest.Cluster) map[string]int {
	c.t.Helper()
	counts := map[string]int{}
	for _, r := range c.records(on, historyTopic) {
		if value := string(r.Value); strings.Contains(value, `"position"`) {
			counts[value]++
		}
	}
	return counts
}
