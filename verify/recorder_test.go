package verify

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
	"lockstep/offsetsync"
)

var (
	storedLane = model.Lane{Link: "dr", Topic: "orders", Partition: 3}
	storedAt   = time.Date(2026, 1, 31, 8, 0, 0, 0, time.UTC)
	anAck      = Ack{By: "ann@ops", Reason: "a test record", At: storedAt}
)

// stateReader is one process that follows a link's state topic.
type stateReader struct {
	*Results
	t *testing.T
}

func followState(t *testing.T, target kafkatest.Target) stateReader {
	t.Helper()
	state := linktest.OpenState(t, linktest.Dial(t, "backup", target), "dr")
	p := stateReader{NewResults(state.View, state.Log), t}
	state.Follow(t)
	return p
}

// openedState returns a process on a new target whose only lane has been opened.
func openedState(t *testing.T) (stateReader, kafkatest.Target) {
	t.Helper()
	target := kafkatest.NewFake(t)
	p := followState(t, target)
	p.open(func(*offsetsync.Opening) {})
	return p, target
}

func (p stateReader) check(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

func (p stateReader) open(change func(*offsetsync.Opening)) {
	p.t.Helper()
	o := offsetsync.Opening{Lane: storedLane, N: 1, Term: model.Term{N: 1}, Identity: model.Identity{DstTopic: "orders", Src: model.TopicID{1}, Dst: model.TopicID{2}}}
	if st, ok := p.view.Lane(storedLane); ok {
		o.N, o.Prev, o.Closed = st.Opening.N+1, st.Opening.Nonce, &offsetsync.Closed{Cursor: st.Cursor}
	}
	change(&o)
	won, err := offsetsync.NewStore(p.log, p.view, "test").Open(p.t.Context(), []offsetsync.Opening{o})
	if err != nil || !won[0] {
		p.t.Fatalf("open the lane: %v, %v", won, err)
	}
}

func (p stateReader) store(o Options, l Lane) {
	p.t.Helper()
	p.check(p.NewRecorder(o).Store(p.t.Context(), Report{Ended: storedAt, Lanes: []Lane{l}}))
}

func (p stateReader) acknowledgeAll() {
	p.t.Helper()
	p.check(p.Acknowledge(p.t.Context(), p.Mismatches(), anAck))
}

// wantRecords checks the numbers of open and of acknowledged records.
func (p stateReader) wantRecords(open, acknowledged int64) {
	p.t.Helper()
	p.check(p.view.Barrier(p.t.Context()))
	if s := p.Summary(func(string) bool { return true }); s.Open != open || s.Acknowledged != acknowledged {
		p.t.Fatalf("%d open and %d acknowledged, want %d and %d: %v", s.Open, s.Acknowledged, open, acknowledged, s.Mismatches)
	}
}

// readRange is the result of comparing source offsets [from, to), which are 1000 higher on the target.
func readRange(from, to int64, findings ...Finding) Lane {
	l := Lane{Topic: "orders", Partition: 3, Source: Range{from, to}, Target: Range{from + 1000, to + 1000}, Findings: findings,
		Next: &Position{Src: to, Dst: to + 1000, At: storedAt}}
	for _, f := range findings {
		l.Counts.add(f.Kind, f.Records)
	}
	return l
}

func changedAt(from, to int64) Finding {
	return Finding{Kind: Changed, Source: Range{from, to}, Target: Range{from + 1000, to + 1000}, Records: to - from, Fields: []string{"value"}}
}

//lockstep:race
func TestRecorder_CleanRunClearsOnlyWhatItRead(t *testing.T) {
	t.Parallel()
	with := func(l Lane, change func(*Lane)) Lane { change(&l); return l }
	p, _ := openedState(t)
	p.store(Options{}, readRange(0, 100, changedAt(40, 42)))
	for name, c := range map[string]struct {
		o Options
		l Lane
	}{
		"resumed":       {Options{Resume: p.Positions()}, readRange(100, 200)},
		"since":         {Options{Since: storedAt}, readRange(41, 200)},
		"limited":       {Options{MaxBytes: 1}, readRange(0, 41)},
		"sample":        {Options{Sample: 0.5}, readRange(0, 200)},
		"another topic": {Options{Topics: []string{"other"}}, with(readRange(0, 200), func(l *Lane) { l.Topic = "other" })},
		"failed":        {Options{}, with(readRange(0, 200), func(l *Lane) { l.Error = "timeout" })},
		"deleted on the source": {Options{}, with(readRange(0, 200), func(l *Lane) {
			l.NotCompared = []NotCompared{{Reason: SourceDeleted, Target: Range{1000, 1041}}}
		})},
		"more findings than listed": {Options{}, with(readRange(0, 200), func(l *Lane) { l.Counts.Changed = 2 })},
	} {
		if p.store(c.o, c.l); len(p.Mismatches()) != 1 || p.Mismatches()[0].Source != (Range{40, 42}) {
			t.Fatalf("%s: %v", name, p.Mismatches())
		}
	}
	p.store(Options{Since: storedAt}, readRange(40, 42))
	p.wantRecords(0, 0)
}

func TestRecorder_AcknowledgedStaysAcknowledged(t *testing.T) {
	t.Parallel()
	p, target := openedState(t)
	p.store(Options{}, readRange(0, 50, changedAt(40, 50)))
	p.store(Options{Resume: p.Positions()}, readRange(50, 100, changedAt(50, 60)))
	p.acknowledgeAll()
	p.open(func(*offsetsync.Opening) {}) // a restart
	p.store(Options{}, readRange(0, 100, changedAt(40, 60)))
	p.wantRecords(0, 20)
	p.store(Options{}, readRange(45, 100, changedAt(45, 60))) // after retention
	p.wantRecords(0, 20)

	extra := Finding{Kind: Extra, Source: Range{45, 45}, Target: Range{1045, 1046}, Records: 1}
	p.store(Options{}, readRange(45, 100, extra, changedAt(45, 60), changedAt(70, 71)))
	other := followState(t, target)
	other.wantRecords(2, 20)
	if diff := cmp.Diff(&anAck, other.Mismatches()[0].Ack); diff != "" {
		t.Error(diff)
	}
}

//lockstep:race
func TestRecorder_StoresLittleOfManyFindings(t *testing.T) {
	t.Parallel()
	p, _ := openedState(t)
	many := func(from, listed, unlisted int64) Lane {
		var fs []Finding
		for i := range listed {
			fs = append(fs, changedAt(from+2*i, from+2*i+1))
		}
		l := readRange(from, from+500, fs...)
		l.Counts.Changed += unlisted
		return l
	}
	for step := range int64(5) {
		p.store(Options{Resume: p.Positions()}, many(step*500, 100, 50))
		if p.wantRecords((step+1)*150, 0); len(p.Mismatches()) > maxOpen {
			t.Fatalf("%d mismatches are stored", len(p.Mismatches()))
		}
	}
	p.acknowledgeAll()
	all := many(0, 100, 650)
	all.Source.To, all.Target.To, all.Next = 3000, 4000, &Position{Src: 3000, Dst: 4000}
	p.store(Options{}, all)
	p.wantRecords(0, 750)
	if got := p.Positions()[storedLane].Src; got != 2500 {
		t.Errorf("position %d: the unlisted findings may lie after 2500", got)
	}
	all.Counts.Missing++
	p.store(Options{}, all)
	p.wantRecords(1, 750)

	for step := range int64(6) {
		p.store(Options{Resume: p.Positions()}, many(3000+step*500, maxOpen-1, 0))
		p.acknowledgeAll()
	}
	p.store(Options{Resume: p.Positions()}, readRange(6000, 6001))
	if n := len(p.stored()); n != maxAcknowledged || p.acks.Len() != n {
		t.Errorf("%d mismatches and %d acknowledgements are stored, want %d", n, p.acks.Len(), maxAcknowledged)
	}
}

func TestRecorder_GrowingMismatchIsCountedOnce(t *testing.T) {
	t.Parallel()
	p, _ := openedState(t)
	for n := int64(1); n <= 2*maxOpen; n++ {
		p.store(Options{Resume: p.Positions()}, readRange(100, 100, Finding{Kind: Extra, Source: Range{100, 100}, Target: Range{1100, 1100 + n}, Records: n}))
		if p.wantRecords(n, 0); n%4 == 0 {
			p.acknowledgeAll()
		}
	}
}

//lockstep:race
func TestRecorder_TwoWritersAtOnce(t *testing.T) {
	t.Parallel()
	service, target := openedState(t)
	manual := followState(t, target)
	storeClean := func(rec *Recorder, to int64) {
		manual.check(rec.Store(t.Context(), Report{Ended: storedAt, Lanes: []Lane{readRange(0, to)}}))
	}
	for range 2 { // the mismatch is new, and then known
		slow := manual.NewRecorder(Options{})
		service.store(Options{}, readRange(0, 200, changedAt(40, 41)))
		storeClean(slow, 100)
		service.wantRecords(1, 0)
	}
	if got := service.Positions()[storedLane].Src; got != 200 {
		t.Errorf("a slower run moved the position to %d", got)
	}
	storeClean(manual.NewRecorder(Options{}), 300)
	if service.wantRecords(0, 0); service.Positions()[storedLane].Src != 300 {
		t.Errorf("positions %v", service.Positions())
	}
}

func TestResults_VoidAfterARebuildOrARecreatedTopic(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*offsetsync.Opening){
		"rebuild":           func(o *offsetsync.Opening) { o.Anew = true },
		"another target id": func(o *offsetsync.Opening) { o.Identity.Dst = model.TopicID{9} },
		"topic without ids": func(o *offsetsync.Opening) { o.Recreated = true },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p, target := openedState(t)
			p.store(Options{}, readRange(0, 100, changedAt(40, 41)))
			if !p.Differs(storedLane) {
				t.Error("the lane does not differ before the change")
			}
			underway := p.NewRecorder(Options{})
			p.open(change)
			p.check(underway.Store(t.Context(), Report{Lanes: []Lane{readRange(0, 200, changedAt(150, 151))}}))
			for _, r := range []stateReader{p, followState(t, target)} {
				if r.wantRecords(0, 0); len(r.Positions()) > 0 || r.Differs(storedLane) {
					t.Errorf("positions %v", r.Positions())
				}
			}
			if p.check(p.Expire(t.Context(), nil)); len(p.stored()) > 0 {
				t.Errorf("still stored: %v", p.stored())
			}
		})
	}
}

