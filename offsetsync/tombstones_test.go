package offsetsync

import (
	"slices"
	"testing"
	"time"

	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

func gapRecord(opening uint64, from int64, reason string) statelog.Entry {
	return statelog.Entry{Key: gapKey(model.Gap{Lane: theLane, From: from}, itoa(int64(opening))),
		Value: statelog.Marshal(gapValue{V: recordVersion, To: from + 1, Reason: reason, Opening: opening})}
}

func TestCurrentGaps_ExpiredTombstonesEndWithARebuild(t *testing.T) {
	t.Parallel()
	second := func(change func(*Opening)) statelog.Entry {
		o := Opening{Lane: theLane, N: 2, Nonce: "b", Prev: "a", Identity: theIdentity, Origin: at(10, 10, 0)}
		change(&o)
		return statelog.Entry{Key: openingKey(theLane, kindOpening, openingID{2, "b"}), Value: encodeOpening(o)}
	}
	first, expired, lost := openingRecord(1, "a", "", at(0, 0, 0), nil), gapRecord(1, 5, model.GapTombstones), gapRecord(1, 7, "retention")
	restarted, emptied := second(func(*Opening) {}), second(func(o *Opening) { o.Anew = true })
	recreated := second(func(o *Opening) { o.Identity.Dst = model.TopicID{99} })
	for name, c := range map[string]struct {
		log     []statelog.Entry
		applies bool
	}{
		"recorded":                     {[]statelog.Entry{first, expired, lost}, true},
		"after a restart":              {[]statelog.Entry{first, expired, lost, restarted}, true},
		"the mirror was emptied":       {[]statelog.Entry{first, expired, lost, emptied}, false},
		"the mirror was recreated":     {[]statelog.Entry{first, expired, lost, recreated}, false},
		"and the state was compacted":  {[]statelog.Entry{expired, lost, recreated}, false},
		"the mirror deleted all older": {[]statelog.Entry{first, expired, lost, restarted, tombstone(first)}, false},
		"found again after a rebuild":  {[]statelog.Entry{first, expired, lost, recreated, gapRecord(2, 5, model.GapTombstones)}, true},
	} {
		st := newestOf(t, c.log...)
		want := st.Gaps
		if !c.applies {
			want = want[1:]
		}
		if got, all := st.CurrentGaps(), replay(c.log).CurrentGaps(); len(st.Gaps) != 2 || !slices.Equal(got, want) || !slices.Equal(all, want) {
			t.Errorf("%s: of %+v, %+v apply to the lane and %+v to the view", name, st.Gaps, got, all)
		}
	}
}

// Earlier releases stored no such time.
func TestCaughtUp_OfOlderRecordsIsTheirTimestamp(t *testing.T) {
	t.Parallel()
	opening, cursor := openingRecord(1, "a", "", at(0, 0, 0), nil), cursorRecord(1, "a", at(5, 5, 5), 0, 0)
	next := openingRecord(2, "b", "a", at(5, 6, 0), nil)
	opening.Time, cursor.Time, next.Time = goldenTime, goldenTime.Add(time.Hour), goldenTime.Add(48*time.Hour)
	if got := newestOf(t, opening).CaughtUp; !got.Equal(opening.Time) {
		t.Errorf("without a cursor: %s", got)
	}
	if got := newestOf(t, opening, cursor, next).CaughtUp; !got.Equal(cursor.Time) {
		t.Errorf("after a restart: %s", got)
	}
}

func TestBackdate_LeavesTheCursorAlone(t *testing.T) {
	t.Parallel()
	log := &memLog{}
	opening := openingRecord(1, "a", "", at(7, 9, 0), nil)
	opening.Time = goldenTime
	p := log.process("p")
	log.append(opening)
	failover := goldenTime.Add(-72 * time.Hour)
	if err := p.store.Backdate(t.Context(), map[model.Lane]time.Time{theLane: failover}); err != nil {
		t.Fatal(err)
	}
	if st, _ := log.view().Lane(theLane); !st.CaughtUp.Equal(failover) || st.Cursor != at(7, 9, 0) || st.Clean || st.Fault != nil {
		t.Errorf("the lane is %+v", st)
	}
}
