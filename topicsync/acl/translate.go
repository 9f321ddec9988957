package acl

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/config"
	"lockstep/topicsync/drift"
)

// World says which names a link copies, and what else there is on the target.
type World struct {
	// Topics are copied topics and Groups kept groups, source name → name on the target.
	Topics, Groups map[string]string
	// ForeignTopics and ForeignGroups are on the target and are no copies.
	ForeignTopics, ForeignGroups []string
	// Topic and Group give any name of the source the name that it has, or would have, on the target; false where the link
	// does not copy it.
	Topic, Group func(string) (string, bool)
	// TopicPrefix and GroupPrefix give a prefix of names on the source the prefix that they have on the target; false where
	// renamed names have none in common.
	TopicPrefix, GroupPrefix func(string) (string, bool)
	WithGroups               bool // permissions of groups are carried over

	// literalNames are names that permissions of the source are on, by themselves, whether they are there or not: what is given
	// or denied for each copy alone is so for them too.
	literalNames map[kmsg.ACLResourceType]map[string]string
	// orphans are copies that no longer follow a source topic, by their names on the target. They keep their ACLs.
	orphans []string
	// groupExcluded says why a group is not synced.
	groupExcluded func(string) string
	// contested reports whether a topic that is not copied yet has a name on the target that another topic may get first. It may be nil.
	contested func(string) bool
}

// Translate returns the permissions that the target is to have for the source's, in order: now are those that it gets at
// once, staged those that wait for the promotion. In a migration (mode migrate) nothing waits.
//
// None of them allows somebody more on a copied topic or a kept group than the source does. A permission on a prefix or on
// everything that would also cover names which are no copies is given for each copy alone instead. The one exception is a topic that
// nobody at all may write to, as a planned failover leaves it on the source: the target would refuse lockstep, and then its new writers.
func Translate(source []Binding, w World, mode string) (now, staged []Binding) {
	source = slices.DeleteFunc(slices.Clone(source), isFence)
	w.literalNames = w.literalNamesOf(source)
	split := w.allowsToNarrow(source)
	users := w.topicPrincipals(source, split)
	for _, b := range source {
		renamed := w.translateOne(b, split)
		if b.Type == kmsg.ACLResourceTypeTransactionalId && users.has(b.Principal) {
			renamed = []Binding{b}
		}
		for _, t := range renamed {
			at, later := stage(t, mode)
			now, staged = append(now, at...), append(staged, later...)
		}
	}
	return unique(now), unique(staged)
}

// everyUser is the principal that stands for all.
const everyUser = "User:" + wildcard

// principals are those that may do something with a copied topic.
type principals map[string]bool

// has reports whether an ACL for the principal concerns one of them.
func (ps principals) has(principal string) bool {
	return ps[principal] || ps[everyUser] || principal == everyUser && len(ps) > 0
}

func (w World) topicPrincipals(source []Binding, split map[resource]bool) principals {
	users := make(principals)
	for _, b := range source {
		if b.Type == kmsg.ACLResourceTypeTopic && !b.Deny && !users[b.Principal] && len(w.translateOne(b, split)) > 0 {
			users[b.Principal] = true
		}
	}
	return users
}

// stage splits a permission into what the target gets at once and what waits. Denials never wait: without them, what is
// allowed would allow too much. The exception is one that would deny Lockstep its own transactional id.
func stage(b Binding, mode string) (now, later []Binding) {
	if b.Deny && b.Principal == everyUser && b.Type == kmsg.ACLResourceTypeTransactionalId && b.resource().covers("lockstep.") {
		return nil, []Binding{b}
	}
	if mode == "migrate" || b.Deny {
		return []Binding{b}, nil
	}
	switch b.Operation {
	case kmsg.ACLOperationRead, kmsg.ACLOperationDescribe, kmsg.ACLOperationDescribeConfigs:
		return []Binding{b}, nil
	case kmsg.ACLOperationAll:
		if b.Type == kmsg.ACLResourceTypeTransactionalId {
			return nil, []Binding{b}
		}
		read := b
		read.Operation = kmsg.ACLOperationRead
		return []Binding{read}, []Binding{b}
	}
	return nil, []Binding{b}
}

