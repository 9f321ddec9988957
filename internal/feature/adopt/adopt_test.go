package adopt

import (
	"errors"
	"hash/crc32"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

func newLog() *memoryLog { return new(memoryLog) }

func TestMatch_ListsWhatDiffersFromAnExactCopy(t *testing.T) {
	t.Parallel()
	src := newLog().produce(100).values(2000, "XY.").produce(1000)
	for name, c := range map[string]struct {
		dst   *memoryLog
		next  int64
		notes []Note
	}{
		"exact":      {newLog().copyFrom(src, 0, 700, false), 700, nil},
		"no records": {newLog().values(1, ".."), 0, nil},
		"aborted":    {newLog().copyFrom(src, 0, 700, true), 700, []Note{{Aborted, Range{100, 102}, Range{100, 102}, 2}}},
		"ends in an aborted record": {newLog().copyFrom(src, 0, 101, true), 101,
			[]Note{{Aborted, Range{100, 101}, Range{100, 101}, 1}}},
		"short replay": {newLog().copyFrom(src, 0, 50, false).copyFrom(src, 40, 90, false), 90,
			[]Note{{Duplicate, Range{40, 50}, Range{40, 50}, 10}}},
		"long replay": {newLog().copyFrom(src, 0, 903, false).copyFrom(src, 203, 1000, false), 1000,
			[]Note{{Duplicate, Range{203, 903}, Range{200, 900}, 700}}},
		"interrupted replay": {newLog().copyFrom(src, 0, 903, false).copyFrom(src, 203, 204, false), 204,
			[]Note{{Again, Range{204, 903}, Range{201, 900}, 699}, {Duplicate, Range{203, 903}, Range{200, 900}, 700}}},
		"dropped": {newLog().copyFrom(src, 0, 10, false).copyFrom(src, 12, 50, false), 50, []Note{{Missing, Range{10, 12}, Range{}, 2}}},
		"another producer in between": {newLog().copyFrom(src, 0, 10, false).values(1, "zz").copyFrom(src, 10, 50, false), 50,
			[]Note{{Unknown, Range{}, Range{10, 12}, 2}}},
		"started late": {newLog().copyFrom(src, 30, 50, false), 50, []Note{{Older, Range{0, 30}, Range{}, 0}}},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := Match(t.Context(), request(t, src, c.dst))
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(c.notes, got.Notes); got.Next != c.next || diff != "" {
				t.Errorf("resumes at %d, want %d; notes (-want +got):\n%s", got.Next, c.next, diff)
			}
			if s, d := got.Map.End(); s != c.next || d != c.dst.end {
				t.Errorf("the map ends at %d and %d, want %d and %d", s, d, c.next, c.dst.end)
			}
		})
	}
}

func TestMatch_GuessesNothing(t *testing.T) {
	t.Parallel()
	as := func(n int) string { return strings.Repeat("a", n) }
	from := func(start int64, l *memoryLog) *memoryLog { l.start = start; return l }
	untimed := func(l *memoryLog) *memoryLog { l.logAppend = true; return l }
	const long = "bcdefghijklmnopqrstuvwxyz"
	for name, c := range map[string]struct {
		src, dst *memoryLog
		next     int64
		err      error
		again    bool // the target holds a record like one that follows
	}{
		"another topic":                      {src: newLog().produce(9), dst: newLog().values(1001, "abc"), err: ErrNoMatch},
		"another producer wrote last":        {src: newLog().values(5, "abc"), dst: newLog().values(5, "abz"), err: ErrNoMatch},
		"another timestamp":                  {src: newLog().values(5, "abc"), dst: newLog().values(4, "abc"), err: ErrNoMatch},
		"a source that never had records":    {src: newLog(), dst: newLog().values(5, "abc"), err: ErrNoMatch},
		"all identical":                      {src: newLog().values(5, as(50)), dst: newLog().values(5, as(30)), err: ErrAmbiguous},
		"all identical, with a replay":       {src: newLog().values(5, as(5)), dst: newLog().values(5, as(8)), err: ErrAmbiguous},
		"all identical, the oldest deleted":  {src: from(10, newLog().values(5, as(50))), dst: newLog().values(5, as(45)), err: ErrAmbiguous},
		"a repeated sequence":                {src: newLog().values(5, long+long), dst: newLog().values(5, long), err: ErrAmbiguous},
		"a replay that starts with a repeat": {src: newLog().values(5, "xaya"), dst: newLog().values(5, "xayaa"), err: ErrAmbiguous},
		"identical within a millisecond":     {src: newLog().values(4, as(40)).values(5, as(900)), dst: newLog().values(4, as(40)).values(5, as(700)), next: 740},
		"a retried transaction":              {src: newLog().values(5, "xAB.ab.c"), dst: newLog().values(5, "xab"), next: 6},
		"its aborted half, copied":           {src: newLog().values(5, "xAB.ab.c"), dst: newLog().values(5, "xaba"), next: 5, again: true},
		"append times, repeated values":      {src: newLog().values(5, "a"+long+"a"+long[1:]+"ab"), dst: untimed(newLog().values(5, "a"+long+"a")), next: 27},
		"append times, one equal record":     {src: newLog().values(5, long), dst: untimed(newLog().values(5, "123m")), err: ErrAmbiguous},
		"retention emptied the source":       {src: from(3, newLog().values(5, "abc")), dst: newLog().values(5, "abc"), next: 3},
		"retention left newer records":       {src: from(3, newLog().values(5, "abc").values(6, "de")), dst: newLog().values(5, "abc"), next: 3},
		"retention, and another producer":    {src: from(1, newLog().values(5, "abc")), dst: newLog().values(5, "abz"), err: ErrNoMatch},
		"retention, and a newer target":      {src: from(1, newLog().values(5, "abc")), dst: newLog().values(9, "z"), err: ErrNoMatch},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := Match(t.Context(), request(t, c.src, c.dst))
			if !errors.Is(err, c.err) || got.Next != c.next {
				t.Errorf("resumes at %d with error %v, want %d and %v", got.Next, err, c.next, c.err)
			}
			if slices.ContainsFunc(got.Notes, func(n Note) bool { return n.Kind == Again || n.Kind == Missing }) != c.again {
				t.Errorf("notes %v, want records that are copied again: %t", got.Notes, c.again)
			}
		})
	}
}

