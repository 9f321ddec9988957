package config

import (
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"

	"lockstep/internal/base/input"
	"lockstep/internal/base/xslices"
)

// MaxTopicName is the longest name that Kafka accepts for a topic.
const MaxTopicName = 249

// topicVariable is the placeholder in topics.rename for the source topic's name.
const topicVariable = "{topic}"

// heartbeatsTopic is MirrorMaker 2's topic of heartbeats, which links with mirrormaker.topics write too.
const heartbeatsTopic = "heartbeats"

// brokerTopics are the brokers' internal topics. No setting includes them, since the target would read a copy as its own state.
var brokerTopics = []string{"__consumer_offsets", "__transaction_state", "__share_group_state", "__cluster_metadata"}

// Exclusion is the reason why a link does not copy a source topic.
type Exclusion int

// The exclusions.
const (
	NotExcluded Exclusion = iota
	// ExcludedByConfig is a topic that topics.exclude matches or topics.include does not.
	ExcludedByConfig
	// ExcludedByDefault is a topic that the patterns select and a built-in rule leaves out, although an application may
	// own it: __.* and heartbeats. Its literal name in topics.include selects it.
	ExcludedByDefault
	// ExcludedInternal is the state of the brokers, of Lockstep or of MirrorMaker 2. It holds no application's records.
	ExcludedInternal
	// ExcludedNameTooLong is a selected topic whose name on the target would be longer than Kafka accepts.
	ExcludedNameTooLong
	// ExcludedBadName is a selected topic that topics.renames gives an empty or an internal name.
	ExcludedBadName
	// ExcludedNoRule is a topic that the patterns select on a staging link, and that neither a rule nor unmasked names.
	ExcludedNoRule
)

// remoteLogTopic holds the brokers' metadata of tiered storage.
const remoteLogTopic = "__remote_log_metadata"

// mirrorMakerState matches MirrorMaker 2's offset syncs, with any separator, and the topics of its Connect workers.
var mirrorMakerState = regexp.MustCompile(`\Amm2-(offset-syncs.*|(configs|offsets|status)\..+\.)internal\z`)

// builtIn returns the built-in rule that excludes a topic unless topics.include names it literally, and a description of the topic.
func (l Link) builtIn(topic string) (Exclusion, string) {
	sep := l.MirrorMaker.Sep()
	internal := strings.HasPrefix(topic, "mm2") && strings.HasSuffix(topic, sep+"internal")
	switch {
	case topic == remoteLogTopic:
		return ExcludedInternal, "the brokers' metadata of tiered storage"
	case strings.HasPrefix(topic, "__"):
		return ExcludedByDefault, "named like an internal topic of Kafka or of a tool (__.*)"
	case strings.HasPrefix(topic, "lockstep."):
		return ExcludedInternal, `state of lockstep (lockstep\..*)`
	case mirrorMakerState.MatchString(topic), l.MirrorMaker.HasPolicy() && (internal || strings.HasPrefix(topic, ".")):
		return ExcludedInternal, "state of MirrorMaker 2"
	case strings.HasSuffix(topic, ".checkpoints.internal"), strings.HasSuffix(topic, sep+"checkpoints"+sep+"internal"):
		return ExcludedInternal, "a checkpoints topic of MirrorMaker 2"
	case topic == l.Target+sep+heartbeatsTopic:
		return ExcludedInternal, "what a link from " + l.Target + " writes for readers of MirrorMaker 2"
	case topic == heartbeatsTopic:
		return ExcludedByDefault, "named like the heartbeats topic of MirrorMaker 2 (heartbeats)"
	}
	return NotExcluded, ""
}

// selector is a link's compiled topic patterns.
type selector struct {
	include, exclude patternList
	literals         map[string]bool // names that topics.include gives literally

	renames   []TopicRename
	renamers  []*renamer
	byMatch   input.PatternIndex // of the renamers
	byOutcome input.PatternIndex // of the names that they make
}

// newSelector compiles the patterns. The error names the first pattern that is not a regular expression.
func newSelector(t Topics) (*selector, error) {
	s := &selector{include: compilePatterns(t.Include), exclude: compilePatterns(t.Exclude), literals: map[string]bool{}, renames: t.Renames}
	for _, list := range []*patternList{&s.include, &s.exclude} {
		if _, err := list.Invalid(); err != nil {
			return nil, err
		}
	}
	for _, p := range t.Include {
		s.literals[p] = true
		if name, ok := literalName(p); ok {
			s.literals[name] = true
		}
	}
	for _, rename := range t.Renames {
		r, err := newRenamer(rename)
		if err != nil {
			return nil, err
		}
		s.renamers = append(s.renamers, r)
	}
	s.byMatch = input.NewPatternIndex(xslices.Map(s.renamers, func(r *renamer) string { return r.Match }))
	s.byOutcome = input.NewPatternIndex(xslices.Map(s.renamers, (*renamer).madePattern))
	return s, nil
}

