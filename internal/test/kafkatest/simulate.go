package kafkatest

import (
	"os"
	"os/signal"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// Simulate runs a test on simulated time, in a testing/synctest bubble. Waits cost nothing there, and a busy machine cannot make a
// timeout fire. Fakes, proxies and Lockstep's own connections use package simnet. The test cannot call t.Run or t.Parallel, or
// reach another process.
//
// Without the build tag synctests, which franz-go's locks need in a bubble, the test runs on the real clock.
func Simulate(t *testing.T, test func(t *testing.T)) {
	t.Helper()
	if !canSimulate {
		test(t)
		return
	}
	startSignalHandling()
	synctest.Test(t, func(t *testing.T) {
		// The clock stops when the test ends, and a goroutine that still waits then is an error. Those of closed clients need a while.
		t.Cleanup(func() { <-time.After(10 * time.Minute) })
		test(t)
	})
}

// startSignalHandling starts the goroutines of os/signal, which never end and so must not belong to a bubble.
var startSignalHandling = sync.OnceFunc(func() {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGUSR2)
	signal.Stop(signals)
})
