package parallel

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

//lockstep:race
func TestFor_CallsEachOnceWithinTheLimit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var started atomic.Int32
		calls, release := make([]int, 10), make(chan struct{})
		go func() {
			synctest.Wait()
			if n := started.Load(); n != 3 {
				t.Errorf("%d calls run at a time, want 3", n)
			}
			close(release)
		}()
		For(len(calls), 3, func(i int) {
			started.Add(1)
			<-release
			calls[i]++
		})
		if !slices.Equal(calls, slices.Repeat([]int{1}, 10)) {
			t.Errorf("calls by index: %v", calls)
		}
	})
}

//lockstep:race
func TestStopEndsTheTasksAndWaitsForThem(t *testing.T) {
	var ended atomic.Int32
	task := func(ctx context.Context) {
		<-ctx.Done()
		ended.Add(1)
	}
	Start(t.Context(), task, task)()
	if n := ended.Load(); n != 2 {
		t.Errorf("%d tasks had ended, want 2", n)
	}
}

//lockstep:race
func TestMutex_ExcludesAndLetsSimulatedTimePass(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var mu Mutex
		start := time.Now()
		For(3, 3, func(int) {
			mu.Lock()
			defer mu.Unlock()
			<-time.After(time.Second)
		})
		if took := time.Since(start); took != 3*time.Second {
			t.Errorf("three turns of a second took %s", took)
		}
	})
}
