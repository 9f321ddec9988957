package pause

import (
	"context"
	"testing"
	"time"
)

func TestFor(t *testing.T) {
	t.Parallel()
	if !For(t.Context(), time.Microsecond) {
		t.Error("the pause was over and is said not to be")
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for range 100 { // whatever is ready first
		if For(ctx, time.Hour) || For(ctx, 0) {
			t.Fatal("an ended context did not end the pause")
		}
	}
}

func TestOrWake(t *testing.T) {
	t.Parallel()
	wake := make(chan struct{})
	close(wake)
	if !OrWake(t.Context(), time.Hour, wake) {
		t.Error("a wake-up is reported as the end of the context")
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for range 100 { // whichever is selected
		if OrWake(ctx, time.Hour, wake) {
			t.Fatal("a wake-up hides that the context has ended")
		}
	}
}

func TestBackoff_DoublesUpToMax(t *testing.T) {
	t.Parallel()
	b := Backoff{First: 3, Max: 20}
	for i, want := range []time.Duration{3, 6, 12, 20, 20} {
		if got := b.Next(); got != want {
			t.Errorf("retry %d: delay %d, want %d", i, got, want)
		}
	}
	if got := b.Delay(1 << 30); got != b.Max {
		t.Errorf("after very many retries: delay %d, want %d", got, b.Max)
	}
	if b.Reset(); b.Next() != b.First {
		t.Error("the delay after Reset is not the first one")
	}
}

func TestBackoff_JitterGoesBothWaysWithinItsShare(t *testing.T) {
	t.Parallel()
	b := Backoff{First: 1000, Max: 1000, Jitter: 0.5}
	least, most := b.Max, b.Max
	for range 1000 {
		d := b.Next()
		least, most = min(least, d), max(most, d)
	}
	if least < 500 || least > 600 || most < 1400 || most > 1500 {
		t.Errorf("delays range from %d to %d, want about 500 to 1500", least, most)
	}
}