// mappingFor returns what concerns a type of resource; false where the link does not carry its permissions over.
func (w World) mappingFor(t kmsg.ACLResourceType) (nameMapping, bool) {
	switch {
	case t == kmsg.ACLResourceTypeTopic:
		return nameMapping{copies: w.Topics, literalNames: w.literalNames[t], foreign: w.ForeignTopics, orphans: w.orphans, targetName: w.Topic, targetPrefix: w.TopicPrefix, contested: w.contested}, true
	case t == kmsg.ACLResourceTypeGroup && w.WithGroups:
		return nameMapping{copies: w.Groups, literalNames: w.literalNames[t], foreign: w.ForeignGroups, targetName: w.Group, targetPrefix: w.GroupPrefix, transient: true}, true
	}
	return nameMapping{}, false
}

// literalNamesOf returns the names that permissions are on by themselves, with those of the target.
func (w World) literalNamesOf(source []Binding) map[kmsg.ACLResourceType]map[string]string {
	named := make(map[kmsg.ACLResourceType]map[string]string)
	for _, b := range source {
		n, ok := w.mappingFor(b.Type)
		if !ok || b.resource().wide() {
			continue
		}
		for _, t := range n.translateLiteral(b) {
			if named[b.Type] == nil {
				named[b.Type] = make(map[string]string)
			}
			named[b.Type][b.Name] = t.Name
		}
	}
	return named
}

// allowsToNarrow returns the wide resources that the target gets for each copy alone, because of a denial: what is denied for each
// copy alone must not be allowed as a whole, or a new copy would be allowed until the next pass.
func (w World) allowsToNarrow(source []Binding) map[resource]bool {
	var narrow []resource
	for _, b := range source {
		n, ok := w.mappingFor(b.Type)
		if !ok || !b.Deny || !b.resource().wide() {
			continue
		}
		if _, whole := n.translateWide(b); !whole {
			narrow = append(narrow, b.resource())
		}
	}
	split := make(map[resource]bool)
	for _, b := range source {
		r := b.resource()
		if !b.Deny && r.wide() && slices.ContainsFunc(narrow, r.overlaps) {
			split[r] = true
		}
	}
	return split
}

// translateOne returns a permission of the source on a topic or a group as the target is to have it, none where it does not
// concern what the link copies. split are wide resources that are to be given for each copy alone.
func (w World) translateOne(b Binding, split map[resource]bool) []Binding {
	n, ok := w.mappingFor(b.Type)
	if !ok {
		return nil
	}
	if !b.resource().wide() {
		return n.translateLiteral(b)
	}
	if wide, ok := n.translateWide(b); ok && (b.Deny || !split[b.resource()]) {
		return []Binding{wide}
	}
	return n.expandToLiterals(b)
}

// nameMapping are those of one type of resource; see World.
type nameMapping struct {
	copies       map[string]string
	literalNames map[string]string
	foreign      []string
	targetName   func(string) (string, bool)
	targetPrefix func(string) (string, bool)
	orphans      []string
	contested    func(string) bool
	// transient names, those of groups, come and go with their clients: a prefix counts while no name has it.
	transient bool
}

// translateLiteral returns a permission on a single name. A name that stands for something else on the target gets none.
func (n nameMapping) translateLiteral(b Binding) []Binding {
	name, ok := n.targetName(b.Name)
	if !ok || slices.Contains(n.foreign, name) || n.waitsForCopy(b, b.Name) {
		return nil
	}
	b.Name = name
	return []Binding{b}
}

// waitsForCopy reports whether an ACL is written for a name only once that has a copy: before, it could allow access to another's.
func (n nameMapping) waitsForCopy(b Binding, src string) bool {
	return !b.Deny && n.contested != nil && n.contested(src)
}

// translateWide returns a permission on a prefix or on everything with the target's names, if it covers the same there as on the source: no
// name that is no copy, and every copy of a name that it covers.
func (n nameMapping) translateWide(b Binding) (Binding, bool) {
	t := b
	if b.Name != wildcard || b.Pattern == kmsg.ACLResourcePatternTypePrefixed {
		name, ok := n.targetPrefix(b.Name)
		if !ok || name == "" {
			return t, false
		}
		t.Name = name
	}
	from, to := b.resource(), t.resource()
	if slices.ContainsFunc(n.foreign, to.covers) {
		return t, false
	}
	relevant := slices.ContainsFunc(n.orphans, to.covers)
	if n.transient {
		_, relevant = n.targetName(from.prefix() + "x") // whether a name with that prefix would be synced
	}
	for src, dst := range n.copies {
		if from.covers(src) != to.covers(dst) {
			return t, false
		}
		relevant = relevant || from.covers(src)
	}
	return t, relevant
}

