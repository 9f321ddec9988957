package rules

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/internal/rules/format"
	"lockstep/internal/rules/mask"
	"lockstep/replicator/batch"
)

// sample returns the share of keys that the rule copies.
func (r *rule) sample() float64 {
	if r.Sample == 0 {
		return 1
	}
	return r.Sample
}

// sampleField is a path of sample_by.
type sampleField struct {
	root  string
	steps []mask.Step
	only  mask.Fields // what has to be decoded
}

func (r *rule) compileSample() error {
	if r.sample() >= 1 {
		return nil
	}
	for _, text := range r.SampleBy {
		p, err := mask.ParsePath(text)
		if err != nil {
			return fmt.Errorf("sample_by %q: %w", text, err)
		}
		steps, single := p.Steps()
		if !single || p.Root() == mask.RootHeaders && p.Whole() {
			return fmt.Errorf("sample_by %q can select several fields", text)
		}
		f := sampleField{root: p.Root(), steps: steps}
		for _, s := range slices.Backward(steps) {
			f.only = mask.Fields{s.Name: f.only}
			if s.Document != 0 {
				f.only = nil
			}
		}
		r.sampleBy, r.sampleVaries = append(r.sampleBy, f), r.sampleVaries || f.root != mask.RootKey
	}
	return nil
}

// sampled reports whether the record is in the sample. The values of its key or of sample_by decide, not their encoding or the mask
// key, so every topic and link picks the same ones, and a larger sample contains a smaller one.
func (t *Topic) sampled(ctx context.Context, r *batch.Record, w *workspace) (bool, error) {
	share := t.rule.sample()
	if share >= 1 || t.rule.sampleVaries && r.Value == nil { // a tombstone may delete a value that is in the sample
		return true, nil
	}
	values, err := t.sampleValues(ctx, r, w)
	sum := sha256.Sum256(values)
	return float64(binary.BigEndian.Uint64(sum[:])>>11)/(1<<53) < share, err
}

// sampleValues returns what decides whether a record is in the sample.
func (t *Topic) sampleValues(ctx context.Context, r *batch.Record, w *workspace) ([]byte, error) {
	if len(t.rule.sampleBy) == 0 {
		return t.keyValues(ctx, r, w)
	}
	for _, f := range t.rule.sampleBy {
		if f.root == mask.RootKey && len(f.steps) == 0 {
			return t.keyValues(ctx, r, w)
		}
		v, err := t.sampleField(ctx, r, w, f)
		if values := appendValues(nil, v); err != nil || values != nil {
			return values, err
		}
	}
	return nil, &mask.Unreadable{Why: fmt.Sprintf("rules[%d] cannot sample the record: %s is missing or null; to sample such records by their key, add key to sample_by",
		t.rule.index, strings.Join(t.rule.SampleBy, " and "))}
}

// keyValues is sampleValues for the key. Records without one are picked one by one.
func (t *Topic) keyValues(ctx context.Context, r *batch.Record, w *workspace) ([]byte, error) {
	if r.Key == nil {
		return fmt.Appendf(nil, "%d %d", r.Offset, r.Timestamp), nil
	}
	key, err := t.sampleField(ctx, r, w, sampleField{root: mask.RootKey})
	return appendValues(nil, key), err
}

// sampleField returns a decoded field, or nil if the record lacks it.
func (t *Topic) sampleField(ctx context.Context, r *batch.Record, w *workspace, f sampleField) (any, error) {
	var p part
	switch f.root {
	case mask.RootHeaders:
		return asText(lastHeader(r.Headers, f.steps[0].Name)), nil
	case mask.RootKey:
		p = t.keyOf(r)
	default:
		p = t.valueOf(r)
	}
	if len(p.Data) == 0 && (f.root == mask.RootKey || p.Header == nil) {
		return nil, nil
	}
	if len(f.steps) == 0 {
		if payload, ok := p.payload(); ok { // the schema names the table
			p.Data = payload
		}
	}
	p.Unpack = slices.Contains(f.steps, mask.Step{Document: mask.InAny})
	p.Index = &w.of(p.root).index
	v, err := p.format.Decode(ctx, p.Input, f.only)
	for _, s := range f.steps {
		object, _ := v.(map[string]any)
		if s.Document == 0 {
			v = object[s.Name]
		} else if kind, content := format.Open(v); kind == s.Document {
			v = content
		} else {
			v = nil
		}
	}
	return v, t.in(p.root, err)
}

// appendValues appends the single values in a decoded key or field as text, so that 42, "42" and {"id": 42} are the same.
func appendValues(out []byte, key any) []byte {
	switch v := key.(type) {
	case nil:
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(v)) {
			out = appendValues(out, v[name])
		}
	case []any:
		for _, element := range v {
			out = appendValues(out, element)
		}
	case []byte:
		return append(append(out, v...), 0)
	default:
		return append(fmt.Append(out, v), 0)
	}
	return out
}
