package rules

import (
	"context"
	"encoding/binary"
	"slices"
	"strings"

	"lockstep/internal/rules/format"
	"lockstep/internal/rules/mask"
	"lockstep/replicator/batch"
)

// Trace is what a rule made of one record, for people. Except in Fields, it holds nothing that would not arrive.
type Trace struct {
	Record  batch.Record
	Outcome Outcome
	Why     string // of Dropped
	// Key and Value are Record's, decoded as by format.Format.
	Key, Value any
	// Masks and Allowed say for each mask and allowed field of the rule whether the record has the field; for masks, or its schema.
	Masks, Allowed []bool
	// Fields are the source's, if the record is copied.
	Fields []Field
	// Unchecked says that JSON names a schema which cannot be looked up.
	Unchecked bool
}

// Trace is Apply with an explanation. The record keeps the source's schema ids, so that no target is needed.
func (t *Topic) Trace(ctx context.Context, r batch.Record) (Trace, error) {
	if t == nil || t.rule == nil {
		return Trace{Record: r, Outcome: Kept, Key: asText(r.Key), Value: asText(r.Value)}, nil
	}
	matched := make([]bool, len(t.rule.paths.Masks)+len(t.rule.paths.Allow))
	trace := Trace{Masks: matched[:len(t.rule.paths.Masks)], Allowed: matched[len(t.rule.paths.Masks):]}
	out := r
	outcome, err := t.applyRule(ctx, &out, &Found{Matched: matched})
	switch {
	case t.drops(err):
		trace.Outcome, trace.Why = Dropped, err.Error()
	case err != nil:
		return trace, err
	case outcome.Copied():
		trace.Record, trace.Outcome = out, outcome
		key, value := t.keyOf(&r), t.valueOf(&r)
		trace.Key, trace.Value = key.decoded(ctx, out.Key), value.decoded(ctx, out.Value)
		trace.Unchecked = t.unchecked(key, r.Headers) || t.unchecked(value, r.Headers)
		trace.Fields, err = t.fields(ctx, r, t.masksKey(r.Key, out.Key), outcome)
		if err != nil || !slices.ContainsFunc(trace.Fields, func(f Field) bool { return f.With != "" }) {
			return trace, err
		}
		results, err := t.fields(ctx, out, false, outcome)
		addResults(trace.Fields, results)
		return trace, err
	default:
		trace.Outcome = outcome
	}
	return trace, nil
}

// addResults pairs the masked fields of a record with those of its copy. Where a path repeats, they are in the same order.
func addResults(source, results []Field) {
	byPath := map[string][]*Field{}
	for i, f := range results {
		byPath[f.Path] = append(byPath[f.Path], &results[i])
	}
	for i := range source {
		f := &source[i]
		switch same := byPath[f.Path]; {
		case f.With == mask.Remove && f.List != "": // its list may remain, empty
			f.Result = first(byPath[strings.TrimSuffix(f.Path, "[*]")])
		case f.With == mask.Remove:
		case len(same) > 0 && f.With != "":
			f.Result, byPath[f.Path] = same[0], same[1:]
		case len(same) > 0:
			byPath[f.Path] = same[1:]
		case f.With == mask.Constant:
			for end := len(f.Path) - 1; end > 0 && f.Result == nil; end-- {
				if f.Path[end] == '.' || f.Path[end] == '[' {
					f.Result = first(byPath[f.Path[:end]])
				}
			}
		}
	}
}

func first(fields []*Field) *Field {
	if len(fields) == 0 {
		return nil
	}
	return fields[0]
}

func (t *Topic) unchecked(p part, headers []batch.RecordHeader) bool {
	_, isJSON := p.format.(*format.JSON)
	_, named := p.Ref()
	return isJSON && (named && t.set.schemas == nil || slices.ContainsFunc(headers, func(h batch.RecordHeader) bool { return apicurioID(h) == p.root }))
}

// decoded decodes data in the part's format, or else as text: a part that no mask touches need not be readable.
func (p part) decoded(ctx context.Context, data []byte) any {
	p.Data, p.Undeclared, p.Unpack = data, true, true
	if data != nil {
		if v, err := p.format.Decode(ctx, p.Input, nil); err == nil {
			return v
		}
	}
	return asText(data)
}

func asText(data []byte) any {
	if data == nil {
		return nil
	}
	return format.DecodeText(data)
}

// MissingIn returns the masks of the key or the value that would stop a lane at a schema of the registry. Of Protobuf it checks
// the first message.
func (t *Topic) MissingIn(ctx context.Context, root string, id int32) ([]string, error) {
	if len(t.Masks()) == 0 {
		return nil, nil
	}
	framing := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), 0)
	r := batch.Record{Key: framing, Value: framing}
	p := t.valueOf(&r)
	if root == mask.RootKey {
		p = t.keyOf(&r)
	}
	if p.node == nil {
		return nil, nil
	}
	outline, err := p.format.Outline(ctx, p.Input)
	if outline == nil {
		return nil, err
	}
	return missing(mask.NewMasker(nil).Check(outline, p.node)), nil
}