//lockstep:race
func TestResults_MismatchExpiresWithTheTargetsRecords(t *testing.T) {
	t.Parallel()
	p, _ := openedState(t)
	p.store(Options{}, readRange(0, 100, changedAt(40, 42), Finding{Kind: Missing, Source: Range{60, 61}, Target: Range{1060, 1060}, Records: 1}))
	for _, step := range []struct{ start, open int64 }{{1041, 3}, {1042, 1}, {1060, 1}, {1061, 0}} {
		p.check(p.Expire(t.Context(), map[model.Lane]int64{storedLane: step.start}))
		p.wantRecords(step.open, 0)
	}
}

func TestRecorder_RunRemovesWhatTheTargetHasDeleted(t *testing.T) {
	t.Parallel()
	p, _ := openedState(t)
	p.store(Options{}, readRange(0, 100, changedAt(40, 42)))
	for _, step := range []struct{ start, open int64 }{{1041, 2}, {1042, 0}} {
		later := readRange(50, 100)
		later.TargetStart = step.start
		p.store(Options{}, later)
		p.wantRecords(step.open, 0)
	}
}

func TestSummary_CountsTheFailuresOfSelectedTopics(t *testing.T) {
	t.Parallel()
	p, _ := openedState(t)
	p.check(p.NewRecorder(Options{}).Store(t.Context(), Report{Ended: storedAt, Lanes: []Lane{
		{Topic: "logs", Error: "no leader"}, {Topic: "logs", Partition: 1, Error: "no leader"}, {Topic: "orders", Error: "denied"}, {Topic: "users"}}}))
	for selected, want := range map[string]LastRun{
		"logs orders": {At: storedAt, Failed: 3, Error: "logs/0: no leader"},
		"logs":        {At: storedAt, Failed: 2, Error: "logs/0: no leader"},
		"orders":      {At: storedAt, Failed: 1, Error: "orders/0: denied"},
		"users":       {At: storedAt, Succeeded: storedAt},
	} {
		if got := p.Summary(func(topic string) bool { return strings.Contains(selected, topic) }).LastRun; got != want {
			t.Errorf("%s: got %+v, want %+v", selected, got, want)
		}
	}
}

