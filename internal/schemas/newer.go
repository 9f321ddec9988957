package schemas

import (
	"context"
	"slices"

	"lockstep/internal/model"
)

// newerIDRange is how far above the target's highest id four bytes of a record still count as a schema id.
const newerIDRange = 10_000

// withNewerIDs adds what the records alone show to the status of a comparison that has failed. A schema is missing if a topic has
// a subject on the target, and its records have an id just above all that the target has.
func (p *pass) withNewerIDs(ctx context.Context, s model.SchemaStatus) model.SchemaStatus {
	if s.Error == "" || !p.at.IsZero() || p.link.Schemas.Rewrites() {
		return s
	}
	unexplained := slices.DeleteFunc(p.uses.sorted(), func(u *use) bool {
		return u.confirmed || u.numeric || u.id == 0 || slices.ContainsFunc(s.Problems, func(known model.SchemaProblem) bool { return known.ID == u.id })
	})
	if len(unexplained) == 0 {
		return s
	}
	versions, err := p.dst.list(ctx)
	if err != nil {
		return s // which has an error already
	}
	target, highest := newCatalog(versions), int64(0)
	for id := range target.ids {
		highest = max(highest, int64(id.id))
	}
	for _, u := range unexplained {
		above := int64(u.id) - highest
		if above <= 0 || above > newerIDRange || len(target.subjects[p.link.TargetTopic(u.topic)+"-"+u.part]) == 0 || len(s.Problems) >= listedProblems {
			continue
		}
		s.Missing++
		s.Versions++
		s.Problems = append(slices.Clip(s.Problems), model.SchemaProblem{ID: u.id, Topic: u.topic, Record: u.record(),
			Detail: "the target's registry has no id that high, and the source's cannot be read", Remedy: "check the source's schema_registry with lockstep validate"})
	}
	return s
}
