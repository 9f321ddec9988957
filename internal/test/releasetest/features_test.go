package releasetest

import (
	"encoding/json"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/checkpoint"
	"lockstep/failover"
	"lockstep/internal/model"
	"lockstep/internal/schemas"
	"lockstep/internal/slicelog"
	"lockstep/internal/statelog"
	"lockstep/internal/test/kafkatest"
	"lockstep/offsetsync"
	"lockstep/topicsync/claims"
	"lockstep/verify"
)

// restoredView returns a view of the records that does not run yet.
func restoredView(t *testing.T, link string, records []stateRecord) (*offsetsync.View, *statelog.Log) {
	t.Helper()
	log := restoreStateTopic(t, kafkatest.NewFake(t), link, records)
	return offsetsync.NewView(log), log
}

// keepsRecord is keepsEveryField for the newest record with a key prefix, without its format version.
func keepsRecord[T any](t *testing.T, records []stateRecord, prefix string, read T) {
	t.Helper()
	var fields map[string]json.RawMessage
	check(t, json.Unmarshal(newest(t, records, prefix), &fields))
	delete(fields, "v")
	stored, err := json.Marshal(fields)
	check(t, err)
	keepsEveryField(t, prefix, stored, read)
}

func testAdoption(t *testing.T, dir string) {
	view, _ := restoredView(t, link, loadJSON[stateRecord](t, filepath.Join(dir, standbyFile)))
	follow(t, view)
	lane := model.Lane{Link: link, Topic: adopted}
	state, _ := view.Lane(lane)
	equal(t, "adoption", state.Opening.Adoption, &offsetsync.Adoption{To: adoptedCopies + adoptedShift})
	equal(t, "unmapped copies", state.Opening.Unmapped, &offsetsync.Unmapped{SrcTo: adoptedGroup, DstFrom: adoptedShift})
	for _, c := range loadJSON[copied](t, filepath.Join(dir, adoptedFile))[adoptedGroup:] {
		if got, _ := view.Translate(lane, c.Src); got.Offset != c.Dst || got.Kind != offsetsync.Exact {
			t.Fatalf("%+v is translated to %+v", c, got)
		}
	}
}

func testVerification(t *testing.T, dir string) {
	records := loadJSON[stateRecord](t, filepath.Join(dir, standbyFile))
	view, log := restoredView(t, link, records)
	results := verify.NewResults(view, log)
	follow(t, view)
	found := results.Mismatches()
	if len(found) != 1 || found[0].Target != (verify.Range{From: 15, To: 16}) || found[0].Ack == nil || found[0].Ack.Reason != ackReason {
		t.Fatalf("the mismatches are %+v, want an acknowledged one at target offset 15", found)
	}
	keepsRecord(t, records, "verify/mismatch/", found[0])
	keepsRecord(t, records, "verify/ack/", found[0].Ack)
	keepsRecord(t, records, "verify/run", results.LastRun())
	at := results.Positions()[model.Lane{Link: link, Topic: differing}]
	equal(t, "verified up to", []int64{at.Src, at.Dst}, []int64{20, 21})
}

func testOtherLinks(t *testing.T, dir string) {
	view, log := restoredView(t, link, loadJSON[stateRecord](t, filepath.Join(dir, standbyFile)))
	mirrors, inverse := claims.NewJournal(view, log), checkpoint.NewInverseTopics(view, log)
	follow(t, view)
	equal(t, "claims were read", mirrors.Changes() >= 2, true) // Held alone would derive them from the lanes
	equal(t, "claimed mirrors", mirrors.Held(), map[string]string{adopted: adopted, differing: differing})
	if w := mirrors.Warnings(); len(w) != 1 || !strings.Contains(w[0].Detail, statelog.Topic(newerLink)) || w[0].Remedy == "" {
		t.Errorf("the warnings are %+v, want one about link %s", w, newerLink)
	}
	lane, _ := inverse.Lane(checkpoint.Key{Topic: mirrored})
	equal(t, "original of "+mirrored, []string{lane.DstTopic, lane.Inverse.Link}, []string{replies, "opposite"})
}

func testSourceLists(t *testing.T, dir string) {
	records := loadJSON[stateRecord](t, filepath.Join(dir, standbyFile))
	view, log := restoredView(t, link, records)
	inventory, registry := failover.NewInventoryLog(view, log), schemas.NewJournal(view, log)
	follow(t, view)
	stored := inventory.Stored()
	equal(t, "the source's topics", slices.Sorted(maps.Keys(stored.Topics)), []string{adopted, mirrored, differing, statelog.Topic("opposite"), users})
	keepsRecord(t, records, "source/topic/"+users, stored.Topics[users])
	keepsRecord(t, records, "source/group/ahead", stored.Groups["ahead"])
	equal(t, "unsynced offsets", len(stored.Groups["ahead"].Unsynced), 1)
	equal(t, "schema versions", registry.Status().Versions, 1)
	keepsRecord(t, records, "schemas/status", registry.Status())
}

func testStagingSlice(t *testing.T, dir string) {
	// Without the tombstone, the state is that of a refresh which has yet to restore the mirror's configs.
	records := slices.DeleteFunc(loadJSON[stateRecord](t, filepath.Join(dir, stagingFile)), func(r stateRecord) bool {
		return r.Value == nil && strings.HasPrefix(r.Key, "slice/configs/")
	})
	view, log := restoredView(t, staging, records)
	slice := slicelog.New(view, log)
	follow(t, view)
	lane := model.Lane{Link: staging, Topic: users}
	now, _ := slice.Now("stop_at-1800000", users)
	end, _ := slice.End(lane)
	equal(t, "the slice's end", []int64{end.Src, end.Stop}, []int64{4, now.Add(-30 * time.Minute).UnixMilli()})
	equal(t, "cleanup.policy to restore", slice.Configs()[users].Values["cleanup.policy"], new("compact"))
	if state, _ := view.Lane(lane); state.Opening.Rules == 0 || state.Opening.RulesFrom != 3 {
		t.Errorf("the opening is %+v, want one with rules from source offset 3", state.Opening)
	}
}
