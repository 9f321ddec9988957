package deploytest

import (
	"maps"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/VictoriaMetrics/metricsql"
)

// family is a metric as docs/http.md has it.
type family struct {
	labels    map[string]bool
	counter   bool
	histogram bool
}

var (
	metricRow = regexp.MustCompile("(?m)^\\| `(lockstep_[a-z_]+)` \\|([^|]*)\\| (.*) \\|$")
	quoted    = regexp.MustCompile("`([a-z_]+)`")
)

// documented returns the metrics of the documentation, and those that every Go process has.
func documented(t *testing.T) map[string]family {
	t.Helper()
	out := map[string]family{
		"up":                            {},
		"ALERTS":                        {labels: set("alertname", "alertstate", "severity", "link")},
		"process_cpu_seconds_total":     {counter: true},
		"process_resident_memory_bytes": {},
		"process_start_time_seconds":    {},
	}
	page := readFile(t, root+"/docs/http.md")
	_, ofProcess, _ := strings.Cut(page, "| metric of the process |")
	for _, m := range metricRow.FindAllStringSubmatch(page, -1) {
		f := family{labels: map[string]bool{"link": true}, counter: strings.HasSuffix(m[1], "_total"), histogram: strings.Contains(m[3], "(histogram)")}
		if strings.Contains(ofProcess, m[0]) {
			delete(f.labels, "link")
		}
		if strings.Contains(m[2], "lane") {
			maps.Copy(f.labels, set("topic", "partition"))
		}
		for _, q := range quoted.FindAllStringSubmatch(m[2], -1) {
			f.labels[q[1]] = true
		}
		out[m[1]] = f
	}
	if len(out) < 30 {
		t.Fatalf("only %d metrics found in docs/http.md: either the page or this test is broken", len(out))
	}
	return out
}

func set(names ...string) map[string]bool {
	out := map[string]bool{}
	for _, n := range names {
		out[n] = true
	}
	return out
}

// lookUp returns the name of a selector's metric, and what is known of it; no labels: nothing. Those that Prometheus adds
// when it scrapes are there.
func lookUp(known map[string]family, e metricsql.Expr) (string, family) {
	m, ok := e.(*metricsql.MetricExpr)
	if !ok || len(m.LabelFilterss) == 0 || len(m.LabelFilterss[0]) == 0 {
		return "(no metric)", family{}
	}
	name := m.LabelFilterss[0][0].Value
	f, ok := known[name]
	labels := set("job", "instance", "node", "namespace", "service")
	for _, part := range []string{"_bucket", "_sum", "_count"} {
		if base, cut := strings.CutSuffix(name, part); cut && known[base].histogram {
			f, ok = known[base], true
			f.counter = true
			labels["le"] = part == "_bucket"
		}
	}
	if !ok {
		return name, family{}
	}
	maps.Copy(labels, f.labels)
	f.labels = labels
	return name, f
}

var seriesLine = regexp.MustCompile(`(?m)^(lockstep_[a-z_]+)(?:\{(.*)\})? `)

// asDocumented checks what a node exposes against the documentation that the queries go by.
func asDocumented(t *testing.T, node, exposed string) {
	t.Helper()
	known, seen := documented(t), map[string]bool{}
	for _, m := range seriesLine.FindAllStringSubmatch(exposed, -1) {
		selector := m[0]
		e, err := metricsql.Parse(strings.TrimSpace(selector))
		if err != nil {
			t.Errorf("%s: %s: %v", node, selector, err)
			continue
		}
		name, f := lookUp(known, e)
		seen[name] = true
		if f.labels == nil {
			t.Errorf("%s exposes %s, which docs/http.md does not have", node, name)
			continue
		}
		for _, l := range e.(*metricsql.MetricExpr).LabelFilterss[0] {
			if l.Label != "__name__" && !f.labels[l.Label] {
				t.Errorf("%s exposes %s with the label %s, which docs/http.md does not have", node, name, l.Label)
			}
		}
	}
	if len(seen) < 20 {
		t.Errorf("%s exposes %d metrics only", node, len(seen))
	}
}

// sum adds up the series of a metric in what a scraper gets; -1 when there is none.
func sum(exposed, name string) float64 {
	total, found := 0.0, false
	for line := range strings.Lines(exposed) {
		series, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		base, _, _ := strings.Cut(series, "{")
		if v, err := strconv.ParseFloat(value, 64); base == name && err == nil {
			total, found = total+v, true
		}
	}
	if !found {
		return -1
	}
	return total
}
