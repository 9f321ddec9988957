package config

import (
	"regexp"
	"slices"

	"lockstep/internal/input"
)

// The purposes of a link.
const (
	PurposeStandby = "standby"
	PurposeStaging = "staging"
)

// Rule says what happens to the records of some topics before they are written to the target.
type Rule struct {
	Topics    []string `yaml:"topics" json:"topics"`         // patterns for whole names on the source
	Format    string   `yaml:"format" json:"format"`         // of values: json, avro, protobuf, text
	KeyFormat string   `yaml:"key_format" json:"key_format"` // text, json, avro, protobuf, int, long; "" is detected per record
	Keep      string   `yaml:"keep" json:"keep"`             // CEL; "" keeps all records
	Sample    float64  `yaml:"sample" json:"sample"`         // fraction of the keys that is copied, in (0, 1]
	OnError   string   `yaml:"on_error" json:"on_error"`     // stop, drop
	Allow     []string `yaml:"allow" json:"allow"`           // if not empty, every other field is masked
	Mask      []Mask   `yaml:"mask,omitempty" json:"mask,omitempty"`
}

// Mask replaces the fields of a record that Field or Tag names.
type Mask struct {
	Field string `yaml:"field" json:"field"`
	With  string `yaml:"with" json:"with"`   // remove, constant, last, hash
	Value string `yaml:"value" json:"value"` // for constant
	N     int    `yaml:"n" json:"n"`         // for last

	// Unset, these are left out of the JSON, so that Config.Digest agrees with versions that lack them.
	Tag      string `yaml:"tag,omitempty" json:"tag,omitempty"`           // in place of Field: the fields that have this tag in their schema
	Optional bool   `yaml:"optional,omitempty" json:"optional,omitempty"` // a schema may lack Field
}

// Limits of a link's rules. The number of rules has the limit of every list, maxEntries.
const (
	maxMasks   = 200  // per rule
	maxAllowed = 1000 // per rule
	minMaskKey = 16   // bytes
)

func ruleKeys() []Key {
	const rule, mask = "links[].rules[]", "links[].rules[].mask[]"
	return []Key{
		{Path: "links[].mask_key", Reload: ReloadLive, Type: TypeSecret, Allowed: "env:NAME, file:PATH (reloaded when it changes), or the key itself",
			Help: "Key for hash, at least 16 bytes."},
		{Path: "links[].unmasked", Reload: ReloadLive, Type: TypeList, Allowed: patternsAllowed, check: checkPattern,
			Help: "Topics copied unchanged if no rule matches."},
		{Path: "links[].rules", Reload: ReloadLive, Type: TypeSeq, Allowed: "at most 1000",
			Help: "The first matching rule applies; other topics need unmasked."},
		{Path: rule, Type: TypeSection, Help: "One rule."},
		{Path: rule + ".topics", Type: TypeList, Required: true, Example: `["users"]`, Allowed: patternsAllowed, check: checkPattern,
			Help: "Source topics."},
		{Path: rule + ".format", Type: TypeEnum, Default: "json", Values: []string{"json", "avro", "protobuf", "text"},
			Help: "Format of values."},
		{Path: rule + ".key_format", Type: TypeText, Allowed: "text, json, avro, protobuf, int, long, or empty",
			check: oneOf("text", "json", "avro", "protobuf", "int", "long"), Help: "Format of keys; empty detects it."},
		{Path: rule + ".keep", Type: TypeText, Allowed: "CEL over key, value, headers, timestamp", multiline: true, check: checkKeep,
			Help: "Records to copy."},
		{Path: rule + ".sample", Type: TypeFraction, Default: "1", Help: "Fraction of keys to copy."},
		{Path: rule + ".on_error", Type: TypeEnum, Default: "stop", Values: []string{"stop", "drop"},
			Help: "What an unreadable record causes."},
		{Path: rule + ".allow", Type: TypeList, Allowed: "at most 1000 paths such as value.id", check: checkAllowed,
			Help: "Mask every field but these."},
		{Path: rule + ".mask", Type: TypeSeq, Allowed: "at most 200", Help: "Fields to mask."},
		{Path: mask, Type: TypeSection, Help: "One mask."},
		{Path: mask + ".field", Type: TypeText, Example: "value.email", Allowed: "a path such as key, headers.ip, value.cards[*].no or value.**.email",
			check: checkField, Help: "The field; required without tag."},
		{Path: mask + ".with", Type: TypeEnum, Required: true, Example: "remove", Values: []string{"remove", "constant", "last", "hash"},
			Help: "The mask."},
		{Path: mask + ".value", Type: TypeText, Allowed: "text, number or boolean", Help: "For constant."},
		{Path: mask + ".n", Type: TypeInt, Default: "0", Min: 0, Max: 1000, Allowed: "1 to 1000", Help: "Characters that last keeps."},
		{Path: mask + ".tag", Type: TypeText, Allowed: "a schema's tag such as PII", Help: "Mask the fields with this tag."},
		{Path: mask + ".optional", Type: TypeBool, Default: "false", Help: "Copy records whose schema lacks the field."},
	}
}

