//go:build !linux

package e2e

import (
	"syscall"
	"testing"
	"time"

	"lockstep/internal/test/kafkatest"
)

const needsProc = "needs Linux, whose /proc has the state of a process"

// childAttr: only Linux can tie a child's life to its parent's; elsewhere a killed test leaves its child behind.
func childAttr() *syscall.SysProcAttr { return &syscall.SysProcAttr{} }

func processorTime(t testing.TB, _ int) time.Duration {
	t.Helper()
	kafkatest.CannotRun(t, needsProc)
	return 0
}

func peakMemory(t testing.TB, _ int) int64 {
	t.Helper()
	kafkatest.CannotRun(t, needsProc)
	return 0
}

func isStopped(t testing.TB, _ int) bool {
	t.Helper()
	kafkatest.CannotRun(t, needsProc)
	return false
}
