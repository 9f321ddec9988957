package schemas

import (
	"context"
	"slices"

	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

const (
	// newerIDRange is how far above the target's highest id four bytes of a record still count as a schema id.
	newerIDRange = 10_000
	// lackedByTarget is the detail of a problem that was found without the source's registry.
	lackedByTarget = "the target's registry does not have it, and the source's cannot be read"
)

// withLackedIDs adds what the records and the target alone show to the status of a comparison that has failed.
func (p *pass) withLackedIDs(ctx context.Context, s model.SchemaStatus) model.SchemaStatus {
	if s.Error == "" || !p.at.IsZero() || len(p.uses) == 0 || p.link.Schemas.Rewrites() {
		return s
	}
	versions, err := p.dst.list(ctx)
	if err != nil {
		return s // which has an error already
	}
	problems := slices.DeleteFunc(slices.Clone(s.Problems), func(known model.SchemaProblem) bool { return known.Detail == lackedByTarget })
	for _, u := range p.unlistedOn(newCatalog(versions), s) {
		covers := func(known model.SchemaProblem) bool {
			return known.ID == u.id && (known.Topic == "" || known.Topic == u.topic)
		}
		if len(problems) >= listedProblems || slices.ContainsFunc(problems, covers) {
			continue
		}
		if _, err := p.dst.byRef(ctx, u.ref(p.link.TargetTopic(u.topic))); notFound(err) {
			problems = append(problems, model.SchemaProblem{ID: u.id, Topic: u.topic, Record: u.record(), Detail: lackedByTarget,
				Remedy: "check the source's schema_registry with lockstep validate, or import the schema into the target's with its id"})
		} else if err != nil {
			return s
		}
	}
	added := len(problems) - len(s.Problems)
	s.Problems, s.Missing, s.Versions = problems, s.Missing+added, s.Versions+added
	return s
}

// unlistedOn returns the uses whose ids the target does not list, and that are schemas even without the source's word: those that
// were confirmed or reported before, and those just above the target's highest id in a topic that is known to use schemas.
func (p *pass) unlistedOn(target catalog, s model.SchemaStatus) []*use {
	listed, highest := make(map[int32]bool), int64(0)
	for id := range target.ids {
		listed[id.id], highest = true, max(highest, int64(id.id))
	}
	all := slices.DeleteFunc(p.uses.sorted(), func(u *use) bool { return u.id == 0 || u.numeric && !u.confirmed })
	subjectOf := func(u *use) string { return p.link.TargetTopic(u.topic) + "-" + u.part }
	framed := xslices.Set(slices.DeleteFunc(slices.Clone(all), func(u *use) bool { return !u.confirmed && (!listed[u.id] || s.InRecords == 0) }), subjectOf)
	return slices.DeleteFunc(all, func(u *use) bool {
		above := int64(u.id) - highest
		newer := above > 0 && above <= newerIDRange && (framed[subjectOf(u)] || len(target.subjects[subjectOf(u)]) > 0)
		reported := slices.ContainsFunc(s.Problems, func(known model.SchemaProblem) bool { return known.ID == u.id && known.Topic == u.topic })
		return listed[u.id] || !u.confirmed && !newer && !reported
	})
}
