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
// the status of the last schema sync; CheckOnly means that schemas were only looked up then, not copied. v.add takes a finding
// and the item that it names, or "" for the whole link. needsSource marks a remedy that cannot work while the source is down.
func (v *verdict) checkSchemas() {
	s, syncs := v.Schemas, v.Link.Schemas.Sync
	if syncs && (s.At.IsZero() || s.CheckOnly) {
		v.add(draft{kind: finding.SchemasUnknown, needsSource: true, remedy: v.copyAdvice(),
			text: "schemas were never synced: " + cmp.Or(s.Error, "the first sync has not finished")}, "")
		return
	}
	v.checkSchemaComparison()
	for _, p := range s.Problems {
		e := draft{kind: finding.SchemaMissing, key: p.Detail, noun: "schema", needsSource: true,
			text: "missing on the target, so consumers cannot decode its records: " + p.Detail, remedy: model.Say(p.Remedy).Or(v.copyAdvice())}
		switch {
		case p.Subject == "" && p.Record.Part == "": // names neither a subject nor a record's key or value
			e.text = "schemas are missing: " + p.Detail
			v.add(e, "")
		case p.Topic == "" || v.covers(p.Topic):
			v.add(e, p.Name())
		}
	}
	if len(s.Problems) > 0 && s.Missing > len(s.Problems) {
		v.add(draft{kind: finding.SchemaMissing.Of("schemas"), needsSource: true, remedy: v.copyAdvice(),
			text: "the target lacks " + phrase.Count(s.Missing, "schema version") + " in all"}, "")
	}
	if s.Unchecked > 0 {
		v.add(draft{kind: finding.SchemasUnchecked,
			text: "the schema ids in the records of " + phrase.Count(s.Unchecked, "topic") + " could not be checked"}, "")
	}
	for _, text := range s.Warnings {
		v.add(draft{kind: finding.SchemasDiffer, key: text, text: text}, "")
	}
	if n := len(s.Importing); n > 0 {
		v.add(draft{kind: finding.SchemasImporting,
			text: phrase.Count(n, "subject") + " of the target may be in IMPORT mode, which the failover ends"}, "")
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
		v.add(draft{kind: finding.SchemasUnknown.At(model.LevelWarning), text: text,
			remedy: model.CmdValidate.With().In("check the schema_registry of both clusters with ", "")}, "")
	case s.Error != "", syncs && stale:
		v.add(draft{kind: finding.SchemasStale, text: text}, "")
	}
}

// promoteSchemas takes the target's subjects out of IMPORT mode; after an error, producers may be unable to register schemas.
// The note counts missing versions. It first copies the newest schemas, unless the last sync failed or the whole link was
// already failed over (ended[""]), as in a resumed run: applications may use the target by then.
func (j *job) promoteSchemas(ctx context.Context) (note string, _ error) {
	if j.Registry == nil {
		return "", nil
	}
	ended := xslices.SetOf(j.observed.FailedOver)
	missing, err := j.Registry.Promote(ctx, j.Link, ended, j.observed.Schemas.Error == "" && !ended[""])
	if missing > 0 {
		note = "the target lacks " + phrase.Count(missing, "schema version")
	}
	return note, err
}
