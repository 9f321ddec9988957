package failover

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

func status(topic string, partition int32, readable int64) model.LaneStatus {
	return model.LaneStatus{Lane: model.Lane{Link: "dr", Topic: topic, Partition: partition}, State: model.StateCopying, SrcStart: -1, Readable: readable, Records: 4, Bytes: 100}
}

func TestSightings_TheNewestOfEachLane(t *testing.T) {
	t.Parallel()
	l := &topic{}
	note := func(s *Sightings, node string, at time.Duration, lanes ...model.LaneStatus) {
		t.Helper()
		if err := s.Note(t.Context(), node, lanes, true, t0.Add(at)); err != nil {
			t.Fatal(err)
		}
	}
	r := l.reader()
	n1, n2 := NewSightings(r, l), NewSightings(l.reader(), l)
	note(n1, "n1", 0, status("orders", 0, 10), status("orders", 1, 20))
	note(n2, "n2", time.Second, status("orders", 1, 30)) // it moved
	note(n2, "n2", 2*time.Second, status("orders", 1, 30))
	if err := r.Barrier(t.Context()); err != nil {
		t.Fatal(err)
	}
	note(n1, "n1", 3*time.Second, status("orders", 0, -1)) // the lane reopens, and has no end offset yet

	r = l.reader()
	seen := NewSightings(r, l)
	if err := r.Barrier(t.Context()); err != nil {
		t.Fatal(err)
	}
	got := map[int32]string{}
	for id, s := range seen.All("dr") {
		got[id.Partition] = fmt.Sprintf("%d at %s", s.End, s.At.Sub(t0))
	}
	if d := cmp.Diff(map[int32]string{0: "10 at 0s", 1: "30 at 2s"}, got); d != "" {
		t.Error(d)
	}
}

