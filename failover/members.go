package failover

import (
	"context"
	"slices"

	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/members"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// markerFindings names the groups whose client libraries would deliver the run's markers.
func (j *job) markerFindings() []model.Finding {
	p := &j.observed
	groups := p.clients
	switch {
	case !j.Link.WritesMarkers():
		groups = j.beforeSeals()
	case j.Src.IsArchive(), slices.ContainsFunc(p.Lacks, kafka.Lack.NoSeal):
		return nil
	}
	topics := xslices.SetOf(topicsWhere(p.Lanes, func(Lane) bool { return true }))
	m := members.Markers{Link: j.Link, Covers: func(topic string) bool { return topics[topic] }}
	if plan := p.handOver; plan != nil && !plan.Refused && !j.opts.Planned {
		m.Reserve = plan.MarkersByTopic()
		m.Avoidable = len(m.Reserve) > 0 && !plan.FillsOnly()
	}
	return m.Findings(groups)
}

// beforeSeals returns the groups that would resume before a seal that a mirror already has.
func (j *job) beforeSeals() map[string]members.Group {
	groups := make(map[string]members.Group)
	for i := range j.observed.Groups {
		r := &j.observed.Groups[i]
		ahead := func(s offsetsync.Seal) bool { return s.Confirmed && s.Marker >= max(r.Translated, r.Target) }
		if g, seen := j.observed.clients[r.Group]; seen && slices.ContainsFunc(j.View.Seals(model.Lane{Link: j.Link.Name, Topic: r.Topic, Partition: r.Partition}), ahead) {
			groups[r.Group] = g
		}
	}
	return groups
}

// NotFollowed returns the groups that had members on the source, and do not read on the target. It is optional work, and has no
// result unless the run is a failover that has ended recently, and is not undone.
func (s *Standby) NotFollowed(ctx context.Context, run model.FailoverRun) []model.NotFollowed {
	if !members.Watched(run) || !s.State().InEffect(run.ID) {
		return nil
	}
	return members.Failover{Link: s.Link, Run: run, Groups: s.Inventory.Clients(), Bases: s.Bases.All()}.NotFollowed(ctx, s.Dst)
}
