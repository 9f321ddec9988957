package rules

import (
	"context"

	"lockstep/internal/rules/format"
	"lockstep/replicator/batch"
)

// Trace is what a rule made of one record, for people. It holds nothing that would not arrive.
type Trace struct {
	Record  batch.Record
	Outcome Outcome
	Why     string // of Dropped
	// Key and Value are Record's, decoded as by format.Format.
	Key, Value any
	// Masks and Allowed say for each mask and allowed field of the rule whether the record has the field.
	Masks, Allowed []bool
}

// Trace is Apply with an explanation. The record keeps the source's schema ids, so that no target is needed.
func (t *Topic) Trace(ctx context.Context, r batch.Record) (Trace, error) {
	if t == nil || t.rule == nil {
		return Trace{Record: r, Outcome: Kept, Key: decoded(ctx, format.Text{}, r.Key), Value: decoded(ctx, format.Text{}, r.Value)}, nil
	}
	matched := make([]bool, len(t.rule.masks)+len(t.rule.allow))
	trace := Trace{Masks: matched[:len(t.rule.masks)], Allowed: matched[len(t.rule.masks):]}
	out, outcome, err := t.applyRule(ctx, r, matched)
	switch {
	case t.drops(err):
		trace.Outcome, trace.Why = Dropped, err.Error()
	case err != nil:
		return trace, err
	case outcome.Copied():
		trace.Record, trace.Outcome = out, outcome
		trace.Key, trace.Value = decoded(ctx, t.keyFormat(r.Key), out.Key), decoded(ctx, t.valueFormat(), out.Value)
	default:
		trace.Outcome = outcome
	}
	return trace, nil
}

// decoded decodes data in its format, or else as text: a part that no mask touches need not be readable.
func decoded(ctx context.Context, f format.Format, data []byte) any {
	if data == nil {
		return nil
	}
	if v, err := f.Decode(ctx, format.Input{Data: data}, nil); err == nil {
		return v
	}
	return format.DecodeText(data)
}
