package changetest

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/api"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/test/kafkatest"
)

// writeEarly writes a record to the standby, and waits until the link has copied past it.
func (w *world) writeEarly(value string) {
	kafkatest.Produce(w.t, w.dst.Target, orders, 0, []*kgo.Record{kgo.StringRecord(value)})
	later := kafkatest.Nonce(8)
	kafkatest.Produce(w.t, w.src.Target, orders, 0, []*kgo.Record{kgo.StringRecord(later)})
	w.await(func() error {
		if !slices.Contains(w.dst.values(orders, 0, 0), later) {
			return fmt.Errorf("%s is not copied", later)
		}
		return nil
	}, w.statusHas("another producer"))
}

// wantDifferences checks the list of lockstep gaps, apart from the lag. It returns the last difference.
func (w *world) wantDifferences(want ...string) (last api.RecordDifference) {
	w.t.Helper()
	var answer struct {
		Total       int
		Differences []api.RecordDifference
	}
	out, _, _ := w.lockstep().Run("gaps", "-o", "json")
	w.src.check(json.Unmarshal([]byte(out), &answer))
	var got []string
	for _, d := range answer.Differences {
		if d.Reason != "lag" {
			got = append(got, fmt.Sprintf("%s on %s: %d %s, %s", d.Link, d.Cluster, d.Records, d.Reason, d.Count))
			last = d
		}
	}
	if !slices.Equal(got, want) || answer.Total != 0 {
		w.t.Errorf("%d gaps, and the differences %q; want none, and %q", answer.Total, got, want)
	}
	return last
}

func (w *world) wantInFiles(pattern string, values ...string) {
	w.t.Helper()
	files, err := filepath.Glob(pattern)
	w.src.check(err)
	var got []string
	for _, file := range files {
		text, err := os.ReadFile(file)
		w.src.check(err)
		for line := range strings.Lines(string(text)) {
			var r struct{ Value string }
			w.src.check(json.Unmarshal([]byte(line), &r))
			got = append(got, r.Value)
		}
	}
	if !slices.Equal(got, values) {
		w.t.Errorf("%s has %q, want %q", pattern, got, values)
	}
}

func (w *world) rebuildExports() string {
	return filepath.Join(filepath.Dir(w.node.File), "lockstep-rebuild-*")
}

// failBackTo fails over and back, and returns the failback's plan and result.
func (w *world) failBackTo(dir string) string {
	w.t.Helper()
	w.await(w.statusHas("copying"), w.lagIsKnown)
	w.failOver("--force")
	out := w.must("failback", "plan", w.link) + w.must("failback", "run", w.link, "--quiet", "0.1", "--yes", "--export", dir)
	w.turn()
	return out
}

func TestDifferences_SurviveARoundTripUntilARebuildExportsThem(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		w.writeEarly("early")
		w.must("verify", w.link, "--acknowledge", "--reason", "moved early", "--yes")
		w.wantDifferences("dr on b: 1 other_producer, exact")
		dir := w.t.TempDir()
		w.must("gaps", w.link, "--export", filepath.Join(dir, "by-hand"))
		w.wantInFiles(filepath.Join(dir, "by-hand"), "early")

		w.says(w.failBackTo(dir), "1 record that another producer wrote", "export: 1 record from before the failover, in "+dir)
		w.wantInFiles(filepath.Join(dir, "*.jsonl"), "early")
		w.wantInFiles(filepath.Join(dir, "lockstep-tail-*.jsonl")) // a script replays these
		w.restart()
		w.wantInFiles(w.wantDifferences(w.link+" on b: 1 other_producer, exact").Saved, "early")

		w.await(w.statusHas("copying"), w.lagIsKnown)
		w.says(w.must("failover", "run", w.link, "--planned", "--quiet", "0.1", "--yes"), "it also lacks 1 older record")
		emptied := w.t.TempDir()
		w.must("failback", "run", w.link, "--quiet", "0.1", "--yes", "--export", emptied, "--tail", "rebuild")
		w.wantInFiles(filepath.Join(emptied, "*.earlier.jsonl"), "early")
		w.turn()
		w.await(w.statusHas("copying"), w.lagIsKnown)
		w.wantDifferences()
	}, orders)
}

func TestRebuild_DeletesNoOnlyCopyUnsaved(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		rebuild := []string{"lanes", "rebuild", w.link + ":" + orders + "/0", "--yes"}
		w.writeEarly("saved")
		w.says(w.must(append(rebuild, "--dry-run")...), "1 record that only the target has")
		w.wantInFiles(w.rebuildExports())
		w.says(w.must(rebuild...), "exported 1 record, in "+filepath.Dir(w.node.File), "on node")
		w.wantInFiles(w.rebuildExports(), "saved")

		w.await(w.copied)
		w.writeEarly("dropped")
		w.says(w.must(append(rebuild, "--drop-unsaved", "--dry-run")...), "without an export")
		w.must(append(rebuild, "--drop-unsaved")...)
		w.wantInFiles(w.rebuildExports(), "saved")
		w.await(w.copied)
		w.wantDifferences()
	}, orders)
}

