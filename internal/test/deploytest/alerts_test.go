package deploytest

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"lockstep/internal/test/kafkatest"
)

// runbookBase is the placeholder that users replace with the address of their copy of docs.
const runbookBase = "https://lockstep.example/docs/"

func TestAlerts_PassPromtool(t *testing.T) {
	t.Parallel()
	kafkatest.RequireTool(t, "promtool")
	for _, args := range [][]string{{"check", "rules", "--lint-fatal", "alerts.yml"}, {"test", "rules", "alerts_test.yml"}} {
		cmd := exec.CommandContext(t.Context(), "promtool", args...)
		cmd.Dir = root + "/deploy/prometheus"
		readFile(t, cmd.Dir+"/"+args[len(args)-1]) // so that go test does not cache the result across a change
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
		}
	}
}

// alertCase is one test of alerts_test.yml. Each of its checks lists all alerts that fire.
type alertCase struct {
	Name   string
	Input  []struct{ Series string } `yaml:"input_series"`
	Checks []struct {
		Expr   string
		Firing []struct{ Labels string } `yaml:"exp_samples"`
	} `yaml:"promql_expr_test"`
}

func alertCases(t *testing.T) []alertCase {
	t.Helper()
	var file struct{ Tests []alertCase }
	if err := yaml.Unmarshal([]byte(readFile(t, root+"/deploy/prometheus/alerts_test.yml")), &file); err != nil {
		t.Fatal(err)
	}
	return file.Tests
}

// outcomes returns the label sets with which an alert fires, and whether a check finds it quiet although its metric has series.
func outcomes(cases []alertCase, alert, metric string) (firing []string, quiet bool) {
	for _, c := range cases {
		fed := slices.ContainsFunc(c.Input, func(in struct{ Series string }) bool { return strings.HasPrefix(in.Series, metric+"{") })
		for _, check := range c.Checks {
			before := len(firing)
			for _, sample := range check.Firing {
				if strings.Contains(sample.Labels, `alertname="`+alert+`"`) {
					firing = append(firing, sample.Labels)
				}
			}
			quiet = quiet || fed && len(firing) == before && strings.Contains(check.Expr, `ALERTS{alertstate="firing"}`)
		}
	}
	return firing, quiet
}

func TestAlerts_EachFiresAndStaysQuietInSomeCase(t *testing.T) {
	t.Parallel()
	firstMetric, usedLabel := regexp.MustCompile(`\b(lockstep_\w+|up)\b`), regexp.MustCompile(`\$labels\.(\w+)`)
	cases := alertCases(t)
	for _, g := range rules(t).Groups {
		for _, r := range g.Rules {
			firing, quiet := outcomes(cases, r.Alert, firstMetric.FindString(r.Expr))
			if len(firing) == 0 || !quiet {
				t.Errorf("alert %s needs both in alerts_test.yml: it fires in %d checks; quiet despite input: %v", r.Alert, len(firing), quiet)
			}
			for _, used := range usedLabel.FindAllStringSubmatch(r.Annotations["summary"]+r.Annotations["description"], -1) {
				for _, labels := range firing {
					if !strings.Contains(labels, " "+used[1]+`="`) {
						t.Errorf("alert %s prints %s, but fires as %s", r.Alert, used[0], labels)
					}
				}
			}
		}
	}
}

func TestAlerts_CasesUseMetricsThatExist(t *testing.T) {
	t.Parallel()
	known := documented(t)
	for _, c := range alertCases(t) {
		for _, in := range c.Input {
			for _, wrong := range (query{expr: in.Series, alert: true}).check(known) {
				t.Errorf("%s: %s", c.Name, wrong)
			}
		}
	}
}

func TestAlerts_SayWhatToDoAndLinkToARunbook(t *testing.T) {
	t.Parallel()
	names := map[string]bool{}
	for _, g := range rules(t).Groups {
		for _, r := range g.Rules {
			if !strings.HasPrefix(r.Alert, "Lockstep") || names[r.Alert] {
				t.Errorf("alert %q needs a unique name that starts with Lockstep", r.Alert)
			}
			names[r.Alert] = true
			if s := r.Labels["severity"]; s != "page" && s != "ticket" {
				t.Errorf("alert %s: severity %q", r.Alert, s)
			}
			if r.Annotations["summary"] == "" || r.Annotations["description"] == "" {
				t.Errorf("alert %s has no summary, or no description", r.Alert)
			}
			link, based := strings.CutPrefix(r.Annotations["runbook_url"], runbookBase)
			page, anchor, _ := strings.Cut(link, "#")
			text, err := os.ReadFile(root + "/docs/" + page)
			if !based || err != nil || !slices.Contains(anchors(string(text)), anchor) {
				t.Errorf("alert %s: runbook_url %q is no heading under docs (%v)", r.Alert, r.Annotations["runbook_url"], err)
			}
		}
	}
	if len(names) < 10 {
		t.Errorf("%d alerts: either the file or this test is broken", len(names))
	}
}

// anchors returns the anchors that GitHub and GitLab give to the headings of a page.
func anchors(page string) (out []string) {
	dropped := regexp.MustCompile(`[^\w -]`)
	for _, heading := range regexp.MustCompile(`(?m)^#+ (.+)$`).FindAllStringSubmatch(page, -1) {
		out = append(out, strings.ReplaceAll(dropped.ReplaceAllString(strings.ToLower(heading[1]), ""), " ", "-"))
	}
	return out
}
