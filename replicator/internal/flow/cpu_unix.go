//go:build unix

package flow

import (
	"syscall"
	"time"
)

// processCPU returns the processor time that the process has used, 0 when that is not known.
func processCPU() time.Duration {
	var u syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &u) != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
