package drill

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"lockstep/internal/statelog"
)

// memory is a state topic in memory.
type memory struct {
	read    func(statelog.Entry) error
	entries map[string]statelog.Entry
}

func newMemory() *memory { return &memory{entries: map[string]statelog.Entry{}} }

func (m *memory) Handle(_ string, fn func(statelog.Entry) error) { m.read = fn }

func (m *memory) Put(_ context.Context, entries ...statelog.Entry) error {
	for _, e := range entries {
		m.entries[e.Key] = e
		if e.Value == nil {
			delete(m.entries, e.Key)
		}
		if err := m.read(e); err != nil {
			return err
		}
	}
	return nil
}

func goldenReport() Report {
	records, seconds := int64(12), 0.4
	return Report{ID: "20260301-123000-3fa9", Link: "dr", Source: "primary", Target: "backup", At: time.Date(2026, 3, 1, 12, 30, 0, 0, time.UTC), Seconds: 3.5,
		By: "eva@ops", Result: Failed, Seed: 7, RPO: RPO{Records: &records, Seconds: &seconds},
		RTO:        RTO{Seconds: &seconds, Parts: []Part{{Name: "seal", Seconds: &seconds, How: "48 partitions"}, {Name: "commit groups", How: "not tried"}}},
		LeftBehind: []string{"lockstep.drill.20260301-123000-3fa9"},
		Checks: []Check{{Name: CheckRecords, Result: Failed, Detail: "796 records equal", Seconds: 1.5, More: 3,
			Findings: []Finding{{Result: Failed, Group: "billing", Place: "orders/3", Detail: "differ in their value", Remedy: "lanes rebuild"}}}, {Name: CheckRTO, Result: NotRun}}}
}

// What releases have written is kept for ever: a reader of today has to read it. UPDATE_GOLDEN=1 writes what is missing.
func TestReports_Golden(t *testing.T) {
	t.Parallel()
	m := newMemory()
	if err := newReports(m, m).Keep(t.Context(), goldenReport()); err != nil {
		t.Fatal(err)
	}
	const key = "drill/20260301-123000-3fa9"
	file := filepath.Join("testdata", "golden", "report.v1")
	if _, err := os.Stat(file); os.IsNotExist(err) && os.Getenv("UPDATE_GOLDEN") != "" {
		if err := os.WriteFile(file, m.entries[key].Value, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	stored, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(string(stored), string(m.entries[key].Value)); d != "" {
		t.Errorf("what is written changed, -file +now:\n%s", d)
	}
	again := newMemory()
	r := newReports(again, again)
	if err := again.read(statelog.Entry{Key: key, Value: stored}); err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff([]Report{goldenReport()}, r.All()); d != "" {
		t.Errorf("-want +read:\n%s", d)
	}
}

// The last good one stays, however old it is: its age is an alarm.
//
//lockstep:race
func TestReports_KeepTheNewest(t *testing.T) {
	t.Parallel()
	for good, want := range map[int]int{20: KeepNewest, 2: KeepNewest + 1} {
		m := newMemory()
		r := newReports(m, m)
		for i := range KeepNewest + 5 {
			x := Report{ID: fmt.Sprintf("d%02d", i), At: time.Unix(int64(i), 0), Result: Failed}
			if i == good {
				x.Result = OK
			}
			if err := r.Keep(t.Context(), x); err != nil {
				t.Fatal(err)
			}
		}
		all, h := r.All(), r.History()
		if len(all) != want || len(m.entries) != want || all[0].ID != "d24" || h.Last.ID != "d24" || h.Good.ID != fmt.Sprintf("d%02d", good) {
			t.Errorf("%d reports, %d stored; last %s, good %s, want d%02d", len(all), len(m.entries), h.Last.ID, h.Good.ID, good)
		}
	}
}

// A report that cannot be read must not end the link that meets it.
//
//lockstep:race
func TestReports_OfANewerRelease(t *testing.T) {
	t.Parallel()
	m := newMemory()
	r := newReports(m, m)
	for _, value := range []string{`{"v":2,"id":"x"}`, `{"v":1,"id":7}`, `junk`, `{"v":1,"id":"another"}`} {
		if err := m.read(statelog.Entry{Key: "drill/x", Value: []byte(value)}); err != nil || len(r.All()) > 0 {
			t.Errorf("%s: %v, %d reports", value, err, len(r.All()))
		}
	}
}

// The worst report fits into a record: brokers take a megabyte.
//
//lockstep:race
func TestReport_IsBounded(t *testing.T) {
	t.Parallel()
	long := string(make([]byte, 30_000))
	var f findings
	for range 10_000 {
		f.add(Failed, long, long, long)
	}
	n := Report{ID: "x"}
	for range 9 {
		n.Checks = append(n.Checks, f.check("x", long))
	}
	m := newMemory()
	if err := newReports(m, m).Keep(t.Context(), n); err != nil {
		t.Fatal(err)
	}
	if size := len(m.entries["drill/x"].Value); size > 900_000 || n.Checks[0].More != 10_000-maxFindings {
		t.Errorf("%d bytes, %d more", size, n.Checks[0].More)
	}
}

//lockstep:race
func TestCollector(t *testing.T) {
	t.Parallel()
	good := Report{ID: "a", At: time.Unix(1_700_000_000, 0), Result: OK}
	c := NewCollector(func() []LinkHistory {
		return []LinkHistory{{Link: "dr", History: History{Good: good, Last: Report{ID: "b", Checks: []Check{{Result: OK}, {Result: OK}, {Result: Failed}}}}}, {Link: "new"}}
	})
	reg := prometheus.NewPedanticRegistry()
	reg.MustRegister(c)
	families, err := reg.Gather()
	if err != nil || len(families) != 2 || len(families[0].GetMetric()) != 4 || families[1].GetMetric()[0].GetGauge().GetValue() != 1_700_000_000 {
		t.Errorf("want the time and four results of one link: %v, %v", families, err)
	}
}
