package statelog

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
)

func TestBarrier_EmptyResponsesAreNotTheEnd(t *testing.T) {
	t.Parallel()
	l, fake := ready(t, kfake.NumBrokers(1))
	entries, keys := numbered(3, 0, 5)
	put(t, l, entries...)
	left := fake.EmptyFetches(t, l.topic, 20)
	f := follow(t, l)
	barrier(t, l)
	equal(t, "keys at the barrier", f.keys(3), keys)
	if n := left.Load(); n > 0 {
		t.Errorf("%d empty responses were not sent", n)
	}
}
