package rules

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"lockstep/internal/rules/format"
	"lockstep/internal/rules/keep"
	"lockstep/internal/rules/mask"
	"lockstep/replicator/batch"
)

// Outcome is what became of a record.
type Outcome int

// The outcomes.
const (
	Dropped    Outcome = iota // unreadable, under on_error: drop
	Filtered                  // rejected by keep
	NotSampled                // its key is not in the sample
	Tombstoned                // rejected by keep on a compacted topic, where it must delete the key's older value
	Kept
)

// Copied reports whether a record goes to the target.
func (o Outcome) Copied() bool { return o == Kept || o == Tombstoned }

func (o Outcome) String() string {
	return [...]string{"dropped", "filtered", "not_sampled", "tombstoned", "kept"}[o]
}

// Topic is what is done to the records of one topic. It is safe for concurrent use.
type Topic struct {
	set         *Set
	rule        *rule // nil if only schema ids change
	compacted   bool
	rewrites    Rewrites
	name        string // of the source topic, if ids are rewritten
	fingerprint uint64
}

// Fingerprint changes with everything that decides what Apply returns. It is 0 for a nil Topic.
func (t *Topic) Fingerprint() uint64 {
	if t == nil {
		return 0
	}
	return t.fingerprint
}

// Apply returns the record for the target, if the outcome is Copied. It does not change r's bytes, but may return them. An error
// is a *mask.Unreadable, or else temporary. ctx is used only to ask a registry.
func (t *Topic) Apply(ctx context.Context, r batch.Record) (batch.Record, Outcome, error) {
	if t == nil {
		return r, Kept, nil
	}
	out, outcome, err := t.apply(ctx, r, nil)
	if t.drops(err) {
		return batch.Record{}, Dropped, nil
	}
	return out, outcome, err
}

func (t *Topic) drops(err error) bool {
	return err != nil && t.rule != nil && t.rule.OnError == "drop" && mask.IsUnreadable(err)
}

func (t *Topic) apply(ctx context.Context, r batch.Record, matched []bool) (batch.Record, Outcome, error) {
	outcome, err := Kept, error(nil)
	if t.rule != nil {
		r, outcome, err = t.applyRule(ctx, r, matched)
	}
	if err == nil && outcome.Copied() {
		r, err = t.rewriteIDs(ctx, r)
	}
	switch {
	case err != nil:
		return batch.Record{}, Dropped, err
	case !outcome.Copied():
		return batch.Record{}, outcome, nil
	}
	return r, outcome, nil
}

func (t *Topic) applyRule(ctx context.Context, r batch.Record, matched []bool) (batch.Record, Outcome, error) {
	if err := t.checkFraming(r.Headers); err != nil {
		return r, Dropped, err
	}
	if in, err := t.sampled(ctx, r); !in || err != nil {
		return r, NotSampled, err
	}
	outcome := Kept
	switch keeps, err := t.keeps(ctx, r); {
	case err != nil, !keeps && (!t.compacted || r.Key == nil):
		return r, Filtered, err
	case !keeps:
		r.Value, r.Headers, outcome = nil, nil, Tombstoned
	}
	m := t.set.maskers.Get().(*mask.Masker)
	defer t.set.maskers.Put(m)
	var err error
	m.Matched, m.Distinct = matched, t.compacted
	if r.Key, err = t.maskPart(ctx, mask.RootKey, t.keyFormat(r.Key), r.Key, m); err != nil {
		return r, Dropped, err
	}
	m.Distinct = false
	if r.Value, err = t.maskPart(ctx, mask.RootValue, t.valueFormat(), r.Value, m); err != nil {
		return r, Dropped, err
	}
	r.Headers = maskHeaders(r.Headers, t.rule.tree.Field(mask.RootHeaders), m)
	return r, outcome, nil
}