//lockstep:race
func TestSightings_OnlyTheLastRecordOfAKeyCounts(t *testing.T) {
	t.Parallel()
	const at = `"at":"2026-01-01T00:00:00Z"`
	ten, twenty := `{"v":1,`+at+`,"lanes":[{"t":"orders","e":10}]}`, `{"v":1,`+at+`,"lanes":[{"t":"orders","e":20}]}`
	for name, c := range map[string]struct{ last, want string }{
		"a newer record":         {twenty, "[20] <nil>"},
		"other JSON formatting":  {" " + twenty, "[20] <nil>"},
		"a tombstone":            {"", "[] <nil>"},
		"a damaged record":       {twenty[:30], "[] <nil>"},
		"a later format version": {`{"v":2,"lanes":[]}`, `[10] state record "seen/n1/0" has version 2, this lockstep knows 1: update it`},
	} {
		l := &topic{}
		r := l.reader()
		s := NewSightings(r, l)
		store := func(value string) error {
			e := statelog.Entry{Partition: statelog.LinkPartition, Key: statelog.Key(kindSeen, "n1", "0")}
			if value != "" {
				e.Value = []byte(value)
			}
			return errors.Join(l.Put(t.Context(), e), r.Barrier(t.Context()))
		}
		if err := store(ten); err != nil || len(s.All("dr")) != 1 {
			t.Fatalf("%s: %v, %v", name, err, s.All("dr"))
		}
		err := store(c.last)
		var ends []int64
		for _, x := range s.All("dr") {
			ends = append(ends, x.End)
		}
		if got := fmt.Sprint(ends, err); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

// While the source is unreachable, nodes keep reporting their lanes' states, but the time of the end offsets does not advance.
func TestSightings_SourceThatDoesNotAnswer(t *testing.T) {
	t.Parallel()
	l := &topic{}
	r := l.reader()
	s := NewSightings(r, l)
	x := status("orders", 0, 100)
	x.LagSeconds = 2
	for i := range 6 {
		if i > 1 { // the lane notices the outage later than the caller
			x.State, x.Reason, x.Since, x.LagSeconds = model.StateRetrying, model.ReasonNetwork, t0, float64(2+i)
		}
		if err := s.Note(t.Context(), "n1", []model.LaneStatus{x}, i == 0, t0.Add(time.Duration(i)*time.Second)); err != nil {
			t.Fatal(err)
		}
		if err := r.Barrier(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	got := s.All("dr")[x.Lane]
	if !got.At.Equal(t0) || got.Lag != 2 || got.End != 100 || got.State != model.StateRetrying {
		t.Errorf("what is known of it: %+v", got)
	}
}

//lockstep:race
func TestSightings_ManyLanesInSeveralRecords(t *testing.T) {
	t.Parallel()
	l := &topic{}
	r := l.reader()
	s := NewSightings(r, l)
	var lanes []model.LaneStatus
	for p := range int32(2*lanesPerRecord + 1) {
		lanes = append(lanes, status("orders", p, int64(p)))
	}
	for i, n := range []int{len(lanes), 5, 0} { // lanes move away
		if err := s.Note(t.Context(), "n1", lanes[:n], true, t0.Add(time.Duration(i)*time.Second)); err != nil {
			t.Fatal(err)
		}
		if err := r.Barrier(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got := len(s.All("dr")); got != n {
			t.Errorf("%d lanes were noted, %d are known", n, got)
		}
	}
	before := len(l.entries)
	for range 2 {
		if err := s.Note(t.Context(), "n1", lanes, true, t0.Add(time.Minute)); err != nil {
			t.Fatal(err)
		}
	}
	if n := len(l.entries) - before; n != 3+1 {
		t.Errorf("%d records were stored; where nothing changed, one shows that somebody looks", n)
	}
	for _, e := range l.entries {
		if len(e.Value) > 128<<10 {
			t.Errorf("a record has %d bytes", len(e.Value))
		}
	}
}

func TestNoteEvery(t *testing.T) {
	t.Parallel()
	for n, want := range map[int]time.Duration{1: time.Second, 199: time.Second, 1000: 6 * time.Second, 100_000: 10 * time.Second} {
		if got := NoteEvery(make([]model.LaneStatus, n)); got != want {
			t.Errorf("%d lanes are noted every %s, want %s", n, got, want)
		}
	}
	if got := NoteEvery(append(make([]model.LaneStatus, 1000), status("orders", 0, -1))); got != time.Second {
		t.Errorf("a lane without an end is looked at again after %s", got)
	}
}

// The files in testdata/golden are what releases have written. They are kept for ever: a reader of today has to read them, since a
// run may be resumed by another release. UPDATE_GOLDEN=1 writes those that are missing.
func TestGolden_JournalAndSightings(t *testing.T) {
	t.Parallel()
	l := &topic{}
	r := recorder{}
	run := aRun("e0e7dc9f", r.actions())
	run.State, run.By, run.Host, run.Unsealed = model.RunPartly, "ada", "n1:77", []string{"orders/3"}
	run.Plan.Options = model.FailoverOptions{Topics: []string{"orders"}, Suspect: "hold"}
	run.Plan.RPO = []model.TopicRisk{{Topic: "orders", Records: new(int64(10)), Bytes: new(int64(500)), Seconds: new(2.5), AsOf: t0}}
	frozen := []Frozen{{Topic: "orders", Partition: 3, Src: 90, Dst: 88, Readable: 100}}
	j := NewJournal(l.reader(), l)
	put := func(key string, v any) {
		t.Helper()
		if err := j.put(t.Context(), key, v); err != nil {
			t.Fatal(err)
		}
	}
	put("run/hold/9a", holdRecord{V: recordVersion, ID: "9a", Run: run.ID, Host: "n1:77", At: t0})
	put("run/beat/9a", beatRecord{V: recordVersion, Seq: 3, At: t0})
	put("run/state/e0e7dc9f/9a", stateRecord{V: recordVersion, Run: run})
	put("run/kept/e0e7dc9f/frozen/0", frozen)
	stopped := status("orders", 1, 20)
	stopped.State, stopped.Reason, stopped.Since = model.StateStopped, model.ReasonGap, t0
	sightings := NewSightings(l.reader(), l)
	sightings.decoded["earlier"] = seenRecord{At: t0.Add(-time.Hour), Lanes: []Sighting{{Topic: "orders", End: 9}, {Topic: "orders", Partition: 1, End: 19}}} // gives them a rate
	if err := sightings.Note(t.Context(), "n1", []model.LaneStatus{status("orders", 0, 10), stopped}, true, t0); err != nil {
		t.Fatal(err)
	}
	old := &topic{}
	for i, name := range []string{"hold", "beat", "state", "kept", "seen"} {
		path := filepath.Join("testdata", "golden", name+".v1")
		want, err := os.ReadFile(path)
		if os.IsNotExist(err) && os.Getenv("UPDATE_GOLDEN") != "" {
			want, err = l.entries[i].Value, os.WriteFile(path, l.entries[i].Value, 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff(string(want), string(l.entries[i].Value)); d != "" {
			t.Errorf("%s is written otherwise than before; readers of older releases have to know that:\n%s", name, d)
		}
		old.entries = append(old.entries, statelog.Entry{Key: l.entries[i].Key, Value: want})
	}
	reader := old.reader()
	read, seen := NewJournal(reader, old), NewSightings(reader, old)
	if err := reader.Barrier(t.Context()); err != nil {
		t.Fatal(err)
	}
	got, ok := read.Run(run.ID)
	if d := cmp.Diff(run, got); !ok || d != "" {
		t.Errorf("the run was read as (%v)\n%s", ok, d)
	}
	if kept := fmt.Sprintf("%s", read.Kept(run.ID, keptFrozen)); len(seen.All("dr")) != 2 || kept == "[]" {
		t.Errorf("%d sightings were read, kept is %s", len(seen.All("dr")), kept)
	}
}
