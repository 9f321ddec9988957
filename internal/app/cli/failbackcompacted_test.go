package cli

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

func TestFailback_NotesAKeptTailInACompactedTopic(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.transact(3)(kgo.TryCommit)
		s.run(ui.ExitOK, "failover run dr --yes")
		for _, c := range []struct {
			compact, tail string
			noted         bool
		}{{"two", "keep", false}, {"one", "keep", true}, {"one", "rebuild", false}} {
			kafkatest.Declare(s.T, s.dst, kafkatest.TopicOptions{Name: c.compact, Configs: map[string]string{"cleanup.policy": "compact"}})
			out := s.run(ui.ExitOK, "failback plan dr --tail "+c.tail)
			if strings.Contains(out, "1 compacted topic ("+c.compact+")") != c.noted {
				s.Errorf("%+v: the plan is %s", c, out)
			}
		}
	})
}
