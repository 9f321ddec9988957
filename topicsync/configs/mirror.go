package configs

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"lockstep/internal/base/xslices"
	"lockstep/topicsync/drift"
)

// The names of topic settings that are treated specially.
const (
	KeyMinISR         = "min.insync.replicas"
	KeyCleanup        = "cleanup.policy"
	KeyRetention      = "retention.ms"
	KeyRetentionBytes = "retention.bytes"
	KeyTimestampType  = "message.timestamp.type"
	KeyBeforeMax      = "message.timestamp.before.max.ms"
	KeyAfterMax       = "message.timestamp.after.max.ms"
	keyDifferenceMax  = "message.timestamp.difference.max.ms" // former name of the two above; Kafka 4 does not know it any more
)

const (
	// unbounded opens a mirror for records of any time: they keep their time, however old, and a target that compares it
	// with its clock (Kafka 4 allows one hour ahead by default) would stop a lane over a record that the source took.
	unbounded = "9223372036854775807"
	// Forever has a mirror keep records until lockstep deletes what the source has deleted.
	Forever = "-1"

	whyUnbounded = "a mirror accepts records with any timestamp"
)

// Mirror says what the settings of a mirror depend on, besides the source's.
type Mirror struct {
	Link     string                // its name, for remedies
	Exclude  func(key string) bool // configs.exclude
	Replicas int                   // of the mirror; 0 is not known
	MinISR   int                   // the target brokers' default of min.insync.replicas; 0 is not known
	Open     bool                  // retention is opened: lockstep deletes what the source deleted
	Promoted bool                  // it is no mirror any more: everything as on the source
	existing
}

// Want is a setting that a mirror is to have.
type Want struct {
	Value string
	State drift.State // Pending, or Opened where it differs from the source on purpose
	Why   string      // it differs from the source; "" where it does not
}

// Left is a setting of the source topic that the target topic does not get, or not as it is, and why.
type Left struct{ Key, Value, Why string }

// Wanted returns the explicit settings that a mirror is to have for the source's explicit ones, and those that it is not
// to have, by key.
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

// whyNotSynced says why a setting does not go along, "" when it does.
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

// capMinISR never asks for more replicas in sync than there are, which would refuse every write: neither by the source's
// setting nor by the target brokers' default.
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

// liftStandbyLimits adds what a mirror has as long as it is one.
func (m Mirror) liftStandbyLimits(want map[string]Want) {
	for _, key := range []string{KeyBeforeMax, KeyAfterMax} {
		if !m.Exclude(key) && (m.target.has(key) || !m.target.has(keyDifferenceMax)) { // Kafka before 3.6 has only the old key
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

// sortedKeys returns the keys of maps, sorted, each once.
func sortedKeys[A, B, C any](a map[string]A, b map[string]B, c map[string]C) []string {
	return slices.Sorted(xslices.Union(maps.Keys(a), maps.Keys(b), maps.Keys(c)))
}

// Named returns the keys that a broker's message contains as whole words, in their order.
func Named(message string, of []string) []string {
	words := strings.FieldsFunc(message, func(r rune) bool {
		return !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '.' || r == '_' || r == '-')
	})
	for i := range words {
		words[i] = strings.Trim(words[i], ".")
	}
	return xslices.Filter(of, func(key string) bool { return slices.Contains(words, key) })
}
