package service

import (
	"maps"
	"slices"
	"testing"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/internal/outcome"
)

func TestCollectOutcomes_SumsGroupsOfAnyName(t *testing.T) {
	t.Parallel()
	group := func(name string, o outcome.Outcome) outcome.Group {
		return outcome.Group{Name: name, Partitions: []outcome.InPartition{{Outcome: o}}}
	}
	var names []string
	sums := map[*prometheus.Desc]float64{}
	collectOutcomes(func(d *prometheus.Desc, value float64, labels ...string) {
		sums[d] += value
		names = append(names, labels...)
	}, []outcome.Group{group("\xfe", outcome.Outcome{Ahead: 2}), group("\xff", outcome.Outcome{Ahead: 3}), group("g", outcome.Outcome{Behind: 7})})
	if want := map[*prometheus.Desc]float64{descSkipped: 5, descGroupSkipped: 5, descRepeated: 7, descGroupRepeated: 7}; !maps.Equal(sums, want) {
		t.Errorf("got %v, want %v", sums, want)
	}
	if len(slices.Compact(names)) != 3 || slices.ContainsFunc(names, func(s string) bool { return !utf8.ValidString(s) }) {
		t.Errorf("the labels %q are not valid and distinct", names)
	}
}
