package releasetest

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"lockstep/checkpoint/reset"
	"lockstep/cluster"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
	"lockstep/snapshot"
)

// Everything that a run of each released binary stored opens with its content; see record.
func TestStored_OpensWhatTheReleaseWrote(t *testing.T) {
	t.Parallel()
	if updating() {
		record(t)
	}
	type checks = map[string]func(t *testing.T, dir string)
	all := checks{}
	for _, release := range []struct {
		commit string
		added  checks // for what the releases before it could not store
	}{
		{"6d1c006", checks{
			"state topic":    testStateTopic,
			"sightings":      testSightings,
			"data directory": testDataDirectories,
			"cluster backup": testClusterBackup,
			"snapshot":       testSnapshot,
			"offset exports": testExports,
			"open retention": testOpenRetention,
		}},
		{"88a1d64", checks{
			"adoption":      testAdoption,
			"verification":  testVerification,
			"other links":   testOtherLinks,
			"source lists":  testSourceLists,
			"staging slice": testStagingSlice,
		}},
		{"d96a53b", checks{"split run": testSplitRun}},
		{"669974d", checks{
			"sinks":               testSinks,
			"leader epochs":       testLeaderEpochs,
			"retired lane":        testRetiredLane,
			"adopted holes":       testAdoptedHoles,
			"foreign records":     testForeignRecords,
			"repartitioning":      testRepartitioning,
			"handed-over configs": testHandedOverConfigs,
			"handed-over ACLs":    testHandedOverACLs,
			"failback":            testFailback,
		}},
		{Commit050[:7], checks{"stable offsets": testStableOffsets}},
		{Commit[:7], checks{"survey": testSurvey, "loss": testLoss, "kept tail": testKeptTail}},
	} {
		maps.Copy(all, release.added)
		for name, test := range all {
			t.Run(release.commit+"/"+name, func(t *testing.T) {
				t.Parallel()
				test(t, unzip(t, storedBy(release.commit)))
			})
		}
	}
}

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s: -want +got:\n%s", what, diff)
	}
}

// keepsEveryField fails the test unless what was read has every value of the stored JSON.
func keepsEveryField[T any](t *testing.T, what string, stored []byte, read T) {
	t.Helper()
	again, err := json.Marshal(read)
	check(t, err)
	var was, is any
	check(t, json.Unmarshal(stored, &was))
	check(t, json.Unmarshal(again, &is))
	equal(t, what, withoutAdditions(is, was), was)
}

// withoutAdditions removes from a JSON value the fields that an older one lacks.
func withoutAdditions(value, older any) any {
	switch value := value.(type) {
	case map[string]any:
		fields, _ := older.(map[string]any)
		for name := range value {
			if field, ok := fields[name]; ok {
				withoutAdditions(value[name], field)
			} else {
				delete(value, name)
			}
		}
	case []any:
		items, _ := older.([]any)
		for i := range min(len(value), len(items)) {
			withoutAdditions(value[i], items[i])
		}
	}
	return value
}

// The lanes are in the Raft snapshot. That n3 is drained is only in the log after it.
func testDataDirectories(t *testing.T, dir string) {
	for _, name := range nodeNames() {
		if found, _ := filepath.Glob(filepath.Join(dir, name, "cluster", "snapshots", "*", "state.bin")); len(found) == 0 {
			t.Fatalf("%s has no Raft snapshot", name)
		}
		home, err := cluster.Open(filepath.Join(dir, name))
		check(t, err)
		equal(t, "identity of "+name, home.ID+"\n", string(readFile(t, filepath.Join(dir, name, "cluster-id"))))
		check(t, home.Close())
	}
	id := string(bytes.TrimSpace(readFile(t, filepath.Join(dir, "n1", "cluster", "cluster"))))
	awaitView(t, dir, func(v *cluster.View) bool { return v.Cluster == id && v.Members["n3"].Draining })
}

func testClusterBackup(t *testing.T, dir string) {
	empty := t.TempDir()
	writeFile(t, filepath.Join(empty, "n1", "cluster", cluster.RestoreFile), readFile(t, filepath.Join(dir, backupFile)))
	awaitView(t, empty, func(v *cluster.View) bool { return len(v.Members) == 3 })
}

// awaitView runs three nodes on their data directories until each has the recorded lanes and a view that is good.
func awaitView(t *testing.T, dir string, good func(*cluster.View) bool) {
	t.Helper()
	peers := map[string]string{}
	for _, name := range nodeNames() {
		peers[name] = kafkatest.Address(t)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	var nodes []*cluster.Node
	for _, name := range nodeNames() {
		n, err := cluster.Start(ctx, cluster.Options{Member: cluster.Member{ID: name}, Dir: filepath.Join(dir, name, "cluster"), Listen: peers[name], Peers: peers})
		check(t, err)
		nodes = append(nodes, n)
		running.Go(func() {
			if err := n.Run(ctx); err != nil {
				t.Errorf("node %s: %v", name, err)
			}
		})
	}
	for _, n := range nodes {
		kafkatest.Eventually(t, 15*time.Second, func() (bool, string) {
			v, _ := n.View()
			var lanes []model.Lane
			v.Each(func(l model.Lane, topic *cluster.Topic, _ cluster.Lane) {
				if topic.Identity.DstTopic == l.Topic && !topic.Identity.Dst.IsZero() {
					lanes = append(lanes, l)
				}
			})
			return good(v) && slices.Equal(lanes, recordedLanes()), fmt.Sprintf("%s has the lanes %v and the view %+v", n.ID(), lanes, v)
		})
	}
}

func recordedLanes() []model.Lane {
	return []model.Lane{{Link: link, Topic: audit}, {Link: link, Topic: orders}, {Link: link, Topic: orders, Partition: 1}}
}

func testSnapshot(t *testing.T, dir string) {
	store, err := snapshot.Open(t.Context(), filepath.Join(dir, snapshotsDir), false)
	check(t, err)
	defer store.Close()
	list, err := store.List(t.Context(), "primary")
	check(t, err)
	files, _ := filepath.Glob(filepath.Join(dir, snapshotsDir, "*.gz"))
	if len(list) != 1 || !list[0].Good() || len(files) != 1 {
		t.Fatalf("the files %v are listed as %+v, want one good snapshot", files, list)
	}
	snap, err := store.Get(t.Context(), list[0].Name)
	check(t, err)
	equal(t, "committed offsets, ACLs and quotas", []int{len(snap.Positions), len(snap.ACLs), len(snap.Quotas)}, []int{2, 2, 1})
	r, err := gzip.NewReader(bytes.NewReader(readFile(t, files[0])))
	check(t, err)
	stored, err := io.ReadAll(r)
	check(t, err)
	keepsEveryField(t, "snapshot", stored, snap)
}

func testExports(t *testing.T, dir string) {
	for file, wantMetadata := range map[string]*string{"offsets.json": new(metadata), "offsets.csv": nil} {
		offsets, err := reset.Parse(readFile(t, filepath.Join(dir, file)), "")
		check(t, err)
		var got []string
		for _, o := range offsets {
			got = append(got, fmt.Sprint(o.Group, " ", o.Key, " ", o.Offset))
			equal(t, "metadata in "+file, o.Metadata, wantMetadata)
		}
		equal(t, file, got, []string{"billing orders/0 14", "billing orders/1 14"})
	}
}
