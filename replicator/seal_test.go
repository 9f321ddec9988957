package replicator

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
	"lockstep/replicator/term"
)

func TestNewEnding_EveryIDThatTheLaneMayStillBeOpenedIn(t *testing.T) {
	t.Parallel()
	first, other, mine := model.Term{N: 1, PID: 7, Epoch: 4}, model.Term{N: 2, PID: 8}, model.Term{N: 3, PID: 9}
	same := model.Term{N: 2, PID: 6} // taken at the same moment as the other one
	known := []model.Term{first, same, other, {N: 2, PID: 8, Epoch: 1}, mine}
	for name, c := range map[string]struct {
		last  model.Term
		known []model.Term
		want  []model.Term
	}{
		"never opened":               {model.Term{}, known, []model.Term{{}, first, same, other}},
		"opened in the oldest":       {first, known, []model.Term{first, {}, same, other}},
		"opened in one of two":       {other, known, []model.Term{other, {}, same}},
		"opened in the newest":       {mine, known, []model.Term{mine}},
		"others are not asked after": {first, nil, []model.Term{first, {}}},
	} {
		got := planSeal(model.Lane{}, kafka.Part{}, offsetsync.LaneState{Opening: offsetsync.Opening{Term: c.last}}, mine, c.known)
		if !slices.Equal(got.under, c.want) {
			t.Errorf("%s: under %+v, want %+v", name, got.under, c.want)
		}
	}
}

// markers is a sealer that reports markers at consecutive offsets, and fails for the producer id in refused.
type markers struct {
	next    int64
	refused int64
}

func (s *markers) Seal(_ context.Context, t model.Term, targets []term.Target) (map[kafka.Part]term.Outcome, term.Way) {
	out := make(map[kafka.Part]term.Outcome)
	for _, x := range targets {
		o := term.Outcome{Marker: s.next, PID: x.Ends.PID, Way: term.WayDirect, Was: &kafka.Producer{PID: x.Ends.PID}}
		s.next++
		if x.Ends.N > 0 && x.Ends.PID == s.refused {
			o.Marker, o.Err = -1, term.ErrOldID
		}
		out[x.Part] = o
	}
	return out, term.WayDirect
}

func TestEndAll_SealedOnlyUnderAllItsIDs(t *testing.T) {
	t.Parallel()
	now, old, older := model.Term{N: 3, PID: 9}, model.Term{N: 2, PID: 8}, model.Term{N: 1, PID: 7}
	one, two := kafka.Part{Topic: "orders"}, kafka.Part{Topic: "orders", Partition: 1}
	es := []sealPlan{
		{target: term.Target{Part: one}, under: []model.Term{old, {}}},
		{target: term.Target{Part: two}, under: []model.Term{old, {}, older}},
	}
	out, way := sealAll(t.Context(), &markers{refused: 7}, now, es)
	if o := out[one]; way != term.WayDirect || !o.Sealed() || o.Marker != 2 || o.Was.PID != 8 {
		t.Errorf("%s: %+v, want the last marker, and what was known before the first", way, o)
	}
	if o := out[two]; o.Sealed() {
		t.Errorf("%+v counts as sealed, and a term of producer %d may still write", o, older.PID)
	}
}

