package offsetsync

import (
	"testing"

	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

// afterRebuild returns the records of a lane that was rebuilt at target offset 10 and then started once for each change. The later
// openings lack EmptiedBelow, like those of 0.4.0.
func afterRebuild(changes ...func(*Opening)) []statelog.Entry {
	record := func(o Opening) statelog.Entry {
		return statelog.Entry{Key: openingKey(theLane, kindOpening, openingID{o.N, o.Nonce}), Value: encodeOpening(o)}
	}
	last := Opening{Lane: theLane, N: 1, Nonce: "a", Identity: theIdentity, Origin: at(0, 10, 0), Anew: true}
	log := []statelog.Entry{record(last)}
	for _, change := range changes {
		o := Opening{Lane: theLane, N: last.N + 1, Nonce: last.Nonce + "a", Prev: last.Nonce, Identity: theIdentity,
			Origin: at(0, last.Origin.Dst+1, 0), Closed: &Closed{Cursor: last.Origin}}
		change(&o)
		log = append(log, record(o))
		last = o
	}
	return log
}

func TestEmptied_OutlastsAnEarlierRelease(t *testing.T) {
	t.Parallel()
	restart := func(*Opening) {}
	for name, c := range map[string]struct {
		change func(*Opening)
		want   int64
	}{
		"a restart":                 {restart, 10},
		"a failover":                {func(o *Opening) { o.Term.Owner = FailoverOwner + "1" }, 10},
		"a recreated source":        {func(o *Opening) { o.Identity.Src = model.TopicID{99} }, 10},
		"a truncated target":        {func(o *Opening) { o.Origin.Dst = 7 }, 7},
		"another rebuild":           {func(o *Opening) { o.Anew = true }, 12},
		"a failback":                {func(o *Opening) { o.Term.Owner = FailbackOwner + "1" }, 0},
		"a failback that stored it": {func(o *Opening) { o.Term.Owner, o.EmptiedBelow = FailbackOwner+"1", 4 }, 4},
		"an adoption":               {func(o *Opening) { o.Adoption = &Adoption{To: 12} }, 0},
		"a recreated target":        {func(o *Opening) { o.Identity.Dst = model.TopicID{99} }, 0},
		"no topic ids":              {func(o *Opening) { o.Identity.Dst = model.TopicID{} }, 0},
		"a retired lane":            {func(o *Opening) { o.Provisional, o.Recreated, o.Closed = true, true, nil }, 0},
	} {
		if got := newestOf(t, afterRebuild(restart, c.change, restart)...).Opening.Emptied(); got != c.want {
			t.Errorf("after %s: emptied below offset %d, want %d", name, got, c.want)
		}
	}
}

func TestEmptied_IsStoredAgainAfterAnEarlierRelease(t *testing.T) {
	t.Parallel()
	earlier := afterRebuild(func(*Opening) {})
	st := newestOf(t, earlier...)
	next := Opening{Lane: theLane, N: 3, Prev: st.Opening.Nonce, Identity: theIdentity, Origin: at(0, 12, 0), Closed: &Closed{Cursor: st.Cursor}}
	if err := newStore(&memLog{}, replay(earlier), "b").prepareOpening(&next); err != nil {
		t.Fatal(err)
	}
	trimmed := statelog.Entry{Key: openingKey(theLane, kindOpening, openingID{next.N, next.Nonce}), Value: encodeOpening(next)}
	if got := newestOf(t, trimmed).Opening.Emptied(); got != 10 {
		t.Errorf("without the earlier openings: emptied below offset %d, want 10", got)
	}
}
