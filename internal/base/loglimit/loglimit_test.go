package loglimit

import (
	"maps"
	"testing"
	"time"
)

var begin = time.Unix(1_000, 0)

func TestLimiter_CountsEachKeyUntilItsBurstExpires(t *testing.T) {
	t.Parallel()
	var l Limiter[string]
	for i := range 40 {
		if n := l.Count("lost", begin.Add(time.Duration(i)*time.Millisecond)); n != i+1 {
			t.Fatalf("occurrence %d is counted as %d", i+1, n)
		}
	}
	l.Count("large", begin.Add(time.Second))
	if got := l.Expire(begin.Add(-time.Millisecond)); len(got) != 0 {
		t.Errorf("a burst ended early: %v", got)
	}
	if got, want := l.Expire(begin), map[string]int{"lost": 40}; !maps.Equal(got, want) {
		t.Errorf("ended %v, want %v", got, want)
	}
	if lost, large := l.Count("lost", begin.Add(time.Minute)), l.Count("large", begin.Add(time.Minute)); lost != 1 || large != 2 {
		t.Errorf("the ended burst has %d and the other %d, want 1 and 2", lost, large)
	}
}

func TestLimiter_FirstIsOncePerWindowAndBounded(t *testing.T) {
	t.Parallel()
	var l Limiter[int]
	for second := range 10 {
		if got, want := l.First(0, begin.Add(time.Duration(second)*time.Second), 3*time.Second), second%3 == 0; got != want {
			t.Errorf("second %d: first is %t, want %t", second, got, want)
		}
	}
	for key := 1; key < 3*maxKeys; key++ {
		if !l.First(key, begin, time.Hour) || len(l.bursts) > maxKeys {
			t.Fatalf("key %d is not first, or %d keys are remembered", key, len(l.bursts))
		}
	}
}
