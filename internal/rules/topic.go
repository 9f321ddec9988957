package rules

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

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
	NotSampled                // its key, or its field of sample_by, is not in the sample
	Tombstoned                // rejected by keep or sample_by on a compacted topic, where it must delete the key's older value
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
	name        string // of the source topic
	fingerprint uint64

	keySubject, valueSubject string
}

func (t Topic) named(topic string) *Topic {
	t.name, t.keySubject, t.valueSubject = topic, topic+"-key", topic+"-value"
	return &t
}

// MaskInfo describes one mask of a rule.
type MaskInfo struct {
	Name     string // its path, or such as "tag PII"
	MayMiss  bool   // it is optional, has ** or is a tag's
	Harmless bool   // it is optional, and its rule would remove the field under any other name
}

// Masks returns the rule's masks in their order. The caller must not change them.
func (t *Topic) Masks() []MaskInfo {
	if t == nil || t.rule == nil {
		return nil
	}
	return t.rule.infos
}

// Same reports whether both give the same records and stop at the same ones.
func (t *Topic) Same(o *Topic) bool {
	return t.Fingerprint() == o.Fingerprint() && (t.Masks() == nil || slices.Equal(t.rule.optional, o.rule.optional))
}

// Fingerprint changes with everything that decides what a copied record holds, which optional does not. It is 0 for a nil Topic.
func (t *Topic) Fingerprint() uint64 {
	if t == nil {
		return 0
	}
	return t.fingerprint
}

// Apply returns the record for the target, if the outcome is Copied. It does not change r's bytes, but may return them. An error
// is a *mask.Unreadable, or else temporary. ctx is used only to ask a registry.
func (t *Topic) Apply(ctx context.Context, r batch.Record) (batch.Record, Outcome, error) {
	return t.ApplyMatching(ctx, r, nil)
}

// Found is what a rule met in one record.
type Found struct {
	// Matched says for each of Topic.Masks whether the record or its schema has its field. The caller gives it its length.
	Matched []bool
	Notes   []mask.Note
	// Revised says that an earlier release may have made another copy under the same fingerprint.
	Revised bool
	// Buffers are the caller's. Unless they are nil, a masked record is valid only until they are used again.
	Buffers *Buffers
}

// ApplyMatching is Apply, and overwrites found unless it is nil.
func (t *Topic) ApplyMatching(ctx context.Context, r batch.Record, found *Found) (batch.Record, Outcome, error) {
	if found == nil {
		found = &Found{}
	}
	clear(found.Matched)
	found.Notes, found.Revised = found.Notes[:0], false
	if t == nil {
		return r, Kept, nil
	}
	outcome, err := Kept, error(nil)
	if t.rule != nil {
		outcome, err = t.applyRule(ctx, &r, found)
	}
	if err == nil && outcome.Copied() {
		err = t.rewriteIDs(ctx, &r)
	}
	switch {
	case t.drops(err):
		return batch.Record{}, Dropped, nil
	case err != nil:
		return batch.Record{}, Dropped, err
	case !outcome.Copied():
		return batch.Record{}, outcome, nil
	}
	return r, outcome, nil
}

// drops reports whether on_error drops a record. A mask that its schema lacks would drop every record of that schema.
func (t *Topic) drops(err error) bool {
	return err != nil && t.rule != nil && t.rule.OnError == "drop" && mask.IsUnreadable(err) && missing(err) == nil
}

func missing(err error) []string {
	if u, ok := errors.AsType[*mask.Unreadable](err); ok {
		return u.Missing
	}
	return nil
}

// applyRule replaces r's fields, and leaves their bytes unchanged.
func (t *Topic) applyRule(ctx context.Context, r *batch.Record, found *Found) (Outcome, error) {
	if err := t.checkFraming(r); err != nil {
		return Dropped, err
	}
	w := t.set.workspaces.Get().(*workspace)
	defer t.set.release(w)
	outcome, err := t.choose(ctx, r, w)
	if err != nil || !outcome.Copied() {
		return outcome, err
	}
	if outcome == Tombstoned {
		r.Value, r.Headers = nil, keySchemaHeaders(r.Headers)
	}
	if !t.rule.NamesFields() {
		return outcome, nil
	}
	m := w.masker
	m.Matched, m.Notes = found.Matched, found.Notes
	m.Revised, m.Depth = false, 0
	err = t.mask(ctx, r, w, found.Buffers)
	found.Notes, found.Revised = m.Notes, m.Revised
	return outcome, err
}

// choose applies sample and keep. A rejected record becomes a tombstone if the mirror may hold an older value of its key.
func (t *Topic) choose(ctx context.Context, r *batch.Record, w *workspace) (Outcome, error) {
	replaces := t.compacted && r.Key != nil
	switch in, err := t.sampled(ctx, r, w); {
	case err != nil, !in && (!replaces || !t.rule.sampleVaries):
		return NotSampled, err
	case !in:
		return Tombstoned, nil
	}
	switch keeps, err := t.keeps(ctx, r, w); {
	case err != nil, !keeps && !replaces:
		return Filtered, err
	case !keeps:
		return Tombstoned, nil
	}
	return Kept, nil
}

