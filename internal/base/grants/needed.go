package grants

import (
	"slices"

	"lockstep/config"
	"lockstep/internal/base/xslices"
)

// Side is a link's source or target.
type Side int

// The sides.
const (
	Source Side = iota
	Target
)

// Own holds the inputs of Needed besides the configuration: the link's own resources on one cluster, and facts about that cluster.
type Own struct {
	// Existing are the topics that the link copies from or to, by their names on this cluster. Those that no pattern matches get
	// grants of their own.
	Existing []string
	// State is the state topic, and TransactionalID the id with which terms are acquired; both "" on a source. A target without a
	// seal has no TransactionalID.
	State, TransactionalID string
	// Pending is the pending topic on the target of a link with transactions: whole, or "".
	Pending string
	// Written are topics for readers of MirrorMaker 2 that are only written, Kept those that are read back too.
	Written, Kept []string
	// Offered are such topics that are written only if the cluster allows it.
	Offered []string
	// Read are heartbeats topics that the link copies.
	Read []string
	// Scratch is the prefix of a probe's topics and transactional ids; "" without a probe.
	Scratch string
	// Snapshots says that scheduled snapshots of the entire cluster are taken.
	Snapshots bool
	// Old says that the brokers predate Kafka 2.8, so idempotent producers need IDEMPOTENT_WRITE on the cluster.
	Old bool
}

// Needed returns the minimal ACLs of a link on one of its clusters, sorted by resource and name, with the optional ones
// marked. It does no I/O.
func Needed(l config.Link, s Side, own Own) []Grant {
	var n list
	if s == Source {
		n.source(l)
	} else {
		n.target(l)
		n.state(own)
	}
	n.unnamed(own.Existing)
	n.boards(own)
	if own.Snapshots {
		n.snapshots()
	}
	return least(n)
}

// NeededByArchive returns the minimal ACLs of an archive on its source. existing are the topics that it selects now.
func NeededByArchive(a config.Archive, existing []string) []Grant {
	var n list
	l := a.Selection()
	topics, _ := topicsOf(l)
	groups, _ := groupsOf(l)
	n.add(Topic, topics, "archiving its records and configs", Describe, Read, DescribeConfigs)
	n.add(Group, groups, "archiving its committed offsets", Describe)
	if a.Transactions == config.TransactionsWhole {
		n.offsetsTopic()
	}
	n.option(Cluster, cluster, "archiving ACLs", Describe)
	n.option(Cluster, cluster, "archiving quotas", DescribeConfigs)
	n.unnamed(existing)
	return least(n)
}

// list collects grants.
type list []Grant

// add appends a required grant for each name and operation; what is their purpose.
func (n *list) add(r Resource, names []Name, what string, ops ...Operation) {
	for _, name := range names {
		for _, op := range ops {
			*n = append(*n, Grant{Resource: r, Name: name, Operation: op, For: what})
		}
	}
}

// option appends an optional grant for each name.
func (n *list) option(r Resource, names []Name, what string, op Operation) {
	for _, name := range names {
		*n = append(*n, Grant{Resource: r, Name: name, Operation: op, For: what, Optional: true})
	}
}

// cluster is the names argument for the cluster resource, which has no name.
var cluster = []Name{{}}

func (n *list) source(l config.Link) {
	topics, _ := topicsOf(l)
	groups, _ := groupsOf(l)
	n.add(Topic, topics, "copying its records", Describe, Read)
	if l.Configs.Sync {
		n.add(Topic, topics, "copying its configs", DescribeConfigs)
	}
	if !l.Configs.Sync && l.Verify.Every > 0 {
		n.add(Topic, topics, "finding out whether it is compacted (verify.every)", DescribeConfigs)
	}
	if !l.Configs.Sync && len(l.Rules) > 0 {
		n.add(Topic, topics, "finding out whether it is compacted (rules)", DescribeConfigs)
	}
	n.add(Group, groups, "reading its committed offsets", Describe)
	if l.KeepsTransactions() {
		n.offsetsTopic()
	}
	n.option(Group, groups, "lockstep offsets reset, import and undo with --side source", Read)
	n.option(Group, groups, "lockstep offsets undo of a change that created an offset on the source", Delete)
	if l.ACLs.Sync {
		n.add(Cluster, cluster, "reading ACLs and user names", Describe)
	}
	if l.Quotas.Sync {
		n.add(Cluster, cluster, "reading quotas", DescribeConfigs)
		n.add(Cluster, cluster, "reading the names of users that quotas are for", Describe)
	}
}

