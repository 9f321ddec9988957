package failover

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"lockstep/checkpoint"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// heldOffset is a pipeline's committed offset at which it cannot resume, since its output may not be copied.
type heldOffset struct {
	committed int64  // on the source
	waits     string // tells operators what the pipeline waits for
}

// observeResumable reads the source's groups, with the offsets at which they may resume. A pipeline gets its older, stored
// offsets while a topic for which awaits is true is not fully copied: otherwise it would skip input whose output the target
// lacks. An offset beyond a truncation of the source's log is lowered to the truncation.
func (s *Standby) observeResumable(ctx context.Context, filter checkpoint.Filter, lanes map[checkpoint.Key]checkpoint.Lane,
	bases map[string]map[checkpoint.Key]checkpoint.Base, awaits func(topic string) bool) (sourceGroups, error) {
	now, err := s.observeGroups(ctx)
	if err != nil {
		return now, err
	}
	all := checkpoint.StoredLanes(s.View) // a pipeline may write to topics that are not failed over
	maps.Copy(all, lanes)
	now.held = make(map[string]map[checkpoint.Key]heldOffset)
	now.Picture, err = checkpoint.Resumable(ctx, s.Src, now.Picture, checkpoint.ResumeOptions{Filter: filter, Lanes: all, Bases: bases,
		Selects: selector(s.Link), Awaits: awaits, Held: func(group string, k checkpoint.Key, committed int64, waits string) {
			xslices.PutIn(now.held, group, k, heldOffset{committed, waits})
		}})
	return now, err
}

// awaitedInRun selects the topics that pipelines wait for in a run. Nothing more is copied of those that earlier waves moved.
func (s *Standby) awaitedInRun(o model.FailoverOptions) func(topic string) bool {
	moved := s.State().WaveTopics()
	return func(topic string) bool { return !moved[topic] || slices.Contains(o.Topics, topic) }
}

// awaitedInPlan narrows awaitedInRun to the topics that are stopped, retrying or paused. The others will have caught up when
// the run commits.
func (s *Standby) awaitedInPlan(o model.FailoverOptions) func(topic string) bool {
	inRun, stalled := s.awaitedInRun(o), make(map[string]bool)
	for id, seen := range s.Seen.All(s.Link.Name) {
		if seen.State == model.StateStopped || seen.State == model.StateRetrying {
			stalled[id.Topic] = true
		}
	}
	for _, p := range s.View.Pauses() {
		stalled[p.Topic] = true
	}
	return func(topic string) bool { return inRun(topic) && (stalled[topic] || stalled[""]) }
}

// markHeld shows in a row that it is planned at an earlier offset than the pipeline has committed.
func markHeld(r *checkpoint.Row, h heldOffset, m *offsetsync.Map) {
	if m == nil || r.Source < 0 || r.Translated < 0 || r.State != checkpoint.StateSynced && r.State != checkpoint.StatePending {
		return
	}
	if again := m.Copies(r.Translated, m.Translate(h.committed).Offset); again > 0 {
		r.Resume = &checkpoint.Resume{Offset: r.Source, Waits: h.waits}
		r.Source = h.committed
		r.Detail = fmt.Sprintf("it resumes %s before its committed offset in %s, since its output may not be copied: it waits for %s",
			phrase.Count(int(again), "record"), r.Key, h.waits)
	}
}

func isHeld(r checkpoint.Row) bool { return r.Resume != nil && r.Resume.Waits != "" }

// heldGroups returns the pipelines that resume before their committed offsets.
func heldGroups(rows []checkpoint.Row) []string {
	return xslices.SortedKeys(xslices.Filter(rows, isHeld), func(r checkpoint.Row) string { return r.Group })
}

// heldOutcomes returns an outcome for each pipeline that resumes before its committed offsets. rows must be sorted by group.
func heldOutcomes(rows []checkpoint.Row) (out []model.GroupOutcome) {
	for _, r := range xslices.Filter(rows, isHeld) {
		if len(out) == 0 || out[len(out)-1].Group != r.Group {
			out = append(out, model.GroupOutcome{Group: r.Group, State: model.GroupHeld, Detail: r.Detail})
		}
		out[len(out)-1].Again += r.Source - r.Resume.Offset
	}
	return out
}
