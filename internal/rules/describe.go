package rules

import (
	"context"
	"slices"
	"strings"

	"lockstep/internal/rules/format"
	"lockstep/internal/rules/mask"
	"lockstep/replicator/batch"
)

// Description is what a record holds, whatever its rule is.
type Description struct {
	Format, KeyFormat string // as in the configuration; "" for a null or empty part
	Unread            bool   // the value is binary or encoded, and no path leads into it
	Fields            []Field
}

// Describe detects the formats of a record and lists its fields. It is unreadable if it names a schema and cannot be decoded.
func (s *Set) Describe(ctx context.Context, topic string, r batch.Record) (d Description, err error) {
	t := Topic{set: s, rule: &rule{}}.named(topic)
	d.KeyFormat, err = s.detect(ctx, t.keyOf(&r))
	if err != nil {
		return d, err
	}
	d.Format, err = s.detect(ctx, t.valueOf(&r))
	if err != nil {
		return d, err
	}
	t.rule.keyFormat, t.rule.valueFormat = s.formats[d.KeyFormat], s.formats[d.Format]
	d.Fields, err = t.fields(ctx, r, false, Kept)
	d.Unread = d.Format == "text" && slices.ContainsFunc(d.Fields, func(f Field) bool { return f.Path == mask.RootValue && f.Shape != mask.String && f.Shape != 0 })
	return d, err
}

// detect returns the name of a part's format.
func (s *Set) detect(ctx context.Context, p part) (name string, err error) {
	if len(p.Data) == 0 && (p.Data == nil || p.Header == nil) {
		return "", nil
	}
	ref, named := p.Ref()
	if name = "json"; named && s.schemas != nil {
		var schema *format.Schema
		if schema, err = format.LookUp(ctx, s.schemas, ref); err == nil && s.formats[strings.ToLower(schema.Type)] != nil {
			name = strings.ToLower(schema.Type)
		}
	}
	if err == nil && (named || format.LooksLikeJSON(p.Data)) {
		if _, err = s.formats[name].Decode(ctx, p.Input, nil); !mask.IsUnreadable(err) {
			return name, err
		}
	}
	switch integer := map[int]string{4: "int", 8: "long"}[len(p.Data)]; {
	case err != nil && !mask.IsUnreadable(err):
		return "", err
	case integer != "" && p.root == mask.RootKey && format.IsBinary(p.Data):
		return integer, nil
	case !named:
		return "text", nil
	case s.schemas == nil:
		return "", mask.Unreadablef("the %s has a schema id, and the source has no schema_registry", p.root)
	}
	return "", mask.Unreadablef("cannot read the %s: %v", p.root, err)
}
