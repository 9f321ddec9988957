package statelog

import (
	"fmt"
	"strconv"
	"strings"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

const keyMinISR = "min.insync.replicas"

// setting is a topic config that the state topic should have.
type setting struct {
	name string
	want string
	// vital means that any other value makes the topic unusable. Other configs are repaired.
	vital bool
	why   string
	// fallbacks are tried in order where a policy rejects want. They rise, and a lower value is the better one.
	fallbacks []string
}

// Durability is the highest replication factor and min.insync.replicas among a link's topics. 0 is not known.
type Durability struct {
	Replicas, MinISR int
	Configured       bool // Replicas is the link's replication_factor
}

// StateReplicas returns the replication factor for a state topic on a target with enough brokers, of which live are up. Beyond a
// configured factor, brokers that are down do not count: they may be gone for good.
func (d Durability) StateReplicas(live int) int {
	if d.Configured {
		return max(d.Replicas, min(MinReplicas, live))
	}
	return max(d.Replicas, MinReplicas)
}

// StateMinISR returns min.insync.replicas for a state topic with that many replicas: half of them, rounded up, or the topics' if that
// is higher. One replica may always fail.
func (d Durability) StateMinISR(replicas int) int {
	return max(1, (replicas+1)/2, min(d.MinISR, replicas-1))
}

// settingsFor returns the wanted configs of a state topic with the given replication factor.
func (d Durability) settingsFor(replication int) []setting {
	return []setting{
		{"cleanup.policy", "compact", true, "with any other policy the cluster deletes state that is still needed", nil},
		{keyMinISR, strconv.Itoa(d.StateMinISR(replication)), false, "an acknowledged entry has to outlive one broker", nil},
		{"segment.bytes", strconv.Itoa(4 << 20), false, "only closed segments are compacted, and a failover has to read everything that is not compacted",
			[]string{strconv.Itoa(16 << 20), strconv.Itoa(50 << 20), strconv.Itoa(100 << 20)}},
		{"segment.ms", strconv.Itoa(10 * 60 * 1000), false, "only closed segments are compacted",
			[]string{strconv.Itoa(60 * 60 * 1000), strconv.Itoa(4 * 60 * 60 * 1000), strconv.Itoa(24 * 60 * 60 * 1000)}},
		{"min.cleanable.dirty.ratio", "0.1", false, "a topic that is cleaned late takes long to read at a failover", nil},
	}
}

// specFor returns the state topic to create.
func (d Durability) specFor(topic string, replication int) kafka.TopicSpec {
	spec := kafka.TopicSpec{Fallbacks: map[string][]string{},
		NewTopic: kafka.NewTopic{Name: topic, Partitions: Partitions, Replication: int16(replication), Configs: map[string]string{}}}
	for _, s := range d.settingsFor(replication) {
		spec.Configs[s.name], spec.Fallbacks[s.name] = s.want, s.fallbacks
		if s.vital {
			spec.Required = append(spec.Required, s.name)
		}
	}
	return spec
}

// Wrong is a state topic's config, or its partition count, that differs from the wanted value.
type Wrong struct {
	Setting string
	Is      string
	Want    string
	Why     string
	Repair  model.Advice

	fallbacks []string
}

// SettingsError says that a state topic's configs or partition count would lose state. Its text names each difference and the
// command that repairs it. Nothing is written to such a topic.
type SettingsError struct {
	Topic   string
	Cluster string
	Wrong   []Wrong
}

// Error implements error.
func (e *SettingsError) Error() string {
	text := fmt.Sprintf("state topic %s on cluster %s is not usable as it is", e.Topic, e.Cluster)
	for _, w := range e.Wrong {
		text += fmt.Sprintf("; %s is %s, must be %s (%s)", w.Setting, w.Is, w.Want, w.Why)
	}
	return text + "; " + e.Advice().String()
}

// Advice implements model.AdvisedError.
func (e *SettingsError) Advice() (all model.Advice) {
	for _, w := range e.Wrong {
		all = all.And(w.Repair.Prefixed("repair: "))
	}
	return all
}

// compare returns the configs that differ from the wanted ones, split into vital and other ones. It skips configs that the
// broker does not report.
func compare(want []setting, is map[string]string) (vital, lesser []Wrong) {
	for _, s := range want {
		v, ok := is[s.name]
		if !ok || sameValue(v, s.want) {
			continue
		}
		w := Wrong{Setting: s.name, Is: v, Want: s.want, Why: s.why, fallbacks: s.fallbacks}
		if s.vital {
			vital = append(vital, w)
		} else {
			lesser = append(lesser, w)
		}
	}
	return vital, lesser
}

// sameValue compares numbers by value: brokers print 0.1 and 0.10 alike.
func sameValue(a, b string) bool {
	if a == b {
		return true
	}
	x, errX := strconv.ParseFloat(a, 64)
	y, errY := strconv.ParseFloat(b, 64)
	return errX == nil && errY == nil && x == y
}

// alterConfig returns the command that sets one topic config.
func alterConfig(bootstrap, topic, name, value string) model.Advice {
	return model.Command{Line: fmt.Sprintf("kafka-configs.sh --bootstrap-server %s --entity-type topics --entity-name %s --alter --add-config %s=%s",
		bootstrap, topic, name, value)}.In("", "")
}

// partitionsWrong describes a wrong partition count and its remedy. Kafka can only add partitions, and even that is safe only
// while the topic is empty: the count determines which partition holds a lane's state.
func partitionsWrong(bootstrap, topic string, is int) Wrong {
	repair := model.Command{Line: fmt.Sprintf("kafka-topics.sh --bootstrap-server %s --alter --topic %s --partitions %d", bootstrap, topic, Partitions)}.In("", " (only while the topic is empty)")
	if is > Partitions {
		repair = deleteAdvice(bootstrap, topic)
	}
	return Wrong{
		Setting: "number of partitions", Is: strconv.Itoa(is), Want: strconv.Itoa(Partitions),
		Why: "the partition that holds a lane's state depends on this number", Repair: repair,
	}
}

// deleteAdvice is the remedy for a topic that cannot be changed into a state topic.
func deleteAdvice(bootstrap, topic string) model.Advice {
	return model.Command{Line: fmt.Sprintf("kafka-topics.sh --bootstrap-server %s --delete --topic %s", bootstrap, topic)}.In("", " (only while the topic is empty), then start again")
}

// createLine returns the command that creates the topic, for clusters on which Lockstep may not.
func (d Durability) createLine(bootstrap, topic string, replication int) string {
	var b strings.Builder
	fmt.Fprintf(&b, "kafka-topics.sh --bootstrap-server %s --create --topic %s --partitions %d --replication-factor %d", bootstrap, topic, Partitions, replication)
	for _, s := range d.settingsFor(replication) {
		fmt.Fprintf(&b, " --config %s=%s", s.name, s.want)
	}
	return b.String()
}
