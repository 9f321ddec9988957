package replicator

import (
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/config"
	"lockstep/internal/model"
	"lockstep/internal/rules"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
)

// removing removes fields from the records of topic orders.
func removing(t *testing.T, optional bool, fields ...string) *rules.Set {
	t.Helper()
	rule := config.Rule{Topics: []string{"orders"}, Format: "json"}
	for _, field := range fields {
		rule.Mask = append(rule.Mask, config.Mask{Field: field, With: "remove", Optional: optional})
	}
	set, err := rules.New(config.Link{Rules: []config.Rule{rule.Explicit()}}, rules.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return set
}

//lockstep:race
func TestMaskCounts_FollowTheirMasksThroughReloads(t *testing.T) {
	t.Parallel()
	l, _ := newRuledLane(t, removing(t, false, "value.a", "value.b", "value.gone"))
	values := []string{`{"a":1,"b":1}`, `{"a":1}`, `{"a":1,"c":1}`}
	feedValues(t, l, values[:2])
	want := model.MaskCounts{{Mask: "value.c", Checked: 1, Matched: 1}, {Mask: "value.b", Checked: 3, Matched: 1}, {Mask: "value.a", Checked: 3, Matched: 3}}
	for i, optional := range []bool{false, true} { // the second time, the last record is fetched again
		l.rules = l.rules.withRulesLocked(chooseRules(removing(t, optional, "value.c", "value.b", "value.a"), "orders", false))
		l.begin(offsetsync.Opening{N: uint64(2 + i), Term: testTerm, Origin: model.Cursor{Src: 102, SrcEpoch: -1}})
		feedValues(t, l, values)
		if got := l.status(l.m.now()).Rules.Masks; !slices.Equal(got, want) {
			t.Errorf("optional %v: counted %+v, want %+v", optional, got, want)
		}
	}
}

func TestMaskCounts_TombstonesDoNotCountForTheValue(t *testing.T) {
	t.Parallel()
	l, _ := newRuledLane(t, removing(t, false, "value.a", "key.a", "key.b", "headers.a"))
	w := &batchBuilder{lane: l, run: l.rules.newRunLocked(&l.m.preparers.kept)}
	if err := w.applyTo(t.Context(), batch.Record{Key: []byte(`{"a":1}`)}); err != nil {
		t.Fatal(err)
	}
	want := model.MaskCounts{{Mask: "value.a"}, {Mask: "key.a", Checked: 1, Matched: 1}, {Mask: "key.b", Checked: 1}, {Mask: "headers.a", Checked: 1}}
	if got := w.run.counts.Masks; !slices.Equal(got, want) {
		t.Errorf("counted %+v, want %+v", got, want)
	}
}

// A path from an environment variable may hold any bytes, but a label may not.
//
//lockstep:race
func TestMaskCounts_MetricOfAPathThatIsNotUTF8(t *testing.T) {
	t.Parallel()
	l, _ := newRuledLane(t, removing(t, false, "value.\xe4", "value.\xf6"))
	metrics := prometheus.NewRegistry()
	metrics.MustRegister(NewCollector(false, func() []LinkStatus { return []LinkStatus{{Lanes: []model.LaneStatus{l.status(l.m.now())}}} }))
	if _, err := metrics.Gather(); err != nil {
		t.Error(err)
	}
}