func (n *list) offsetsTopic() {
	n.add(Topic, []Name{{Text: "__consumer_offsets"}}, "finding the offsets that transactions commit", Describe, Read)
}

func (n *list) target(l config.Link) {
	_, topics := topicsOf(l)
	n.add(Topic, topics, "creating the topic", Create)
	n.add(Topic, topics, "adding partitions", Alter)
	n.add(Topic, topics, "writing the copy", Write)
	n.add(Topic, topics, "finding out after a crash what was written, and committing offsets of groups", Read, Describe)
	n.add(Topic, topics, "reading the topic's configs and limits", DescribeConfigs)
	if l.Configs.Sync {
		n.add(Topic, topics, "applying the source topic's configs", AlterConfigs)
	}
	if l.PreservesOffsets() {
		n.add(Topic, topics, "deleting the padding below the first copied record (offsets: preserve)", Delete)
	}
	if l.Configs.Trims() {
		n.add(Topic, topics, "deleting records that the source deleted (configs.retention: open)", Delete)
	}
	n.option(Topic, topics, "lockstep lanes rebuild, which empties a copy", Delete)
	if l.ReverseOf != "" {
		n.option(Topic, topics, "lockstep failback run --tail rebuild of a compacted topic", AlterConfigs)
	}
	if l.Allows().Refresh {
		n.option(Topic, topics, "lockstep links refresh of a compacted topic", AlterConfigs)
	}
	n.add(Cluster, cluster, "reading producer.id.expiration.ms and offsets.retention.minutes", DescribeConfigs)
	if l.PreservesOffsets() && l.WritesMarkers() {
		*n = append(*n, Grant{Resource: Cluster, Operation: Alter, Optional: true, Configured: true,
			For: "the markers that keep transactional topics equal, and a failover's reserve (offsets: preserve)"})
	}
	n.option(Cluster, cluster, "lockstep topics repair, and seals by direct markers from Kafka 3.8 on; without it lanes are sealed by transaction, which takes longer", Alter)
	n.targetGroups(l)
	n.drills(l)
	if l.ACLs.Sync {
		n.add(Cluster, cluster, "writing permissions", Alter, Describe)
	}
	if l.Quotas.Sync {
		n.add(Cluster, cluster, "writing quotas", AlterConfigs)
		n.add(Cluster, cluster, "reading the names of users that quotas are for", Describe)
	}
}

func (n *list) targetGroups(l config.Link) {
	_, groups := groupsOf(l)
	n.add(Group, groups, "reading its committed offsets", Describe)
	if l.Groups.Sync {
		n.add(Group, groups, "committing its offsets", Read)
	}
	n.option(Group, groups, "lockstep offsets reset, import and undo", Read)
	n.option(Group, groups, "lockstep offsets undo and import, when they delete a committed offset", Delete)
}

// drills adds the grants for a drill's own topics, transactional ids and groups. They are optional unless drills are scheduled.
func (n *list) drills(l config.Link) {
	add := func(r Resource, prefix string, ops ...Operation) {
		names := []Name{{prefix, true}}
		if l.Drill.Every > 0 {
			n.add(r, names, "drills (drill.every)", ops...)
			return
		}
		for _, op := range ops {
			n.option(r, names, "lockstep drill run", op)
		}
	}
	add(Topic, config.DrillTopics, Create, Write, Read, Describe, Delete)
	if l.WritesMarkers() {
		add(TransactionalID, config.DrillTopics, Write, Describe)
	}
	add(Group, config.DrillGroups, Read, Describe, Delete)
}

// snapshots adds the grants for snapshots, which describe all topics and groups, not only the link's.
func (n *list) snapshots() {
	const what = "snapshots (snapshots.every)"
	n.add(Topic, []Name{all}, what, Describe, DescribeConfigs)
	n.add(Group, []Name{all}, what, Describe)
	n.add(Cluster, cluster, what, Describe, DescribeConfigs)
}

