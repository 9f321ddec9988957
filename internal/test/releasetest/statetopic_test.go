package releasetest

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/checkpoint"
	"lockstep/checkpoint/reset"
	"lockstep/config"
	"lockstep/failover"
	"lockstep/failover/drill"
	"lockstep/internal/feature/atrisk"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/internal/test/kafkatest"
	"lockstep/offsetsync"
	"lockstep/replicator"
	"lockstep/topicsync/acl"
	"lockstep/topicsync/claims"
	"lockstep/topicsync/configs"
	"lockstep/topicsync/drift"
	"lockstep/topicsync/quota"
	"lockstep/verify"
)

func testStateTopic(t *testing.T, dir string) {
	src, dst := kafkatest.FakePair(t)
	records := loadJSON[stateRecord](t, filepath.Join(dir, stateFile))
	log := restoreStateTopic(t, dst, link, records)
	undo, err := reset.ReadKept(t.Context(), log)
	check(t, err)
	if len(undo) != 1 || !undo[0].Whole || len(undo[0].Positions) != 2 || undo[0].Positions[1].Became != 3 {
		t.Errorf("the changes that can be undone are %+v, want one reset of two partitions to offset 3", undo)
	}

	view := offsetsync.NewView(log)
	bases, history := checkpoint.NewBases(view, log), checkpoint.NewHistory(view, log)
	topics, acls, quotas := configs.NewJournal(view, log), acl.NewJournal(view, log), quota.NewJournal(view, log)
	runs, drills := failover.NewJournal(view, log), drill.NewReports(view, log)
	failover.NewSightings(view, log)
	claims.NewJournal(view, log)
	failover.NewInventoryLog(view, log)
	verify.NewResults(view, log)
	atrisk.NewLog(view, log)
	follow(t, view)
	ctx := t.Context()
	equal(t, "kinds of records that the view does not read", slices.Sorted(maps.Keys(view.Unknown())), []string{"undo"})

	copies := loadJSON[copied](t, filepath.Join(dir, copiesFile))
	checkLanes(t, view, copies)
	checkEnds(t, view, records)
	for _, c := range copies {
		if c.Topic == orders && c.Src == committed {
			base := bases.All()[group][checkpoint.Key{Topic: orders, Partition: c.Partition}]
			equal(t, "the group's offsets", []int64{base.Source, base.Next}, []int64{c.Src, c.Dst})
		}
	}
	equal(t, "groups", slices.Collect(maps.Keys(bases.All())), []string{group})
	equal(t, "the group has a history", len(history.Of(group)) > 0, true)

	mirror, _ := topics.Of(orders)
	equal(t, "retention.ms of the mirror", mirror.Written["retention.ms"].Value, new(retention))
	keepsEveryField(t, "topic configs", newest(t, records, "topic/"+orders), mirror)
	if len(runs.Runs()) != 1 || len(drills.All()) != 1 {
		t.Fatalf("%d failovers and %d drills, want one of each", len(runs.Runs()), len(drills.All()))
	}
	keepsEveryField(t, "failover", field(t, newest(t, records, "run/state/"), "run"), runs.Runs()[0])
	keepsEveryField(t, "drill", newest(t, records, "drill/"), struct {
		V int `json:"v"`
		drill.Report
	}{1, drills.All()[0]})

	restored, err := acl.New(acl.Options{Journal: acls}).Restore(ctx, dial(t, src), map[string]string{orders: orders})
	check(t, err)
	equal(t, "ACLs restored from the state topic", restored, 2)

	// Lockstep removes a quota that the source no longer has only if it knows that it wrote it.
	setQuota(t, dst, group)
	target, scope := dial(t, dst), drift.Scope{Link: config.Link{Name: link}}
	scope.Link.Quotas.Sync = true
	outcome := quota.New(quota.Options{Source: dial(t, src), Target: target, Journal: quotas}).Pass(ctx, scope)
	if left, err := quota.Read(ctx, target); err != nil || len(left) > 0 {
		t.Errorf("the target still has the quotas %v (%v) after %+v", left, err, outcome)
	}
}

// A mirror whose retention the release opened is still trimmed. Without the promotion's records, the state is that of a standby.
func testOpenRetention(t *testing.T, dir string) {
	records := slices.DeleteFunc(loadJSON[stateRecord](t, filepath.Join(dir, stateFile)), func(r stateRecord) bool {
		return r.Key != "topic/"+orders || strings.Contains(string(r.Value), `"value":"`+retention)
	})
	view, log := restoredView(t, link, records)
	topics := configs.NewJournal(view, log)
	follow(t, view)
	mirror, _ := topics.Of(orders)
	equal(t, "created by Lockstep", topics.Made(orders, mirror.DstID), true)
	equal(t, "opened by Lockstep", topics.Opened(orders, map[string]string{configs.KeyRetention: configs.Forever}), true)
}

// follow runs a view until the test ends, and returns when it has read every record.
func follow(t *testing.T, view *offsetsync.View) {
	t.Helper()
	wait := view.Start(t.Context())
	t.Cleanup(func() { _ = wait() }) // Barrier reports a record that cannot be read
	check(t, view.Barrier(t.Context()))
}

