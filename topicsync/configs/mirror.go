package configs

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"lockstep/config"
	"lockstep/internal/base/xslices"
	"lockstep/topicsync/drift"
)

// The topic configs that are treated specially.
const (
	KeyMinISR         = "min.insync.replicas"
	KeyCleanup        = "cleanup.policy"
	KeyRetention      = "retention.ms"
	KeyRetentionBytes = "retention.bytes"
	KeyTimestampType  = "message.timestamp.type"
	KeyBeforeMax      = "message.timestamp.before.max.ms"
	KeyAfterMax       = "message.timestamp.after.max.ms"
	keyDifferenceMax  = "message.timestamp.difference.max.ms" // replaced by the two above; removed in Kafka 4
)

const (
	// unbounded is the timestamp bound that accepts every record. Copied records keep their timestamps, so a target that compares
	// them with its clock (Kafka 4 allows one hour ahead by default) could reject a record that the source accepted, and stop the lane.
	unbounded = "9223372036854775807"
	// Forever is unlimited retention. A mirror with it retains records until Lockstep trims them.
	Forever = "-1"

	whyUnbounded = "a mirror accepts records with any timestamp"
)

// Mirror holds the inputs, besides the source topic's explicit configs, that decide which configs a target topic should have.
type Mirror struct {
	Link     string                // the link's name, for remedies
	Exclude  func(key string) bool // configs.exclude
	Replicas int                   // the mirror's replication factor; 0: unknown
	MinISR   int                   // the target brokers' default of min.insync.replicas; 0: unknown
	Open     bool                  // retention is unlimited, and Lockstep trims the mirror
	Promoted bool                  // the topic gets the source's values in place of a standby's

	DropsMinISR bool // see the function of that name
	existing
}

// DropsMinISR reports whether a mirror with more replicas ignores a source topic's min.insync.replicas of 1, so that the target's
// default applies. A source that reports one replica, as topics on object storage do, can have no other value.
func DropsMinISR(link config.Link, topic string, srcReplicas int) bool {
	return srcReplicas == 1 && link.ReplicationFactor == 0 && !link.ChosenMinISR[topic]
}

// Want is the value that a config of a mirror should have.
type Want struct {
	Value string
	State drift.State // Pending; Opened or Staged if the value differs from the source's until promotion
	Why   string      // why the value differs from the source's; "" if it does not
}

// Left is a config of the source topic that is not synced as it is, with the reason.
type Left struct{ Key, Value, Why string }

// Wanted takes the source topic's explicit configs. It returns, by key, the explicit configs that the mirror should have, and
// the source's configs that are skipped.
func (m Mirror) Wanted(source map[string]string) (want map[string]Want, left map[string]Left) {
	want, left = make(map[string]Want), make(map[string]Left)
	for key, value := range m.withDefaults(source) {
		switch why := m.whyNotSynced(key); {
		case why != "":
			left[key] = Left{key, value, why}
		case m.Exclude(key):
			left[key] = Left{key, value, "configs.exclude names it"}
		default:
			want[key] = Want{Value: value, State: drift.Pending}
		}
	}
	if m.drops(KeyMinISR, want[KeyMinISR].Value) {
		delete(want, KeyMinISR)
	}
	m.inheritMinISR(want)
	m.capMinISR(want)
	if !m.Promoted {
		m.liftStandbyLimits(want)
		m.keepTimestamps(want, merged(source, m.inherited))
	}
	m.retainIfNotCompacted(want, merged(source, m.inherited))
	if m.foreign {
		m.protectExistingRecords(want, left)
	}
	return want, left
}

// drops reports whether a config of the source gives way to the target's default; see DropsMinISR.
func (m Mirror) drops(key, value string) bool {
	return m.DropsMinISR && m.Replicas > 1 && key == KeyMinISR && value == "1"
}

// whyNotSynced returns why a config is not synced regardless of configs.exclude, or "" if it is synced.
func (m Mirror) whyNotSynced(key string) string {
	switch key {
	case "leader.replication.throttled.replicas", "follower.replication.throttled.replicas":
		return "it names brokers of the source"
	case "confluent.placement.constraints":
		return "it names racks of the source"
	case KeyTimestampType:
		if !m.Promoted {
			return "records keep their source timestamps; the config is synced at promotion"
		}
	case KeyBeforeMax, KeyAfterMax, keyDifferenceMax:
		if !m.Promoted {
			return "a mirror accepts records with any timestamp; the config is synced at promotion"
		}
	}
	return ""
}

// capMinISR limits min.insync.replicas to the mirror's replication factor, whether the value comes from the source or from the
// target brokers' default. A higher value would reject every write.
func (m Mirror) capMinISR(want map[string]Want) {
	wanted, explicit := want[KeyMinISR]
	n, err := strconv.Atoi(wanted.Value)
	if !explicit {
		n, err = m.MinISR, nil
	}
	if err != nil || m.Replicas == 0 || n <= m.Replicas || m.Exclude(KeyMinISR) {
		return
	}
	why := fmt.Sprintf("the source requires %d, and the mirror has no more than %d replicas", n, m.Replicas)
	if !explicit {
		why = fmt.Sprintf("the target brokers' default is %d, and the mirror has no more than %d replicas", n, m.Replicas)
	}
	want[KeyMinISR] = Want{Value: strconv.Itoa(m.Replicas), State: drift.Pending, Why: why}
}

// liftStandbyLimits adds a standby's unbounded timestamps and, with Open, its unlimited retention.
func (m Mirror) liftStandbyLimits(want map[string]Want) {
	for _, key := range []string{KeyBeforeMax, KeyAfterMax} {
		if !m.Exclude(key) && (m.dstEffective.has(key) || !m.dstEffective.has(keyDifferenceMax)) { // Kafka before 3.6 has only the old key
			want[key] = Want{Value: unbounded, State: drift.Opened, Why: whyUnbounded}
		}
	}
	// Nothing is trimmed while retention.bytes is excluded, so the mirror needs the source's retention.ms.
	if !m.Open || want[KeyCleanup].Value == "compact" || m.Exclude(KeyRetentionBytes) {
		return
	}
	for _, key := range []string{KeyRetention, KeyRetentionBytes} {
		if !m.Exclude(key) && m.rejection(key, Forever) == "" { // otherwise the source's value stays wanted
			want[key] = Want{Value: Forever, State: drift.Opened, Why: "a mirror keeps records until the source has deleted them"}
		}
	}
}

// sortedKeys returns the sorted union of the maps' keys.
func sortedKeys[A, B, C any](a map[string]A, b map[string]B, c map[string]C) []string {
	return slices.Sorted(xslices.Union(maps.Keys(a), maps.Keys(b), maps.Keys(c)))
}

// Named returns those of the given keys that a broker's error message contains as whole words, in the given order.
func Named(message string, of []string) []string {
	words := strings.FieldsFunc(message, func(r rune) bool {
		return !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '.' || r == '_' || r == '-')
	})
	for i := range words {
		words[i] = strings.Trim(words[i], ".")
	}
	return xslices.Filter(of, func(key string) bool { return slices.Contains(words, key) })
}
