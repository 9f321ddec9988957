package offsetsync

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

var ordersIdentity = model.Identity{DstTopic: "orders"}

// adoptedMap has n spans of two records from source offset 1000 and target offset 900 on.
func adoptedMap(t *testing.T, n int64) *Map {
	t.Helper()
	var spans []model.Span
	for i := range n {
		spans = append(spans, model.Span{Src: 1000 + 3*i, Dst: 900 + 2*i, N: 2})
	}
	return mapOf(t, spans...)
}

// adopt stores m and the opening after it. The source's log starts at 100, the target's at 50.
func adopt(t *testing.T, p process, m *Map) {
	t.Helper()
	src, _ := m.Start()
	o, err := p.store.Adopt(t.Context(), theLane, ordersIdentity, m, &Unmapped{SrcFrom: 100, SrcTo: src, DstFrom: 50})
	if err != nil {
		t.Fatal(err)
	}
	o.Origin.Dst++ // a marker
	if err := p.store.openAll(t.Context(), []Opening{o}); err != nil {
		t.Fatal(err)
	}
}

func reopen(t *testing.T, p process, change func(*Opening)) LaneState {
	t.Helper()
	st, _ := p.view.Lane(theLane)
	o := Opening{Lane: theLane, N: st.Opening.N + 1, Prev: st.Opening.Nonce, Identity: ordersIdentity, Origin: st.Cursor, Closed: &Closed{Cursor: st.Cursor}}
	o.Origin.Dst++
	change(&o)
	if err := p.store.openAll(t.Context(), []Opening{o}); err != nil {
		t.Fatal(err)
	}
	st, _ = p.view.Lane(theLane)
	return st
}

// dyingLog stores only so many more entries.
type dyingLog struct {
	*memLog
	left int
}

func (l *dyingLog) Queue(ctx context.Context, es ...statelog.Entry) (func(context.Context) error, error) {
	n := min(l.left, len(es))
	l.left -= n
	wait, err := l.memLog.Queue(ctx, es[:n]...)
	if n < len(es) {
		return nil, errors.New("killed")
	}
	return wait, err
}

func TestAdopt_MapStoredInPartIsNoState(t *testing.T) {
	t.Parallel()
	m := adoptedMap(t, spansPerWrite+10)
	for entries, stored := 0, false; !stored; entries++ {
		log := &memLog{}
		view := log.view()
		_, err := newStore(&dyingLog{log, entries}, view, "a").Adopt(t.Context(), theLane, ordersIdentity, m, nil)
		stored = err == nil
		_, found := view.Lane(theLane)
		if _, translated := view.Translate(theLane, 1000); found || translated || len(view.Lanes())+len(view.Maps()) > 0 {
			t.Fatalf("after %d entries the lane has state", entries)
		}
		next := log.process("b")
		shorter := mapOf(t, model.Span{Src: 2000, Dst: 1800, N: 5})
		adopt(t, next, shorter)
		st, _ := next.view.Lane(theLane)
		if diff := cmp.Diff(slices.Collect(shorter.recordSpans()), slices.Collect(st.Map.recordSpans())); diff != "" || st.Fault != nil || st.Cursor.Src != 2005 {
			t.Fatalf("after %d entries, the next adoption has cursor %+v and fault %v\n%s", entries, st.Cursor, st.Fault, diff)
		}
	}
}

func TestAdopt_IsHandedOnUntilARebuild(t *testing.T) {
	t.Parallel()
	for name, m := range map[string]*Map{"records": adoptedMap(t, spansPerWrite+10), "empty": NewMap(1000, 900)} {
		p := (&memLog{}).process("a")
		adopt(t, p, m)
		_, end := m.End()
		st := reopen(t, p, func(*Opening) {})
		if diff := cmp.Diff(slices.Collect(m.recordSpans()), slices.Collect(st.Map.recordSpans())); diff != "" || st.AdoptedTo != end || !st.Map.HasUnmapped() {
			t.Errorf("%s: adopted to %d, want %d; unmapped: %v\n%s", name, st.AdoptedTo, end, st.Map.HasUnmapped(), diff)
		}
		if st = reopen(t, p, func(o *Opening) { o.Anew = true }); st.AdoptedTo != 0 || st.Map.HasUnmapped() {
			t.Errorf("%s: after a rebuild it is adopted to %d; unmapped: %v", name, st.AdoptedTo, st.Map.HasUnmapped())
		}
	}
}

//lockstep:race
func TestAdopt_OffsetBeforeTheMapSkipsNothing(t *testing.T) {
	t.Parallel()
	p := (&memLog{}).process("a")
	adopt(t, p, adoptedMap(t, 5))
	check := func(what string, got Translation, offset int64) {
		t.Helper()
		if got.Offset != offset || got.Kind != BeforeStart {
			t.Errorf("%s: %+v, want offset %d", what, got, offset)
		}
	}
	st, _ := p.view.Lane(theLane)
	check("translate", st.Map.Translate(999), 50)
	check("invert", st.Map.Invert(899), 100)
	inverse, err := st.Map.Inverse(nil)
	if err != nil {
		t.Fatal(err)
	}
	check("inverse map", inverse.Translate(899), 100)

	back := (&memLog{}).process("b")
	if err := back.store.Turn(t.Context(), model.Term{}, []Turned{{Lane: theLane, Forth: st.Map, At: model.Cursor{Src: 911, Dst: 1014}}}); err != nil {
		t.Fatal(err)
	}
	got, _ := back.view.Translate(theLane, 899)
	check("after a failback", got, 100)

	p.view.DropBefore(theLane, 400)
	got, _ = p.view.Translate(theLane, 999)
	check("after retention", got, 400)
	p.view.DropBefore(theLane, 900)
	got, _ = p.view.Translate(theLane, 999)
	check("without unmapped records", got, 900)
}

func TestGolden_AdoptionIsRead(t *testing.T) {
	t.Parallel()
	st, _ := replay([]statelog.Entry{readGolden(t, "opening_adopted")}).Lane(theLane)
	if got := st.Map.Translate(500); st.AdoptedTo != 12_000 || got.Offset != 70 || !st.Map.Unmapped(got) {
		t.Errorf("adopted to %d, Translate(500) = %+v", st.AdoptedTo, got)
	}
	if _, found := replay([]statelog.Entry{readGolden(t, "opening_provisional")}).Lane(theLane); found {
		t.Error("a provisional opening counts as state")
	}
}