func TestRecorder_LastRunIsOfAllLanes(t *testing.T) {
	t.Parallel()
	p, _ := openedState(t)
	for _, o := range []Options{{Topics: []string{"orders"}}, {Since: storedAt}, {Sample: 0.1}} {
		p.store(o, readRange(0, 10))
	}
	p.check(p.NewRecorder(Options{}).Store(t.Context(), Report{Ended: storedAt, Limited: true}))
	if got := p.LastRun(); !got.At.IsZero() {
		t.Fatalf("a partial run was stored as %+v", got)
	}
	p.store(Options{}, readRange(0, 10))
	later := storedAt.Add(time.Hour)
	p.check(p.NewRecorder(Options{}).Store(t.Context(), Report{Ended: later, Lanes: []Lane{{Topic: "orders", Error: strings.Repeat("ä", 400)}}}))
	if got := p.LastRun(); !got.At.Equal(later) || !got.Succeeded.Equal(storedAt) || got.Failed != 1 || len(got.Error) > maxStoredError {
		t.Errorf("%+v", got)
	}
}

//lockstep:race
func TestResults_UnreadableMismatchIsOpen(t *testing.T) {
	t.Parallel()
	p, _ := openedState(t)
	for key, value := range map[string]string{
		"verify/mismatch/orders/3/a": `{"v":2,"kind":7}`, "verify/ack/orders/3/a": `{`, "verify/position/orders/3": `[]`, "verify/run": `x`, "verify/new/a": `{}`, "verify": `{}`,
	} {
		p.check(p.log.Put(t.Context(), statelog.Entry{Key: key, Value: []byte(value)}))
	}
	p.wantRecords(1, 0)
	p.store(Options{}, readRange(0, 100))
	p.wantRecords(1, 0)
	p.acknowledgeAll()
	p.wantRecords(0, 1)
}

