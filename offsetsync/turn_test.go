package offsetsync

import (
	"errors"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

// side is one of two links that copy the same partition, each in its own direction, and never at the same time.
type side struct {
	log   *memLog
	p     process
	procs int
}

func (s *side) begin() {
	s.procs++
	s.p = s.log.process(string(rune('a' + s.procs)))
	s.p.store.segmentSize = segmentSize{30, 90} // a few entries, and a few of those
}

// copies lets the link open the lane as a worker does, behind a marker, copy records with holes on both sides, and end. Logs
// are the ends of its source and its target; pairs are added by source offset.
func (s *side) copies(t *rapid.T, logs *[2]int64, pairs *[][2]int64) {
	st, found := s.p.view.Lane(theLane)
	logs[1]++ // the marker
	o := Opening{Lane: theLane, N: 1, Identity: model.Identity{DstTopic: "orders"}, Origin: model.Cursor{Src: logs[0], Dst: logs[1]}}
	if found {
		o.N, o.Prev, o.Closed, o.Prior = st.Opening.N+1, st.Opening.Nonce, &Closed{Cursor: st.Cursor}, st.Opening.Prior
		o.Origin.Src = st.Cursor.Src
	}
	must(t, s.p.store.openAll(t.Context(), []Opening{o}))
	at := o.Origin
	at.Src = max(at.Src, logs[0])
	for range rapid.IntRange(0, 12).Draw(t, "spans") {
		at.Src += rapid.Int64Range(0, 2).Draw(t, "hole")
		at.Dst += rapid.Int64Range(0, 2).Draw(t, "foreign")
		n := rapid.Int64Range(1, 3).Draw(t, "records")
		must(t, s.p.store.Plan(t.Context(), map[model.Lane]PlanAdd{theLane: {Opening: o.N, Jumps: []model.Jump{{Count: at.Count, Src: at.Src}}}}))
		land := []model.Landing{{Count: at.Count, Dst: at.Dst}}
		for i := range n {
			*pairs = append(*pairs, [2]int64{at.Src + i, at.Dst + i})
		}
		at = model.Cursor{Src: at.Src + n, Dst: at.Dst + n, Count: at.Count + n}
		must(t, s.p.store.Save(t.Context(), []Progress{{Lane: theLane, Opening: o.N, Cursor: at, Landings: land}}))
	}
	logs[0], logs[1] = max(logs[0], at.Src), max(logs[1], at.Dst)
}

func must(t *rapid.T, err error) {
	if err != nil {
		t.Fatalf("%v", err)
	}
}

// turn turns the lane round to be copied by back; its process dies up to a few times in the middle.
func turn(t *rapid.T, forth, back *side, at model.Cursor) {
	st, _ := forth.p.view.Lane(theLane)
	lane := Turned{Lane: theLane, Identity: model.Identity{DstTopic: "orders"}, Forth: st.Map, At: at}
	for range rapid.IntRange(0, 2).Draw(t, "deaths") {
		back.begin()
		left := rapid.IntRange(0, 9).Draw(t, "writes before")
		back.log.fail = func(es []statelog.Entry) (int, error) {
			if left--; left >= 0 {
				return len(es), nil
			}
			return rapid.IntRange(0, len(es)).Draw(t, "written"), errors.New("died")
		}
		_ = back.p.store.Turn(t.Context(), model.Term{N: 1, Owner: "failback/1"}, []Turned{lane})
		back.log.fail = nil
	}
	back.begin()
	must(t, back.p.store.Turn(t.Context(), model.Term{N: 2, Owner: "failback/1"}, []Turned{lane}))
	before := len(back.log.entries)
	must(t, back.p.store.Turn(t.Context(), model.Term{N: 3, Owner: "failback/1"}, []Turned{lane}))
	if n := len(back.log.entries) - before; n > 0 {
		t.Fatalf("turning again wrote %d records", n)
	}
}

// Two links copy in turns for some rounds: whichever is turned to knows every record that either has ever copied, to the
// offset, from its own state topic, compacted or not.
func TestTurn_KnowsEveryRecordOfBothDirections(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		sides := []*side{{log: &memLog{}}, {log: &memLog{}}}
		sides[0].begin()
		logs := [2]int64{rapid.Int64Range(0, 3).Draw(t, "source start"), rapid.Int64Range(0, 3).Draw(t, "target start")}
		var pairs [][2]int64 // by the offsets of the first link's source and target
		for round := range rapid.IntRange(1, 4).Draw(t, "rounds") {
			from, to := round%2, (round+1)%2
			var fresh [][2]int64
			now := [2]int64{logs[from], logs[to]}
			sides[from].copies(t, &now, &fresh)
			for _, p := range fresh {
				pairs = append(pairs, [2]int64{p[from], p[to]})
			}
			logs[from], logs[to] = now[0]+rapid.Int64Range(0, 3).Draw(t, "tail"), now[1]
			at := model.Cursor{Src: logs[to], Dst: logs[from]}
			turn(t, sides[from], sides[to], at)
			es := sides[to].log.entries
			for name, v := range map[string]*View{"whole": replay(es), "compacted": replay(compact(es, rapid.IntRange(0, len(es)).Draw(t, "cleaned up to")))} {
				st, _ := v.Lane(theLane)
				if st.Fault != nil {
					t.Fatalf("%s log: %v", name, st.Fault)
				}
				for _, p := range pairs {
					if got := st.Map.Translate(p[to]); got != (Translation{Offset: p[from]}) {
						t.Fatalf("round %d, %s log: Translate(%d) = %+v, want %d", round, name, p[to], got, p[from])
					}
					if got := st.Map.Invert(p[from]); got != (Translation{Offset: p[to]}) {
						t.Fatalf("round %d, %s log: Invert(%d) = %+v, want %d", round, name, p[from], got, p[to])
					}
				}
				if st.Cursor.Src != at.Src || st.Cursor.Dst != at.Dst || st.Map.Translate(at.Src) != (Translation{Offset: at.Dst}) {
					t.Fatalf("goes on at %+v, want %+v", st.Cursor, at)
				}
			}
		}
	})
}

