package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"lockstep/internal/kafka"
	"lockstep/internal/statelog"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/base/input"
	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
	"lockstep/topicsync/configs"
)

// Config replaces an archived topic config.
type Config struct {
	Topics     []string // names or patterns; empty is all
	Key, Value string
}

// Change is a config that --topic-config replaces in some topics.
type Change struct {
	Key      string   `json:"key"`
	Archived string   `json:"archived"` // empty if the archived value is unknown
	Value    string   `json:"value"`
	Topics   []string `json:"topics"`
}

// planConfigs resolves Options.Configs to topics, and lists the resulting changes in the plan.
func (r *Restore) planConfigs(topics []string) error {
	r.flagConfigs = make(map[string]map[string]string)
	for _, name := range topics {
		r.flagConfigs[name] = make(map[string]string)
	}
	for _, c := range r.o.Configs {
		found, err := c.matching(topics)
		if err != nil {
			return err
		}
		for _, name := range found {
			r.flagConfigs[name][c.Key] = c.Value
		}
	}
	for _, name := range topics {
		for _, key := range slices.Sorted(maps.Keys(r.flagConfigs[name])) {
			r.addChange(Change{key, r.state.Settings.Config(r.state.Topics[name], key), r.flagConfigs[name][key], []string{name}})
		}
	}
	return nil
}

// chosenMinISR returns the topics for which --topic-config gives min.insync.replicas.
func (r *Restore) chosenMinISR() map[string]bool {
	chosen := make(map[string]bool)
	for topic, given := range r.flagConfigs {
		chosen[topic] = given[configs.KeyMinISR] != ""
	}
	return chosen
}

func (c Config) matching(topics []string) (all []string, _ error) {
	if len(c.Topics) == 0 {
		return topics, nil
	}
	for _, pattern := range c.Topics {
		found, err := input.Matching(pattern, topics)
		switch {
		case slices.Contains(topics, pattern):
			found = []string{pattern}
		case err != nil:
			return nil, fmt.Errorf("%w --topic-config %s: %w", ErrOptions, pattern, err)
		case len(found) == 0:
			return nil, refusedf("--topic-config: %q matches none of the restored topics, by their archived names", pattern)
		}
		all = append(all, found...)
	}
	return all, nil
}

// checkConfigs refuses a --topic-config that the target rejects as invalid. A link would only warn of it, after the copy. The
// CreateTopics request is validate-only, and names the state topic, which the restore must be allowed to create anyway.
func (r *Restore) checkConfigs(ctx context.Context) error {
	for _, c := range r.o.Configs {
		topic := kafka.NewTopic{Name: statelog.Topic(r.Plan.Link), Partitions: 1, Replication: -1, Configs: map[string]string{c.Key: c.Value}}
		if err := r.dst.CreateTopic(ctx, true, topic); errors.Is(err, kerr.InvalidConfig) && strings.Contains(err.Error(), c.Key) {
			return refusedf("--topic-config %s=%s: %s rejects it: %v", c.Key, c.Value, r.Plan.Target, err)
		}
	}
	return nil
}

// unappliedConfigs returns a problem for each --topic-config that a topic of a finished restore lacks. Repeating such a
// restore changes no config.
func (r *Restore) unappliedConfigs(ctx context.Context) (problems []string) {
	for _, t := range r.Plan.Topics {
		wanted, final := r.flagConfigs[t.Name], r.overrides(t.Name)
		if len(wanted) == 0 || r.Plan.gone(t) {
			continue
		}
		described, _ := r.dst.DescribeTopic(ctx, t.As) // checkRetention reports a failure
		for _, key := range slices.Sorted(maps.Keys(wanted)) {
			if actual, ok := described.Value(key); ok && !sameValue(actual, wanted[key]) && actual != final[key] && key != configs.KeyMinISR { // min.insync.replicas is capped by the replication factor
				problems = append(problems, fmt.Sprintf("%s has %s=%s, and a finished restore changes no config; set it with kafka-configs.sh, or delete the topic and restore it again", t.As, key, actual))
			}
		}
	}
	return problems
}

// sameValue reports whether two spellings of a config value mean the same. Kafka normalises lists, numbers and booleans.
func sameValue(a, b string) bool {
	a, b = strings.ReplaceAll(a, " ", ""), strings.ReplaceAll(b, " ", "")
	x, errA := strconv.ParseFloat(a, 64)
	y, errB := strconv.ParseFloat(b, 64)
	return strings.EqualFold(a, b) || errA == nil && errB == nil && x == y
}

func (r *Restore) addChange(c Change) {
	i := slices.IndexFunc(r.Plan.Changes, func(o Change) bool { return o.Key == c.Key && o.Archived == c.Archived && o.Value == c.Value })
	if i >= 0 {
		r.Plan.Changes[i].Topics = append(r.Plan.Changes[i].Topics, c.Topics...)
	} else if c.Archived != c.Value {
		r.Plan.Changes = append(r.Plan.Changes, c)
	}
}

// lenientConfigs maps the reason why a lane stopped to the configs under which the topic accepts the record. An archived topic
// can hold records from before its configs became stricter.
var lenientConfigs = map[model.Reason]map[string]string{
	model.ReasonMissingKey: {configs.KeyCleanup: "delete", configs.KeyRetention: configs.Forever, configs.KeyRetentionBytes: configs.Forever},
	model.ReasonTooLarge:   {keyMaxMessage: "104857600"}, // a broker's default limit for a request
}

const keyMaxMessage = "max.message.bytes"

// Overcomes reports whether a restore retries with lenient topic configs when a lane stops for this reason.
func Overcomes(reason model.Reason) bool { return lenientConfigs[reason] != nil }

// relaxConfigs gives lenient configs to the topics whose lanes stopped at a rejected record, until the records are verified.
// It reports whether it added any.
func (r *Restore) relaxConfigs(lanes []model.LaneStatus, res *Result) (changed bool) {
	relaxed := make(map[string]map[string]string)
	if previous := r.relaxed.Load(); previous != nil {
		maps.Copy(relaxed, *previous)
	}
	for _, l := range lanes {
		next := make(map[string]string)
		maps.Copy(next, relaxed[l.Topic])
		maps.Copy(next, lenientConfigs[l.Reason])
		if l.State != model.StateStopped || len(next) == len(relaxed[l.Topic]) {
			continue
		}
		relaxed[l.Topic] = next
		changed = true
		if l.Reason == model.ReasonMissingKey {
			res.Warnings = append(res.Warnings, fmt.Sprintf("%s has records without keys, which compaction will remove as on the source; to keep them, delete the topic and restore it with --topic-config %s",
				l.Topic, phrase.ShellWord(l.Topic+":cleanup.policy=delete")))
		}
	}
	r.relaxed.Store(&relaxed)
	return changed
}

// overrides returns the configs that the link sees in place of the archived ones. A retention that is unknown or would delete
// restored records becomes unlimited, and so stays unlimited at promotion. This is evaluated at each request, because records
// can approach expiry during a long restore.
func (r *Restore) overrides(topic string) map[string]string {
	out := make(map[string]string)
	for _, key := range []string{configs.KeyRetention, configs.KeyRetentionBytes} {
		if t := r.state.Topics[topic]; t.Configs == nil || r.state.Settings.Defaults == nil && t.Configs[key] == "" {
			out[key] = configs.Forever
		}
	}
	maps.Copy(out, r.flagConfigs[topic])
	for key := range r.harmfulRetention(topic) {
		out[key] = configs.Forever
	}
	if relaxed := r.relaxed.Load(); relaxed != nil {
		maps.Copy(out, (*relaxed)[topic])
	}
	return out
}
