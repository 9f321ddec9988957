package config

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// The values of mirrormaker.policy, named after MirrorMaker 2's replication policies.
const (
	PolicyDefault  = "default"
	PolicyIdentity = "identity"
)

// The values of mirrormaker.skip.
const (
	Checkpoints      = "checkpoints"
	OffsetSyncs      = "offset_syncs"
	Heartbeats       = "heartbeats"        // in the target's heartbeats topic
	SourceHeartbeats = "source_heartbeats" // in the source's heartbeats topic
	HeartbeatCopies  = "heartbeat_copies"  // in the target's topics such as SOURCE.heartbeats
)

var mirrorMakerParts = []string{Checkpoints, OffsetSyncs, Heartbeats, SourceHeartbeats, HeartbeatCopies}

// skipNothing is the Skip of every loaded link without one, so that equal sections compare as equal.
var skipNothing = &[]string{}

// MirrorMaker says whether and where a link writes MirrorMaker 2's checkpoints, offset syncs and heartbeats.
type MirrorMaker struct {
	Topics      bool   `yaml:"topics" json:"topics"`
	OffsetSyncs string `yaml:"offset_syncs" json:"offset_syncs"` // source, target
	Separator   string `yaml:"separator" json:"separator"`       // between the parts of the topics' names; see Sep
	// Policy is PolicyDefault or PolicyIdentity for a link that follows MirrorMaker 2's rules for cycles and heartbeats.
	Policy string `yaml:"policy" json:"policy"`
	// Skip may be nil. It is a pointer so that MirrorMaker stays comparable.
	Skip *[]string `yaml:"skip" json:"skip"`
	// CheckpointsTopic and OffsetSyncsTopic replace the names made from the clusters' names and the separator.
	CheckpointsTopic string `yaml:"checkpoints_topic" json:"checkpoints_topic"`
	OffsetSyncsTopic string `yaml:"offset_syncs_topic" json:"offset_syncs_topic"`
	// ConnectGroup, ConnectConfigTopic and ConnectOffsetsTopic are the Kafka Connect group and topics, on the target, of the
	// MirrorMaker 2 that the link takes over. Empty means the default name. They do not depend on Topics.
	ConnectGroup        string `yaml:"connect_group" json:"connect_group"`
	ConnectConfigTopic  string `yaml:"connect_config_topic" json:"connect_config_topic"`
	ConnectOffsetsTopic string `yaml:"connect_offsets_topic" json:"connect_offsets_topic"`
}

// HasPolicy reports whether the link follows one of MirrorMaker 2's replication policies.
func (m MirrorMaker) HasPolicy() bool { return m.Policy == PolicyDefault || m.Policy == PolicyIdentity }

// Sep returns the separator. It can be empty only with a policy; without one, "" is a dot.
func (m MirrorMaker) Sep() string {
	if m.HasPolicy() {
		return m.Separator
	}
	return cmp.Or(m.Separator, ".")
}

// Writes reports whether the link writes one of the parts that mirrormaker.skip can name.
func (m MirrorMaker) Writes(part string) bool {
	return m.Topics && !slices.Contains(*cmp.Or(m.Skip, skipNothing), part) && (part != SourceHeartbeats || m.HasPolicy())
}

// CopiesHeartbeats reports whether the link appends the heartbeats in a source topic to TargetTopic(topic). Such a topic has
// no lanes: heartbeats never stop, so a planned failover or a failback would wait for them for ever.
func (l Link) CopiesHeartbeats(topic string) bool {
	m := l.MirrorMaker
	if !m.HasPolicy() || !m.Writes(HeartbeatCopies) || topic != heartbeatsTopic && !strings.HasSuffix(topic, m.Sep()+heartbeatsTopic) {
		return false
	}
	if !l.Unchanged(topic) {
		return false // no rule is applied to these copies
	}
	// Without the source's name as a prefix, no link could detect a cycle of heartbeats.
	if dst := l.TargetTopic(topic); dst != l.Source+m.Sep()+topic || len(dst) > MaxTopicName {
		return false
	}
	aliases, known := l.heartbeatAliases(topic)
	if by, _ := l.builtIn(topic); l.cycles(topic) || slices.Contains(aliases, l.Target) || !known && by != NotExcluded {
		return false
	}
	if s, err := l.patterns(); m.Sep() == "" && (err != nil || s.refuses(topic) != "") {
		return false // MirrorMaker 2 recognises no heartbeats topic then, and copies it only by its filter
	}
	selected, _ := l.Selects(topic)
	return !selected
}

