package mm2config

import (
	"cmp"
	"regexp"
	"strings"
)

// naming is a connector's replication policy.
type naming struct {
	pair      // the aliases in topic names, which may be empty
	identity  bool
	separator string
	inner     string // the separator in the names of internal topics

	classKey, separatorKey, innerKey *entry
}

// awsIdentity is the policy of Amazon's samples, which keeps names.
const awsIdentity = "com.amazonaws.kafka.samples.CustomMM2ReplicationPolicy"

func (k *connector) naming() naming {
	n := naming{
		classKey: k.config["replication.policy.class"], separatorKey: k.config["replication.policy.separator"],
		innerKey: k.config["replication.policy.internal.topic.separator.enabled"],
	}
	source, target := k.config["source.cluster.alias"], k.config["target.cluster.alias"]
	n.pair = pair{k.text(source, k.source), k.text(target, k.target)}
	source.mapTo("the name of the source cluster")
	target.mapTo("the name of the target cluster")
	switch class := k.text(n.classKey, mirrorPackage+"DefaultReplicationPolicy"); {
	case class == mirrorPackage+"DefaultReplicationPolicy":
	case class == mirrorPackage+"IdentityReplicationPolicy":
		n.identity = true
	case simpleName(class) == "IdentityReplicationPolicy", class == awsIdentity:
		n.identity = true
		n.classKey.warn("Lockstep cannot run %s, and uses Kafka's IdentityReplicationPolicy in its place", shownClass(class))
	default:
		n.classKey.refuse("names %s, and Lockstep cannot run Java classes: write %sIdentityReplicationPolicy to keep names, remove the key for "+
			"the prefix SOURCE., or set topics.rename in the imported YAML", shownClass(class), mirrorPackage)
	}
	n.separator = k.text(n.separatorKey, ".")
	if notInName.MatchString(n.separator) || n.separatorKey.padded() && n.separator != "" {
		n.separatorKey.refuse("has characters that no topic name can have, such as quotes or blanks after the value")
		n.separator = "."
	}
	n.inner = n.separator
	if !k.flag("replication.policy.internal.topic.separator.enabled", true) {
		n.inner = "."
	}
	switch {
	case n.identity:
	case notInName.MatchString(n.source):
		cmp.Or(source, k.at).refuse("the alias %q cannot be part of a topic's name: use letters, digits, dots, underscores and hyphens", n.source)
		n.source = k.source
	case n.target == "" && n.separator != "":
		target.refuse("is empty, so MirrorMaker 2 would not recognise topics that came from the target: remove the key")
	}
	return n
}

// clusters returns the aliases that name a flow's clusters: those of the topic names, unless they are empty.
func (n naming) clusters(declared pair) pair {
	return pair{cmp.Or(n.source, declared.source), cmp.Or(n.target, declared.target)}
}

// internal returns patterns for the topics that MirrorMaker 2 does not copy, whatever its filter says. mirrormaker.policy
// excludes those that start with a dot.
func (n naming) internal() []string {
	inner := regexp.QuoteMeta(n.inner)
	return []string{`__.*`, `mm2.*` + inner + `internal`, `.*` + inner + `checkpoints` + inner + `internal`}
}

func (n naming) checkpointsTopic() string {
	return strings.Join([]string{n.source, "checkpoints", "internal"}, n.inner)
}

// offsetSyncsTopic has the alias of the cluster that the topic is not on.
func (n naming) offsetSyncsTopic(location string) string {
	other := n.target
	if location == "target" {
		other = n.source
	}
	return strings.Join([]string{"mm2-offset-syncs", other, "internal"}, n.inner)
}

// compareCheckpoint checks the keys that the checkpoint connector must share with the source connector. A link has one policy.
func (b *linkBuilder) compareCheckpoint(k *connector) {
	ours, theirs := b.naming, k.naming()
	for _, part := range []struct {
		key            string
		source, others *entry
		same           bool
	}{
		{"mirrormaker.policy", ours.classKey, theirs.classKey, ours.identity == theirs.identity},
		{"mirrormaker.separator", ours.separatorKey, theirs.separatorKey, ours.separator == theirs.separator},
	} {
		switch {
		case part.same:
			b.uses(part.key, part.others)
		case part.others == nil:
			part.source.warn("the checkpoint connector lacks it, so MirrorMaker 2 translated offsets for other topic names; Lockstep applies it to the whole flow")
		case part.source == nil:
			part.others.refuse("the source connector %s lacks it: a flow has one replication policy, so give it to both or to neither", b.k.at.where())
		default:
			part.others.refuse("differs from %s: a flow has one replication policy", part.source.where())
		}
	}
	for _, name := range []string{"topics", "topics.exclude", "topics.blacklist", "offset-syncs.topic.location"} {
		switch source, other := b.k.config[name], k.config[name]; {
		case other == nil || other == source:
		case source != nil && source.value == other.value:
			other.ignore("the source connector has the same value")
		default:
			other.warn("differs from the source connector's, which Lockstep uses for the whole flow")
		}
	}
}
