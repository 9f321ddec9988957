package grants

import (
	"slices"
	"testing"
	"time"

	"lockstep/config"
)

func TestNeeded_ScheduledVerificationReadsTheCleanupPolicy(t *testing.T) {
	t.Parallel()
	for _, every := range []time.Duration{0, time.Hour} {
		l := config.Link{Topics: config.Topics{Include: []string{"orders"}}, Verify: config.Verify{Every: config.Duration(every)}}
		got := slices.ContainsFunc(Needed(l, Source, Own{}), func(g Grant) bool { return g.Resource == Topic && g.Operation == DescribeConfigs && !g.Optional })
		if got != (every > 0) {
			t.Errorf("verify.every %s: DESCRIBE_CONFIGS on source topics is needed: %v", every, got)
		}
	}
}
