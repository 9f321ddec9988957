package deploytest

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/VictoriaMetrics/metricsql"
	"go.yaml.in/yaml/v3"
)

// query is one expression of the rules or of the dashboard.
type query struct {
	where, expr string
	alert       bool // it may use a counter without rate or increase
}

// ruleFile is Prometheus' format of rules.
type ruleFile struct {
	Groups []struct {
		Name  string
		Rules []struct {
			Alert       string
			Expr        string
			For         string
			Labels      map[string]string
			Annotations map[string]string
		}
	}
}

func rules(t *testing.T) ruleFile {
	t.Helper()
	var f ruleFile
	d := yaml.NewDecoder(strings.NewReader(readFile(t, root+"/deploy/prometheus/alerts.yml")))
	d.KnownFields(true)
	if err := d.Decode(&f); err != nil {
		t.Fatal(err)
	}
	return f
}

// queries returns all expressions, with what Grafana puts in for its variables.
func queries(t *testing.T) []query {
	t.Helper()
	var out []query
	for _, g := range rules(t).Groups {
		for _, r := range g.Rules {
			out = append(out, query{where: "alert " + r.Alert, expr: r.Expr, alert: true})
		}
	}
	for _, q := range readDashboard(t).queries() {
		out = append(out, query{where: q.name, expr: selection{}.substitute(t, q.Expr)})
	}
	return out
}

// ofSeries are the functions that suit either counters or gauges.
var ofSeries = set("rate", "increase", "delta", "min_over_time")

// check finds what Prometheus accepts in silence: a metric or a label that does not exist, and a counter used as a gauge.
func (q query) check(known map[string]family) (wrong []string) {
	e, err := metricsql.Parse(q.expr)
	if err != nil {
		return []string{err.Error()}
	}
	bad := func(format string, args ...any) { wrong = append(wrong, fmt.Sprintf(format, args...)) }
	seen := map[string]bool{} // labels of the metrics in it
	raw := map[metricsql.Expr]bool{}
	metricsql.VisitAll(e, func(e metricsql.Expr) {
		switch e := e.(type) {
		case *metricsql.FuncExpr:
			if !ofSeries[e.Name] {
				return
			}
			if over, ok := e.Args[0].(*metricsql.RollupExpr); ok {
				name, f := lookUp(known, over.Expr)
				if counts := e.Name == "rate" || e.Name == "increase"; counts != f.counter {
					bad("%s of %s, which is a counter: %v", e.Name, name, f.counter)
				}
				raw[over.Expr] = true
			}
		case *metricsql.BinaryOpExpr:
			if before, ok := e.Right.(*metricsql.RollupExpr); ok && e.Op == "unless" && before.Offset != nil && string(before.Expr.AppendString(nil)) == string(e.Left.AppendString(nil)) {
				raw[e.Left], raw[before.Expr] = true, true // a counter that has come into being since
			}
		}
	})
	metricsql.VisitAll(e, func(e metricsql.Expr) {
		m, ok := e.(*metricsql.MetricExpr)
		if !ok {
			return
		}
		name, f := lookUp(known, m)
		switch {
		case f.labels == nil:
			bad("the metric %s does not exist", name)
		case f.counter && !raw[e] && !q.alert:
			bad("the counter %s is used without rate or increase", name)
		}
		maps.Copy(seen, f.labels)
		for _, set := range m.LabelFilterss {
			for _, l := range set {
				if l.Label != "__name__" && !f.labels[l.Label] {
					bad("%s has no label %s", name, l.Label)
				}
			}
		}
	})
	metricsql.VisitAll(e, func(e metricsql.Expr) {
		for _, l := range grouping(e) {
			if !seen[l] {
				bad("nothing in the query has the label %s", l)
			}
		}
	})
	return wrong
}

// grouping returns the labels that an aggregation or an operator names.
func grouping(e metricsql.Expr) []string {
	switch e := e.(type) {
	case *metricsql.AggrFuncExpr:
		return e.Modifier.Args
	case *metricsql.BinaryOpExpr:
		return append(slices.Clone(e.GroupModifier.Args), e.JoinModifier.Args...)
	}
	return nil
}

func TestQueries_AskForWhatExists(t *testing.T) {
	t.Parallel()
	known := documented(t)
	for _, q := range queries(t) {
		for _, w := range q.check(known) {
			t.Errorf("%s: %s\n\t%s", q.where, w, strings.TrimSpace(q.expr))
		}
	}
}

func TestQueries_FaultsAreSeen(t *testing.T) {
	t.Parallel()
	known := documented(t)
	for expr, want := range map[string]string{
		`sum(lockstep_lane_lag_records`:                                             "unexpected token",
		`lockstep_lane_lag`:                                                         "the metric lockstep_lane_lag does not exist",
		`lockstep_lane_lag_records{side="source"}`:                                  "has no label side",
		`sum by (group) (lockstep_lane_lag_records)`:                                "nothing in the query has the label group",
		`sum(lockstep_copied_records_total)`:                                        "without rate or increase",
		`rate(lockstep_lane_lag_records[1m])`:                                       "which is a counter: false",
		`lockstep_buffer_bytes{link="dr"}`:                                          "has no label link",
		`rate(lockstep_copy_delay_seconds[1m])`:                                     "which is a counter: false",
		`lockstep_lane_lag_seconds and on (thing) lockstep_lane_state`:              "nothing in the query has the label thing",
		`max(lockstep_lane_state{state="stopped"}) by (topic) > 0`:                  "nothing in the query has the label topic",
		`lockstep_gap_records_total unless lockstep_foreign_writer_total offset 1h`: "without rate or increase",
		`lockstep_gap_records_total unless lockstep_gap_records_total offset 1h`:    "",
		`histogram_quantile(0.9, lockstep_copy_delay_seconds_bucket)`:               "without rate or increase",
		`sum(rate(lockstep_copied_bytes_total{node="n1", job="a"}[1m]))`:            "",
	} {
		got := strings.Join(query{expr: expr}.check(known), "\n")
		if want == "" && got != "" || !strings.Contains(got, want) {
			t.Errorf("%s: said %q, want %q", expr, got, want)
		}
	}
}

// A state or a reason that no document has is never reached.
func TestQueries_MatchWordsThatExist(t *testing.T) {
	t.Parallel()
	var docs strings.Builder
	files, err := fs.Glob(os.DirFS(root), "docs/*.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		docs.WriteString(readFile(t, root+"/"+f))
	}
	for _, q := range queries(t) {
		e, err := metricsql.Parse(q.expr)
		if err != nil {
			continue // the other test tells
		}
		metricsql.VisitAll(e, func(e metricsql.Expr) {
			m, ok := e.(*metricsql.MetricExpr)
			if !ok {
				return
			}
			for _, l := range m.LabelFilterss[0] {
				if !set("state", "reason", "severity", "condition", "side", "form", "alarm")[l.Label] || !strings.HasPrefix(m.LabelFilterss[0][0].Value, "lockstep_") {
					continue
				}
				for word := range strings.SplitSeq(l.Value, "|") {
					if word != "" && !strings.Contains(docs.String(), word) {
						t.Errorf("%s: no document knows %s=%q", q.where, l.Label, word)
					}
				}
			}
		})
	}
}