// The golden file has a key and a value on each line, and is kept for ever. UPDATE_GOLDEN=1 writes it if it is missing.
func TestResults_Golden(t *testing.T) {
	t.Parallel()
	m := newMismatch(storedLane, changedAt(40, 42), 1, storedAt)
	position := Position{Src: 100, Dst: 1100, Identity: model.Identity{DstTopic: "orders", Src: model.TopicID{1}, Dst: model.TopicID{2}}, At: storedAt}
	run := LastRun{At: storedAt, Failed: 1, Error: "orders/0: no leader", Succeeded: storedAt.Add(-time.Hour)}
	var written bytes.Buffer
	p, _ := openedState(t)
	for _, e := range []statelog.Change{p.mismatches.Set(m.key(), m), p.acks.Set(m.key(), anAck),
		p.positions.Set(laneKey{lane: storedLane}, positionValue{position, 1}), p.last.Set(statelog.Only{}, storedRun{LastRun: run})} {
		fmt.Fprintf(&written, "%s %s\n", e.Key, e.Value)
	}
	file := filepath.Join("testdata", "golden", "results.v1")
	if _, err := os.Stat(file); os.IsNotExist(err) && os.Getenv("UPDATE_GOLDEN") != "" {
		p.check(os.MkdirAll(filepath.Dir(file), 0o755))
		p.check(os.WriteFile(file, written.Bytes(), 0o644))
	}
	golden, err := os.ReadFile(file)
	p.check(err)
	if diff := cmp.Diff(string(golden), written.String()); diff != "" {
		t.Errorf("the stored form changed: %s", diff)
	}
	for line := range strings.Lines(string(golden)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		p.check(p.read(statelog.Entry{Key: key, Value: []byte(value)}))
	}
	got := p.Mismatches()
	if len(got) != 1 || !slices.Equal(got[0].Fields, m.Fields) || *got[0].Ack != anAck || p.Positions()[storedLane] != position || p.LastRun() != run ||
		got[0].String() != "orders/3: 2 changed records at source offsets 40 to 41 and target offsets 1040 to 1041" {
		t.Errorf("read %v, %v, %v", got, p.Positions(), p.LastRun())
	}
}
