package deploytest

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

const monitoringPage = root + "/docs/monitoring.md"

var summaryField = regexp.MustCompile(`\{\{ \$(?:labels\.(\w+)|value)( \| humanizeDuration)?[^}]*\}\}(?:B\b)?`)

// alertMeaning is an alert's summary with placeholders for its labels and its value.
func alertMeaning(summary string) string {
	text := summaryField.ReplaceAllStringFunc(strings.TrimPrefix(summary, "{{ $labels.link }}: "), func(field string) string {
		m := summaryField.FindStringSubmatch(field)
		switch {
		case m[2] != "":
			return "DURATION"
		case strings.HasSuffix(field, "B"):
			return "N bytes"
		}
		return cmp.Or(strings.ToUpper(m[1]), "N")
	})
	return strings.ToUpper(text[:1]) + text[1:] + "."
}

// The table ends the page. UPDATE_GOLDEN=1 rewrites it.
func TestMonitoringPage_ListsEveryAlert(t *testing.T) {
	t.Parallel()
	const header = "| alert | severity | meaning |\n|---|---|---|\n"
	var want strings.Builder
	for _, g := range rules(t).Groups {
		for _, r := range g.Rules {
			link := strings.TrimPrefix(r.Annotations["runbook_url"], runbookBase)
			fmt.Fprintf(&want, "| [`%s`](%s) | %s, %s | %s |\n", r.Alert, link, r.Labels["severity"], cmp.Or(r.For, "0s"), alertMeaning(r.Annotations["summary"]))
		}
	}
	before, got, found := strings.Cut(readFile(t, monitoringPage), header)
	switch {
	case !found:
		t.Fatalf("docs/monitoring.md has no table that starts with\n%s", header)
	case os.Getenv("UPDATE_GOLDEN") != "":
		must(t, os.WriteFile(monitoringPage, []byte(before+header+want.String()), 0o644))
	case got != want.String():
		t.Errorf("the table in docs/monitoring.md differs from alerts.yml; UPDATE_GOLDEN=1 rewrites it as\n%s", &want)
	}
}

// The sed commands of the page and of the file's own header change the severities and the runbook links, and nothing else.
func TestMonitoringPage_CommandsAdaptTheRules(t *testing.T) {
	t.Parallel()
	const alerts = root + "/deploy/prometheus/alerts.yml"
	want := rules(t)
	for _, g := range want.Groups {
		for _, r := range g.Rules {
			r.Labels["severity"] = map[string]string{"page": "critical", "ticket": "warning"}[r.Labels["severity"]]
			r.Annotations["runbook_url"] = strings.Replace(r.Annotations["runbook_url"], runbookBase, "https://git.example.com/lockstep/blob/main/docs/", 1)
		}
	}
	for _, source := range []string{monitoringPage, alerts} {
		file := filepath.Join(t.TempDir(), "alerts.yml")
		must(t, os.WriteFile(file, []byte(readFile(t, alerts)), 0o600))
		for _, line := range regexp.MustCompile(`(?m)sed -i.* alerts\.yml$`).FindAllString(readFile(t, source), -1) {
			cmd := exec.CommandContext(t.Context(), "sh", "-c", line)
			cmd.Dir = filepath.Dir(file)
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("%s: %v: %s", line, err, out)
			}
		}
		var got ruleFile
		must(t, yaml.Unmarshal([]byte(readFile(t, file)), &got))
		if !reflect.DeepEqual(got, want) {
			t.Errorf("the commands of %s give\n%+v\nwant\n%+v", source, got, want)
		}
	}
}
