package replicator

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"time"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/rules"
	"lockstep/offsetsync"
)

// Rules filter, sample and mask records. The opener chooses a lane's rules, and they hold for the whole opening. When others
// apply, the lane drains and is opened again.

// laneRules are the rules of one topic, as they were chosen for a lane.
type laneRules struct {
	topic     *rules.Topic // nil: records are copied unchanged
	compacted bool
	refused   string // why the topic may not be copied
}

func chooseRules(set *rules.Set, topic string, compacted bool) laneRules {
	t, err := set.For(topic, compacted)
	if err != nil {
		return laneRules{compacted: compacted, refused: err.Error()}
	}
	return laneRules{topic: t, compacted: compacted}
}

// same reports whether both give the same records, and stop at the same ones.
func (r laneRules) same(o laneRules) bool {
	return r.topic.Same(o.topic) && r.refused == o.refused
}

// ruleState holds a lane's rules and counts their outcomes. It is nil for a lane that never had any.
type ruleState struct {
	laneRules
	counts    model.RuleStatus
	countedTo int64 // records below this source offset are in counts, and may be fetched again
	olderEnd  int64 // the target offset after the last record that was copied under other rules; 0: there is none
	missing   bool  // the last chunk ended at a schema that lacks a mask's field
}

func (s *ruleState) chosen() laneRules {
	if s == nil {
		return laneRules{}
	}
	return s.laneRules
}

// statusLocked returns nil for a lane that has nothing to report. dstStart is the mirror's log start offset. s may be nil.
func (s *ruleState) statusLocked(dstStart int64) *model.RuleStatus {
	if s == nil {
		return nil
	}
	status := s.counts.Clone()
	status.Older = s.olderEnd > dstStart
	return status
}

// withRules chooses the rules of lanes that are being opened. It returns those that may be copied.
func (op *opener) withRules(ctx context.Context, es []*entry) (ok []*entry) {
	set := op.tuning().Rules
	if set == nil {
		return es
	}
	mirrors := make(map[string]string)
	for _, e := range es {
		mirrors[e.lane.id.Topic] = e.ident.DstTopic
	}
	cleanups := op.compaction(ctx, set, mirrors)
	for _, e := range es {
		cleanup := cleanups[e.lane.id.Topic]
		if cleanup.Err != nil {
			op.retryOrStop(e.lane, "check whether the topic is compacted, which its rule depends on", cleanup.Err)
			continue
		}
		e.rules = chooseRules(set, e.lane.id.Topic, cleanup.Compacted)
		if e.rules.refused != "" {
			e.lane.refuseRules(e.rules)
			continue
		}
		ok = append(ok, e)
	}
	return ok
}

// compaction reports for source topics whether they or their mirrors are compacted. It leaves out those whose rules do not depend
// on that. Only Compacted and Err are set.
func (lk *link) compaction(ctx context.Context, set *rules.Set, mirrors map[string]string) map[string]kafka.Cleanup {
	var src, dst []string
	for topic, mirror := range mirrors {
		if !chooseRules(set, topic, false).same(chooseRules(set, topic, true)) {
			src = append(src, topic)
			dst = append(dst, mirror)
		}
	}
	if len(src) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	ofMirrors, ofSources := lk.dst.Cleanups(ctx, dst), lk.src.Cleanups(ctx, src)
	out := make(map[string]kafka.Cleanup, len(src))
	for i, topic := range src {
		a, b := ofSources[topic], ofMirrors[dst[i]]
		if a.Compacted || b.Compacted {
			out[topic] = kafka.Cleanup{Compacted: true}
		} else {
			out[topic] = kafka.Cleanup{Err: cmp.Or(describeError(lk.src.Name(), a.Err), describeError(lk.dst.Name(), b.Err))}
		}
	}
	return out
}

func describeError(cluster string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("cluster %s (needs DESCRIBE_CONFIGS): %w", cluster, err)
}

func (l *lane) refuseRules(r laneRules) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rules = l.rules.withRulesLocked(r)
	l.stopLocked(model.ReasonRules, r.refused)
}

