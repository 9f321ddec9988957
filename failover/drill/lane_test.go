package drill

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// copied returns a lane whose map has these spans, and ends after the last one.
func copied(t testing.TB, spans ...model.Span) Lane {
	t.Helper()
	m := new(offsetsync.Map)
	for _, s := range spans {
		if err := m.Append(s); err != nil {
			t.Fatal(err)
		}
	}
	return Lane{DstTopic: "orders", Map: m}
}

// window returns a Window that holds record number of[n] at each offset n.
func window(from, next int64, of map[int64]int) Window {
	w := Window{From: from, Next: next}
	for off, n := range of {
		w.Records = append(w.Records, numbered(off, n))
	}
	slices.SortFunc(w.Records, func(a, b *kgo.Record) int { return int(a.Offset - b.Offset) })
	return w
}

func numbered(off int64, n int) *kgo.Record {
	return &kgo.Record{Offset: off, Key: fmt.Appendf(nil, "key-%d", n), Value: fmt.Appendf(nil, "value-%d", n), Timestamp: time.UnixMilli(int64(1000 + n)),
		Headers: []kgo.RecordHeader{{Key: "h", Value: []byte{byte(n)}}}}
}

//lockstep:race
func TestLane_Agree(t *testing.T) {
	t.Parallel()
	// Source offsets 10 to 13 are at target offsets 0 to 3, and 16 to 19 at 5 to 8. Target offset 4 is a marker.
	two := []model.Span{{Src: 10, Dst: 0, N: 4}, {Src: 16, Dst: 5, N: 4}}
	src := window(12, 18, map[int64]int{12: 2, 13: 3, 16: 6, 17: 7})
	for name, c := range map[string]struct {
		src, dst Window
		lane     func(*Lane)
		equal    int
		says     string // "" is no difference
	}{
		"equal": {src: src, dst: window(2, 7, map[int64]int{2: 2, 3: 3, 5: 6, 6: 7}), equal: 4},
		"newer records of the source are not copied yet": {src: window(18, 22, map[int64]int{18: 8, 19: 9, 20: 10, 21: 11}),
			dst: window(7, 9, map[int64]int{7: 8, 8: 9}), equal: 2},
		"another value":  {src: src, dst: window(2, 7, map[int64]int{2: 2, 3: 4, 5: 6, 6: 7}), equal: 3, says: "source offset 13 and target offset 3 differ in their key"},
		"somebody wrote": {src: src, dst: window(2, 7, map[int64]int{2: 2, 3: 3, 4: 9, 5: 6, 6: 7}), equal: 4, says: "target offset 4 is no copy"},
		"somebody wrote behind the copy": {src: window(18, 20, map[int64]int{18: 8, 19: 9}), dst: window(7, 10, map[int64]int{7: 8, 8: 9, 9: 1}), equal: 2,
			says: "target offset 9 is no copy"},
		"missing on the target": {src: src, dst: window(2, 7, map[int64]int{2: 2, 5: 6, 6: 7}), equal: 3, says: "source offset 13 is not at target offset 3"},
		"missing on a compacted target": {src: src, dst: window(2, 7, map[int64]int{2: 2, 5: 6, 6: 7}), equal: 3,
			lane: func(l *Lane) { l.Compacted = true }},
		"missing on the source": {src: window(12, 18, map[int64]int{12: 2, 16: 6, 17: 7}), dst: window(2, 7, map[int64]int{2: 2, 3: 3, 5: 6, 6: 7}), equal: 3,
			says: "target offset 3 is mapped to source offset 13, where the source has no record"},
		"missing on a compacted source": {src: window(12, 18, map[int64]int{12: 2, 16: 6, 17: 7}), dst: window(2, 7, map[int64]int{2: 2, 3: 3, 5: 6, 6: 7}), equal: 3,
			lane: func(l *Lane) { l.Compacted = true }},
		"trimmed on the source": {src: window(12, 18, map[int64]int{16: 6, 17: 7}), dst: window(2, 7, map[int64]int{2: 2, 3: 3, 5: 6, 6: 7}), equal: 2,
			lane: func(l *Lane) { l.SrcStart = 14 }},
		"not copied":                        {src: window(12, 18, map[int64]int{12: 2, 13: 3, 14: 4, 16: 6, 17: 7}), dst: window(2, 7, map[int64]int{2: 2, 3: 3, 5: 6, 6: 7}), equal: 4, says: "source offset 14 was not copied"},
		"not copied, as the ledger has it":  {src: window(12, 18, map[int64]int{12: 2, 13: 3, 14: 4, 16: 6, 17: 7}), dst: window(2, 7, map[int64]int{2: 2, 3: 3, 5: 6, 6: 7}), equal: 4, lane: func(l *Lane) { l.Gaps = []model.Gap{{From: 14, To: 16}} }},
		"lost by the source, in the ledger": {src: src, dst: window(2, 7, map[int64]int{2: 2, 3: 3, 4: 9, 5: 6, 6: 7}), equal: 4, lane: func(l *Lane) { l.Gaps = []model.Gap{{From: 14, To: 15, DstFrom: 4, DstTo: 5}} }},
		"left on the target by a failback": {src: src, dst: window(2, 7, map[int64]int{2: 2, 3: 3, 4: 9, 5: 6, 6: 7}), equal: 4,
			lane: func(l *Lane) { l.Turned = model.Cursor{Src: 16, Dst: 5} }},
		"left on the source by a failback": {src: window(12, 18, map[int64]int{12: 2, 13: 3, 14: 4, 16: 6, 17: 7}), dst: window(2, 7, map[int64]int{2: 2, 3: 3, 5: 6, 6: 7}), equal: 4,
			lane: func(l *Lane) { l.Turned = model.Cursor{Src: 16, Dst: 5} }},
		"somebody wrote after a failback": {src: src, dst: window(2, 7, map[int64]int{2: 2, 3: 3, 4: 9, 5: 6, 6: 7}), equal: 4, says: "target offset 4 is no copy",
			lane: func(l *Lane) { l.Turned = model.Cursor{Src: 14, Dst: 4} }},
		"what a shifted map would say": {src: src, dst: window(2, 7, map[int64]int{2: 2, 3: 3, 5: 6, 6: 7}), says: "differ in their key",
			lane: func(l *Lane) { l.Map = copied(t, model.Span{Src: 9, Dst: 0, N: 20}).Map }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := copied(t, two...)
			if c.lane != nil {
				c.lane(&l)
			}
			equal, differences := l.compareWindows(c.src, c.dst)
			if text := strings.Join(differences, "; "); equal != c.equal || (text == "") != (c.says == "") || !strings.Contains(text, c.says) {
				t.Errorf("%d records are equal, want %d; differences %q, want %q", equal, c.equal, text, c.says)
			}
		})
	}
}

//lockstep:race
func TestDifference(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*kgo.Record){
		"": func(*kgo.Record) {}, "key": func(r *kgo.Record) { r.Key = nil }, "value": func(r *kgo.Record) { r.Value = []byte{} },
		"headers": func(r *kgo.Record) { r.Headers[0].Value = nil }, "time": func(r *kgo.Record) { r.Timestamp = r.Timestamp.Add(time.Millisecond) },
	} {
		r := numbered(7, 1)
		if change(r); difference(numbered(3, 1), r) != want {
			t.Errorf("difference is %q, want %q", difference(numbered(3, 1), r), want)
		}
	}
}
