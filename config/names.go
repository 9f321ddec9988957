package config

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// TargetTopic returns the name that the source topic has on the target.
func (l Link) TargetTopic(src string) string {
	if l.forward == nil {
		s := l.renaming()
		for _, i := range s.byMatch.Candidates(src) {
			if dst, ok := s.renamers[i].rename(src); ok {
				return dst
			}
		}
		return apply(l.topicTemplate(src), topicVariable, src)
	}
	if original, ok := l.forward.SourceTopic(src); ok {
		return original
	}
	return src // which is not selected
}

// SourceTopic is the inverse of TargetTopic. ok is false for a name that the link gives to no topic, or only by a pattern
// of topics.renames that cannot be reversed. Where several topics could have the name, the order of topics.renames decides.
func (l Link) SourceTopic(dst string) (src string, ok bool) {
	if l.forward != nil {
		return l.forward.TargetTopic(dst), true
	}
	switch names, _ := l.preimages(dst); len(names) {
	case 0:
		return "", false
	case 1:
		return names[0], true
	default:
		return l.likeliest(names), true
	}
}

// MayWrite reports whether the link would copy some source topic to a topic of this name.
func (l Link) MayWrite(dst string) bool {
	names, complete := l.SourceTopics(dst)
	return len(names) > 0 || !complete
}

// renaming returns the selector with the compiled topics.renames. It has none if a pattern is not valid, and the link then
// selects no topic.
func (l Link) renaming() *selector {
	if len(l.Topics.Renames) == 0 {
		return noRenames
	}
	s, _ := l.patterns()
	return cmp.Or(s, noRenames)
}

var noRenames = &selector{}

// RenamesByPattern reports whether the link has topics.renames, or reverses a link that has. TopicTemplates is then not enough.
func (l Link) RenamesByPattern() bool {
	return len(l.Topics.Renames) > 0 || l.forward != nil && l.forward.RenamesByPattern()
}

// RenameKey returns the key that names the link's topics, for messages.
func (l Link) RenameKey() string {
	if l.RenamesByPattern() {
		return "topics.renames"
	}
	return "topics.rename"
}

// topicTemplate returns the template of a topic's name on the target. MirrorMaker 2's identity policy keeps the prefix of
// every name that ends in "heartbeats".
func (l Link) topicTemplate(src string) string {
	if l.MirrorMaker.Policy == PolicyIdentity && strings.HasSuffix(src, heartbeatsTopic) {
		return l.Source + l.MirrorMaker.Sep() + topicVariable
	}
	return l.Topics.Rename
}

// TopicTemplates returns the templates that turn a name matched by the link's patterns into the topic's names on the source
// and on the target. "" keeps the name.
func (l Link) TopicTemplates() (source, target string) {
	if l.forward != nil {
		return l.forward.Topics.Rename, ""
	}
	return "", l.Topics.Rename
}

// Templates is [Link.TopicTemplates] for groups.
func (g Groups) Templates() (source, target string) { return g.forwardRename, g.Rename }

// Renames reports whether topics or groups have other names on the target.
func (l Link) Renames() bool {
	if l.forward != nil {
		return l.forward.Renames()
	}
	return l.RenamesByPattern() || l.TargetTopic("t") != "t" || apply(l.Groups.Rename, groupVariable, "g") != "g"
}

// apply returns the name that a template makes. The empty template keeps the name.
func apply(template, variable, name string) string {
	if template == "" {
		return name
	}
	return strings.Replace(template, variable, name, 1)
}

// invert returns the name from which a template made another.
func invert(template, variable, made string) (name string, ok bool) {
	before, after, _ := strings.Cut(template, variable)
	name, starts := strings.CutPrefix(made, before)
	name, ends := strings.CutSuffix(name, after)
	return name, starts && ends && (name != "" || made == "")
}

// original returns the name that the link's patterns are matched against: the source topic's, or for a reverse link the name
// on the forward link's source. A reverse link excludes topics that have no such name, or must not be written there.
func (l Link) original(topic string) (string, Exclusion, string) {
	if l.forward == nil {
		by, why := l.policyExcludes(topic)
		return topic, by, why
	}
	original, ok := l.forward.SourceTopic(topic)
	l.MirrorMaker = l.forward.MirrorMaker // which has named the internal topics on both clusters
	if by, what := l.builtIn(topic); by == ExcludedInternal && topic != original {
		return "", by, "it is " + what
	}
	if !ok {
		if by, why := l.forward.policyExcludes(topic); by == ExcludedInternal {
			return "", by, why
		}
		if l.RenamesByPattern() {
			return "", ExcludedByConfig, fmt.Sprintf("link %s gives no topic this name", l.ReverseOf)
		}
		return "", ExcludedByConfig, fmt.Sprintf("its name does not match topics.rename %q of link %s", l.forward.topicTemplate(topic), l.ReverseOf)
	}
	if l.forward.badName(original, topic) != "" {
		return "", ExcludedByConfig, fmt.Sprintf("link %s gives no topic this name", l.ReverseOf)
	}
	if by, why := l.forward.policyExcludes(original); by != NotExcluded {
		return "", by, why
	}
	for _, other := range l.upstream {
		if other.MayWrite(original) {
			return "", ExcludedByConfig, fmt.Sprintf("link %s writes its original on %s", other.Name, l.Target)
		}
	}
	return original, NotExcluded, ""
}

// relateLinks gives each link what its names depend on besides its own keys.
func (l *loader) relateLinks() {
	links := l.config.Links
	for i := range links {
		if m := &links[i].MirrorMaker; m.Skip != nil && len(*m.Skip) == 0 {
			m.Skip = skipNothing
		}
		if links[i].MirrorMaker.HasPolicy() {
			links[i].clusters = l.clusters
		}
	}
	whole := slices.DeleteFunc(l.wholeLinks(), func(o Link) bool { return o.ReverseOf != "" })
	writers := map[string][]Link{} // by target
	for _, o := range whole {
		o.MaskKey = Secret{} // names do not depend on it, and Equal cannot compare it here
		writers[o.Target] = append(writers[o.Target], o)
	}
	for i := range links {
		back := &links[i]
		if back.ReverseOf == "" {
			continue
		}
		j := slices.IndexFunc(whole, func(o Link) bool { return o.Name == back.ReverseOf })
		if j < 0 || !whole[j].Renames() && !whole[j].MirrorMaker.HasPolicy() {
			continue
		}
		back.forward, back.Groups.forwardRename = &whole[j], whole[j].Groups.Rename
		back.upstream = writers[back.Target]
	}
}