func (s *selector) compiledFrom(t Topics) bool {
	same := func(r *renamer, t TopicRename) bool { return r.TopicRename == t }
	return s.include.compiledFrom(t.Include) && s.exclude.compiledFrom(t.Exclude) &&
		(sameLongList(s.renames, t.Renames, len(t.Renames)) || slices.EqualFunc(s.renamers, t.Renames, same))
}

// literalName returns the only name that a pattern matches, such as "a.b" for `a\.b`.
func literalName(pattern string) (string, bool) {
	re, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil || re.Op != syntax.OpLiteral || re.Flags&syntax.FoldCase != 0 {
		return "", false
	}
	return string(re.Rune), true
}

// patterns returns the link's selector, or compiles a new one if the link's patterns have changed.
func (l Link) patterns() (*selector, error) {
	if s := l.selector; s != nil && s.compiledFrom(l.Topics) {
		return s, nil
	}
	return newSelector(l.Topics)
}

// Selects reports whether the link copies the source topic, and why not. topics.exclude wins over topics.include.
// Internal topics are selected only by their literal name in topics.include; the brokers' own never.
func (l Link) Selects(topic string) (bool, string) {
	by, why := l.Excludes(topic)
	return by == NotExcluded, why
}

// Excludes is Selects with the kind of reason, which distinguishes the operator's choice from a built-in default.
func (l Link) Excludes(topic string) (Exclusion, string) {
	if slices.Contains(brokerTopics, topic) || l.forward != nil && slices.Contains(brokerTopics, l.TargetTopic(topic)) {
		return ExcludedInternal, "it belongs to the brokers and is never copied"
	}
	s, err := l.patterns()
	if err != nil {
		return ExcludedByConfig, fmt.Sprintf("the link's topic patterns are not valid: %v", err)
	}
	name, by, why := l.original(topic)
	if by != NotExcluded {
		return by, why
	}
	if why := s.refuses(name); why != "" {
		return ExcludedByConfig, why
	}
	if by, what := l.builtIn(name); by != NotExcluded && !s.literals[name] {
		return by, fmt.Sprintf("it is %s; to copy it, name it literally in topics.include", what)
	}
	if !l.Named(topic) {
		return ExcludedNoRule, "no rule matches it; to copy it, add a rule or name it in unmasked"
	}
	target := l.TargetTopic(topic)
	if len(target) > MaxTopicName {
		return ExcludedNameTooLong, fmt.Sprintf("%s makes a name of %d characters, more than the %d that Kafka accepts", l.RenameKey(), len(target), MaxTopicName)
	}
	if why := l.badName(topic, target); why != "" {
		return ExcludedBadName, why
	}
	return NotExcluded, ""
}

// NamedInExclude reports whether a pattern of topics.exclude matches a topic.
func (l Link) NamedInExclude(topic string) bool {
	s, err := l.patterns()
	return err == nil && s.exclude.Matches(topic)
}

// asksFor reports whether the link selects the topic, however long its name on the target would be.
func (l Link) asksFor(topic string) bool {
	by, _ := l.Excludes(topic)
	return by == NotExcluded || by == ExcludedNameTooLong
}

// refuses returns why the patterns exclude the topic, or "".
func (s *selector) refuses(topic string) string {
	if i := s.exclude.First(topic); i >= 0 {
		return fmt.Sprintf("topics.exclude %q matches", s.exclude.Text(i))
	}
	if !s.literals[topic] && !s.include.Matches(topic) {
		return "no pattern of topics.include matches"
	}
	return ""
}

// Filter returns a function that reports whether the named topic config is synced. The error names a
// pattern of exclude that is not a regular expression; a configuration from Load has none.
func (c Configs) Filter() (func(setting string) bool, error) {
	excludes, err := compileKey("configs.exclude", c.Exclude)
	if err != nil {
		return nil, err
	}
	return func(setting string) bool { return c.Sync && !excludes.Matches(setting) }, nil
}

// Trims reports whether the link is in charge of its mirrors' retention, and so deletes from them what the source has deleted.
func (c Configs) Trims() bool {
	syncs, err := c.Filter()
	return err == nil && c.Retention == "open" && syncs("retention.ms") && syncs("retention.bytes")
}
