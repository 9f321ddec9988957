package configs

import (
	"context"

	"lockstep/internal/kafka"
)

// Setting is one explicit config of a topic.
type Setting struct {
	Topic, Key string
	Value      *string // nil deletes the config, so that the broker default applies
}

// Write sets and deletes topic configs exactly as given, and returns an error or nil for each. It serves operators' commands:
// no journal records the changes.
func Write(ctx context.Context, c *kafka.Cluster, ss []Setting) []error {
	byTopic := make(map[string]*topicAlter)
	var alters []*topicAlter
	changeIndex := make([]int, len(ss)) // of each setting among its topic's changes
	for i, s := range ss {
		a := byTopic[s.Topic]
		if a == nil {
			a = &topicAlter{topic: s.Topic}
			byTopic[s.Topic] = a
			alters = append(alters, a)
		}
		changeIndex[i] = len(a.changes)
		a.changes = append(a.changes, change{key: s.Key, value: s.Value})
	}
	apply(ctx, alterer{cluster: c}, alters)
	errs := make([]error, len(ss))
	for i, s := range ss {
		errs[i] = byTopic[s.Topic].errs[changeIndex[i]]
	}
	return errs
}

// Await waits a few seconds at most until every broker has applied configs that were just set, given by topic and key.
func Await(ctx context.Context, c *kafka.Cluster, set map[string]map[string]string) {
	changes := make(map[string][]change)
	for topic, configs := range set {
		for key, value := range configs {
			changes[topic] = append(changes[topic], change{key: key, value: &value})
		}
	}
	awaitApplied(ctx, c, describeBrokers(ctx, c).ids, changes)
}