func (t *Topic) mask(ctx context.Context, r *batch.Record, w *workspace, into *Buffers) error {
	if into == nil {
		into = &w.fresh
	}
	m := w.masker
	m.Distinct = t.compacted
	p := t.keyOf(r)
	p.Index, p.Buffer = &w.key.index, &into.key
	key, keyErr := t.maskPart(ctx, &p, m)
	if keyErr != nil && missing(keyErr) == nil {
		return keyErr
	}
	m.Distinct = false
	p = t.valueOf(r)
	p.Index, p.Buffer = &w.value.index, &into.value
	value, err := t.maskPart(ctx, &p, m)
	if keyErr != nil && missing(err) != nil {
		return &mask.Unreadable{Why: keyErr.Error() + "; " + err.Error(), Missing: slices.Concat(missing(keyErr), missing(err))}
	}
	r.Headers = t.maskHeaders(r.Headers, t.masksKey(r.Key, key), m, &into.headers)
	r.Key, r.Value = key, value
	return cmp.Or(keyErr, err)
}

func (t *Topic) masksKey(source, masked []byte) bool {
	return t.rule.masksKey || !bytes.Equal(source, masked)
}

// part is the key or the value of a record.
type part struct {
	format.Input
	root   string
	format format.Format
	node   *mask.Node
}

func (t *Topic) valueOf(r *batch.Record) part {
	in := format.Input{Data: r.Value, Subject: t.valueSubject, Header: lastHeader(r.Headers, valueSchemaHeader)}
	return part{in, mask.RootValue, t.rule.valueFormat, t.rule.value}
}

// keyOf gives the key its configured format. Without one, a key that starts like the rule's format has that, and any other is text.
func (t *Topic) keyOf(r *batch.Record) part {
	in := format.Input{Data: r.Key, Subject: t.keySubject, Header: lastHeader(r.Headers, keySchemaHeader)}
	p := part{in, mask.RootKey, t.rule.keyFormat, t.rule.key}
	if p.format == nil {
		p.format = format.Text{Guessed: true}
		if _, framed := in.Ref(); framed && t.rule.Format != "text" || t.rule.Format == "json" && format.LooksLikeJSON(r.Key) {
			p.format = t.rule.valueFormat
		}
	}
	return p
}

// payload returns what Connect's JSON envelope holds, if the part is one.
func (p part) payload() ([]byte, bool) {
	if j, ok := p.format.(*format.JSON); ok {
		return j.Payload(p.Data)
	}
	return nil, false
}

// in adds to an error which part of the record it is about.
func (t *Topic) in(root string, err error) error {
	u, ok := errors.AsType[*mask.Unreadable](err)
	if !ok {
		return err
	}
	if u.Missing != nil {
		return &mask.Unreadable{Why: fmt.Sprintf("rules[%d] cannot mask the %s: %s", t.rule.index, root, u.Why), Missing: u.Missing}
	}
	why := fmt.Sprintf("rules[%d] cannot read the %s: %s", t.rule.index, root, u.Why)
	if root == mask.RootKey && t.rule.KeyFormat == "" {
		why += " (key_format sets how keys are read)"
	}
	return &mask.Unreadable{Why: why}
}

// keeps evaluates keep, which tombstones pass.
func (t *Topic) keeps(ctx context.Context, r *batch.Record, w *workspace) (bool, error) {
	f := t.rule.keep
	if f == nil || r.Value == nil {
		return true, nil
	}
	if _, ok := t.rule.valueFormat.(*format.JSON); ok {
		if keeps, decided := f.Shortcut(r.Value, &w.value.index); decided {
			return keeps, nil
		}
	}
	in := &w.input
	in.Timestamp = r.Timestamp
	var err error
	if f.Key.Read && r.Key != nil {
		in.Key, err = t.decodeForKeep(ctx, t.keyOf(r), f.Key, &w.key)
		if err != nil {
			return false, t.in(mask.RootKey, err)
		}
	}
	if f.Value.Read {
		in.Value, err = t.decodeForKeep(ctx, t.valueOf(r), f.Value, &w.value)
		if err != nil {
			return false, t.in(mask.RootValue, err)
		}
	}
	if f.Headers {
		in.Headers = make(map[string]any, len(r.Headers))
		for _, h := range r.Headers {
			in.Headers[string(h.Key)] = asText(h.Value)
		}
	}
	keeps, err := f.Keeps(in)
	return keeps, t.in("record", err)
}

func (t *Topic) decodeForKeep(ctx context.Context, p part, use keep.Use, space *partSpace) (any, error) {
	if _, ok := p.format.(*format.JSON); ok {
		return space.decoder.Decode(t.rule.keep, p.root, p.Data, &space.index)
	}
	p.Unpack = t.rule.keep.Unpacks
	return p.format.Decode(ctx, p.Input, use.Fields)
}

// maskPart masks a key or a value. One that is removed need not be readable.
func (t *Topic) maskPart(ctx context.Context, p *part, m *mask.Masker) ([]byte, error) {
	if p.Data == nil {
		return nil, nil
	}
	switch touched := m.Touches(p.node); {
	case p.node.Removes():
		return nil, nil
	case len(p.Data) == 0:
	case touched:
		out, err := p.format.Mask(ctx, p.Input, p.node, m)
		return out, t.in(p.root, err)
	case p.root == mask.RootValue && t.rule.Format != "avro":
		return p.withoutUndeclared(ctx, m)
	}
	return p.Data, nil
}

// withoutUndeclared removes the fields that its schema lacks from a value that no mask touches. Such a value need not be readable.
func (p part) withoutUndeclared(ctx context.Context, m *mask.Masker) ([]byte, error) {
	out := p.Data
	outline, err := p.format.Outline(ctx, p.Input)
	if outline != nil {
		out, err = p.format.Mask(ctx, p.Input, nil, m)
	}
	if mask.IsUnreadable(err) {
		return p.Data, nil
	}
	return out, err
}