func TestRebuild_DeletesNothingIfTheExportFails(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		w.writeEarly("early")
		open := kafkatest.NewClient(w.t, w.dst.Target, kgo.TransactionalID("early"), kgo.DefaultProduceTopic(orders), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		w.dst.check(open.BeginTransaction(), open.ProduceSync(w.t.Context(), kgo.StringRecord("undecided")).FirstErr())
		out, err := w.run("lanes", "rebuild", w.link+":"+orders+"/0", "--yes")
		w.says(fmt.Sprint(out, err), "nothing is deleted", "a transaction is open", "--drop-unsaved")
		w.wantInFiles(w.rebuildExports())
		if got := w.dst.values(orders, 0, 0); !slices.Contains(got, "early") {
			w.t.Errorf("the mirror has %q", got)
		}
	}, orders)
}

func TestRebuild_StopsAtARecordAfterItsExport(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		w.writeEarly("early")
		w.node.Dst.ControlKey(int16(kmsg.WriteTxnMarkers), func(kmsg.Request) (kmsg.Response, error, bool) {
			w.node.Dst.DropControl()
			w.node.Dst.SleepControl(func() { kafkatest.Produce(w.t, w.dst.Target, orders, 0, []*kgo.Record{kgo.StringRecord("late")}) })
			return nil, nil, false
		})
		out, err := w.run("lanes", "rebuild", w.link+":"+orders+"/0", "--yes")
		w.says(fmt.Sprint(out, err), "another producer still writes to the mirror")
		w.writeEarly("latest")
		if got := w.dst.values(orders, 0, 0); !slices.Contains(got, "early") || !slices.Contains(got, "late") {
			w.t.Errorf("the mirror has %q", got)
		}
	}, orders)
}

func TestDiscard_ExportsWhatWasWrittenBeforeTheFailover(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		w.writeEarly("early")
		w.must("failover", "run", w.link, "--yes", "--force")
		kafkatest.Produce(w.t, w.dst.Target, orders, 0, []*kgo.Record{kgo.StringRecord("test-order")})
		w.says(w.must(w.discardFailover("--dry-run", "--drop-unsaved")...), "2 records that only b has will be lost")
		w.must(w.discardFailover()...)
		w.wantInFiles(filepath.Join(filepath.Dir(w.node.File), "export"), "early", "test-order")
	}, orders)
}

func TestDifferences_OfATopicThatFailsOverWithoutAMirror(t *testing.T) {
	simulate(t, func(w *world) {
		const late = "t.late"
		w.synced()
		w.node.Stop()
		w.src.create(late, 1)
		kafkatest.Produce(w.t, w.src.Target, late, 0, []*kgo.Record{kgo.StringRecord("tail")})
		w.must("failover", "run", w.link, "--yes", "--force")
		w.wantDifferences("dr on a: 1 tail, exact")

		w.dst.create(late, 1)
		kafkatest.Produce(w.t, w.dst.Target, late, 0, []*kgo.Record{kgo.StringRecord("expired")})
		kafkatest.Produce(w.t, w.dst.Target, late, 0, []*kgo.Record{kgo.StringRecord("new")})
		w.dst.deleteRecords(late, 1)
		if last := w.wantDifferences("dr on a: 1 tail, exact", "dr on b: 1 since_failover, exact"); last.From != 1 {
			w.t.Errorf("the target's difference starts at offset %d, want its log start", last.From)
		}
		file := filepath.Join(w.t.TempDir(), "export")
		w.must("gaps", w.link, "--export", file)
		w.wantInFiles(file, "tail", "new")
	}, orders)
}

func TestDifferences_AForwardedTailIsNone(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		w.must("failover", "run", w.link, "--yes")
		kafkatest.Produce(w.t, w.src.Target, orders, 0, []*kgo.Record{kgo.StringRecord("tail")})
		kafkatest.Produce(w.t, w.dst.Target, orders, 0, []*kgo.Record{kgo.StringRecord("new")})
		w.wantDifferences("dr on a: 1 tail, exact", "dr on b: 1 since_failover, exact")
		w.must("failback", "run", w.link, "--quiet", "0.1", "--yes", "--export", w.t.TempDir(), "--tail", "forward")
		w.prints("failback status dr", "FORWARDED RECORDS")
		w.turn()
		w.failBackTo(w.t.TempDir())
		w.await(w.statusHas("copying"), w.lagIsKnown)
		w.wantDifferences()
		if out := w.must("verify", w.link, "-o", "json"); strings.Contains(out, "left there") || !strings.Contains(out, "has forwarded") {
			w.t.Errorf("verify says:\n%s", out)
		}
	}, orders)
}

