package preview

import (
	"bytes"
	"context"
	"slices"

	"lockstep/config"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/cli/preview/fields"
	"lockstep/internal/kafka"
	"lockstep/internal/rules"
	"lockstep/internal/rules/mask"
	"lockstep/replicator/batch"
)

// MaskedKeys returns the topics with several partitions whose keys are masked while their records stay in the source's partitions.
// Recent records decide; where none is copied, the rule does.
func MaskedKeys(ctx context.Context, cfg *config.Config, link config.Link, source *kafka.Cluster, meta kafka.Meta) ([]string, error) {
	type topic struct {
		name   string
		masked bool
	}
	var topics []topic
	for _, name := range command.SortedKeys(meta.Topics) {
		rule, _ := link.RuleFor(name)
		selected, _ := link.Selects(name)
		masked := namesKey(rule)
		byTag := slices.ContainsFunc(rule.Mask, func(m config.Mask) bool { return m.Tag != "" })
		if selected && (masked || byTag) && len(meta.Topics[name].Parts) > 1 && !link.Repartitions(name) {
			topics = append(topics, topic{name, masked})
		}
	}
	if len(topics) == 0 {
		return nil, nil
	}
	s, err := newSampler(cfg, link, source, meta, options{records: checkedRecords})
	if err != nil {
		return nil, err
	}
	defer s.registry.Close()
	set, err := s.registry.Rules(link)
	if err != nil {
		return nil, err
	}
	eachTopic(ctx, topics, func(ctx context.Context, t *topic) {
		if changed, known := s.changesKeys(ctx, set, t.name); known {
			t.masked = changed
		}
	})
	var names []string
	for _, t := range topics {
		if t.masked {
			names = append(names, t.name)
		}
	}
	return names, nil
}

// namesKey reports whether a rule masks the key by a path, or by not allowing it.
func namesKey(rule config.Rule) bool {
	return rule.NamesFields() && !slices.ContainsFunc(rule.Allow, allowsKey) ||
		slices.ContainsFunc(rule.Mask, func(m config.Mask) bool { return fields.Root(m.Field) == mask.RootKey })
}

func allowsKey(entry string) bool {
	p, err := mask.ParseAllowed(entry)
	return err == nil && p.String() == mask.RootKey
}

// changesKeys reports whether a topic's rule changes the key of a recent record. Other checks report what cannot be read.
func (s *sampler) changesKeys(ctx context.Context, set *rules.Set, topic string) (changed, known bool) {
	apply, err := set.For(topic, false)
	if err != nil {
		return false, false
	}
	_ = s.readRecent(ctx, topic, func(_ int32, r batch.Record) error {
		if out, outcome, err := apply.Apply(ctx, r); err == nil && outcome.Copied() {
			changed, known = changed || out.Key != nil && !bytes.Equal(out.Key, r.Key), true
		}
		return nil
	})
	return changed, known
}
