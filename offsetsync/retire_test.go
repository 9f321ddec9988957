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
