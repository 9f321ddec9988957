// Package rules filters, samples and masks records. The result depends only on the record, its rule and the key, so a record
// that is copied again, or compared, gives the same bytes.
package rules

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"sync"

	"lockstep/config"
	"lockstep/internal/base/xslices"
	"lockstep/internal/rules/format"
	"lockstep/internal/rules/keep"
	"lockstep/internal/rules/mask"
)

// Options are what rules need besides the link's configuration.
type Options struct {
	Schemas format.Schemas // nil without a registry
	IDs     IDs            // nil unless schema ids are rewritten
}

// Set is the compiled rules of a link. A nil Set changes no record.
type Set struct {
	link       config.Link
	ids        IDs
	schemas    format.Schemas
	key        *mask.Key
	formats    map[string]format.Format
	rules      []*rule
	workspaces sync.Pool
}

// rule is a compiled config.Rule.
type rule struct {
	config.Rule
	index int // in the link's rules
	keep  *keep.Filter
	paths mask.Rule
	// sampleBy is empty if the key decides. Otherwise sampleVaries says that one key's records may be both in the sample and not.
	sampleBy     []sampleField
	sampleVaries bool
	// The nodes of a record's parts; nil if the rule only chooses records.
	key, value, headers    *mask.Node
	valueFormat, keyFormat format.Format // keyFormat is nil if it is detected
	masksKey               bool          // by a path
	infos                  []MaskInfo
	optional               []string // the names of those masks, sorted
	// plain and compacted are copied for each topic of the rule.
	plain, compacted *Topic
}

// New compiles a link's rules, and reads its mask key.
func New(link config.Link, opt Options) (*Set, error) {
	s := &Set{link: link, ids: opt.IDs, schemas: opt.Schemas, formats: formats(opt.Schemas)}
	s.workspaces.New = func() any { return &workspace{masker: mask.NewMasker(s.key)} }
	if link.MaskKey.IsSet() {
		secret, err := link.MaskKey.Reveal()
		if err == nil {
			s.key, err = mask.NewKey([]byte(secret))
		}
		if err != nil {
			return nil, fmt.Errorf("mask_key of link %s: %w", link.Name, err)
		}
	}
	for i, c := range link.Rules {
		r := &rule{Rule: c, index: i}
		if err := s.compile(r); err != nil {
			return nil, fmt.Errorf("rules[%d] of link %s: %w", r.index, link.Name, err)
		}
		r.plain, r.compacted = s.newTopic(r, false), s.newTopic(r, true)
		s.rules = append(s.rules, r)
	}
	return s, nil
}

// formats returns the formats by their names in the configuration.
func formats(schemas format.Schemas) map[string]format.Format {
	all := map[string]format.Format{
		"text": format.Text{}, "json": format.NewJSON(schemas), "int": format.Integer{Bytes: 4}, "long": format.Integer{Bytes: 8},
	}
	if schemas != nil {
		all["avro"], all["protobuf"] = format.NewAvro(schemas), format.NewProtobuf(schemas)
	}
	return all
}

func (s *Set) compile(r *rule) (err error) {
	r.valueFormat, r.keyFormat = s.formats[r.Format], s.formats[r.KeyFormat]
	if r.valueFormat == nil || r.KeyFormat != "" && r.keyFormat == nil {
		return errors.New("its format is unknown, or needs the source's schema_registry")
	}
	if r.Keep != "" {
		r.keep, err = keep.Compile(r.Keep)
		if err != nil {
			return fmt.Errorf("keep: %w", err)
		}
	}
	if err := r.compileSample(); err != nil {
		return err
	}
	for _, m := range r.Mask {
		if err := r.addMask(m); err != nil {
			return err
		}
	}
	slices.Sort(r.optional)
	for _, field := range r.Allow {
		p, err := mask.ParseAllowed(field)
		if err != nil {
			return fmt.Errorf("allowed field %q: %w", field, err)
		}
		r.paths.Allow = append(r.paths.Allow, p)
	}
	closed := !slices.ContainsFunc(r.paths.Allow, func(p mask.Path) bool { return p.Shapes()&mask.Encoded != 0 })
	for i, m := range r.paths.Masks {
		r.infos[i].Harmless = closed && m.Optional
	}
	if !r.NamesFields() {
		return nil
	}
	if s.key == nil && r.paths.NeedsKey() {
		return errors.New("it hashes, and the link has no mask_key")
	}
	tree, err := r.paths.Tree()
	r.key, r.value, r.headers = tree.Field(mask.RootKey), tree.Field(mask.RootValue), tree.Field(mask.RootHeaders)
	return err
}

// KeyFingerprint tells mask keys apart, and may be shown. It is empty without a key.
func (s *Set) KeyFingerprint() string {
	if s == nil || s.key == nil {
		return ""
	}
	return hex.EncodeToString(s.key.Fingerprint())
}

// For returns what is done to the records of a source topic, or nil if they pass unchanged. With an error, none may be copied.
func (s *Set) For(topic string, compacted bool) (*Topic, error) {
	if s == nil {
		return nil, nil
	}
	if s.link.Unchanged(topic) {
		return s.withIDs(nil, topic), nil
	}
	if !s.link.Named(topic) {
		return nil, fmt.Errorf("topic %s has no rule, and unmasked does not name it", topic)
	}
	r := s.rules[s.link.RuleIndex(topic)]
	if !compacted {
		return s.withIDs(r.plain.named(topic), topic), nil
	}
	if err := r.checkKeysStayDistinct(topic); err != nil {
		return nil, err
	}
	return s.withIDs(r.compacted.named(topic), topic), nil
}

// Matching returns the rules of a source topic if they have the fingerprint under which records were copied, whether the topic was
// compacted then or not. Unchanged copies always match, with nil.
func (s *Set) Matching(topic string, fingerprint uint64) (*Topic, bool) {
	for _, compacted := range []bool{false, true} {
		if t, err := s.For(topic, compacted); err == nil && t.Fingerprint() == fingerprint {
			return t, true
		}
	}
	return nil, fingerprint == 0
}

// newTopic returns the rule's Topic. Both kinds of topic get an equal one, unless compaction can change the outcome.
func (s *Set) newTopic(r *rule, compacted bool) *Topic {
	t := &Topic{set: s, rule: r}
	t.compacted = compacted && (r.keep != nil || r.sampleVaries || mask.NewMasker(nil).Touches(r.key))
	parts := []string{r.Format, r.KeyFormat, r.Keep, fmt.Sprint(r.sample(), r.OnError == "drop", t.compacted)}
	fields := xslices.Map(r.paths.Masks, maskFingerprint) // in any order they give the same records
	for _, p := range r.paths.Allow {
		fields = append(fields, fmt.Sprintf("allow %q", p.Entry()))
	}
	slices.Sort(fields)
	if r.NamesFields() {
		fields = append(fields, "strict")
	}
	if len(r.sampleBy) > 0 {
		fields = append(fields, fmt.Sprintf("sample_by %q", r.SampleBy))
	}
	if r.NamesFields() && r.paths.NeedsKey() {
		parts = append(parts, s.KeyFingerprint())
	}
	t.fingerprint = fingerprint(append(parts, fields...)...)
	return t
}

// fingerprint is never 0, which stands for unchanged records.
func fingerprint(parts ...string) uint64 {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", parts))
	return max(1, binary.BigEndian.Uint64(sum[:]))
}
