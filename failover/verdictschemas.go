package failover

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

// checkSchemas adds findings about the schemas that consumers need to the verdict on whether the link can fail over. It judges
// the status of the last schema sync; CheckOnly means that schemas were only looked up then, not copied.
func (v *verdict) checkSchemas() {
	s, syncs := v.Schemas, v.Link.Schemas.Sync
	if syncs && (s.At.IsZero() || s.CheckOnly) {
		v.Add(finding.Draft{Kind: finding.SchemasUnknown, NeedsSource: true, Remedy: v.copyAdvice(),
			Text: "schemas were never synced: " + cmp.Or(s.Error, "the first sync has not finished")})
		return
	}
	v.checkSchemaComparison()
	for _, p := range s.Problems {
		e := finding.Draft{Kind: finding.SchemaMissing, Key: p.Detail, Noun: "schema", NeedsSource: true,
			Text: "missing on the target, so consumers cannot decode its records: " + p.Detail, Remedy: model.Say(p.Remedy).Or(v.copyAdvice())}
		switch {
		case p.Subject == "" && p.Record.Part == "": // names neither a subject nor a record's key or value
			e.Text = "schemas are missing: " + p.Detail
			v.Add(e)
		case p.Topic == "" || v.covers(p.Topic):
			v.Add(e, model.Subject{Topic: p.Topic, Name: p.Name(), Text: p.Name()})
		}
	}
	if len(s.Problems) > 0 && s.Missing > len(s.Problems) {
		v.Add(finding.Draft{Kind: finding.SchemaMissing.Of("schemas"), NeedsSource: true, Remedy: v.copyAdvice(),
			Text: "the target lacks " + phrase.Count(s.Missing, "schema version") + " in all"})
	}
	if s.Unchecked > 0 {
		v.Add(finding.Draft{Kind: finding.SchemasUnchecked,
			Text: "the schema ids in the records of " + phrase.Count(s.Unchecked, "topic") + " could not be checked"})
	}
	for _, text := range s.Warnings {
		v.Add(finding.Draft{Kind: finding.SchemasDiffer, Key: text, Text: text})
	}
	if n := len(s.Importing); n > 0 {
		v.Add(finding.Draft{Kind: finding.SchemasImporting,
			Text: phrase.Count(n, "subject") + " of the target may be in IMPORT mode, which the failover ends"})
	}
}

// checkSchemaComparison reports if the last comparison of the registries may be out of date. That is no evidence of a missing
// schema. It warns if a registry's response was not understood or the target's has long been down (s.Unknown), or if syncs
// keep failing (s.Error) while the source's brokers are reachable (v.Source is nil). If the brokers are down too, the
// comparison is merely stale, since no record can have a newer schema.
func (v *verdict) checkSchemaComparison() {
	s, syncs := v.Schemas, v.Link.Schemas.Sync
	stale := v.At.Sub(s.At) > model.SchemasValidFor(time.Duration(v.Link.Schemas.Interval))
	text := "schemas were never compared"
	if !s.At.IsZero() {
		text = fmt.Sprintf("schemas were compared last at %s, and later ones are not counted", timeText(s.At))
	}
	if why := cmp.Or(s.Unknown, s.Error); why != "" {
		text += ": " + why
	}
	switch {
	case s.Unknown != "", syncs && stale && s.Error != "" && v.Source == nil:
		v.Add(finding.Draft{Kind: finding.SchemasUnknown.At(model.LevelWarning), Text: text,
			Remedy: model.CmdValidate.With().In("check the schema_registry of both clusters with ", "")})
	case s.Error != "", syncs && stale:
		v.Add(finding.Draft{Kind: finding.SchemasStale, Text: text})
	}
}

// promoteSchemas takes the target's subjects out of IMPORT mode; after an error, producers may be unable to register schemas.
// The note counts missing versions. It first copies the newest schemas, unless the last sync failed.
func (j *job) promoteSchemas(ctx context.Context) (note string, _ error) {
	if j.Registry == nil {
		return "", nil
	}
	missing, err := j.Registry.Promote(ctx, j.Link, xslices.SetOf(j.observed.FailedOver), j.observed.Schemas.Error == "")
	if missing > 0 {
		note = "the target lacks " + phrase.Count(missing, "schema version")
	}
	return note, err
}