func TestTurn_AddsOnlyWhatIsNew(t *testing.T) {
	t.Parallel()
	log := &memLog{}
	p := log.process("a")
	m := holes(t, 50_000)
	_, end := m.End()
	lane := Turned{Lane: theLane, Identity: theIdentity, Forth: m, At: model.Cursor{Src: end, Dst: 1 << 40}}
	if err := p.store.Turn(t.Context(), model.Term{N: 1, Owner: "failback/1"}, []Turned{lane}); err != nil {
		t.Fatal(err)
	}
	size := func() (n int) {
		for _, e := range log.entries {
			n += len(e.Value)
		}
		return n
	}
	before := size()
	if n := before / 50_000; n > 12 {
		t.Errorf("%d bytes are written for each span", n)
	}
	more := m.Clone()
	if err := errors.Join(more.SetEnd(1<<40, end), more.Append(model.Span{Src: 1 << 40, Dst: end, N: 7})); err != nil {
		t.Fatal(err)
	}
	lane.Forth, lane.At = more, model.Cursor{Src: end + 7, Dst: 1<<40 + 7}
	if err := p.store.Turn(t.Context(), model.Term{N: 2, Owner: "failback/2"}, []Turned{lane}); err != nil {
		t.Fatal(err)
	}
	if n := size() - before; n > 2000 {
		t.Errorf("%d bytes are written for one span more", n)
	}
	if st, _ := p.view.Lane(theLane); st.Map.Translate(end+3).Offset != 1<<40+3 || st.Fault != nil {
		t.Errorf("%+v, %v", st.Map.Translate(end+3), st.Fault)
	}
}

// A rebuilt lane that has copied nothing shows that the source no longer has the records of the lane's own map. One whose records have
// expired shows nothing.
func TestTurn_AnEmptyMapEndsTheCopiesThatItContradicts(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		empty  *Map
		copies int64
	}{"rebuilt": {NewMap(0, 100), 0}, "expired": {NewMap(100, 100), 100}} {
		t.Run(name, func(t *testing.T) {
			p, first := (&memLog{}).process("a"), NewMap(0, 0)
			if err := first.Append(model.Span{N: 100}); err != nil {
				t.Fatal(err)
			}
			for i, lane := range []Turned{{Forth: first, At: model.Cursor{Src: 100, Dst: 100}}, {Forth: c.empty, At: model.Cursor{Src: 101, Dst: 150}}} {
				lane.Lane, lane.Identity = theLane, theIdentity
				if err := p.store.Turn(t.Context(), model.Term{N: uint64(i + 1), Owner: string(rune('a' + i))}, []Turned{lane}); err != nil {
					t.Fatal(err)
				}
			}
			st, _ := p.view.Lane(theLane)
			if got := st.Map.Records(0, 150); got != c.copies || st.Map.Translate(101).Offset != 150 || st.Fault != nil {
				t.Errorf("%d copies, want %d; Translate(101) = %+v, fault %v", got, c.copies, st.Map.Translate(101), st.Fault)
			}
		})
	}
}

