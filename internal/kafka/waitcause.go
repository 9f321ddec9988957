package kafka

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
)

// TopicsCause returns the cause of a wait to read or write topics: a partition without a leader or below min ISR, and the
// brokers that do not respond.
func (c *Cluster) TopicsCause(topics ...string) waiting.Cause {
	return func(ctx context.Context) string {
		brokers := c.Unresponsive() // first, because the requests below open connections
		causes := []string{c.unavailable(ctx, topics), brokers}
		return strings.Join(slices.DeleteFunc(causes, func(s string) bool { return s == "" }), "; ")
	}
}

// AwaitCoordinators starts a wait for the cluster's group coordinators.
func (c *Cluster) AwaitCoordinators(ctx context.Context) *waiting.Wait {
	return waiting.Begin(ctx, "the group coordinators of cluster "+c.Name(), c.TopicsCause("__consumer_offsets"))
}

// unavailable describes the first of the topics that has unavailable partitions; "" if none has, or that is not known.
func (c *Cluster) unavailable(ctx context.Context, topics []string) string {
	meta, err := c.Metadata(ctx, topics...)
	if err != nil {
		return ""
	}
	for _, name := range topics {
		t := meta.Topics[name]
		if !slices.ContainsFunc(t.Parts, func(p PartMeta) bool { return p.Leader < 0 || len(p.ISR) < len(p.Replicas) }) {
			continue
		}
		const key = "min.insync.replicas"
		configs, _ := hedged(ctx, func(ctx context.Context) (Configs, error) { return c.DescribeTopic(ctx, name, key) })
		value, _ := configs.Value(key)
		minISR, _ := strconv.Atoi(value) // 0 if it cannot be read
		if text := describeUnavailable(t, minISR); text != "" {
			return text
		}
	}
	return ""
}

// describeUnavailable describes the partitions of a topic that have no leader or are below minISR, which is 0 if unknown.
func describeUnavailable(t TopicMeta, minISR int) string {
	var leaderless, short int
	var absent []int32
	for _, p := range t.Parts {
		switch {
		case p.Leader < 0:
			leaderless++
		case len(p.ISR) < minISR, minISR == 0 && len(p.ISR) < len(p.Replicas):
			short++
		default:
			continue
		}
		for _, id := range p.Replicas {
			if (p.Leader < 0 || !slices.Contains(p.ISR, id)) && !slices.Contains(absent, id) {
				absent = append(absent, id)
			}
		}
	}
	var out []string
	if leaderless > 0 {
		out = append(out, phrase.Count(leaderless, "partition")+" without a leader")
	}
	if short > 0 && minISR > 0 {
		out = append(out, fmt.Sprintf("%s with fewer in-sync replicas than min.insync.replicas=%d", phrase.Count(short, "partition"), minISR))
	} else if short > 0 {
		out = append(out, phrase.Count(short, "partition")+" with a reduced ISR, possibly below min.insync.replicas")
	}
	if len(out) == 0 {
		return ""
	}
	text := fmt.Sprintf("%s has %s", t.Name, strings.Join(out, " and "))
	if slices.Sort(absent); len(absent) > 0 {
		text += " (brokers down or out of sync: " + phrase.ListUpTo(5, absent) + ")"
	}
	return text
}
