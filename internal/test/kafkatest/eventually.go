package kafkatest

import (
	"testing"
	"time"

	"lockstep/internal/test/simnet"
)

// Deadline turns the time that a step takes at most on an idle machine into the deadline after which it counts as hung.
// The margin is fixed and wide, because tests share the cores with brokers and other tests. Speed is checked by Measure.
func Deadline(usual time.Duration) time.Duration { return 4 * usual }

// Eventually calls look until it reports done: every 20 ms at first, or every 250 ms on simulated time, where a look costs more than
// a wait. After Deadline(usual) it fails the test with the last state that look described.
func Eventually(t testing.TB, usual time.Duration, look func() (done bool, lastState string)) {
	t.Helper()
	every := 20 * time.Millisecond
	if simnet.Active() {
		every = 250 * time.Millisecond
	}
	if done, state := poll(Deadline(usual), every, look); !done {
		t.Fatalf("not reached in %s; last state: %s", Deadline(usual), state)
	}
}

// poll is Eventually without a test, at another pace. The longer it waits the less often it looks, because looking takes the
// processors from what is waited for.
func poll(timeout, every time.Duration, look func() (bool, string)) (bool, string) {
	start := time.Now()
	end := time.NewTimer(timeout)
	defer end.Stop()
	longestPause := max(4*every, 200*time.Millisecond, timeout/2000)
	for {
		done, state := look()
		if done {
			return true, state
		}
		select {
		case <-time.After(max(every, min(time.Since(start)/10, longestPause))):
		case <-end.C:
			return false, state
		}
	}
}
