package replicator

import (
	"slices"
	"testing"
	"time"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
	"lockstep/offsetsync"
	"lockstep/replicator/internal/flow"
)

const distantRoundTrip = 70 * time.Millisecond

// addLane opens another lane at source offset 100, with so many offsets waiting on the source.
func addLane(m *Manager, waiting int64) *lane {
	id := model.Lane{Link: "dr", Topic: "many", Partition: int32(len(m.lanes))}
	l := newLane(m, Assignment{Lane: id, Identity: model.Identity{DstTopic: id.Topic}}, m.now())
	m.lanes[id] = l
	l.begin(offsetsync.Opening{N: 1, Term: testTerm, Origin: model.Cursor{Src: 100, SrcEpoch: -1}})
	l.noteFetchResponse(0, 100+waiting, 100+waiting, m.now())
	l.nextFetch()
	return l
}

func TestSizes_QuietLanesTakeNothingFromABusyOne(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	m := newTestManager(t)
	m.budget.SetLimit(128 << 20)
	m.load.Source.SetRoundTrip(distantRoundTrip)
	addLane(m, 1e6)
	f := &fetcher{pool: m.fetchers, window: flow.FetchWindow{Limit: flow.MaxResponse}}
	share, response := m.load.LaneShare(), f.responseLimit(m.load.Room(), 1)
	for range 1000 {
		feed(t, addLane(m, 3), 100, 3)
	}
	m.fetchers.running.Store(5)
	if m.load.LaneShare() != share || f.responseLimit(m.load.Room(), 1) != response {
		t.Errorf("the busy lane's share fell from %d to %d, its responses from %d to %d", share, m.load.LaneShare(), response, f.responseLimit(m.load.Room(), 1))
	}
	for range 9 {
		addLane(m, 1e6)
	}
	if m.load.LaneShare() != m.load.Window()/10 {
		t.Errorf("one of ten busy lanes has %d of %d bytes", m.load.LaneShare(), m.load.Window())
	}
}

// Lanes whose target broker is down keep what they hold.
func TestRoom_StalledLanesDoNotStopTheOthers(t *testing.T) {
	t.Parallel()
	m := newTestManager(t)
	for m.load.Room() > 0 {
		feed(t, addLane(m, 1e6), 100, recordsFor(200<<10))
	}
	if m.watchLoad(t.Context()); m.load.Room() <= 0 {
		t.Errorf("the link holds %d bytes in lanes that copy nothing, and may fetch %d", m.load.Held.Load(), m.load.Room())
	}
}

//lockstep:race
func TestLoad_LosingLastsUntilTheBacklogIsGone(t *testing.T) {
	t.Parallel()
	m, l, pass := clocked(t)
	s := &sender{pool: m.senders}
	feed(t, l, 100, slices.Repeat([]int{recordsFor(50 << 10)}, 8)...)
	o := l.take(s)
	look := func(end int64) bool {
		l.noteFetchResponse(0, end, end, m.now())
		pass(lagTrendWindow)
		m.watchLoad(t.Context())
		return l.load.fallingBehind
	}
	if look(1e6); look(1e6) {
		t.Fatal("a lane with a backlog that does not grow is losing")
	}
	l.landing.copied.bytes += 5000
	if !look(2e6) || l.load.fallingBehindRate != 1000 {
		t.Fatalf("a lane whose lag grows while its window is full: losing %v at %d bytes per second", l.load.fallingBehind, l.load.fallingBehindRate)
	}
	l.settle(o, 10, nil)
	if sendAll(l, s); !look(2e6) {
		t.Fatal("losing ended with the first progress")
	}
	if look(l.landing.cursor.Src) || m.load.Busy.Load() != 0 {
		t.Fatalf("without a backlog: losing %v, %d busy lanes", l.load.fallingBehind, m.load.Busy.Load())
	}
}
