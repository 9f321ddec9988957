package deploytest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"lockstep/internal/test/kafkatest"
)

// These states of the tiles do not occur in TestPlatform_PrometheusAnswersTheDashboard, so promtool is given their series.
func TestGrafana_TilesInRareStates(t *testing.T) {
	t.Parallel()
	kafkatest.RequireTool(t, "promtool")
	const lag = `lane_lag_seconds{link="dr"} 7`
	const safe, unsafe = `failover_safe{link="dr",instance="n1"} 1`, `failover_safe{link="dr",instance="n1"} 0`
	const down, retrying = `link_cluster_up{link="dr",instance="n1",side="source"} 0`, `lane_state{link="dr",instance="n2",state="retrying"} 1`
	cases := []struct {
		name, tile, want string // want is a word of the tile, or a number
		series           []string
	}{
		// The verdicts are those of verdictOf in the console's overview.js.
		{"safe", "Safe to fail over", "yes", []string{safe}},
		{"safe without the source", "Safe to fail over", "yes, source down", []string{safe, down, retrying}},
		{"unsafe without the source", "Safe to fail over", "no", []string{unsafe, down, retrying}},
		{"not started without the source", "Safe to fail over", "unknown", []string{down}},
		{"a lane retries", "Safe to fail over", "unknown", []string{safe, retrying}},
		{"a lane waits", "Safe to fail over", "unknown", []string{safe, `lane_state{link="dr",state="waiting"} 1`}},
		{"only a follower lacks the source", "Safe to fail over", "yes", []string{safe, `link_cluster_up{link="dr",instance="n2",side="source"} 0`}},
		{"staging has no verdict", "Safe to fail over", "staging link", []string{`link_staging{link="dr"} 1`}},
		{"staging has no drills", "Last good drill", "staging link", []string{`link_staging{link="dr"} 1`}},
		{"one lane of unknown lag", "Recovery point", "unknown", []string{lag, `lanes_lag_unknown{link="dr"} 1`}},
		{"a lane without a node", "Recovery point", "unknown", []string{lag, `lanes_unassigned 1`}},
		{"a deleted source topic has no lag", "Recovery point", "7",
			[]string{lag, `lanes_lag_unknown{link="dr"} 1`, `lane_state{link="dr",state="stopped",reason="source_deleted"} 1`}},
		{"a check that could not run", "Last good drill", "warning", []string{`last_drill_checks{link="dr",result="not_run"} 1`}},
		{"a clock that is ahead", "Last good drill", "0", []string{`last_drill_timestamp_seconds{link="dr"} 1`}},
		{"an unreadable lane", "Last verification", "incomplete", []string{`verify_failed_lanes{link="dr"} 1`}},
		{"topics failed over alone", "Failed over", "some topics", []string{`link_failed_over{link="dr"} 0`, `topics_failed_over{link="dr"} 2`}},
	}
	panels, text := readDashboard(t).Panels, "tests:\n"
	for _, c := range cases {
		p, want := panels[slices.IndexFunc(panels, func(p dashboardPanel) bool { return p.Title == c.tile })], c.want
		for number, shown := range p.mapped(t) {
			if shown.Text == c.want {
				want = fmt.Sprint(number)
			}
		}
		text += fmt.Sprintf("- name: %s\n  interval: 1m\n  input_series:\n", c.name)
		for _, s := range append(c.series, `link_cluster_up{link="dr",side="source"} 1`) {
			series, v, _ := strings.Cut(s, " ")
			text += fmt.Sprintf("  - {series: %q, values: %q}\n", "lockstep_"+series, v)
		}
		text += fmt.Sprintf("  promql_expr_test:\n  - {expr: %q, eval_time: 0s, exp_samples: [{labels: '{link=\"dr\"}', value: %s}]}\n",
			selection{}.substitute(t, p.Targets[0].Expr), want)
	}
	file := filepath.Join(t.TempDir(), "tiles.yml")
	must(t, os.WriteFile(file, []byte(text), 0o600))
	if out, err := exec.CommandContext(t.Context(), "promtool", "test", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
