package failback

import (
	"context"
	"io"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/base/finding"
	"lockstep/internal/kafka"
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