// checkFraming rejects Avro and Protobuf whose schema is named in a header. Such data has no framing, but may start with bytes
// that look like it, and would then be masked under the wrong schema.
func (t *Topic) checkFraming(headers []batch.RecordHeader) error {
	needsSchema := func(name string) bool { return name == "avro" || name == "protobuf" }
	for _, h := range headers {
		root, name := mask.RootValue, t.rule.Format
		switch string(h.Key) {
		case "__value_schema_id", "apicurio.value.globalId", "apicurio.value.contentId":
		case "__key_schema_id", "apicurio.key.globalId", "apicurio.key.contentId":
			root, name = mask.RootKey, cmp.Or(t.rule.KeyFormat, name)
		default:
			continue
		}
		if needsSchema(name) {
			return t.in(root, mask.Unreadablef("its schema id is in a header, which is not supported"))
		}
	}
	return nil
}

func (t *Topic) valueFormat() format.Format { return t.set.formats[t.rule.Format] }

// keyFormat returns the configured format of keys. Without one, a key that starts like the rule's format has that, and any other
// is text.
func (t *Topic) keyFormat(key []byte) format.Format {
	name := t.rule.KeyFormat
	if name == "" {
		name = "text"
		if _, framed := format.SchemaID(key); framed || t.rule.Format == "json" && format.LooksLikeJSON(key) {
			name = t.rule.Format
		}
	}
	return t.set.formats[name]
}

// in adds to an error which part of the record it is about.
func (t *Topic) in(root string, err error) error {
	u, ok := errors.AsType[*mask.Unreadable](err)
	if !ok {
		return err
	}
	why := fmt.Sprintf("rules[%d] cannot read the %s: %s", t.rule.index, root, u.Why)
	if root == mask.RootKey && t.rule.KeyFormat == "" {
		why += " (key_format sets how keys are read)"
	}
	return &mask.Unreadable{Why: why}
}

// keeps evaluates keep, which tombstones pass.
func (t *Topic) keeps(ctx context.Context, r batch.Record) (bool, error) {
	f := t.rule.keep
	if f == nil || r.Value == nil {
		return true, nil
	}
	in := keep.Input{Timestamp: r.Timestamp}
	var err error
	if f.Key.Read && r.Key != nil {
		if in.Key, err = t.keyFormat(r.Key).Decode(ctx, format.Input{Data: r.Key}, f.Key.Fields); err != nil {
			return false, t.in(mask.RootKey, err)
		}
	}
	if f.Value.Read {
		if in.Value, err = t.valueFormat().Decode(ctx, format.Input{Data: r.Value}, f.Value.Fields); err != nil {
			return false, t.in(mask.RootValue, err)
		}
	}
	if f.Headers {
		in.Headers = make(map[string]any, len(r.Headers))
		for _, h := range r.Headers {
			if in.Headers[string(h.Key)] = nil; h.Value != nil {
				in.Headers[string(h.Key)] = format.DecodeText(h.Value)
			}
		}
	}
	keeps, err := f.Keeps(&in)
	return keeps, t.in("record", err)
}

// maskPart masks a key or a value. One that is removed need not be readable.
func (t *Topic) maskPart(ctx context.Context, root string, f format.Format, data []byte, m *mask.Masker) ([]byte, error) {
	n := t.rule.tree.Field(root)
	if data == nil || !m.Touches(n) {
		return data, nil
	}
	if n.Removes() {
		return nil, nil
	}
	if len(data) == 0 {
		return data, nil
	}
	out, err := f.Mask(ctx, format.Input{Data: data}, n, m)
	return out, t.in(root, err)
}

// maskHeaders masks each header as text, repeated ones too.
func maskHeaders(headers []batch.RecordHeader, n *mask.Node, m *mask.Masker) []batch.RecordHeader {
	if len(headers) == 0 || !m.Touches(n) {
		return headers
	}
	var out []batch.RecordHeader
	for _, h := range headers {
		at := n.FieldBytes(h.Key)
		touched := m.Touches(at)
		if at.Removes() {
			continue
		}
		if touched && h.Value != nil {
			h.Value = m.Bytes(at, h.Value)
		}
		out = append(out, h)
	}
	return out
}
