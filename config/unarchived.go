package config

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"lockstep/internal/base/input"
	"lockstep/internal/base/xslices"
)

// Unarchived returns those of a link's source topics that move, that an archive of the source selects, and that no archive of the
// target selects under their names there. lines are the entries of archives that would select them, each in one line of YAML.
func (c *Config) Unarchived(l Link, topics []string, moves func(topic string) bool) (lacking, lines []string) {
	ofTarget := xslices.Map(c.archivesOf(l.Target), Archive.Selection)
	lacks := func(topic string) bool {
		return moves(topic) && !slices.ContainsFunc(ofTarget, func(s Link) bool { return s.asksFor(l.TargetTopic(topic)) })
	}
	taken := slices.Clone(c.Archives)
	for _, old := range c.archivesOf(l.Source) {
		archived := xslices.Filter(topics, old.Selection().asksFor)
		left := xslices.Filter(archived, lacks)
		if len(left) == 0 {
			continue
		}
		next := old.placedFor(l.Target, taken)
		next.Topics = old.topicsOnTarget(l, topics)
		next.Groups = old.groupsOnTarget(l)
		taken = append(taken, next)
		lacking = append(lacking, left...)
		lines = append(lines, next.line())
	}
	slices.Sort(lacking)
	return slices.Compact(lacking), lines
}

// archivesOf returns the archives of a cluster. One with its own user names the same brokers under another name.
func (c *Config) archivesOf(cluster string) []Archive {
	brokers := xslices.SetOf(c.Clusters[cluster].Brokers)
	return xslices.Filter(c.Archives, func(a Archive) bool {
		return a.Source == cluster || slices.ContainsFunc(c.Clusters[a.Source].Brokers, func(b string) bool { return brokers[b] })
	})
}

// placedFor returns a as an archive of another cluster, with a name and a URL that are not taken.
func (a Archive) placedFor(cluster string, taken []Archive) Archive {
	next := a
	next.Source = cluster
	for n, suffix := 2, "-"+cluster; ; n, suffix = n+1, fmt.Sprintf("-%s-%d", cluster, n) {
		name := a.Name + suffix
		next.Name = name[max(0, len(name)-maxName):]
		next.URL = storeBeside(a.URL, suffix)
		if !slices.ContainsFunc(taken, func(o Archive) bool { return o.Name == next.Name || canonicalStore(o.URL) == canonicalStore(next.URL) }) {
			return next
		}
	}
}

// storeBeside appends a suffix to a store's directory or prefix. The root of a bucket gets a prefix, which its archive never lists:
// a bucket with a guessed name could be a stranger's.
func storeBeside(store, suffix string) string {
	if dir := input.StoreDirectory(store); dir != "" {
		if last := filepath.Base(dir); last == "." || last == ".." {
			dir = input.Absolute(dir)
		}
		return strings.TrimRight(dir, "/") + suffix
	}
	place := store[:strings.IndexAny(store+"?", "?#")]
	prefix := strings.TrimRight(place, "/")
	if strings.Count(prefix, "/") == len("//") {
		prefix += "/archive"
	}
	return prefix + suffix + store[len(place):]
}

// topicsOnTarget keeps the patterns, so that they select later topics too. If they would then select other mirrors than those of
// the archived topics, as they can with topics.renames, it names those.
func (a Archive) topicsOnTarget(l Link, topics []string) ArchiveTopics {
	src, dst := l.TopicTemplates()
	renamed := ArchiveTopics{Include: renamePatterns(a.Topics.Include, topicVariable, src, dst), Exclude: renamePatterns(a.Topics.Exclude, topicVariable, src, dst)}
	before, after := a.Selection(), Archive{Topics: renamed}.Selection()
	if !slices.ContainsFunc(topics, func(t string) bool { return before.asksFor(t) != after.asksFor(l.TargetTopic(t)) }) {
		return renamed
	}
	return ArchiveTopics{Include: xslices.Map(xslices.Filter(topics, before.asksFor), func(t string) string { return regexp.QuoteMeta(l.TargetTopic(t)) })}
}

// groupsOnTarget leaves out the lists that have their defaults.
func (a Archive) groupsOnTarget(l Link) ArchiveGroups {
	src, dst := l.Groups.Templates()
	rename := func(patterns []string, byDefault ...string) []string {
		if patterns == nil || slices.Equal(patterns, byDefault) {
			return nil
		}
		return renamePatterns(patterns, groupVariable, src, dst)
	}
	return ArchiveGroups{Include: rename(a.Groups.Include, ".*"), Exclude: rename(a.Groups.Exclude, consoleGroups), Pipelines: rename(a.Groups.Pipelines)}
}

// renamePatterns turns patterns of the names that the template src makes into patterns of those that dst makes. The result is not nil.
func renamePatterns(patterns []string, variable, src, dst string) []string {
	quoted := regexp.QuoteMeta(variable)
	out := []string{}
	for _, p := range patterns {
		if plain, ok := invert(regexp.QuoteMeta(src), quoted, p); ok {
			p = plain
		}
		if dst != "" && dst != variable {
			p = strings.TrimSuffix(strings.TrimPrefix(p, "^"), "$")
			if strings.ContainsAny(p, "|(") {
				p = "(?:" + p + ")"
			}
		}
		out = append(out, apply(regexp.QuoteMeta(dst), quoted, p))
	}
	return out
}

// line returns a as an entry of archives. It leaves out a literal key and a URL that may hold a login, so such a line is rejected
// until they are added.
func (a Archive) line() string {
	var withheld []string
	keys := yamlKeys{}.text("name", a.Name).text("source", a.Source)
	_, query, _ := strings.Cut(a.URL, "?")
	if input.MayHoldLogin(input.StoreDirectory(a.URL)) || strings.Contains(query, "@") || strings.Contains(query, "%40") {
		withheld = append(withheld, "a url of its own")
	} else {
		keys = keys.text("url", a.URL)
	}
	if a.Encryption == EncryptionNone {
		keys = keys.text("encryption", a.Encryption)
	} else if a.Key.reference() == "" {
		withheld = append(withheld, "the key")
	}
	keys = keys.text("key", a.Key.reference()).filled("recipients", a.Recipients).
		section("topics", yamlKeys{}.list("include", a.Topics.Include).filled("exclude", a.Topics.Exclude)).
		section("groups", yamlKeys{}.list("include", a.Groups.Include).list("exclude", a.Groups.Exclude).filled("pipelines", a.Groups.Pipelines)).
		span("every", a.Every).span("keep_for", a.KeepFor).span("open_transactions", a.OpenTransactions)
	if a.Transactions == TransactionsWhole {
		keys = keys.text("transactions", a.Transactions)
	}
	if len(withheld) > 0 {
		return "- " + keys.String() + " # add " + strings.Join(withheld, " and ")
	}
	return "- " + keys.String()
}