func checkLanes(t *testing.T, view *offsetsync.View, copies []copied) {
	t.Helper()
	equal(t, "lanes", view.Lanes(), recordedLanes())
	equal(t, "copied records", len(copies), 32)
	for _, c := range copies {
		got, _ := view.Translate(model.Lane{Link: link, Topic: c.Topic, Partition: c.Partition}, c.Src)
		if got.Offset != c.Dst || got.Kind != offsetsync.Exact {
			t.Errorf("%+v is translated to %+v", c, got)
		}
	}
	if gaps := view.Gaps(); len(gaps) != 1 || gaps[0].Lane.Topic != audit || gaps[0].From != 5 || gaps[0].To != 8 {
		t.Errorf("the gaps are %+v, want offsets 5 to 7 of %s", gaps, audit)
	}
	if !slices.ContainsFunc(view.Pauses(), func(p model.Pause) bool { return p.Topic == audit && p.Reason == "maintenance" && !p.Lifted }) {
		t.Errorf("the pauses are %+v, want one of %s", view.Pauses(), audit)
	}
	_, claimed := view.Claim()
	if !claimed || len(view.Stops()) != 1 || len(view.Terms()) < 2 {
		t.Errorf("claimed: %t, stops %+v, terms %+v; want a claim, the failover's stop, and its term after the nodes'", claimed, view.Stops(), view.Terms())
	}
}

// checkEnds expects each lane to be ended by the failover. Since 0.4.0, one that had stopped cleanly gets no seal for that.
func checkEnds(t *testing.T, view *offsetsync.View, records []stateRecord) {
	t.Helper()
	for _, l := range view.Lanes() {
		state, _ := view.Lane(l)
		sealed := slices.ContainsFunc(records, func(r stateRecord) bool {
			return strings.HasPrefix(r.Key, fmt.Sprintf("seal/%s/%d/", l.Topic, l.Partition))
		})
		if state.Fault != nil || sealed != (len(view.Seals(l)) > 0) || !replicator.Ended(state) {
			t.Errorf("lane %s has the error %v, the seals %v and the opening %+v; a seal is stored: %t", l, state.Fault, view.Seals(l), state.Opening, sealed)
		}
	}
}

// A node that hands over its lanes removes its record. Without the tombstones, the state is that after the loss of all nodes.
func testSightings(t *testing.T, dir string) {
	view, log := restoredView(t, link, slices.DeleteFunc(loadJSON[stateRecord](t, filepath.Join(dir, stateFile)), func(r stateRecord) bool {
		return r.Value == nil && strings.HasPrefix(r.Key, "seen/")
	}))
	seen := failover.NewSightings(view, log)
	follow(t, view)
	for p := range int32(2) {
		equal(t, "last known source end offset", seen.All(link)[model.Lane{Link: link, Topic: orders, Partition: p}].End, 23)
	}
}

func testStableOffsets(t *testing.T, dir string) {
	records := loadJSON[stateRecord](t, filepath.Join(dir, stateFile))
	view, log := restoredView(t, link, records)
	stable := atrisk.NewLog(view, log)
	follow(t, view)
	topics := stable.Stored().Topics
	if len(topics) != 2 {
		t.Fatalf("the last stable offsets are %+v, want those of two topics", topics)
	}
	equal(t, "last stable offsets of "+orders, topics[1].Stable, []int64{23, 23})
	keepsEveryField(t, "last stable offsets", field(t, newest(t, records, "stable/0"), "topics"), topics)
}

func dial(t *testing.T, fake *kafkatest.Fake) *kafka.Cluster {
	t.Helper()
	c, err := kafka.Dial(config.Cluster{Name: "fake", Brokers: fake.Brokers()}, kafka.Options{Logger: slog.New(slog.DiscardHandler)})
	check(t, err)
	t.Cleanup(c.Close)
	return c
}

// restoreStateTopic writes the records with their partitions, order and timestamps.
func restoreStateTopic(t *testing.T, dst *kafkatest.Fake, link string, records []stateRecord) *statelog.Log {
	t.Helper()
	log := statelog.New(dial(t, dst), link, statelog.Options{})
	t.Cleanup(log.Close)
	check(t, log.Ensure(t.Context()))
	partitions := map[int32][]*kgo.Record{}
	for _, r := range records {
		partitions[r.Partition] = append(partitions[r.Partition], &kgo.Record{Key: []byte(r.Key), Value: r.Value, Timestamp: r.Time})
	}
	for p, rs := range partitions {
		kafkatest.Produce(t, dst, log.Topic(), p, rs)
	}
	return log
}

// newest returns the value of the last record whose key has a prefix.
func newest(t *testing.T, records []stateRecord, prefix string) []byte {
	t.Helper()
	for _, r := range slices.Backward(records) {
		if strings.HasPrefix(r.Key, prefix) {
			return r.Value
		}
	}
	t.Fatalf("no record has a key that starts with %s", prefix)
	return nil
}

func field(t *testing.T, object []byte, name string) []byte {
	t.Helper()
	var fields map[string]json.RawMessage
	check(t, json.Unmarshal(object, &fields))
	return fields[name]
}
