package topicsync

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/config"
	"lockstep/internal/kafka"
)

// Wanted is a source topic that a link selects, with its own metadata and its mirror's.
type Wanted struct {
	Src    kafka.TopicMeta
	Dst    kafka.TopicMeta // only its Name is set when Exists is false
	Exists bool            // on the target
}

// Skipped is a source topic that a link does not copy, and why.
type Skipped struct {
	Topic string
	Why   string
	Fault bool // the link's patterns select the topic, but it cannot be copied
}

// Select pairs the source's topics with the target's by the link's filters and names, in the order of source names. collisions
// is the result of Colliding, or nil; its topics are skipped.
func Select(link config.Link, src, dst map[string]kafka.TopicMeta, collisions map[string]string) ([]Wanted, []Skipped) {
	var wanted []Wanted
	var skipped []Skipped
	for _, name := range slices.Sorted(maps.Keys(src)) {
		if why, fault := skipReason(link, src[name], collisions); why != "" {
			skipped = append(skipped, Skipped{name, why, fault})
			continue
		}
		w := Wanted{Src: src[name], Dst: kafka.TopicMeta{Name: link.TargetTopic(name)}}
		if t, ok := dst[w.Dst.Name]; ok && !errors.Is(t.Err, kerr.UnknownTopicOrPartition) {
			w.Dst, w.Exists = t, true
		}
		wanted = append(wanted, w)
	}
	return wanted, skipped
}

// skipReason returns why a topic is not copied; "" if it is. fault says that the link's patterns select the topic, but its
// name on the target would be too long or invalid, or the topic is in collisions.
func skipReason(link config.Link, t kafka.TopicMeta, collisions map[string]string) (why string, fault bool) {
	if t.Internal {
		return "it belongs to the brokers and is never copied", false
	}
	if by, why := link.Excludes(t.Name); by != config.NotExcluded {
		return why, by == config.ExcludedNameTooLong || by == config.ExcludedBadName
	}
	return collisions[t.Name], collisions[t.Name] != ""
}

// replicationFactor returns the highest replica count among a topic's fully in-sync partitions, or else the lowest among all;
// 0 if unknown. A partition that is not in sync may be in a reassignment, and list both its old and its new replicas.
func replicationFactor(t kafka.TopicMeta) int {
	_, most := t.SettledReplicas()
	fewest, _ := t.Replicas()
	return cmp.Or(most, fewest)
}