// Staging reports whether the link feeds a test environment instead of a standby.
func (l Link) Staging() bool { return l.Purpose == PurposeStaging }

// HasRules reports whether the link copies only the topics that have a rule or that Unmasked names.
func (l Link) HasRules() bool { return len(l.Rules) > 0 || len(l.Unmasked) > 0 }

// RuleFor returns the first rule that matches a source topic. A rule takes precedence over Unmasked.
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
	return slices.IndexFunc(l.rulePatterns().rules, func(p patternList) bool { return p.matches(topic) })
}

// Unchanged reports whether the records of a source topic may be copied as they are: the link has no rules, or Unmasked
// names the topic and no rule does.
func (l Link) Unchanged(topic string) bool {
	if !l.HasRules() {
		return true
	}
	s := l.rulePatterns()
	return !s.invalid && s.unmasked.matches(topic) && l.RuleIndex(topic) < 0
}

// patternList is a list of compiled patterns and the texts they were made from.
type patternList struct {
	texts    []string
	compiled []*regexp.Regexp
}

// compilePatterns omits the patterns that are not valid.
func compilePatterns(texts []string) patternList {
	list := patternList{texts: slices.Clone(texts)}
	for _, text := range texts {
		if re, err := input.CompileWhole(text); err == nil {
			list.compiled = append(list.compiled, re)
		}
	}
	return list
}

func (p patternList) matches(name string) bool {
	return slices.ContainsFunc(p.compiled, func(re *regexp.Regexp) bool { return re.MatchString(name) })
}

// ruleSelector holds the compiled patterns of a link's Rules and Unmasked.
type ruleSelector struct {
	rules    []patternList
	unmasked patternList
	invalid  bool // a pattern does not compile, which Load reports
}

func newRuleSelector(l Link) *ruleSelector {
	s := &ruleSelector{}
	compile := func(texts []string) patternList {
		list := compilePatterns(texts)
		s.invalid = s.invalid || len(list.compiled) < len(texts)
		return list
	}
	s.unmasked = compile(l.Unmasked)
	for _, r := range l.Rules {
		s.rules = append(s.rules, compile(r.Topics))
	}
	return s
}

// rulePatterns returns the link's ruleSelector, compiled again if the link's patterns have changed.
func (l Link) rulePatterns() *ruleSelector {
	same := func(p patternList, r Rule) bool { return slices.Equal(p.texts, r.Topics) }
	if s := l.ruleSelector; s != nil && slices.Equal(s.unmasked.texts, l.Unmasked) && slices.EqualFunc(s.rules, l.Rules, same) {
		return s
	}
	return newRuleSelector(l)
}
