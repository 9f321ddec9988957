package rules

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"lockstep/internal/rules/format"
	"lockstep/internal/rules/mask"
	"lockstep/replicator/batch"
)

// IDs gives the target's ids of the source's schemas.
type IDs interface {
	// Rewrites says which parts of a source topic's records have ids that are rewritten.
	Rewrites(topic string) Rewrites
	// Target returns the target's id for one in a source topic. The error is format.ErrUnknownSchema, or else temporary.
	Target(ctx context.Context, topic string, id int32) (int32, error)
}

// Rewrites says in which parts of a record the schema id is rewritten.
type Rewrites struct{ Key, Value bool }

// withIDs returns t, which may be nil, with the rewriting of the topic's ids.
func (s *Set) withIDs(t *Topic, topic string) *Topic {
	if s.ids == nil || s.ids.Rewrites(topic) == (Rewrites{}) {
		return t
	}
	with := Topic{set: s, name: topic}
	if t != nil {
		with = *t
	}
	with.rewrites = s.ids.Rewrites(topic)
	with.fingerprint = fingerprint("ids", fmt.Sprint(t.Fingerprint(), with.rewrites))
	return &with
}

func (t *Topic) rewriteIDs(ctx context.Context, r *batch.Record) (err error) {
	// Data whose schema is named in a header has no framing, even if it starts like one.
	if t.rewrites.Key && lastHeader(r.Headers, keySchemaHeader) == nil {
		r.Key, err = t.rewriteID(ctx, "key", r.Key)
	}
	if t.rewrites.Value && err == nil && lastHeader(r.Headers, valueSchemaHeader) == nil {
		r.Value, err = t.rewriteID(ctx, "value", r.Value)
	}
	return err
}

// rewriteID returns data as it is if it has no framing or keeps its id.
func (t *Topic) rewriteID(ctx context.Context, part string, data []byte) ([]byte, error) {
	id, framed := format.SchemaID(data)
	if !framed {
		return data, nil
	}
	target, err := t.set.ids.Target(ctx, t.name, id)
	switch {
	case errors.Is(err, format.ErrUnknownSchema): // unchanged, the target could decode it with another schema
		return nil, mask.Unreadablef("schemas.rewrite_%ss names the topic, but the source's registry does not have the %s's schema id", part, part)
	case err != nil:
		return nil, err
	case target == id:
		return data, nil
	}
	data = slices.Clone(data)
	binary.BigEndian.PutUint32(data[1:], uint32(target))
	return data, nil
}
