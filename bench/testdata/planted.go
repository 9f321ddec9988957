package main

import (
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

// The case sensitivity adds this file to cmd/lockstep. One thread then spins for a fifth of the CPU time that the others use.
func init() {
	used := func(clock int32) int64 {
		var ts unix.Timespec
		if err := unix.ClockGettime(clock, &ts); err != nil {
			panic(err)
		}
		return ts.Nano()
	}
	go func() {
		runtime.LockOSThread()
		for range time.Tick(10 * time.Millisecond) {
			for 6*used(unix.CLOCK_THREAD_CPUTIME_ID) < used(unix.CLOCK_PROCESS_CPUTIME_ID) {
			}
		}
	}()
}
