package service

import (
	"math"
	"testing"
)

func TestMemoryLimit_NeverBelowWhatIsInUse(t *testing.T) {
	t.Parallel()
	const mib = 1 << 20
	if got := memoryLimit(64*mib, 100*mib, 10*mib); got != 184*mib {
		t.Errorf("a small heap: limit %d MiB, want 184", got/mib)
	}
	if got := memoryLimit(64*mib, 1000*mib, 50*mib); got != 1300*mib {
		t.Errorf("a heap beyond the plan: limit %d MiB, want 1300", got/mib)
	}
	if got := memoryLimit(math.MaxInt64, mib, mib); got < math.MaxInt64/2 {
		t.Errorf("the largest buffer: limit %d", got)
	}
}