func TestMatch_StoredOffsetCountsAfterRetention(t *testing.T) {
	t.Parallel()
	src, dst := newLog().values(9, "abc").values(5, "de"), newLog().values(9, "ab")
	for _, c := range []struct {
		start, stored, next int64
		err                 error
	}{{0, 4, 2, nil}, {3, -1, 0, ErrNoMatch}, {3, 3, 0, ErrNoMatch}, {3, 1, 3, nil}} {
		src.start = c.start
		req := request(t, src, dst)
		req.Stored = c.stored
		if got, err := Match(t.Context(), req); !errors.Is(err, c.err) || got.Next != c.next {
			t.Errorf("%+v: resumes at %d with error %v", c, got.Next, err)
		}
	}
}

func TestMatch_StoredOffsetDecidesBetweenIdenticalRecords(t *testing.T) {
	t.Parallel()
	const long = "bcdefghijklmnopqrstuvwxyz"
	for _, c := range []struct {
		src, dst     string
		stored, next int64
		err          error
	}{
		{strings.Repeat("a", 50), strings.Repeat("a", 30), 29, 30, nil},
		{long + long, long, 24, 25, nil},
		{long + long, long, 30, 0, ErrAmbiguous}, // another record is there
		{long + long, long, 10, 0, ErrAmbiguous},
	} {
		req := request(t, newLog().values(5, c.src), newLog().values(5, c.dst))
		req.Stored = c.stored
		got, err := Match(t.Context(), req)
		if noted := slices.ContainsFunc(got.Notes, func(n Note) bool { return n.Kind == Stored }); !errors.Is(err, c.err) || got.Next != c.next || noted != (err == nil) {
			t.Errorf("%+v: resumes at %d with notes %v and error %v", c, got.Next, got.Notes, err)
		}
	}
}

func TestMatch_ReadsFromTheWantedOffsetOn(t *testing.T) {
	t.Parallel()
	src := newLog().produce(50_000)
	dst := newLog().copyFrom(src, 0, 49_000, false)
	req := request(t, src, dst)
	req.From = 40_000
	got, err := Match(t.Context(), req)
	if err != nil {
		t.Fatal(err)
	}
	if at, ok := got.Map.Copy(40_000); !ok || at != 40_000 {
		t.Errorf("source offset 40000 is mapped to %d (%t)", at, ok)
	}
	if src.lowestRead < 40_000 || dst.lowestRead < 40_000-chunkRecords/16 {
		t.Errorf("read the source from offset %d and the target from %d", src.lowestRead, dst.lowestRead)
	}
}

func TestMatch_RetentionMovesMeanwhile(t *testing.T) {
	t.Parallel()
	src := newLog().produce(5000)
	dst := newLog().copyFrom(src, 0, 4000, false)
	req := request(t, src, dst)
	dst.onFetch = func() { src.start = 1000 }
	got, err := Match(t.Context(), req)
	if err != nil {
		t.Fatal(err)
	}
	if first, _ := got.Map.Start(); first != 1000 || got.Next != 4000 || len(got.Notes) != 0 {
		t.Errorf("mapped from %d up to %d with notes %v, want 1000, 4000 and none", first, got.Next, got.Notes)
	}
}

