package rules

import (
	"lockstep/internal/rules/format"
	"lockstep/replicator/batch"
)

// Schemas returns Options.Schemas. s may be nil.
func (s *Set) Schemas() format.Schemas {
	if s == nil {
		return nil
	}
	return s.schemas
}

// SchemaInputs returns a record's key and value with the headers that name their schemas.
func SchemaInputs(r batch.Record) (key, value format.Input) {
	return format.Input{Data: r.Key, Header: lastHeader(r.Headers, keySchemaHeader)}, format.Input{Data: r.Value, Header: lastHeader(r.Headers, valueSchemaHeader)}
}