// refusedFor fails unless the leader refuses a batch of a term for its epoch.
func refusedFor(t *testing.T, c kafkatest.Target, p kafka.Part, of model.Term) {
	t.Helper()
	codecs, err := batch.NewCodecs(1 << 20)
	if err != nil {
		t.Fatal(err)
	}
	built, err := codecs.Encode([]batch.Record{{Timestamp: time.Now().UnixMilli(), Value: []byte("v")}}, batch.CodecNone, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	batch.Stamp(built[0].Bytes, of.PID, of.Epoch, 0)
	if got := kafkatest.ErrorName(kafkatest.ProduceRaw(t, c, p.Topic, p.Partition, built[0].Bytes).ErrorCode); got != "INVALID_PRODUCER_EPOCH" {
		t.Errorf("a batch of term %d (producer %d) on %s/%d: %s", of.N, of.PID, p.Topic, p.Partition, got)
	}
}

// A coordinator that forgot the link twice leaves terms of three producer ids. A broker believes any id, so two of them are
// made up here.
//
//lockstep:race
func TestShut_RefusesTermsOfAllIDs(t *testing.T) {
	t.Parallel()
	c := kafkatest.Shared(t, kafkatest.Kafka4, 1)
	dst, ctx := linktest.Dial(t, "dst", c), t.Context()
	topic, link := kafkatest.Topic(t, c, kafkatest.TopicOptions{Partitions: 2}), kafkatest.TopicName(t)
	state := linktest.OpenState(t, dst, link)
	state.Follow(t)
	log, view := state.Log, state.View

	made := rand.Int64N(1<<40) + 1<<40
	first, other := model.Term{N: 1, PID: made, Epoch: 3}, model.Term{N: 2, PID: made + 1}
	now, err := term.Take(ctx, dst, link, other, "failover")
	if err != nil {
		t.Fatal(err)
	}
	var lanes []Shutting
	for p := range int32(2) {
		lanes = append(lanes, Shutting{model.Lane{Link: link, Topic: topic, Partition: p}, kafka.Part{Topic: topic, Partition: p}})
	}
	store := offsetsync.NewStore(log, view, "failover")
	for _, x := range []model.Term{first, other, now} {
		if err := store.PutTerm(ctx, x); err != nil {
			t.Fatal(err)
		}
	}
	opening := offsetsync.Opening{Lane: lanes[1].Lane, N: 1, Term: first, Identity: model.Identity{DstTopic: topic}, Origin: model.Cursor{SrcEpoch: -1}}
	if won, err := store.Open(ctx, []offsetsync.Opening{opening}); err != nil || !won[0] { // it reads the state to its end
		t.Fatalf("open: %v, %v", won, err)
	}

	out, err := Shut(ctx, store, view, term.NewSealer(dst, link, term.Options{}), now, lanes, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	for _, x := range lanes {
		if o := out[x.Part]; !o.Sealed() || o.Marker != 2 {
			t.Errorf("%s: %+v, want the third marker", x.Lane, o)
		}
		refusedFor(t, c, x.Part, first)
		refusedFor(t, c, x.Part, other)
		refusedFor(t, c, x.Part, model.Term{N: 2, PID: other.PID, Epoch: 9}) // an epoch that the link never recorded
	}
	if err := view.Barrier(ctx); err != nil {
		t.Fatal(err)
	}
	for _, x := range lanes {
		if got := view.Seals(x.Lane); len(got) != 1 || !got[0].Confirmed || got[0].Marker != 2 || got[0].Term != now || got[0].Way != string(term.WayDirect) {
			t.Errorf("%s: the state says %+v", x.Lane, got)
		}
	}
}

//lockstep:race
func TestHeir_IsAboveEveryKnownEpochOfTheOldID(t *testing.T) {
	t.Parallel()
	now, old := model.Term{N: 9, PID: 8, Epoch: 0, Owner: "me"}, model.Term{N: 3, PID: 7, Epoch: 12}
	for name, c := range map[string]struct {
		old   model.Term
		known []model.Term
		want  model.Term
	}{
		"only its own":        {old, nil, model.Term{N: 9, PID: 7, Epoch: 13, Owner: "me"}},
		"a later one":         {old, []model.Term{{N: 4, PID: 7, Epoch: 20}, {N: 5, PID: 8, Epoch: 30}}, model.Term{N: 9, PID: 7, Epoch: 21, Owner: "me"}},
		"epochs have run out": {model.Term{PID: 7, Epoch: math.MaxInt16}, nil, now},
	} {
		if got := termOnOldProducerID(now, c.old, c.known); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}

// newEntering returns a lane on its way to an opening that needs a seal.
func newEntering(t *testing.T, way term.Way) (*Manager, *entry) {
	t.Helper()
	m := newTestManager(t)
	m.way.Store(way)
	l := newLane(m, Assignment{Lane: model.Lane{Link: "dr", Topic: "orders"}, Identity: model.Identity{DstTopic: "orders"}}, m.now())
	l.phase, l.opening.unsealed = phaseOpening, true
	l.reportLocked(model.StateOpening, model.ReasonNone, "", m.now())
	return m, &entry{lane: l, marker: -1, state: offsetsync.LaneState{Opening: offsetsync.Opening{Term: model.Term{N: 1, PID: 7, Epoch: 3}}}}
}

//lockstep:race
func TestVerdictOn_WaitsUnlessNoMarkerIsEverAllowed(t *testing.T) {
	t.Parallel()
	denied := errors.Join(term.ErrDenied, kerr.ClusterAuthorizationFailed)
	oldID := errors.Join(term.ErrOldID, denied)
	for name, c := range map[string]struct {
		way    term.Way
		out    term.Outcome
		on     bool
		reason model.Reason // shown while it waits
	}{
		"sealed":                             {way: term.WayDirect, out: term.Outcome{Marker: 5, Way: term.WayDirect, LeaderEpoch: 4}, on: true},
		"no leader":                          {way: term.WayDirect, out: term.Outcome{Marker: -1, Err: term.ErrNoLeader}, reason: model.ReasonUnsealed},
		"too few replicas":                   {way: term.WayTransaction, out: term.Outcome{Marker: -1, Err: term.ErrBelowMinISR}, reason: model.ReasonUnsealed},
		"nothing is allowed":                 {way: term.WayNone, out: term.Outcome{Marker: -1, Err: denied}, on: true},
		"a right was taken away":             {way: term.WayDirect, out: term.Outcome{Marker: -1, Err: denied}, reason: model.ReasonUnsealed},
		"a topic's right is missing":         {way: term.WayTransaction, out: term.Outcome{Marker: -1, Err: denied}, reason: model.ReasonUnsealed},
		"an old id, no direct markers":       {way: term.WayTransaction, out: term.Outcome{Marker: -1, Err: oldID}, on: true},
		"an old id, direct markers":          {way: term.WayDirect, out: term.Outcome{Marker: -1, Err: oldID}, reason: model.ReasonUnsealed},
		"somebody's newer marker was there":  {way: term.WayDirect, out: term.Outcome{Marker: -1, Err: term.ErrSuperseded}, reason: model.ReasonNone},
		"no way, and no leader for the lane": {way: term.WayNone, out: term.Outcome{Marker: -1, Err: term.ErrNoLeader}, reason: model.ReasonNone},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m, e := newEntering(t, c.way)
			m.view = offsetsync.NewView(statelog.New(m.opt.Target, "dr", statelog.Options{}))
			if on := m.opener.termEnded(e, model.Term{N: 5, PID: 8}, c.out); on != c.on {
				t.Fatalf("goes on: %t, want %t", on, c.on)
			}
			if e.lane.state != model.StateOpening || e.lane.reason != c.reason {
				t.Errorf("shown as %s %q: %s", e.lane.state, e.lane.reason, e.lane.detail)
			}
			if on := e.lane.opening.unsealed; on == c.on {
				t.Errorf("unsealed: %t", on)
			}
			if c.reason == model.ReasonUnsealed && (!strings.Contains(e.lane.detail, "orders/0") || !strings.Contains(e.lane.detail, "since")) {
				t.Errorf("the detail %q names neither partition nor time", e.lane.detail)
			}
			if errors.Is(c.out.Err, term.ErrSuperseded) && (e.lane.opening.termAbove != 5 || !e.lane.opening.checkOwner) {
				t.Errorf("next term above %d, looks at the state: %t; a term that was outrun gets nowhere", e.lane.opening.termAbove, e.lane.opening.checkOwner)
			}
			if errors.Is(c.out.Err, term.ErrOldID) && c.on && (e.term.PID != 7 || e.term.Epoch != 4) {
				t.Errorf("goes on as producer %d, epoch %d: that ends nothing of producer 7", e.term.PID, e.term.Epoch)
			}
		})
	}
}

// A lane that stays unsealed shows as retrying after ten seconds, under the same reason.
//
//lockstep:race
func TestUnsealed_ShowsAsRetrying(t *testing.T) {
	t.Parallel()
	m, e := newEntering(t, term.WayDirect)
	m.opener.retryLater(e.lane, model.ReasonUnsealed, "partition has no leader")
	e.lane.checkOverdue(m.now().Add(retryingAfter))
	if e.lane.state != model.StateRetrying || e.lane.reason != model.ReasonUnsealed {
		t.Fatalf("%s %s", e.lane.state, e.lane.reason)
	}
	e.lane.begin(offsetsync.Opening{N: 2, Term: testTerm, Origin: model.Cursor{Src: 100, Dst: 10}})
	if e.lane.state != model.StateCopying || e.lane.reason != model.ReasonNone || e.lane.opening.unsealed {
		t.Fatalf("once it is open: %s %s", e.lane.state, e.lane.reason)
	}
}

//lockstep:race
func TestDecide_LostMarkerIsSealedAgain(t *testing.T) {
	t.Parallel()
	ident := model.Identity{DstTopic: "orders"}
	state := func(count, dst int64) offsetsync.LaneState {
		return offsetsync.LaneState{Cursor: model.Cursor{Src: 50, Dst: dst, Count: count}, Opening: offsetsync.Opening{N: 3, Identity: ident,
			Term: model.Term{N: 4, Owner: "me"}, Origin: model.Cursor{Src: 50, Dst: 51}, Closed: &offsetsync.Closed{Cursor: model.Cursor{Src: 50, Dst: 50, Count: 50}}}}
	}
	for name, c := range map[string]struct {
		e    entry
		step step
	}{
		"only the marker":             {entry{found: true, end: 50, state: state(0, 51)}, stepRecover},
		"the marker and records":      {entry{found: true, end: 49, state: state(0, 51)}, stepStop},
		"records behind the marker":   {entry{found: true, end: 55, state: state(9, 60)}, stepStop},
		"nothing is lost, marker too": {entry{found: true, end: 51, state: state(0, 51)}, stepRecover},
	} {
		c.e.ident = ident
		if got, _, detail := decide(&c.e, "me"); got != c.step {
			t.Errorf("%s: step %d, want %d (%s)", name, got, c.step, detail)
		}
	}
}
