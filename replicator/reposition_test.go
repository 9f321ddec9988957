package replicator

import (
	"testing"
	"time"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
	"lockstep/offsetsync"
)

func TestIntent_Repositions(t *testing.T) {
	t.Parallel()
	ident := model.Identity{DstTopic: "orders", Src: model.TopicID{1}, Dst: model.TopicID{2}}
	st := offsetsync.LaneState{Cursor: model.Cursor{Src: 150, Dst: 50, Count: 50, SrcEpoch: -1}, Clean: true,
		Opening: offsetsync.Opening{N: 1, Identity: ident, Origin: model.Cursor{Src: 100}, Term: model.Term{N: 3, Owner: "me"}}}
	entryOf := func(change func(*entry)) *entry {
		e := &entry{found: true, ident: ident, state: st, end: 50}
		change(e)
		return e
	}
	same := func(*entry) {}
	unclean := func(e *entry) { e.end = 51 }
	newSrc := func(e *entry) { e.ident.Src = model.TopicID{9} }
	newDst := func(e *entry) { e.ident.Dst = model.TopicID{9} }
	for name, c := range map[string]struct {
		it   *intent
		e    *entry
		want bool
	}{
		"none":                     {nil, entryOf(same), false},
		"clean skip":               {&intent{kind: model.OrderSkip, to: 160, opening: 1}, entryOf(same), false},
		"unclean skip":             {&intent{kind: model.OrderSkip, to: 160, opening: 1}, entryOf(unclean), true},
		"skip back":                {&intent{kind: model.OrderSkip, to: 140, opening: 1}, entryOf(same), true},
		"skip that was taken":      {&intent{kind: model.OrderSkip, to: 160, opening: 0}, entryOf(unclean), false},
		"skip into another topic":  {&intent{kind: model.OrderSkip, to: 160, opening: 1}, entryOf(newSrc), false},
		"retry":                    {&intent{kind: model.OrderRetry, opening: 1}, entryOf(unclean), false},
		"retry behind a gap":       {&intent{kind: model.OrderRetry, afterGap: true, opening: 1}, entryOf(unclean), true},
		"clean retry behind a gap": {&intent{kind: model.OrderRetry, afterGap: true, opening: 1}, entryOf(same), false},
		"rebuild":                  {&intent{kind: model.OrderRebuild, opening: 1}, entryOf(newDst), true},
		"rebuild that was taken":   {&intent{kind: model.OrderRebuild, opening: 0}, entryOf(same), false},
		"accept":                   {&intent{kind: model.OrderAccept, opening: 1}, entryOf(newSrc), true},
		"accept, target other too": {&intent{kind: model.OrderAccept, opening: 1}, entryOf(func(e *entry) { newSrc(e); newDst(e) }), false},
		"accept that was taken":    {&intent{kind: model.OrderAccept, opening: 0}, entryOf(same), false},
		"adopt":                    {&intent{kind: model.OrderAdopt}, entryOf(func(e *entry) { e.found = false }), true},
		"adopt that was taken":     {&intent{kind: model.OrderAdopt}, entryOf(same), false},
	} {
		if got := c.it.repositions(c.e, "me"); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

// A late error about the deleted mirror, as from a leader lookup, must not cancel a rebuild that waits for the new mirror.
func TestIntent_WaitsForItsTargetWhateverIsSaidOfTheLostOne(t *testing.T) {
	t.Parallel()
	m := newTestManager(t)
	lost, made := model.TopicID{1}, model.TopicID{2}
	l := newLane(m, Assignment{Lane: model.Lane{Link: "dr", Topic: "orders"}, Identity: model.Identity{DstTopic: "orders", Dst: lost}}, m.now())
	l.noteFault(model.ReasonLeaderUnavailable, "the target partition has no known leader")
	l.stop(model.ReasonTargetLost, "the topic does not exist any more")
	it := &intent{kind: model.OrderRebuild, lost: lost, result: make(chan error, 1)}
	if !l.restartWith(it, true) {
		t.Fatal("a stopped lane does not obey")
	}
	l.noteFault(model.ReasonLeaderUnavailable, "the target partition has no known leader")
	l.checkOverdue(m.now().Add(time.Minute))
	if s := l.status(m.now()); s.State != model.StateWaiting {
		t.Fatalf("the lane is %s: %s, want waiting", s.State, s.Reason)
	}
	l.offer(Assignment{Lane: l.id, Identity: model.Identity{DstTopic: "orders", Dst: made}})
	if s := l.status(m.now()); s.State != model.StateOpening || len(it.result) > 0 {
		t.Fatalf("the lane is %s: %s (%s), want opening", s.State, s.Reason, s.Detail)
	}
}

// The target lost the marker before a rebuild's opening, and the old records are not deleted yet. The lane deletes only up to
// the high watermark: a broker rejects a higher offset, and the lane would retry for ever.
func TestDue_BehindALostMarker(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.FakePair(t)
	r := newRig(t, src, dst, nil)
	topic := r.topic(1, nil)
	r.produce(topic, 0, 5)
	r.offer(topic)
	r.copied(topic, 0)
	l := r.m.lane(r.id(topic, 0))
	ident := l.snapshot().Now
	e := &entry{lane: l, ident: ident, part: l.dstPart(), end: 5, found: true,
		state: offsetsync.LaneState{Opening: offsetsync.Opening{N: 2, Anew: true, Identity: ident, Origin: model.Cursor{Dst: 6}}}}
	to, err := r.m.opener.deleteBelow(t.Context(), e)
	if to != 5 || err != nil {
		t.Fatalf("the log, which ends at 5, is to be emptied up to %d (%v)", to, err)
	}
	if d := r.d.DeleteRecords(t.Context(), map[kafka.Part]int64{e.part: to})[e.part]; d.Err != nil || d.Offset != 5 {
		t.Fatalf("deleted: %+v", d)
	}
}

func TestSkipped_WithoutAReason(t *testing.T) {
	t.Parallel()
	for _, reason := range []string{"", " "} {
		e := &entry{lane: &lane{}, intent: &intent{kind: model.OrderSkip, reason: reason}}
		if got := skipGap(e, model.Cursor{Src: 10}, 11).Reason; got != "skipped: no reason given" {
			t.Errorf("reason %q gives %q", reason, got)
		}
	}
}