// withRulesLocked sets the rules and returns s, or a new state if s is nil.
func (s *ruleState) withRulesLocked(r laneRules) *ruleState {
	if s == nil {
		s = new(ruleState)
	}
	if s.topic.Fingerprint() != r.topic.Fingerprint() {
		s.countedTo = 0
		s.counts.Entries = nil
	}
	s.laneRules = r
	s.counts.Masks = r.topic.MaskCounts(s.counts.Masks)
	return s
}

// beginRules sets the rules of an entry's opening, which is stored.
func (op *opener) beginRules(e *entry) {
	l := e.lane
	olderEnd := olderEnd(op.view.Mapped(l.id).Map, e.start)
	if olderEnd > 0 && e.state.Opening.Rules != e.rules.topic.Fingerprint() {
		op.logLimited(event{slog.LevelWarn, "the lane's rules or mask key changed; older records on the target stay as they are", "topic", l.id.Topic},
			"topic", l.id.Topic, "partition", l.id.Partition, "src_next", e.next.Origin.Src, "dst_next", e.next.Origin.Dst)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.rules == nil && e.rules.topic == nil && olderEnd == 0 {
		return
	}
	l.rules = l.rules.withRulesLocked(e.rules)
	l.rules.olderEnd = olderEnd
	if e.repositioned {
		l.rules.countedTo = 0
	}
}

// olderEnd returns the target offset after the last record that was copied under other rules than the newest, or 0 if a log that
// starts at dstStart has none.
func olderEnd(m *offsetsync.Map, dstStart int64) int64 {
	if m == nil {
		return 0
	}
	_, from := m.Rules()
	if last, ok := m.Newest(from - 1); ok && last.Dst >= dstStart {
		return last.Dst + 1
	}
	return 0
}

// reviewRules reopens the lanes to which other rules apply now, and restarts those that had stopped for their rules. cleanups
// has the newly described cleanup policies of source topics.
func (dr *drainer) reviewRules(lanes []*lane, cleanups map[string]kafka.Cleanup) {
	d := &departure{state: model.StateOpening, detail: "its rules changed"}
	var draining []*lane
	stopped := make(map[model.Reason][]*lane)
	for _, l := range lanes {
		l.mu.Lock()
		switch changed := l.rules.refreshLocked(dr.tuning().Rules, l.id.Topic, cleanups); {
		case !changed:
		case l.phase.stopped() && (l.reason == model.ReasonUnreadable || l.reason == model.ReasonRules):
			stopped[l.reason] = append(stopped[l.reason], l)
		case l.phase.open() && !l.draining: // any other lane gets its rules when it is opened
			l.departLocked(d)
			draining = append(draining, l)
		}
		l.mu.Unlock()
	}
	if len(draining) > 0 {
		dr.spawn(func(ctx context.Context) { dr.awaitDrained(ctx, draining, d) })
	}
	for reason, ls := range stopped {
		dr.restart(reason, ls...)
	}
}

// refreshLocked reports whether a topic's rules in set give other records than the lane's. If not, it stores them. s may be nil.
func (s *ruleState) refreshLocked(set *rules.Set, topic string, cleanups map[string]kafka.Cleanup) bool {
	was := s.chosen()
	compacted := was.compacted
	if c, ok := cleanups[topic]; ok && c.Err == nil {
		compacted = c.Compacted
	}
	now := chooseRules(set, topic, compacted)
	if !now.same(was) {
		return true
	}
	if s != nil {
		s.laneRules = now
	}
	return false
}

// watchCompaction notices a changed cleanup.policy of topics whose rules depend on it.
func (dr *drainer) watchCompaction(ctx context.Context) {
	set := dr.tuning().Rules
	if set == nil {
		return
	}
	var lanes []*lane
	mirrors := make(map[string]string)
	for _, l := range dr.all() {
		l.mu.Lock()
		if l.rules != nil && !l.phase.released() {
			lanes = append(lanes, l)
			mirrors[l.id.Topic] = l.ident.DstTopic
		}
		l.mu.Unlock()
	}
	dr.reviewRules(lanes, dr.compaction(ctx, set, mirrors))
}

// compactionEvery is how often watchCompaction runs.
const compactionEvery = 15 * time.Second
