package offsetsync

import (
	"testing"

	"lockstep/internal/model"
)

func TestShift_IsFoundBehindManyEqualSpans(t *testing.T) {
	t.Parallel()
	const shifted = 3 * 200
	m := NewMap(0, 0)
	for src := int64(0); src < 3*1000; src += 3 {
		s := model.Span{Src: src, Dst: src, N: 1}
		if src == shifted {
			s.Dst++
		}
		if err := m.Append(s); err != nil {
			t.Fatal(err)
		}
	}
	truncated, trimmed := m.Clone(), m.Clone()
	truncated.truncate(shifted, shifted)
	trimmed.DropBefore(shifted + 2)
	if got, want := [3]int64{m.equalFrom(), truncated.equalFrom(), trimmed.equalFrom()}, [3]int64{shifted + 2, 0, 0}; got != want {
		t.Errorf("the whole, the truncated and the trimmed map are equal from %v, want %v", got, want)
	}
}