// The map of a rebuilt lane does not continue that of the opposite lane.
//
//lockstep:race
func TestTurn_MapOfAnotherCopyTakesItsPlace(t *testing.T) {
	t.Parallel()
	p := (&memLog{}).process("a")
	first, second := NewMap(0, 0), NewMap(0, 200)
	if err := errors.Join(first.Append(model.Span{N: 100}), second.Append(model.Span{Dst: 200, N: 150})); err != nil {
		t.Fatal(err)
	}
	for i, m := range []*Map{first, second} {
		src, dst := m.End()
		lane := Turned{Lane: theLane, Identity: theIdentity, Forth: m, At: model.Cursor{Src: dst, Dst: src}}
		if err := p.store.Turn(t.Context(), model.Term{N: uint64(i + 1), Owner: string(rune('a' + i))}, []Turned{lane}); err != nil {
			t.Fatal(err)
		}
	}
	st, _ := p.view.Lane(theLane)
	if got := st.Map.Translate(230); got != (Translation{Offset: 30}) || st.Fault != nil {
		t.Errorf("Translate(230) = %+v, fault %v", got, st.Fault)
	}
	if diff := st.Map.Invert(99); diff != (Translation{Offset: 299}) {
		t.Errorf("Invert(99) = %+v", diff)
	}
}

//lockstep:race
func TestPrior_NothingIsLeftOut(t *testing.T) {
	t.Parallel()
	// On the source: 0-9 copied, 10-11 of applications, 12-14 known, 15 of applications, 16-17 known, 18 on.
	// On the target: 0-9, 10-14 the known ones, then 15 on.
	prior, err := NewPrior([]int64{7}, 10, []model.Span{{Src: 12, Dst: 10, N: 3}, {Src: 16, Dst: 13, N: 2}})
	if err != nil {
		t.Fatal(err)
	}
	forth := NewMap(0, 0)
	if err := forth.Append(model.Span{N: 10}); err != nil {
		t.Fatal(err)
	}
	log := &memLog{}
	p := log.process("a")
	lane := Turned{Lane: theLane, Identity: theIdentity, Forth: forth, At: model.Cursor{Src: 10, Dst: 15}, Prior: prior}
	if err := p.store.Turn(t.Context(), model.Term{N: 1, Owner: "failback/1"}, []Turned{lane}); err != nil {
		t.Fatal(err)
	}
	st, _ := replay(log.entries).Lane(theLane)
	want := map[int64]int64{9: 9, 10: 10, 11: 10, 12: 10, 13: 11, 14: 12, 15: 13, 16: 13, 17: 14, 18: 15}
	for src, dst := range want {
		if got := st.Map.Translate(src); got.Offset != dst {
			t.Errorf("Translate(%d) = %+v, want %d", src, got, dst)
		}
	}
	for dst, src := range map[int64]int64{9: 9, 10: 10, 12: 10, 13: 10, 14: 10, 15: 10} {
		if got := st.Map.Invert(dst); got.Offset != src {
			t.Errorf("Invert(%d) = %+v, want %d", dst, got, src)
		}
	}
	for src, dst := range map[int64]int64{9: 9, 12: 10, 14: 12, 16: 13} {
		there, ok := st.Map.Copy(src)
		back, known := st.Map.Original(dst)
		if !ok || there != dst || !known || back != src {
			t.Errorf("Copy(%d) = %d, %t; Original(%d) = %d, %t", src, there, ok, dst, back, known)
		}
	}
	if got, ok := st.Map.Copy(10); ok {
		t.Errorf("Copy(10) = %d, and nothing of it was copied", got)
	}
	if !slices.Equal(st.Opening.Prior.Producers, []int64{7}) {
		t.Errorf("producers %v", st.Opening.Prior.Producers)
	}
}

// Offsets among the prior records of one failback translate just as exactly after later failbacks.
//
//lockstep:race
func TestPrior_OutlivesTheNextTurn(t *testing.T) {
	t.Parallel()
	log := &memLog{}
	p := log.process("a")
	known := func(from int64, s model.Span) *Prior {
		prior, err := NewPrior([]int64{s.Src}, from, []model.Span{s})
		if err != nil {
			t.Fatal(err)
		}
		return prior
	}
	other := theIdentity
	other.Dst = model.TopicID{9}
	for i, turned := range []Turned{
		{At: model.Cursor{Src: 10, Dst: 13}, Prior: known(10, model.Span{Src: 12, Dst: 10, N: 3})},
		{At: model.Cursor{Src: 30, Dst: 33}, Prior: known(30, model.Span{Src: 31, Dst: 30, N: 3})},
		{At: model.Cursor{Src: 50, Dst: 50}},
		{At: model.Cursor{Src: 60, Dst: 0}, Identity: other},
	} {
		turned.Lane = theLane
		if turned.Identity == (model.Identity{}) {
			turned.Identity = theIdentity
		}
		if err := p.store.Turn(t.Context(), model.Term{N: 1, Owner: string(rune('a' + i))}, []Turned{turned}); err != nil {
			t.Fatal(err)
		}
		st, _ := replay(log.entries).Lane(theLane)
		want := map[int64]int64{13: 11, 32: 31}
		switch i {
		case 0:
			delete(want, 32)
		case 3:
			if st.Opening.Prior != nil {
				t.Errorf("another target is said to have records of the first one: %+v", st.Opening.Prior)
			}
			continue
		}
		for src, dst := range want {
			there := st.Map.Translate(src)
			back, _ := st.Map.Original(dst)
			if there.Offset != dst || back != src {
				t.Errorf("turn %d: Translate(%d) = %+v, Original(%d) = %d", i+1, src, there, dst, back)
			}
		}
	}
}