func TestDifferences_ADeletedMirrorLeavesAllOnTheSource(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		var want []string
		for p := range w.src.topics()[orders] {
			want = append(want, fmt.Sprintf("dr on a: %d copy_deleted, exact", len(w.src.values(orders, p, 0))))
		}
		w.dst.remove(orders)
		w.await(w.statusHas("target_lost"))
		w.wantDifferences(want...)
	}, orders)
}

func TestDifferences_NameAPartitionThatCannotBeRead(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		w.node.Dst.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Topic: orders, Err: kerr.TopicAuthorizationFailed, Count: -1})
		w.says(w.must("gaps", "-o", "json"), "differences_incomplete", "read "+orders+"/0 on the target")
		out, err := w.run("gaps", w.link, "--export", filepath.Join(w.t.TempDir(), "records"))
		w.says(fmt.Sprint(out, err), "the export is incomplete: read "+orders+"/0 on the target")
	}, orders)
}

func TestDifferences_CopiesDeletedOnTheStandbyOutlastItsPromotion(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		first := w.src.values(orders, 0, 0)[0]
		w.dst.deleteRecords(orders, 1)
		w.await(w.statusHas("deleted from the mirror"))
		w.wantDifferences("dr on a: 1 copy_deleted, exact")
		_, _ = w.run("verify", w.link)
		w.wantDifferences("dr on a: 1 copy_deleted, exact")
		w.says(w.must("failover", "run", w.link, "--yes", "--force"), "it also lacks up to 1 older record")
		w.dst.deleteRecords(orders, 2) // as retention would
		w.wantDifferences("dr on a: 1 copy_deleted, exact")

		dir := w.t.TempDir()
		w.says(w.must("failback", "plan", w.link, "--tail", "rebuild"), "b has deleted records that a still has: the run deletes them there too, without an export")
		w.says(w.must("failback", "plan", w.link, "--tail", "rebuild", "--drop-unsaved"), "1 record from before the failover that only a has", "--drop-unsaved deletes them")
		w.must("failback", "run", w.link, "--quiet", "0.1", "--yes", "--export", dir, "--tail", "rebuild")
		w.wantInFiles(filepath.Join(dir, "*.earlier.jsonl"), first)
	}, orders)
}

func TestFailback_DropsUnsavedIfToldTo(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		w.dst.deleteRecords(orders, 1)
		w.await(w.statusHas("deleted from the mirror"))
		w.must("failover", "run", w.link, "--yes", "--force")
		dir := w.t.TempDir()
		w.must("failback", "run", w.link, "--quiet", "0.1", "--yes", "--export", dir, "--tail", "rebuild", "--drop-unsaved")
		w.wantInFiles(filepath.Join(dir, "*"))
		w.turn()
		w.await(w.statusHas("copying"), w.lagIsKnown)
		w.wantDifferences()
	}, orders)
}

func TestDifferences_OfATopicDeletedAfterTheFailover(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*world){
		"dr on a: 3 copy_deleted, exact":   func(w *world) { w.dst.remove(orders) },
		"dr on b: 3 source_deleted, exact": func(w *world) { w.src.remove(orders); w.src.create(orders, 2) },
	} {
		t.Run(want, func(t *testing.T) {
			simulate(t, func(w *world) {
				w.synced()
				w.must("failover", "run", w.link, "--yes")
				change(w)
				w.wantDifferences(want, want)
			}, orders)
		})
	}
}

func TestRebuild_WarnsOfCopiesThatTheSourceHasExpired(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		w.writeEarly("early")
		w.src.deleteRecords(orders, 2)
		w.says(w.must("lanes", "rebuild", w.link+":"+orders+"/0", "--dry-run"), "1 record that only the target has", "2 older records that the source no longer has")
	}, orders)
}

func TestDifferences_OfAnIdleLinkDoNotWaitForAFrozenCluster(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		thaw := make(chan struct{})
		defer close(thaw)
		w.node.Src.Control(func(kmsg.Request) (kmsg.Response, error, bool) {
			w.node.Src.SleepControl(func() { <-thaw })
			return nil, nil, false
		})
		began := time.Now() // of the simulated clock
		w.says(w.must("gaps", "-o", "json"), "cluster a may have later records")
		if waited := time.Since(began); waited >= standby.RequestTimeout {
			w.t.Errorf("gaps waited %s, until a request timed out", waited)
		}
	}, orders)
}
