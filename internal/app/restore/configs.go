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
	Archived string   `json:"archived"` // empty if it is not known
	Value    string   `json:"value"`
	Topics   []string `json:"topics"`
}

// planConfigs finds the topics of each of Options.Configs.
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

// checkConfigs refuses one of Options.Configs that the target calls invalid. A link would only warn of it, after the copy. The request
// creates nothing, and names a topic that the restore must be allowed to create.
func (r *Restore) checkConfigs(ctx context.Context) error {
	for _, c := range r.o.Configs {
		topic := kafka.NewTopic{Name: statelog.Topic(r.Plan.Link), Partitions: 1, Replication: -1, Configs: map[string]string{c.Key: c.Value}}
		if err := r.dst.CreateTopic(ctx, true, topic); errors.Is(err, kerr.InvalidConfig) && strings.Contains(err.Error(), c.Key) {
			return refusedf("--topic-config %s=%s: %s rejects it: %v", c.Key, c.Value, r.Plan.Target, err)
		}
	}
	return nil
}

// unappliedConfigs describes those of Options.Configs that the topics of a finished restore lack: repeating it changes nothing.
func (r *Restore) unappliedConfigs(ctx context.Context) (problems []string) {
	for _, t := range r.Plan.Topics {
		wanted, final := r.flagConfigs[t.Name], r.overrides(t.Name)
		if len(wanted) == 0 {
			continue
		}
		described, _ := r.dst.DescribeTopic(ctx, t.As) // checkRetention reports a failure
		for _, key := range slices.Sorted(maps.Keys(wanted)) {
			if actual, ok := described.Value(key); ok && !sameValue(actual, wanted[key]) && actual != final[key] && key != configs.KeyMinISR { // the replicas cap that
				problems = append(problems, fmt.Sprintf("%s has %s=%s, and a finished restore changes no config; set it with kafka-configs.sh, or delete the topic and restore it again", t.As, key, actual))
			}
		}
	}
	return problems
}

// sameValue reports whether two spellings mean the same. Kafka describes lists, numbers and booleans as it has parsed them.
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

// lenientConfigs has the configs under which a topic takes the records that it got before its configs were changed.
var lenientConfigs = map[model.Reason]map[string]string{
	model.ReasonMissingKey: {configs.KeyCleanup: "delete", configs.KeyRetention: configs.Forever, configs.KeyRetentionBytes: configs.Forever},
	model.ReasonTooLarge:   {keyMaxMessage: "104857600"}, // a broker's default limit for a request
}

const keyMaxMessage = "max.message.bytes"

// Overcomes reports whether a restore tries lenient configs for a lane that stops for a reason.
func Overcomes(reason model.Reason) bool { return lenientConfigs[reason] != nil }

// relaxConfigs gives the topics of lanes that their own configs have stopped lenient ones until the records are verified. It reports
// whether that is new.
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
		relaxed[l.Topic], changed = next, true
		if l.Reason == model.ReasonMissingKey {
			res.Warnings = append(res.Warnings, fmt.Sprintf("%s has records without keys, which compaction will remove as on the source; to keep them, delete the topic and restore it with --topic-config %s",
				l.Topic, phrase.ShellWord(l.Topic+":cleanup.policy=delete")))
		}
	}
	r.relaxed.Store(&relaxed)
	return changed
}

// overrides returns the configs that the link sees in place of the archived ones. A retention that would delete restored records is
// unlimited, so that promotion keeps it so. That is decided at each request: a restore may take longer than the records have left.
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
