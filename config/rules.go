package config

import (
	"slices"

	"lockstep/internal/base/xslices"
)

// Rule says what happens to the records of some topics before they are written to the target.
type Rule struct {
	Topics    []string `yaml:"topics" json:"topics"`         // patterns for whole names on the source
	Format    string   `yaml:"format" json:"format"`         // of values: json, avro, protobuf, text
	KeyFormat string   `yaml:"key_format" json:"key_format"` // text, json, avro, protobuf, int, long; "" is detected per record
	Keep      string   `yaml:"keep" json:"keep"`             // CEL; "" keeps all records
	Sample    float64  `yaml:"sample" json:"sample"`         // fraction of the keys that is copied, in (0, 1]
	OnError   string   `yaml:"on_error" json:"on_error"`     // stop, drop
	Allow     []string `yaml:"allow" json:"allow"`           // the fields that stay in clear
	Mask      []Mask   `yaml:"mask,omitempty" json:"mask,omitempty"`

	Strict   bool     `yaml:"strict,omitempty" json:"strict,omitempty"`       // required beside Allow or Mask, which without it meant less up to 0.6.0
	SampleBy []string `yaml:"sample_by,omitempty" json:"sample_by,omitempty"` // paths, of which the first with a value replaces the key in Sample
	Start    string   `yaml:"start,omitempty" json:"start,omitempty"`         // as Link.Start; "" is the link's
	StopAt   string   `yaml:"stop_at,omitempty" json:"stop_at,omitempty"`     // as Link.StopAt, or StopNever; "" is the link's
}

// NamesFields reports whether the rule passes only the fields that it names. Any other rule only chooses records, and copies them as
// they are if the link's Unmasked names their topic.
func (r Rule) NamesFields() bool { return len(r.Allow)+len(r.Mask) > 0 }

// filters reports whether the rule may leave out records between its topics' start and stop.
func (r Rule) filters() bool { return r.Keep != "" || r.Sample != 0 && r.Sample != 1 }

// Limits of a link's rules. The number of rules has the limit of every list, maxEntries.
const (
	maxMasks   = 200  // per rule
	maxAllowed = 1000 // per rule
	minMaskKey = 16   // bytes
)

func ruleKeys() []Key {
	const rule = "links[].rules[]"
	return append([]Key{
		{Path: "links[].mask_key", Reload: ReloadLive, Type: TypeSecret, Allowed: "env:NAME, file:PATH (reloaded when it changes), or the key itself",
			Help:   "Secret key of hashes and realistic masks, of at least 16 bytes.",
			Advice: "Required if a rule has those; another key gives other values, so refresh the link after you change it."},
		{Path: "links[].unmasked", Reload: ReloadLive, Type: TypeList, Allowed: patternsAllowed, check: checkPattern,
			Help:   "Topics that a staging link copies with all fields in clear, unless their rule has allow or mask.",
			Advice: "List those without personal data: a topic that has no rule and is not listed is not copied."},
		{Path: "links[].rules", Reload: ReloadLive, Type: TypeSeq, Allowed: "at most 1000",
			Help:   "Filters and masks of a staging link; the first rule that matches a topic applies.",
			Advice: "The command lockstep rules suggest drafts them, and lockstep rules test shows their result."},
		{Path: rule, Type: TypeSection,
			Help: "One rule, and the topics that it covers."},
		{Path: rule + ".topics", Type: TypeList, Required: true, Example: `["users"]`, Allowed: patternsAllowed, check: checkPattern,
			Help:   "Source topics to which this rule applies.",
			Advice: "Put narrow patterns before broad ones."},
		{Path: rule + ".format", Type: TypeEnum, Default: "json", Values: []string{"json", "avro", "protobuf", "text"},
			Help:   "Format in which the rule reads record values.",
			Advice: "Match the producers' serializer; avro and protobuf need the source's schema_registry, and text has no fields."},
		{Path: rule + ".key_format", Type: TypeText, Allowed: "text, json, avro, protobuf, int, long, or empty",
			check:  oneOf("text", "json", "avro", "protobuf", "int", "long"),
			Help:   "Format in which the rule reads record keys; empty is the rule's format if the key starts like it, and otherwise text.",
			Advice: "Set it for binary keys, such as long for LongSerializer."},
		{Path: rule + ".keep", Type: TypeText, Allowed: "CEL over key, value, headers, timestamp", multiline: true, check: checkKeep,
			Help:   "Condition that a record must meet to be copied, such as value.country == \"DE\" for one country.",
			Advice: "Set it to filter by content, and test optional fields with has()."},
		{Path: rule + ".sample", Type: TypeFraction, Default: "1",
			Help:   "Fraction of the record keys to copy; every topic gets the same keys.",
			Advice: "Lower it for a smaller copy whose topics still join."},
		{Path: rule + ".sample_by", Type: TypeList, Allowed: "a path such as value.customer_id, or a list of them", check: checkSampleBy, Single: true,
			Help:   "Field that sample uses in place of the key; of several, the first that is neither missing nor null.",
			Advice: "Name the field that holds another topic's key, so that orders follow their customers."},
		{Path: rule + ".start", Type: TypeText, Allowed: "as the link's start; empty is the link's", check: checkRuleStart,
			Help:   "Where the first copy or a refresh of the rule's topics starts, in place of the link's start and of --from.",
			Advice: "Use earliest for compacted topics that a slice refers to."},
		{Path: rule + ".stop_at", Type: TypeText, Allowed: "never, or as the link's stop_at; empty is the link's", check: checkRuleStopAt,
			Help:   "Time at which copying the rule's topics ends, in place of the link's stop_at and of --to.",
			Advice: "Use never for compacted topics that a slice refers to, since a key's only record may be newer than the slice."},
		{Path: rule + ".on_error", Type: TypeEnum, Default: "stop", Values: []string{"stop", "drop"},
			Help:   "What a record that the rule cannot read causes: the lane stops, or the record is counted and dropped.",
			Advice: "Use drop if the copy may lack such records."},
		{Path: rule + ".allow", Type: TypeList, Allowed: "at most 1000 paths, such as value.id or value.id as number", check: checkAllowed,
			Help:   "Fields that stay in clear; all others without a mask are removed, and the key is hashed unless it is listed.",
			Advice: "List each field that says nothing about a person; as any allows all that is below a path, also later fields."},
		{Path: rule + ".strict", Type: TypeBool, Default: "false",
			Help:   "States that the rule passes only the fields that it names, each in its shape.",
			Advice: "Required with allow or mask."},
		{Path: rule + ".mask", Type: TypeSeq, Allowed: "at most 200",
			Help:   "Masks, each of which replaces or removes a field.",
			Advice: "Add one for each field with personal data."},
	}, maskKeys()...)
}

