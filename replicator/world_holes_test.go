package replicator

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator/term"
)

// worldMarkers writes hole markers as a leader does. A link that seals by transaction may write none.
type worldMarkers struct{ p *proc }

// markersAtOnce is few, so that things happen inside a hole.
const markersAtOnce = 3

func (m worldMarkers) RefusesMarkers(context.Context) bool { return m.p.w.way != term.WayDirect }

// WriteMarkers may lose its response, and its markers may arrive late.
func (m worldMarkers) WriteMarkers(_ context.Context, _ int32, all []*kafka.Marking) {
	p, w := m.p, m.p.w
	c := &conn{p: p}
	for _, x := range all {
		x.Sent, x.Err = min(x.Wanted, markersAtOnce), errCut
		c.queue = append(c.queue, &request{t: w.targetOf(x.Part), marking: new(*x), err: errCut})
	}
	requests := c.queue
	w.abandon(c)
	p.step("hole markers")
	if !w.healing && w.choose.pick(10) == 9 {
		return
	}
	for len(c.queue) > 0 {
		c.handle()
	}
	p.step("hole markers response")
	for i, r := range requests {
		r.t.hw = r.t.end
		all[i].End, all[i].Err = r.base, r.err
	}
}

// fill appends hole markers, and returns the log's end. A leader reports only the last one's outcome.
func (t *target) fill(m *kafka.Marking) (end int64, err error) {
	w, rejected := t.w, int64(0)
	switch {
	case w.healing:
	case w.choose.pick(30) == 29:
		t.refusedMarkers = true
		w.reach("hole markers denied")
		return -1, kerr.ClusterAuthorizationFailed
	case m.Sent > 1 && w.choose.pick(4) == 3:
		rejected = 1
	}
	for range m.Sent - rejected {
		_, err = t.mark(m.PID, m.Epoch)
	}
	w.reach("hole filled")
	if w.fault == faultMarkersTrusted {
		return t.end + rejected, err
	}
	return t.end, err
}

// leaderlessSource is a source whose leader is down.
type leaderlessSource struct{ sourceSide }

func (leaderlessSource) EpochEnds(_ context.Context, asks map[kafka.Part]int32) map[kafka.Part]kafka.EpochEnd {
	out := make(map[kafka.Part]kafka.EpochEnd)
	for p := range asks {
		out[p] = kafka.EpochEnd{Err: kerr.LeaderNotAvailable}
	}
	return out
}

func (leaderlessSource) ReadAt(context.Context, kafka.Part, int64, int32, bool) (kmsg.FetchResponseTopicPartition, error) {
	return kmsg.FetchResponseTopicPartition{}, kerr.LeaderNotAvailable
}

//lockstep:race
func TestCase_RetriedRecoverySealsOnce(t *testing.T) {
	t.Parallel()
	w := preservingWorld(newShared(t), traits{}, 0)
	t.Cleanup(w.close)
	s, p := w.sources[0], w.opened("a")
	s.append(1, 1)
	s.finish(1, true)
	s.append(-1, 1)
	p.m.src = leaderlessSource{sourceSide{p}}
	for range 3 {
		p.work(0)
	}
	if attempts := p.lane(0).fault.attempts; attempts < 3 {
		t.Fatalf("the recovery failed %d times", attempts)
	}
	p.m.src = sourceSide{p}
	w.mustRest(t)
	if got := w.shift(); got != (model.Shift{}) {
		t.Errorf("shift %+v", got)
	}
}