// The target had its offsets 8 and 9 when the source got them as a forwarded tail, and the lane has copied one other record to 10.
// After the next failback, an offset must translate to the earliest record that is unread, in either direction.
func TestPrior_IsLateAfterTheNextTurn(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		tail        []model.Span
		copied      int64 // source offset
		there, back [4]int64
	}{
		"the tail came first":       {[]model.Span{{Src: 8, Dst: 8, N: 2}}, 10, [4]int64{8, 9, 10, 11}, [4]int64{8, 9, 10, 11}},
		"the record came between":   {[]model.Span{{Src: 8, Dst: 8, N: 1}, {Src: 10, Dst: 9, N: 1}}, 9, [4]int64{8, 9, 9, 11}, [4]int64{8, 9, 9, 11}},
		"the other record is first": {[]model.Span{{Src: 9, Dst: 8, N: 2}}, 8, [4]int64{8, 8, 8, 11}, [4]int64{8, 8, 9, 11}},
	} {
		forth := NewMap(0, 0)
		prior, err := NewPrior([]int64{1}, 8, c.tail)
		if err := errors.Join(err, forth.Append(model.Span{N: 8}), forth.Append(model.Span{Src: c.copied, Dst: 10, N: 1})); err != nil {
			t.Fatal(err)
		}
		forth.prior = prior
		log := &memLog{}
		p := log.process("a")
		lane := Turned{Lane: theLane, Identity: theIdentity, Forth: forth, At: model.Cursor{Src: 11, Dst: 11}}
		if err := p.store.Turn(t.Context(), model.Term{N: 1, Owner: "failback/1"}, []Turned{lane}); err != nil {
			t.Fatal(err)
		}
		st, _ := p.view.Lane(theLane)
		next := Opening{Lane: theLane, N: st.Opening.N + 1, Prev: st.Opening.Nonce, Identity: theIdentity, Origin: st.Cursor, Closed: &Closed{Cursor: st.Cursor}}
		if err := p.store.openAll(t.Context(), []Opening{next}); err != nil {
			t.Fatal(err)
		}
		st, _ = replay(log.entries).Lane(theLane)
		for i := range int64(4) {
			if there, back := st.Map.Translate(8+i).Offset, st.Map.Invert(8+i).Offset; there != c.there[i] || back != c.back[i] {
				t.Errorf("%s: offset %d translates to %d and back to %d, want %d and %d", name, 8+i, there, back, c.there[i], c.back[i])
			}
		}
	}
}

// Where both orders differ a position on the target is in front of records that come early on the source: none is left out.
func TestPrior_PositionsAmongCopiedRecords(t *testing.T) {
	t.Parallel()
	prior, err := NewPrior([]int64{7}, 10, []model.Span{{Src: 12, Dst: 10, N: 3}, {Src: 16, Dst: 13, N: 2}})
	m := NewMap(0, 0)
	for _, s := range []model.Span{{N: 10}, {Src: 10, Dst: 15, N: 2}, {Src: 15, Dst: 17, N: 1}, {Src: 18, Dst: 18, N: 5}} {
		err = errors.Join(err, m.Append(s))
	}
	m.prior = prior
	if err != nil {
		t.Fatal(err)
	}
	source := make([]int64, 23) // by target offset, the record's own offset
	for src := range int64(23) {
		dst, ok := m.Copy(src)
		if !ok {
			t.Fatalf("no copy of %d", src)
		}
		source[dst] = src
	}
	for at := range int64(23) {
		there, back := m.Translate(at).Offset, m.Invert(at).Offset
		for dst, src := range source {
			if src >= at && int64(dst) < there {
				t.Errorf("Translate(%d) = %d leaves out source record %d, which stands at %d", at, there, src, dst)
			}
			if int64(dst) >= at && src < back {
				t.Errorf("Invert(%d) = %d leaves out source record %d, which stands at %d", at, back, src, dst)
			}
		}
	}
}
