package validate

import (
	"context"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/members"
	"lockstep/internal/feature/reads"
	"lockstep/internal/kafka"
	"lockstep/topicsync"
)

// membersTimeout bounds the description of one cluster's groups.
const membersTimeout = 5 * time.Second

// libraries warns of the groups that would get the link's markers as records: those of the source, and those that read the mirrors.
func (c *mirrorCheck) libraries(ctx context.Context) {
	filter, err := c.link.Groups.Filter()
	if err != nil || len(c.copies) == 0 || !c.pair.seals.Any() {
		return
	}
	sourceOf := make(map[string]string, len(c.copies))
	for _, w := range c.copies {
		sourceOf[w.Dst.Name] = w.Src.Name
	}
	listed, described := describeGroups(ctx, c.pair.src, func(group string) bool { return filter.Excludes(group) == "" })
	groups := members.Update(c.link, c.inventory.Clients(), listed, described, time.Now())
	_, described = describeGroups(ctx, c.pair.dst, nil)
	for name, assigned := range described {
		assigned.Parts = xslices.Pick(assigned.Parts, func(p *kafka.Part) (kafka.Part, bool) {
			return kafka.Part{Topic: sourceOf[p.Topic]}, sourceOf[p.Topic] != ""
		})
		described[name] = assigned
	}
	for name, g := range members.Update(c.link, nil, checkpoint.Picture{}, described, time.Now()) {
		g.Libraries = append(g.Libraries, groups[name].Libraries...)
		groups[name] = g
	}
	copied := xslices.Set(c.copies, func(w topicsync.Wanted) string { return w.Src.Name })
	m := members.Markers{Link: c.link, Covers: func(topic string) bool { return copied[topic] }, Avoidable: c.link.PreservesOffsets() && c.link.Allows().Failover}
	for _, f := range m.Findings(groups) {
		c.add("link "+c.link.Name+" consumers", resultWarning, f.Detail, f.Remedy)
		c.pair.warnedOfMarkers = true
	}
}

// describeGroups returns as much as the cluster tells in time. A nil want takes all groups.
func describeGroups(ctx context.Context, c *kafka.Cluster, want func(group string) bool) (checkpoint.Picture, map[string]kafka.Assigned) {
	ctx, done := waiting.Optional(ctx, membersTimeout)
	defer done()
	listed, err := checkpoint.Observe(ctx, c, want)
	if err != nil {
		return checkpoint.Picture{Partial: err}, nil
	}
	return listed, c.Assignments(ctx, reads.WithMembers(listed.Groups))
}
