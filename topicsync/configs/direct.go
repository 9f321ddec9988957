package configs

import (
	"context"

	"lockstep/internal/kafka"
)

// Setting is one explicit setting of a topic.
type Setting struct {
	Topic, Key string
	Value      *string // nil removes it, so that the brokers' default counts
}

// Write sets and removes settings as they are, and returns what became of each. It is for operators: no link remembers them.
func Write(ctx context.Context, c *kafka.Cluster, ss []Setting) []error {
	at := make(map[string]*altering)
	var as []*altering
	where := make([]int, len(ss)) // of each setting among its topic's changes
	for i, s := range ss {
		a := at[s.Topic]
		if a == nil {
			a = &altering{topic: s.Topic}
			at[s.Topic], as = a, append(as, a)
		}
		where[i] = len(a.changes)
		a.changes = append(a.changes, change{key: s.Key, value: s.Value})
	}
	apply(ctx, alterer{c: c}, as)
	errs := make([]error, len(ss))
	for i, s := range ss {
		errs[i] = at[s.Topic].errs[where[i]]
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
