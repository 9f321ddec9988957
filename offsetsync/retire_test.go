package offsetsync

import (
	"errors"
	"maps"
	"slices"
	"testing"

	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

func TestRetire_LeavesOneRecordAndNoState(t *testing.T) {
	t.Parallel()
	log := &memLog{}
	p := log.process("a")
	adopt(t, p, adoptedMap(t, 100))
	err := errors.Join(p.store.Gap(t.Context(), model.Gap{Lane: theLane, From: 5, To: 9, Reason: "retention"}),
		p.store.Retire(t.Context(), []model.Lane{theLane}))
	if err != nil {
		t.Fatal(err)
	}
	live := make(map[string]statelog.Entry)
	for _, e := range log.entries {
		if live[e.Key] = e; e.Value == nil {
			delete(live, e.Key)
		}
	}
	if len(live) != 1 {
		t.Fatalf("compaction would leave %v", slices.Sorted(maps.Keys(live)))
	}
	compacted := &memLog{}
	compacted.append(slices.Collect(maps.Values(live))...)
	for _, l := range []*memLog{log, compacted} {
		next := l.process("b")
		if lanes, gaps := next.view.Lanes(), next.view.Gaps(); len(lanes)+len(gaps) > 0 {
			t.Errorf("lanes %v and gaps %v are left", lanes, gaps)
		}
		err := next.store.openAll(t.Context(), []Opening{next.view.First(Opening{Lane: theLane, Identity: ordersIdentity, Origin: model.Cursor{Src: 7}})})
		if st, _ := l.view().Lane(theLane); err != nil || st.Cursor.Src != 7 || st.Opening.Adoption != nil || st.Fault != nil {
			t.Errorf("a later topic has %+v, %v", st, err)
		}
	}
}

func TestRetire_LaterTopicHasItsOwnLogStart(t *testing.T) {
	t.Parallel()
	p := (&memLog{}).process("a")
	adopt(t, p, adoptedMap(t, 100))
	if _, err := p.store.Trim(t.Context(), theLane, 1000); err != nil {
		t.Fatal(err)
	}
	if err := p.store.Retire(t.Context(), []model.Lane{theLane}); err != nil {
		t.Fatal(err)
	}
	adopt(t, p, adoptedMap(t, 100))
	if got, _ := p.view.Translate(theLane, 200); got.Offset != 50 {
		t.Errorf("offset 200 translates to %d, want the first unmapped copy at 50", got.Offset)
	}
	before := p.view.version
	p.view.DropBefore(theLane, 60)
	if p.view.version == before {
		t.Error("the log start offset moved, but the version did not")
	}
}
