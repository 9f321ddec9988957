package restore

import (
	"testing"

	"lockstep/internal/model"
)

//lockstep:race
func TestAddFindings_ProblemWarningOrIgnored(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		finding            model.Finding
		restoresACLs       bool
		problems, warnings int
	}{
		{finding: model.Finding{Kind: "configs_differ", Level: model.LevelUnsafe}, problems: 1},
		{finding: model.Finding{Kind: "configs_differ", Level: model.LevelWarning}, warnings: 1},
		{finding: model.Finding{Kind: "replicas_limited", Level: model.LevelWarning}, warnings: 1},
		{finding: model.Finding{Kind: "acls_differ", Level: model.LevelWarning}, problems: 1},
		{finding: model.Finding{Kind: "quotas_differ", Level: model.LevelNote}, warnings: 1},
		{finding: model.Finding{Kind: "sync_limited", Level: model.LevelWarning}, problems: 1},
		{finding: model.Finding{Kind: "sync_limited", Level: model.LevelWarning, Reason: "retention_limited"}},
		{finding: model.Finding{Kind: "acls_off", Level: model.LevelNote}, restoresACLs: true, problems: 1},
		{finding: model.Finding{Kind: "acls_off", Level: model.LevelUnsafe}},
		{finding: model.Finding{Kind: "inputs_old", Level: model.LevelUnsafe}, problems: 1},
		{finding: model.Finding{Kind: "group_skips", Level: model.LevelUnsafe}},
	} {
		var res Result
		res.addFindings([]model.Finding{tc.finding}, tc.restoresACLs)
		if len(res.Problems) != tc.problems || len(res.Warnings) != tc.warnings {
			t.Errorf("%s at level %s: got %d problems and %d warnings, want %d and %d",
				tc.finding.Kind, tc.finding.Level, len(res.Problems), len(res.Warnings), tc.problems, tc.warnings)
		}
	}
}
