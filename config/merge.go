package config

import "strings"

// The values of a link's merge key besides a size.
const (
	MergeAuto = "auto"
	MergeOff  = "off"
)

// Sizes of merged batches.
const (
	// AutoMergeBytes is the default of max.partition.fetch.bytes and of replica.fetch.max.bytes. A fetch returns a larger batch only
	// for the first of its partitions.
	AutoMergeBytes = 1 << 20
	// MaxMergeBytes is the most that any release has merged.
	MaxMergeBytes = 4 << 20
	minMergeBytes = 1 << 10
)

// TopicMerge replaces a link's merge key for some source topics.
type TopicMerge struct {
	Topics []string `yaml:"topics" json:"topics"`
	Merge  string   `yaml:"merge" json:"merge"`
}

func mergeKeys() []Key {
	const allowed = "auto, off, or a size from 1KiB to 4MiB"
	return []Key{
		{Path: "links[].merge", Reload: ReloadLive, Type: TypeText, Default: MergeAuto, Allowed: allowed, check: checkMerge,
			Help:   "Largest batch that a lane makes by merging small ones; auto is 1MiB, or less if a quota requires it.",
			Advice: "Lower it or turn it off for consumers with limits that Lockstep cannot see; a distant target is then slower."},
		{Path: "links[].merge_topics", Reload: ReloadLive, Type: TypeSeq, Allowed: "a list of topics and merge",
			Help:   "Topics with another limit than merge; the first match wins.",
			Advice: "Use it if only the consumers of some topics need small batches."},
		{Path: "links[].merge_topics[]", Type: TypeSection,
			Help: "One limit, and the topics that get it."},
		{Path: "links[].merge_topics[].topics", Type: TypeList, Required: true, Example: `["jobs"]`, Allowed: patternsAllowed, check: checkPattern,
			Help:   "Source topics to which this entry applies.",
			Advice: "Put narrow patterns before broad ones."},
		{Path: "links[].merge_topics[].merge", Type: TypeText, Required: true, Example: "64KiB", Allowed: allowed, check: checkMerge,
			Help:   "Largest merged batch for these topics, in place of the link's merge.",
			Advice: "Use off to keep the source's batches."},
		{Path: "links[].merge_ignores", Reload: ReloadLive, Type: TypeList, Allowed: patternsAllowed, check: checkPattern,
			Help:   "Users, client ids and share groups whose quotas or existence do not limit merging.",
			Advice: "List one that lockstep status names as the limit, if it does not read the mirrors or can take large batches."},
	}
}

// parseMerge returns the size of the largest merged batch, 0 for off.
func parseMerge(text string) (size int64, wrong string) {
	switch strings.ToLower(text) {
	case MergeAuto, "":
		return AutoMergeBytes, ""
	case MergeOff, "false": // Helm and other tools with YAML 1.1 turn off into false
		return 0, ""
	}
	size, err := ParseSize(text)
	switch {
	case err != nil:
		return 0, err.Error()
	case size < minMergeBytes || size > MaxMergeBytes:
		return 0, quote(text) + " is out of range"
	}
	return size, ""
}

func checkMerge(text string) string {
	_, wrong := parseMerge(text)
	return wrong
}

// Merging is a link's merge keys with their patterns compiled. What Load would reject merges or matches nothing.
type Merging struct {
	link    Link
	topics  entryPatterns // of link.MergeTopics
	ignores patternList
}

// Merging compiles the link's merge keys.
func (l Link) Merging() Merging {
	topics := compileEntries(l.MergeTopics, func(t TopicMerge) []string { return t.Topics })
	return Merging{link: l, topics: topics, ignores: compilePatterns(l.MergeIgnores)}
}

// Largest returns the size of the largest merged batch for a source topic, 0 if merging is off.
func (m Merging) Largest(topic string) int64 {
	text := m.link.Merge
	if i := m.topics.firstEntry(topic); i >= 0 {
		text = m.link.MergeTopics[i].Merge
	}
	size, _ := parseMerge(text)
	return size
}

// Ignores reports whether merge_ignores matches the name of a user, client id or share group.
func (m Merging) Ignores(name string) bool { return m.ignores.Matches(name) }