// drawLogs simulates a source with aborted transactions and unordered timestamps, and a copier that restarts.
func drawLogs(t *rapid.T) (src, dst *memoryLog) {
	src, dst = newLog(), &memoryLog{logAppend: rapid.IntRange(0, 4).Draw(t, "append times") == 4}
	for range rapid.IntRange(1, 8).Draw(t, "transactions") {
		from := len(src.records)
		src.produce(rapid.SampledFrom([]int{1, 5, 200, 700}).Draw(t, "records"))
		aborted, shift := rapid.IntRange(0, 3).Draw(t, "aborted") == 3, rapid.SampledFrom([]int64{0, 0, -900, 1e6}).Draw(t, "time shift")
		for i := from; i < len(src.records); i++ {
			src.records[i].aborted = aborted
			src.records[i].time += shift
		}
		src.values(1, ".")
	}
	uncommitted, from := rapid.Bool().Draw(t, "copier reads uncommitted"), int64(0)
	for range rapid.IntRange(1, 4).Draw(t, "runs") {
		to := rapid.Int64Range(from, src.end).Draw(t, "stopped at")
		dst.copyFrom(src, from, to, uncommitted)
		from = rapid.Int64Range(from, to).Draw(t, "stored offset")
	}
	return src, dst
}

// compact removes old records as a cleaner does: of a record's copies, never a later one without the earlier ones.
func compact(t *rapid.T, l *memoryLog, spare int64, salt uint32) {
	keep, upTo := rapid.Uint32Range(1, 4).Draw(t, "one in"), rapid.Int64Range(0, l.end).Draw(t, "cleaned up to")-spare
	l.records = slices.DeleteFunc(l.records, func(r record) bool { return r.offset < upTo && (crc32.ChecksumIEEE([]byte(r.value))>>salt)%keep != 0 })
}

func TestMatch_NeverSkipsAndListsEveryDuplicate(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		src, dst := drawLogs(rt)
		compacted := !dst.logAppend && rapid.Bool().Draw(rt, "compacted")
		if compacted {
			compact(rt, src, 0, 0)
			compact(rt, dst, 1, 1)
		}
		req := request(t, src, dst)
		req.Compacted, req.From = compacted, rapid.Int64Range(0, src.end).Draw(rt, "from")
		inSource := make(map[int64]record)
		for _, r := range src.records {
			inSource[r.offset] = r
		}
		var next int64
		for _, r := range dst.records {
			if _, ok := inSource[r.origin]; ok {
				next = r.origin + 1
			}
		}
		got, err := Match(t.Context(), req)
		if dst.logAppend && errors.Is(err, ErrAmbiguous) || next == 0 && len(dst.records) > 0 && errors.Is(err, ErrNoMatch) {
			return // a replay has just started, or compaction left nothing to compare
		}
		if err != nil || got.Next != next {
			rt.Fatalf("resumes at %d with error %v, want %d", got.Next, err, next)
		}
		checkMap(rt, src, dst, req.From, got)
		if !compacted {
			checkNotes(rt, inSource, dst, got)
		}
	})
}

// checkMap checks that a consumer at any mapped offset reads every later record that the target has.
func checkMap(t *rapid.T, src, dst *memoryLog, from int64, got Result) {
	lastCopy := make(map[int64]int64)
	for _, r := range dst.records {
		lastCopy[r.origin] = r.offset
		if origin, ok := got.Map.Original(r.offset); ok && origin != r.origin {
			t.Fatalf("target offset %d is mapped to source offset %d, but is a copy of %d", r.offset, origin, r.origin)
		}
	}
	needed := dst.end
	for _, r := range slices.Backward(src.records) {
		if r.offset >= got.Next || r.offset < from {
			continue
		}
		if at, ok := lastCopy[r.offset]; ok && !r.aborted {
			needed = min(needed, at)
		}
		if at := got.Map.Translate(r.offset).Offset; at != needed {
			t.Fatalf("source offset %d translates to %d, want %d", r.offset, at, needed)
		}
	}
}

func checkNotes(t *rapid.T, inSource map[int64]record, dst *memoryLog, got Result) {
	listed := func(kind Kind, r record) bool {
		return slices.ContainsFunc(got.Notes, func(n Note) bool {
			return n.Kind == kind && n.Source.From <= r.origin && r.origin < n.Source.To && (kind == Again || n.Target.From <= r.offset && r.offset < n.Target.To)
		})
	}
	_, first := got.Map.Start()
	for _, r := range dst.records {
		aborted := inSource[r.origin].aborted
		if r.origin >= got.Next && !aborted && !listed(Again, r) {
			t.Fatalf("source offset %d will be copied again, but the notes are %v", r.origin, got.Notes)
		}
		kind := Duplicate
		if aborted {
			kind = Aborted
		}
		if _, mapped := got.Map.Original(r.offset); !mapped && r.offset >= first && !listed(kind, r) {
			t.Fatalf("target offset %d is not listed as %s in %v", r.offset, kind, got.Notes)
		}
	}
	if slices.ContainsFunc(got.Notes, func(n Note) bool { return n.Kind == Missing || n.Kind == Older }) {
		t.Fatalf("nothing is missing, but the notes are %v", got.Notes)
	}
}