// policyExcludes says why the link's policy keeps a source topic from getting lanes, whatever the patterns say.
func (l Link) policyExcludes(topic string) (Exclusion, string) {
	if !l.MirrorMaker.HasPolicy() {
		return NotExcluded, ""
	}
	if _, ok := l.heartbeatAliases(topic); ok {
		return ExcludedInternal, "it is a heartbeats topic of MirrorMaker 2"
	}
	if by, what := l.builtIn(topic); by == ExcludedInternal && strings.HasSuffix(topic, "internal") {
		return by, "it is " + what
	}
	if l.cycles(topic) {
		return ExcludedByConfig, fmt.Sprintf("by its name it came from cluster %s, and mirrormaker.policy prevents cycles", l.Target)
	}
	return NotExcluded, ""
}

// cycles is MirrorMaker 2's test for a topic that came from the target: one of the name's parts before the last is the
// target's alias. Java's split drops empty parts at the end.
func (l Link) cycles(topic string) bool {
	if l.MirrorMaker.Policy == PolicyIdentity && !strings.HasSuffix(topic, heartbeatsTopic) {
		return false
	}
	parts := strings.Split(topic, l.MirrorMaker.Sep())
	for len(parts) > 0 && parts[len(parts)-1] == "" {
		parts = parts[:len(parts)-1]
	}
	return len(parts) > 1 && slices.Contains(parts[:len(parts)-1], l.Target)
}

// heartbeatAliases returns the clusters that a heartbeats topic came through. ok is false for any other topic, such as an
// application's orders.heartbeats.
func (l Link) heartbeatAliases(topic string) (aliases []string, ok bool) {
	rest, ok := strings.CutSuffix(topic, heartbeatsTopic)
	for ok && rest != "" {
		longest := ""
		for _, name := range slices.Concat(l.clusters, []string{l.Source, l.Target}) {
			if len(name) > len(longest) && strings.HasPrefix(rest, name+l.MirrorMaker.Sep()) {
				longest = name
			}
		}
		aliases, ok = append(aliases, longest), longest != ""
		rest = strings.TrimPrefix(rest, longest+l.MirrorMaker.Sep())
	}
	return aliases, ok
}

// oneOf returns a check that accepts only these texts.
func oneOf(known ...string) func(string) string {
	return func(text string) string {
		if !slices.Contains(known, text) {
			return quote(text) + " is not known"
		}
		return ""
	}
}

func checkMirrorMakerTopic(text string) string {
	if !legalTopic(text) {
		return quote(text) + " is not a topic name"
	}
	return ""
}

// checkMirrorMaker checks the keys of a link's mirrormaker section against each other.
func (l *loader) checkMirrorMaker(i int) {
	link, section := l.config.Links[i], path{"links", index(i), "mirrormaker"}
	reject := func(key, what string) {
		if at := section.add(key); l.ok(at) {
			l.fault(Fault{Place: l.place(at, l.whole()), What: what, Allowed: l.schema.at(at).allowed()}, at)
		}
	}
	m := link.MirrorMaker
	if m.Separator == "" && !m.HasPolicy() && l.has(section.add("separator")) {
		reject("separator", "is empty")
	}
	if m.HasPolicy() && link.ReverseOf != "" {
		reject("policy", "a reverse link follows the policy of link "+link.ReverseOf)
	}
	for _, t := range [][2]string{{"checkpoints_topic", m.CheckpointsTopic}, {"offset_syncs_topic", m.OffsetSyncsTopic}} {
		if by, _ := link.builtIn(t[1]); t[1] != "" && by != ExcludedInternal {
			reject(t[0], quote(t[1])+" is not named like an internal topic of MirrorMaker 2, so links would copy it")
		}
	}
}

// checkHeartbeats rejects a link that would copy a topic onto a heartbeats topic that it or another link writes.
func (l *loader) checkHeartbeats() {
	links := slices.DeleteFunc(l.wholeLinks(), func(o Link) bool {
		selected, _ := o.Selects(heartbeatsTopic)
		return !selected || o.TargetTopic(heartbeatsTopic) != heartbeatsTopic
	})
	for i, link := range l.config.Links {
		at := path{"links", index(i), "mirrormaker", "topics"}
		for _, other := range links {
			writes := other.Target == link.Target && link.MirrorMaker.Writes(Heartbeats) || other.Target == link.Source && link.MirrorMaker.Writes(SourceHeartbeats)
			if writes && l.ok(at) {
				l.fault(Fault{Place: l.place(at, l.whole()), What: fmt.Sprintf("link %s copies %s from %s, and both would write the topic of that name on %s", other.Name, heartbeatsTopic, other.Source, other.Target),
					Allowed: fmt.Sprintf("false, or topics.rename of that link such as %s.{topic}", other.Source)}, at)
			}
		}
	}
}