// expandToLiterals returns a permission for every copy that it covers, and every name that others are on.
func (n nameMapping) expandToLiterals(b Binding) (out []Binding) {
	from := b.resource()
	for _, of := range []map[string]string{n.copies, n.literalNames} {
		for src, dst := range of {
			if from.covers(src) && !n.waitsForCopy(b, src) {
				one := b
				one.Name, one.Pattern = dst, kmsg.ACLResourcePatternTypeLiteral
				out = append(out, one)
			}
		}
	}
	return out
}

// newWorld says what a link copies. The groups are all of each side's.
func newWorld(s drift.Scope, source, target []string) (World, error) {
	link := s.Link
	groups, err := link.Groups.Filter()
	if err != nil {
		return World{}, err
	}
	topics := make(map[string]string, len(s.Topics))
	for _, t := range s.Topics {
		topics[t.Src] = t.Dst
	}
	srcTopic, dstTopic := link.TopicTemplates()
	srcGroup, dstGroup := link.Groups.Templates()
	w := World{Topics: topics, ForeignTopics: foreignTopics(s), Groups: make(map[string]string), WithGroups: link.ACLs.Groups && link.Groups.Sync,
		orphans: s.Orphans, groupExcluded: groups.Excludes,
		Topic: func(name string) (string, bool) {
			ok, _ := link.Selects(name)
			return link.TargetTopic(name), ok
		},
		Group:       func(name string) (string, bool) { return groups.Target(name), groups.Excludes(name) == "" },
		TopicPrefix: func(p string) (string, bool) { return renamePrefix(srcTopic, dstTopic, "{topic}", p) },
		GroupPrefix: func(p string) (string, bool) { return renamePrefix(srcGroup, dstGroup, "{group}", p) },
	}
	if link.RenamesByPattern() {
		w.applyRenamePatterns(link)
	}
	copies := make(map[string]bool)
	for _, g := range source {
		if groups.Excludes(g) == "" {
			w.Groups[g] = groups.Target(g)
			copies[w.Groups[g]] = true
		}
	}
	// The copies that a drill makes come and go; permissions on many groups are not to change with them.
	w.ForeignGroups = slices.DeleteFunc(slices.Clone(target), func(g string) bool { return copies[g] || strings.HasPrefix(g, config.DrillGroups) })
	return w, nil
}

// applyRenamePatterns adapts the world to topics.renames, which can give several topics one name and split up a prefix.
func (w *World) applyRenamePatterns(link config.Link) {
	copies, sources := w.Topics, invert(w.Topics)
	w.TopicPrefix = link.TargetPrefix
	w.Topic = func(name string) (string, bool) {
		selected, _ := link.Selects(name)
		dst := link.TargetTopic(name)
		owner, taken := sources[dst]
		return dst, selected && (!taken || owner == name)
	}
	w.contested = func(name string) bool {
		if _, copied := copies[name]; copied {
			return false
		}
		names, complete := link.SourceTopics(link.TargetTopic(name))
		return len(names) > 1 || !complete
	}
}

// foreignTopics returns the topics that a permission on many names must not reach. On a standby lockstep's own and the brokers'
// are among them; a migration carries everything over as it is.
func foreignTopics(s drift.Scope) []string {
	if s.Link.ACLs.Mode == "migrate" {
		return s.Foreign
	}
	return slices.Concat(s.Foreign, s.Own)
}

// renamePrefix returns the beginning that renamed names have in common when their names on the source begin with p. src and dst
// are the templates of the names on both sides.
func renamePrefix(src, dst, variable, p string) (string, bool) {
	removed, _, _ := strings.Cut(src, variable)
	added, _, _ := strings.Cut(dst, variable)
	p, ok := strings.CutPrefix(p, removed)
	return added + p, ok
}

func unique(bs []Binding) []Binding {
	slices.SortFunc(bs, Binding.compare)
	return slices.Compact(bs)
}
