package cli

import (
	"bytes"
	"strings"
	"sync"
	"testing"

	"lockstep/internal/cli/command"
	"lockstep/internal/kafkatest"
	"lockstep/internal/ui"
)

// beforeSeal is a standard error that calls its function when a run reports the step seal.
type beforeSeal func()

func (f beforeSeal) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte("seal: ")) {
		f()
	}
	return len(line), nil
}

// Minutes can pass between the plan and the seals, at the prompt or waiting for a broker.
func TestFailover_CountsWhatWasWrittenSinceThePlan(t *testing.T) {
	t.Parallel()
	for want, sourceFails := range map[string]bool{"it lacks 7 records": false, "it lacks no known records": true} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			g := newSharedGroup(t)
			var out bytes.Buffer
			env := command.NewEnv(&out, beforeSeal(sync.OnceFunc(func() {
				kafkatest.Produce(t, g.src, "one", 0, kafkatest.Records(7, 2))
				if sourceFails {
					g.src.Close()
				}
			})))
			if code := Run(env, []string{"failover", "run", "dr", "--yes", "-c", g.file}); code != ui.ExitOK || !strings.Contains(out.String(), want) {
				t.Errorf("exit code %d, want 0 and %q:\n%s", code, want, &out)
			}
		})
	}
}
