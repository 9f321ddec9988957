//go:build unix

package failover

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockstep/internal/model"
)

//lockstep:race
func TestHook_LeavesABackgroundProcess(t *testing.T) {
	t.Parallel()
	for _, timeout := range []time.Duration{time.Minute, hookGrace} { // the second expires while the output is still open
		t.Run(timeout.String(), func(t *testing.T) {
			t.Parallel()
			line, err := runHook(t.Context(), []string{"sh", "-c", "sleep 120 & echo $!"}, model.FailoverRun{}, timeout)
			if err != nil {
				t.Errorf("a hook with exit code 0 failed: %v", err)
			}
			pid, err := strconv.Atoi(line)
			if err != nil {
				t.Fatal(err)
			}
			if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
				t.Errorf("stop the background process: %v", err)
			}
		})
	}
}

//lockstep:race
func TestHook_NamesTheDeadlineThatExpired(t *testing.T) {
	t.Parallel()
	args := []string{"sleep", "120"}
	if _, err := runHook(t.Context(), args, model.FailoverRun{}, time.Millisecond); err == nil || !strings.Contains(err.Error(), "hooks.timeout") {
		t.Errorf("after hooks.timeout the error is %v", err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	if _, err := runHook(ctx, args, model.FailoverRun{}, time.Minute); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("after the caller's deadline the error is %v", err)
	}
}