// HasRules reports whether the link has Rules or Unmasked. A staging link without them copies nothing.
func (l Link) HasRules() bool { return len(l.Rules) > 0 || len(l.Unmasked) > 0 }

// RuleFor returns the first rule that matches a source topic.
func (l Link) RuleFor(topic string) (Rule, bool) {
	if i := l.RuleIndex(topic); i >= 0 {
		return l.Rules[i], true
	}
	return Rule{}, false
}

// RuleIndex returns the position in Rules of the rule that RuleFor returns, or -1.
func (l Link) RuleIndex(topic string) int {
	if len(l.Rules) == 0 {
		return -1
	}
	return l.rulePatterns().topics.firstEntry(topic)
}

// Named reports whether anything of a source topic may be copied: the link is a standby, the topic's rule names fields, or Unmasked
// names the topic.
func (l Link) Named(topic string) bool {
	if l.copiesAll() {
		return true
	}
	s := l.rulePatterns()
	r, _ := l.RuleFor(topic)
	return !s.invalid && (r.NamesFields() || s.unmasked.Matches(topic))
}

// Unchanged reports whether all records of a source topic, from its start to its stop, may be copied as they are.
func (l Link) Unchanged(topic string) bool {
	r, _ := l.RuleFor(topic)
	return !r.NamesFields() && !r.filters() && l.Named(topic)
}

func (l Link) copiesAll() bool { return !l.Staging() && !l.HasRules() }

// ruleSelector holds the compiled patterns of a link's Rules and Unmasked.
type ruleSelector struct {
	rules    []Rule
	texts    [][]string // a copy of each rule's topics
	topics   entryPatterns
	unmasked patternList
	invalid  bool // a pattern does not compile, which Load reports
}

func newRuleSelector(l Link) *ruleSelector {
	s := &ruleSelector{rules: l.Rules, unmasked: compilePatterns(l.Unmasked)}
	s.texts = xslices.Map(l.Rules, func(r Rule) []string { return slices.Clone(r.Topics) })
	s.topics = compileEntries(l.Rules, func(r Rule) []string { return r.Topics })
	_, inRules := s.topics.Invalid()
	_, inUnmasked := s.unmasked.Invalid()
	s.invalid = inRules != nil || inUnmasked != nil
	return s
}

func (s *ruleSelector) compiledFrom(rules []Rule, unmasked []string) bool {
	same := func(texts []string, r Rule) bool { return slices.Equal(texts, r.Topics) }
	return s.unmasked.compiledFrom(unmasked) && (sameLongList(s.rules, rules, len(s.topics.entries)) || slices.EqualFunc(s.texts, rules, same))
}

// rulePatterns returns the link's ruleSelector, compiled again if the link's patterns have changed.
func (l Link) rulePatterns() *ruleSelector {
	if s := l.ruleSelector; s != nil && s.compiledFrom(l.Rules, l.Unmasked) {
		return s
	}
	return newRuleSelector(l)
}
