package acl

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/config"
	"lockstep/internal/base/xslices"
	"lockstep/topicsync/drift"
)

// World is the context for translating ACLs: the topics and groups that a link copies, their names on the target, and the
// target's other names.
type World struct {
	// Topics and Groups map the source names of copied topics and synced groups to their target names.
	Topics, Groups map[string]string
	// ForeignTopics and ForeignGroups exist on the target and are not this link's copies.
	ForeignTopics, ForeignGroups []string
	// Topic and Group return the target name for any source name, existing or not; false if the link does not select it.
	Topic, Group func(string) (string, bool)
	// TopicPrefix and GroupPrefix translate a prefix of source names; false if the target names have no common prefix.
	TopicPrefix, GroupPrefix func(string) (string, bool)
	WithGroups               bool // group ACLs are synced

	// literalNames maps the names in the source's literal ACLs, existing or not, to target names. A narrowed ACL is written for
	// these names too.
	literalNames map[kmsg.ACLResourceType]map[string]string
	// orphans are the target names of mirrors whose source topics were deleted or failed over. They keep their ACLs.
	orphans []string
	// groupExcluded says why a group is not synced.
	groupExcluded func(string) string
	// contested reports whether a topic that is not copied yet has a name on the target that another topic may get first. It may be nil.
	contested func(string) bool
}

// Translate returns the ACLs that the target should have, sorted: now are created immediately, and staged at promotion. Mode
// migrate stages only a DENY that would lock Lockstep out. A prefixed or wildcard ACL that would also cover foreign names
// becomes one literal ACL per copy.
//
// The result allows no principal more on a mirror or a synced group than the source does. The one exception is the DENY with
// which a planned failover fences a source topic. It is dropped, since on the target it would block Lockstep, and later the producers.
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

// everyUser is the wildcard principal.
const everyUser = "User:" + wildcard

// principals is the set of principals with an ALLOW on a copied topic.
type principals map[string]bool

// has reports whether an ACL for principal applies to a member of the set.
func (ps principals) has(principal string) bool {
	return ps[principal] || ps[everyUser] || principal == everyUser && len(ps) > 0
}

// topicPrincipals returns the principals that get an ALLOW on a topic of the target. Only their transactional id ACLs are synced.
func (w World) topicPrincipals(source []Binding, split map[resource]bool) principals {
	users := make(principals)
	for _, b := range source {
		if b.Type == kmsg.ACLResourceTypeTopic && !b.Deny && !users[b.Principal] && len(w.translateOne(b, split)) > 0 {
			users[b.Principal] = true
		}
	}
	return users
}

// stage splits an ACL into the part that the target gets immediately and the part that waits for the promotion. A standby
// allows only reading and describing. A DENY is immediate, since the ALLOWs would allow too much without it, unless it would
// deny Lockstep its own transactional id.
func stage(b Binding, mode string) (now, later []Binding) {
	if b.Deny && b.Principal == everyUser && b.Type == kmsg.ACLResourceTypeTransactionalId && b.resource().covers(ownPrefix) {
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

// mappingFor returns the name mapping for topics, or for groups if their ACLs are synced; otherwise false.
func (w World) mappingFor(t kmsg.ACLResourceType) (nameMapping, bool) {
	switch {
	case t == kmsg.ACLResourceTypeTopic:
		return nameMapping{copies: w.Topics, literalNames: w.literalNames[t], foreign: w.ForeignTopics, orphans: w.orphans, targetName: w.Topic, targetPrefix: w.TopicPrefix, contested: w.contested}, true
	case t == kmsg.ACLResourceTypeGroup && w.WithGroups:
		return nameMapping{copies: w.Groups, literalNames: w.literalNames[t], foreign: w.ForeignGroups, targetName: w.Group, targetPrefix: w.GroupPrefix, transient: true}, true
	}
	return nameMapping{}, false
}

// literalNamesOf computes World.literalNames from the source's ACLs.
func (w World) literalNamesOf(source []Binding) map[kmsg.ACLResourceType]map[string]string {
	named := make(map[kmsg.ACLResourceType]map[string]string)
	for _, b := range source {
		n, ok := w.mappingFor(b.Type)
		if !ok || b.resource().wide() {
			continue
		}
		for _, t := range n.translateLiteral(b) {
			xslices.PutIn(named, b.Type, b.Name, t.Name)
		}
	}
	return named
}

// allowsToNarrow returns the resources of wide ALLOWs that overlap a narrowed DENY. They must be narrowed too, or a new copy
// would have the ALLOW without the DENY until the next pass.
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

// translateOne returns the target's ACLs for one topic or group ACL of the source; none if it does not concern the link. split
// is the result of allowsToNarrow.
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

// nameMapping is the part of a World for one resource type.
type nameMapping struct {
	copies       map[string]string
	literalNames map[string]string
	foreign      []string
	targetName   func(string) (string, bool)
	targetPrefix func(string) (string, bool)
	orphans      []string
	contested    func(string) bool
	// transient is set for groups, which come and go with their clients: a prefixed ACL is synced even while no group matches it.
	transient bool
}

// translateLiteral translates an ACL on a single name. It returns none if the name is not selected, is foreign on the target,
// or has to wait for its copy.
func (n nameMapping) translateLiteral(b Binding) []Binding {
	name, ok := n.targetName(b.Name)
	if !ok || slices.Contains(n.foreign, name) || n.waitsForCopy(b, b.Name) {
		return nil
	}
	b.Name = name
	return []Binding{b}
}

// waitsForCopy reports whether an ALLOW must wait until its topic has a mirror: until then, another topic could get the target name.
func (n nameMapping) waitsForCopy(b Binding, src string) bool {
	return !b.Deny && n.contested != nil && n.contested(src)
}

// translateWide translates a prefixed or wildcard ACL as a whole. It reports true if the result concerns the link, covers no
// foreign name, and covers exactly the copies of the names that b covers.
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

// expandToLiterals narrows a wide ACL to one literal ACL for each copy, and each of literalNames, that it covers.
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

// newWorld returns the World of a scope. source and target list all groups of each cluster.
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
	// A drill's temporary groups do not count as foreign, or each drill would narrow the wide group ACLs.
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

// foreignTopics returns the topics that a wide ACL must not cover. On a standby these include the internal topics of Kafka and
// Lockstep. In a migration they do not, so that wide ACLs stay as on the source.
func foreignTopics(s drift.Scope) []string {
	if s.Link.ACLs.Mode == "migrate" {
		return s.Foreign
	}
	return slices.Concat(s.Foreign, s.Own)
}

// renamePrefix translates the source prefix p. src and dst are the name templates of source and target. It reports false if p
// does not start with the fixed prefix of src.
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
