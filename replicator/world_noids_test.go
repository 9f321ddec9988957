package replicator

import (
	"context"
	"slices"
	"testing"

	"lockstep/internal/model"
)

func noIDsCase() featureCase {
	return featureCase{
		name: "no_ids", use: func(u *uses) { u.noIDs = true },
		reaches: []string{"fetch confirmed", "source recreated while a lane copies", "source recreated while no lane copies", "stopped as recreated"},
		faults:  []fault{faultFetchNotConfirmed},
	}
}

// topicNames takes the ids from both topics, and recreates the source's.
type topicNames struct {
	noFeature
	w *world
}

func newTopicNames(w *world) feature {
	for i := range worldLanes {
		w.sources[i].part.ID, w.targets[i].part.ID = model.TopicID{}, model.TopicID{}
	}
	return &topicNames{w: w}
}

// steps recreates no topic in runs where a lane may have nothing to compare, never fetch again, or be rebuilt from the new topic.
func (n *topicNames) steps() []worldStep {
	if t := n.w.traits; t.wiped || t.uses.rules || t.uses.stopAt || t.uses.commands {
		return nil
	}
	return []worldStep{{name: "source is recreated", weight: 3, do: n.stepRecreate}}
}

// confirmFetch is what a fetcher does after a response for a topic without an id.
func (p *proc) confirmFetch(l *lane) {
	c, ok := l.startNameCheck()
	if !ok {
		return
	}
	p.start("confirm", func(ctx context.Context) {
		p.m.fetchers.runNameChecks(ctx, []nameCheck{c})
		p.w.reach("fetch confirmed")
	})
	if p.w.healing || p.w.choose.pick(3) > 0 {
		p.finishTask("confirm")
	}
}

// stepRecreate replaces a source partition by one of a new topic. Lanes judge each partition alone, so the other one may stay.
// Nothing is promised without a record to compare: the newest stored copy must be in both logs, and the mirror keeps it.
func (n *topicNames) stepRecreate(w *world) {
	i := w.pickLane()
	s, t := w.sources[i], w.targets[i]
	st, found := w.reader(w.state.parts).view.Lane(t.lane)
	if !found || s.recreated || s.branched {
		return
	}
	last, ok := st.Map.Newest(st.Cursor.Src - 1)
	comparable := false
	for _, c := range t.copies {
		comparable = comparable || ok && c.off == last.Src && t.holds(c) && s.holds(rec{c.off, c.id})
	}
	// A recovery that has compared the topics already takes the new one for a truncation, and then compares an older record.
	opens := slices.ContainsFunc(w.alive(true), func(p *proc) bool { return p.has("enter") })
	if !comparable || opens && slices.ContainsFunc(t.copies, func(c placed) bool { return !t.holds(c) }) {
		return
	}
	situation := "source recreated while no lane copies"
	for _, p := range w.alive(true) {
		if p.status(i).State == model.StateCopying {
			situation = "source recreated while a lane copies"
		}
	}
	w.reach(situation)
	end := s.end
	*s = source{w: w, lane: s.lane, part: s.part, open: make(map[int64]int64), recreated: true}
	s.lane.Topic += " (recreated)" // judgeAppend accepts no record of another lane
	for n := int64(w.choose.pick(2*int(end) + 2)); s.end < n; {
		s.append(-1, 1+w.choose.pick(3))
	}
}

// heal lets each new topic grow beyond the old one, so that an idle lane fetches something.
func (n *topicNames) heal() {
	for i, s := range n.w.sources {
		for _, tr := range n.w.truths {
			for s.recreated && tr.lane == n.w.targets[i].lane && s.stable() <= tr.off+3 {
				s.finish(1, true)
				s.finish(2, true)
				s.append(-1, 3)
			}
		}
	}
}

func (n *topicNames) restless(p *proc, i int) string {
	if n.w.sources[i].recreated && p.status(i).State != model.StateStopped {
		return "a lane has not noticed that its source was recreated"
	}
	return ""
}

// ends also accepts that a truncation stops a lane as diverged, and that a log which has lost records is taken for a new topic if
// none can be compared.
func (n *topicNames) ends(_ *proc, i int, s model.LaneStatus) bool {
	src, t := n.w.sources[i], n.w.targets[i]
	if s.State == model.StateStopped && s.Reason == model.ReasonDiverged {
		return src.recreated || src.branched
	}
	if s.State != model.StateStopped || s.Reason != model.ReasonRecreated {
		return false
	}
	if src.recreated {
		n.w.reach("stopped as recreated")
		return true
	}
	common := func(c placed) bool { return !c.lost && t.holds(c) && src.holds(rec{c.off, c.id}) }
	return (src.branched || src.start > 0) && (n.w.rulesChanged || !slices.ContainsFunc(t.living(), common))
}

// trimEpochs makes the oldest leader epoch start at the log start offset, as a broker does. Other runs keep the older epochs. A lane
// that has passed deleted offsets then takes them for a truncation, from which it recovers only if its topic has an id.
func (s *source) trimEpochs() {
	for len(s.epochs) > 1 && s.epochs[1].off <= s.start {
		s.epochs = s.epochs[1:]
	}
	if len(s.epochs) > 0 {
		s.epochs[0].off = max(s.epochs[0].off, s.start)
	}
}

// Only make model reaches these runs.
//
//lockstep:race
func TestWorld_RecoveryTellsARecreatedSourceFromATruncatedOne(t *testing.T) {
	t.Parallel()
	noIDsCase().run(t, 6177, 1) // recreated in the middle of a recovery
	noIDsCase().run(t, 9178, 1) // truncated after a crash, before any cursor was stored
}