// state adds the grants for the state topic, for acquiring terms, and for the probe.
func (n *list) state(own Own) {
	topic := []Name{{Text: own.State}}
	n.add(Topic, topic, "creating the state topic", Create)
	n.add(Topic, topic, "the link's state", Read, Write, Describe)
	n.add(Topic, topic, "maintaining the state topic's configs", AlterConfigs, DescribeConfigs)
	n.option(Topic, topic, "lockstep links remove, which deletes the link's state", Delete)
	if own.Pending != "" {
		n.add(Topic, []Name{{Text: own.Pending}}, "the records that wait for a cut (transactions: whole)", Create, Read, Write, Describe, Delete)
	}
	if own.TransactionalID != "" {
		n.add(TransactionalID, []Name{{Text: own.TransactionalID}}, "fencing older producers, and seals by transaction", Write, Describe)
	}
	if own.Old {
		n.add(Cluster, cluster, "idempotent writes, on brokers before Kafka 2.8", IdempotentWrite)
	}
	if own.Scratch != "" {
		scratch := []Name{{own.Scratch, true}}
		n.add(Topic, scratch, "validate --probe", Create, Read, Write, Describe, Delete, DescribeConfigs)
		n.add(TransactionalID, scratch, "validate --probe", Write, Describe)
	}
}

// unnamed gives each existing topic that no pattern matches the same grants as the link's first topic.
func (n *list) unnamed(existing []string) {
	first, named := firstTopic(*n), map[Name]bool{}
	for _, g := range *n {
		if g.Resource == Topic {
			named[g.Name] = true
		}
	}
	for _, topic := range existing {
		name := Name{Text: topic}
		if slices.ContainsFunc(name.covering(), func(o Name) bool { return named[o] }) {
			continue
		}
		for _, g := range first {
			g.Name = name
			*n = append(*n, g)
		}
	}
}

// firstTopic returns the grants on the first of the link's topics.
func firstTopic(grants []Grant) (out []Grant) {
	for _, g := range grants {
		if g.Resource == Topic && (len(out) == 0 || g.Name == out[0].Name) {
			out = append(out, g)
		}
	}
	return out
}

// boards adds the grants for the topics that readers of MirrorMaker 2 use.
func (n *list) boards(own Own) {
	written, kept := literals(own.Written), literals(own.Kept)
	n.add(Topic, slices.Concat(written, kept), "writing for readers of MirrorMaker 2 (mirrormaker.topics)", Create, Write, Describe)
	for _, op := range []Operation{Create, Write} {
		n.option(Topic, literals(own.Offered), "heartbeats on the source, as MirrorMaker 2 writes them", op)
	}
	n.add(Topic, literals(own.Read), "copying heartbeats (mirrormaker.policy)", Describe, Read)
	n.add(Topic, kept, "reading back what was written for readers of MirrorMaker 2", Read)
	n.option(Topic, slices.Concat(written, kept), "a warning when a topic for readers of MirrorMaker 2 is not compacted", DescribeConfigs)
}

func literals(texts []string) []Name {
	return xslices.Map(texts, func(t string) Name { return Name{Text: t} })
}

// topicsOf returns the ACL patterns for topics.include on the source and on the target.
func topicsOf(l config.Link) (src, dst []Name) {
	names := included(l.Topics.Include, l.Topics.Exclude)
	if l.RenamesByPattern() && l.ReverseOf != "" {
		return renamedByPattern(l, names), names
	}
	if l.RenamesByPattern() {
		return names, renamedByPattern(l, names)
	}
	source, target := l.TopicTemplates()
	return renamed(names, source, "{topic}"), renamed(names, target, "{topic}")
}

// renamedByPattern applies topics.renames to names. A reverse link uses the renames of its forward link.
func renamedByPattern(l config.Link, names []Name) (out []Name) {
	for _, n := range names {
		switch {
		case n == all:
			n.Text = ""
		case n.Prefixed:
		case l.ReverseOf != "":
			mirror, _ := l.SourceTopic(n.Text)
			out = append(out, Name{Text: mirror})
			continue
		default:
			out = append(out, Name{Text: l.TargetTopic(n.Text)})
			continue
		}
		for _, prefix := range l.TargetPrefixes(n.Text) {
			out = append(out, head{prefix, true}.name())
		}
	}
	return widest(out)
}

func groupsOf(l config.Link) (src, dst []Name) {
	names := included(l.Groups.Include, l.Groups.Exclude)
	source, target := l.Groups.Templates()
	return renamed(names, source, "{group}"), renamed(names, target, "{group}")
}

// included returns the ACL patterns for include, without the literal names that exclude spells out.
func included(include, exclude []string) []Name {
	var out []Name
	not := map[Name]bool{}
	for _, p := range exclude {
		for _, n := range namesOf(p) {
			not[n] = true
		}
	}
	for _, p := range include {
		out = append(out, namesOf(p)...)
	}
	return slices.DeleteFunc(widest(out), func(n Name) bool { return !n.Prefixed && n != all && not[n] })
}
