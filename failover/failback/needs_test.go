package failback

import (
	"context"
	"io"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/base/finding"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/topicsync"
)

//lockstep:race
func TestFindings_OnlyCertainFailuresBlock(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		err                error
		blockers, warnings int
	}{
		"success":           {nil, 0, 0},
		"missing ACL":       {kerr.TopicAuthorizationFailed, 1, 0},
		"policy":            {kerr.PolicyViolation, 1, 0},
		"brokers down":      {kafka.ErrBrokersDown, 1, 0},
		"retriable":         {kerr.NotController, 0, 1},
		"server error":      {kerr.UnknownServerError, 0, 1},
		"timeout":           {context.DeadlineExceeded, 0, 1},
		"connection closed": {io.EOF, 0, 1},
	} {
		var f checks
		f.failIfKnown("test", c.err)
		if v := finding.VerdictOf(f.Findings()); len(v.Because) != c.blockers || len(v.Warnings) != c.warnings || len(v.Notes) > 0 {
			t.Errorf("%s: got %+v, want %d blockers and %d warnings", name, f, c.blockers, c.warnings)
		}
	}
}

func TestChecks_FindingsHaveSubjects(t *testing.T) {
	t.Parallel()
	var f checks
	f.Count(finding.RecordsKept, "partition", []model.Subject{model.OfPartition("orders", 1)}, "{count} kept", nil)
	restoredTopic{name: "orders"}.checkCompaction("backup", topicsync.TopicLimits{Cleanup: "compact"}, nil, &f)
	plan := f.judge(model.FailoverPlan{})
	want := []model.Finding{
		{Level: model.LevelUnsafe, Kind: "failback", Reason: "compacted", Subjects: []model.Subject{{Topic: "orders"}}, Detail: plan.Because[0]},
		{Level: model.LevelNote, Kind: "records_kept", Subjects: []model.Subject{model.OfPartition("orders", 1)}, Items: []string{"orders/1"}, Detail: "1 partition kept"},
	}
	if diff := cmp.Diff(want, plan.Findings); diff != "" || plan.Safe != "no" || !cmp.Equal(plan.Notes, []string{"1 partition kept (orders/1)"}) {
		t.Errorf("safe: %s, notes %q, findings (-want +got):\n%s", plan.Safe, plan.Notes, diff)
	}
}
