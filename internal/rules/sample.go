package rules

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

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

// sampled reports whether the record's key is in the sample. The key's values decide, not their encoding or the mask key, so every
// topic and link picks the same keys, and a larger sample contains a smaller one. Records without a key are picked one by one.
func (t *Topic) sampled(ctx context.Context, r batch.Record) (bool, error) {
	share := t.rule.sample()
	if share >= 1 {
		return true, nil
	}
	var values []byte
	if r.Key == nil {
		values = fmt.Appendf(nil, "%d %d", r.Offset, r.Timestamp)
	} else if len(r.Key) > 0 {
		p := t.keyOf(&r)
		if payload, ok := p.payload(); ok { // the schema names the table
			p.Data = payload
		}
		key, err := p.format.Decode(ctx, p.Input, nil)
		if err != nil {
			return false, t.in(mask.RootKey, err)
		}
		values = appendValues(nil, key)
	}
	sum := sha256.Sum256(values)
	return float64(binary.BigEndian.Uint64(sum[:])>>11)/(1<<53) < share, nil
}

// appendValues appends the single values in a decoded key as text, so that 42, "42" and {"id": 42} are the same.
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
