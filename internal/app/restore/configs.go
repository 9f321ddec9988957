package restore

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/internal/base/input"
	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
	"lockstep/topicsync/configs"
)

// Config replaces an archived topic config.
type Config struct {
	Topics     string // a name or a pattern; empty is all
	Key, Value string
}

// ParseConfig reads [TOPICS:]key=value.
func ParseConfig(text string) (c Config, _ error) {
	c.Key, c.Value, _ = strings.Cut(text, "=")
	i := strings.LastIndexByte(c.Key, ':')
	if i >= 0 {
		c.Topics, c.Key = c.Key[:i], c.Key[i+1:]
	}
	if c.Key == "" || c.Value == "" || i == 0 {
		return c, fmt.Errorf("%q is neither key=value nor TOPICS:key=value", text)
	}
	return c, nil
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
	r.configs = make(map[string]map[string]string)
	for _, name := range topics {
		r.configs[name] = make(map[string]string)
	}
	for _, c := range r.o.Configs {
		found, err := input.Matching(cmp.Or(c.Topics, ".*"), topics)
		switch {
		case slices.Contains(topics, c.Topics):
			found = []string{c.Topics}
		case err != nil:
			return fmt.Errorf("%w --topic-config %s: %w", ErrOptions, c.Topics, err)
		case len(found) == 0:
			return refusedf("--topic-config: %q matches none of the restored topics, by their archived names", c.Topics)
		}
		for _, name := range found {
			r.configs[name][c.Key] = c.Value
		}
	}
	for _, name := range topics {
		for _, key := range slices.Sorted(maps.Keys(r.configs[name])) {
			r.addChange(Change{key, r.state.Settings.Config(r.state.Topics[name], key), r.configs[name][key], []string{name}})
		}
	}
	return nil
}

func (r *Restore) addChange(c Change) {
	i := slices.IndexFunc(r.Plan.Changes, func(o Change) bool { return o.Key == c.Key && o.Archived == c.Archived && o.Value == c.Value })
	if i >= 0 {
		r.Plan.Changes[i].Topics = append(r.Plan.Changes[i].Topics, c.Topics...)
	} else if c.Archived != c.Value {
		r.Plan.Changes = append(r.Plan.Changes, c)
	}
}

// lenient has the configs under which a topic takes the records that it got before its configs were changed.
var lenient = map[model.Reason]map[string]string{
	model.ReasonMissingKey: {configs.KeyCleanup: "delete", configs.KeyRetention: configs.Forever, configs.KeyRetentionBytes: configs.Forever},
	model.ReasonTooLarge:   {keyMaxMessage: "104857600"}, // a broker's default limit for a request
}

const keyMaxMessage = "max.message.bytes"

// Overcomes reports whether a restore tries lenient configs for a lane that stops for a reason.
func Overcomes(reason model.Reason) bool { return lenient[reason] != nil }

// relax gives the topics of lanes that their own configs have stopped lenient ones until the records are verified. It reports
// whether that is new.
func (r *Restore) relax(lanes []model.LaneStatus, res *Result) (changed bool) {
	relaxed := make(map[string]map[string]string)
	if was := r.relaxed.Load(); was != nil {
		maps.Copy(relaxed, *was)
	}
	for _, l := range lanes {
		now := make(map[string]string)
		maps.Copy(now, relaxed[l.Topic])
		maps.Copy(now, lenient[l.Reason])
		if l.State != model.StateStopped || len(now) == len(relaxed[l.Topic]) {
			continue
		}
		relaxed[l.Topic], changed = now, true
		if l.Reason == model.ReasonMissingKey {
			res.Warnings = append(res.Warnings, fmt.Sprintf("%s has records without keys, which compaction removes; --topic-config %s keeps them",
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
	maps.Copy(out, r.configs[topic])
	for key := range r.harmfulRetention(topic) {
		out[key] = configs.Forever
	}
	if relaxed := r.relaxed.Load(); relaxed != nil {
		maps.Copy(out, (*relaxed)[topic])
	}
	return out
}
