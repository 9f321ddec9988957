package deploytest

import (
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/VictoriaMetrics/metricsql"
	"go.yaml.in/yaml/v3"
)

type serviceMonitor struct {
	Spec struct {
		Selector  labelSelector
		JobLabel  string `yaml:"jobLabel"`
		Endpoints []struct {
			Port        string
			Relabelings []struct {
				From []string `yaml:"sourceLabels"`
				To   string   `yaml:"targetLabel"`
			}
		}
	}
}

// Helm reads only the chart's directory, and a symbolic link would break in a copy of it.
func TestHelm_HasCopiesOfAlertsAndDashboard(t *testing.T) {
	t.Parallel()
	for name, original := range map[string]string{"alerts.yml": "deploy/prometheus/alerts.yml", "dashboard.json": "deploy/grafana/dashboards/lockstep.json"} {
		file, want := filepath.Join(chartDir, name), readFile(t, root+"/"+original)
		if os.Getenv("UPDATE_GOLDEN") == "1" {
			must(t, os.WriteFile(file, []byte(want), 0o644))
		} else if readFile(t, file) != want {
			t.Errorf("%s differs from %s: run this test with UPDATE_GOLDEN=1", file, original)
		}
	}
}

func TestHelm_CopyOfTheChartHasTheDashboard(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS(chartDir)))
	m := renderChart(t, "lockstep", dir, guideBlocks(t, "Monitor", "yaml")...)
	if m.configMap(t, "lockstep-dashboard")["lockstep.json"] != readFile(t, chartDir+"/dashboard.json") {
		t.Error("the ConfigMap differs from dashboard.json")
	}
	if labels := object[serviceObject](t, m, "ConfigMap/lockstep-dashboard").Metadata.Labels; labels["grafana_dashboard"] != "1" {
		t.Errorf("Grafana's sidecar does not select the labels %v", labels)
	}
}

func TestHelm_SeveritiesStayByDefault(t *testing.T) {
	t.Parallel()
	m := render(t, `{serviceMonitor: {enabled: true}, prometheusRule: {enabled: true, runbookUrl: "https://a"}}`)
	got := object[struct{ Spec ruleFile }](t, m, "PrometheusRule/lockstep").Spec
	for i, g := range rules(t).Groups {
		for j, r := range g.Rules {
			if severity := got.Groups[i].Rules[j].Labels["severity"]; severity != r.Labels["severity"] {
				t.Errorf("%s has severity %q, want %q", r.Alert, severity, r.Labels["severity"])
			}
		}
	}
}

func TestHelm_RulesAreTheAlertsOfOneRelease(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	m := render(t, readFile(t, "testdata/helm-all-values.yaml"))

	monitor := object[serviceMonitor](t, m, "ServiceMonitor/standby").Spec
	scraped, console := object[serviceObject](t, m, "Service/standby-nodes"), object[serviceObject](t, m, "Service/standby")
	if !selects(monitor.Selector.Labels, scraped.Metadata.Labels) || selects(monitor.Selector.Labels, console.Metadata.Labels) {
		t.Errorf("the selector %v must match the headless Service only", monitor.Selector.Labels)
	}
	e := monitor.Endpoints[0]
	if job := scraped.Metadata.Labels[monitor.JobLabel]; job != "lockstep" || e.Port != "metrics" || e.Relabelings[0].To != "node" ||
		!slices.Equal(e.Relabelings[0].From, []string{"__meta_kubernetes_pod_name"}) {
		t.Errorf("job %q, endpoint %+v", job, e)
	}

	spec, file := object[struct{ Spec yaml.Node }](t, m, "PrometheusRule/standby").Spec, filepath.Join(dir, "rules.yml")
	text, err := yaml.Marshal(&spec)
	must(t, errors.Join(err, os.WriteFile(file, text, 0o600)))
	_, err = runProgram(t, "", "promtool", "check", "rules", file)
	must(t, err)

	got, want := object[struct{ Spec ruleFile }](t, m, "PrometheusRule/standby").Spec, rules(t)
	for _, g := range got.Groups {
		for i, r := range g.Rules {
			g.Rules[i].Expr = withoutScope(t, r.Expr, map[string]string{"namespace": namespace, "service": "standby-nodes"})
		}
	}
	for i, g := range want.Groups {
		kept := g.Rules[:0]
		for _, r := range g.Rules {
			r.Expr = withoutScope(t, r.Expr, nil)
			r.Labels["namespace"], r.Labels["service"] = namespace, "standby-nodes"
			r.Labels["severity"] = map[string]string{"page": "critical", "ticket": "warning"}[r.Labels["severity"]]
			for name, text := range r.Annotations {
				r.Annotations[name] = strings.ReplaceAll(text, "https://lockstep.example/docs", "https://wiki.example/lockstep")
			}
			if r.Alert != "LockstepDrillOverdue" {
				kept = append(kept, r)
			}
		}
		want.Groups[i].Rules = kept
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("the rules differ from alerts.yml:\n%+v\nwant\n%+v", got, want)
	}
	if strings.Contains(m.text, "lockstep.example") {
		t.Error("a runbook link has the placeholder's host")
	}
}

// withoutScope removes these label filters from every selector, and fails the test for a selector that lacks one.
func withoutScope(t *testing.T, expr string, scope map[string]string) string {
	t.Helper()
	parsed, err := metricsql.Parse(expr)
	must(t, err)
	metricsql.VisitAll(parsed, func(e metricsql.Expr) {
		if m, ok := e.(*metricsql.MetricExpr); ok {
			before := len(m.LabelFilterss[0])
			m.LabelFilterss[0] = slices.DeleteFunc(m.LabelFilterss[0], func(f metricsql.LabelFilter) bool {
				return scope[f.Label] != "" && f == metricsql.LabelFilter{Label: f.Label, Value: scope[f.Label]}
			})
			if before-len(m.LabelFilterss[0]) != len(scope) {
				t.Errorf("a selector also matches other releases: %s", expr)
			}
		}
	})
	return string(parsed.AppendString(nil))
}
