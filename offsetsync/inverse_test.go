package offsetsync

import (
	"testing"

	"pgregory.net/rapid"

	"lockstep/internal/model"
)

// The inverse of a growing, trimmed map translates every target offset to the next copied record's source offset.
//
//lockstep:race
func TestInverse_FollowsAGrowingMap(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		m, original := NewMap(3, 1), map[int64]int64{}
		var inv *Map
		for range rapid.IntRange(1, 8).Draw(t, "pictures") {
			for range rapid.IntRange(0, 30).Draw(t, "spans") {
				small := rapid.Int64Range(0, 2)
				s := model.Span{Src: m.end.Src + small.Draw(t, "source hole"), Dst: m.end.Dst + small.Draw(t, "target hole"), N: small.Draw(t, "records")}
				if err := m.Append(s); err != nil {
					t.Fatal(err)
				}
				for i := range s.N {
					original[s.Dst+i] = s.Src + i
				}
			}
			m.DropBefore(rapid.Int64Range(0, m.end.Dst).Draw(t, "log start"))
			var err error
			if inv, err = m.Inverse(inv); err != nil {
				t.Fatal(err)
			}
			want := m.end.Src
			for dst := m.end.Dst + 1; dst >= m.start.Dst; dst-- {
				if src, ok := original[dst]; ok {
					want = src
				}
				if got := inv.Translate(dst).Offset; got != want {
					t.Fatalf("target offset %d is translated to %d, want %d", dst, got, want)
				}
			}
		}
	})
}
