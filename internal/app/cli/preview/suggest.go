package preview

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"lockstep/api"
	"lockstep/config"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/cli/preview/fields"
	"lockstep/internal/base/phrase"
	"lockstep/internal/rules"
	"lockstep/internal/rules/mask"
	"lockstep/replicator/batch"
)

// suggest guesses a rule for each topic that the link's patterns select. It reads each topic twice, to list its fields and to try its
// rule: a rule depends on the other topics' fields, and the records of all topics may not fit in memory.
func (s *sampler) suggest(ctx context.Context) (suggestion, error) {
	r := suggestion{Schema: api.Schema, Link: s.link.Name, Notice: guessNotice, Needs: needs(s.link), Topics: []topicSuggestion{}, Rules: []suggestedRule{}}
	names, err := s.chosen(command.SortedKeys(s.meta.Topics))
	if err != nil {
		return r, err
	}
	onlyOpen := replacesRules(s.link) && len(s.topics) == 0
	names = slices.DeleteFunc(names, func(topic string) bool {
		by, _ := s.link.Excludes(topic)
		return by != config.NotExcluded && by != config.ExcludedNoRule || onlyOpen && !hasOpenRule(s.link, topic)
	})
	for _, name := range names {
		r.Topics = append(r.Topics, topicSuggestion{Topic: name, Fields: []*suggestedField{}})
	}
	set, err := s.registry.Rules(config.Link{})
	if err != nil {
		return r, err
	}
	eachTopic(ctx, r.Topics, func(ctx context.Context, t *topicSuggestion) { t.fail(s.describe(ctx, set, t)) })
	all := map[string][]*fields.Field{}
	for _, t := range r.Topics {
		all[t.Topic] = t.found
	}
	fields.Infer(all)
	fields.ChooseMasks(all)
	cleanups := s.source.Cleanups(ctx, names)
	eachTopic(ctx, r.Topics, func(ctx context.Context, t *topicSuggestion) {
		if t.format == "" {
			return
		}
		t.fail(t.inherit(s.link))
		t.choose(s.values)
		t.fail(trial{s, t, cleanups[t.Topic]}.run(ctx))
	})
	for i := range r.Topics {
		switch t := &r.Topics[i]; {
		case t.format == "":
		case len(r.Rules) == maxRules:
			t.fail(fmt.Errorf("a link has at most %s; choose fewer topics with --topics", phrase.GroupedCount(maxRules, "rule")))
		default:
			t.Rule, r.Rules = new(len(r.Rules)), append(r.Rules, t.rule())
		}
	}
	r.Rules = append(r.Rules, retainedRules(s.link, r.Rules)...)
	return r, context.Cause(ctx)
}

// needs returns the lines that a link lacks for the suggested rules.
func needs(link config.Link) []string {
	out := []string{}
	if !link.Allows().Rules {
		out = append(out, "purpose: staging")
	}
	if !link.MaskKey.IsSet() {
		out = append(out, "mask_key: env:MASK_KEY")
	}
	return out
}

// describe finds a topic's formats and fields. It leaves the format empty if there can be no rule.
func (s *sampler) describe(ctx context.Context, set *rules.Set, t *topicSuggestion) error {
	var inventory fields.Inventory
	var unreadable error
	unread := 0
	formats, keyFormats := map[string]int{}, map[string]int{}
	err := s.readRecent(ctx, t.Topic, func(partition int32, record batch.Record) error {
		t.Read++
		d, err := set.Describe(ctx, t.Topic, record)
		if mask.IsUnreadable(err) {
			unreadable = fmt.Errorf("partition %d, offset %d: %w", partition, record.Offset, err)
			return nil
		}
		if d.Unread {
			unread++
		}
		if len(record.Value) > 0 {
			formats[d.Format]++
		}
		if len(record.Key) > 0 {
			keyFormats[d.KeyFormat]++
		}
		inventory.Add(d.Fields)
		return err
	})
	if err != nil || len(formats) == 0 {
		return cmp.Or(err, unreadable)
	}
	if commonest(formats) == "text" && 2*unread > formats["text"] {
		t.noRule = "its values cannot be read"
		t.note("the values are binary or encoded, and name no schema, as with Protobuf without Confluent's framing; consumers would reject their hash. " +
			"Name the topic in unmasked if it holds no personal data")
		return nil
	}
	t.found, t.format, t.keyFormat = inventory.Finish(), commonest(formats), commonest(keyFormats)
	if len(keyFormats) == 2 && keyFormats["text"] > 0 && keyFormats[t.format] > 0 && t.format != "text" {
		t.keyFormat = "" // detected for each record
	}
	if s.link.Staging() && s.link.Unchanged(t.Topic) {
		t.note("unmasked names this topic; a rule takes precedence")
	}
	return nil
}

func commonest(counts map[string]int) (best string) {
	for _, name := range command.SortedKeys(counts) {
		if counts[name] > counts[best] {
			best = name
		}
	}
	return best
}
