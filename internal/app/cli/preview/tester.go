package preview

import (
	"context"
	"errors"
	"fmt"

	"lockstep/api"
	"lockstep/config"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/kafka"
	"lockstep/internal/rules"
	"lockstep/internal/rules/mask"
	"lockstep/replicator/batch"
)

// test applies the link's rules to recent records.
func (s *sampler) test(ctx context.Context) (report, error) {
	all := command.SortedKeys(s.meta.Topics)
	names, err := s.chosen(all)
	if err != nil {
		return report{}, err
	}
	r := report{Schema: api.Schema, Link: s.link.Name, Listing: listing, Topics: s.classify(s.link, names), Warnings: s.warnings(all)}
	if err := s.testTopics(ctx, r.Topics); err != nil {
		return r, err
	}
	return r, context.Cause(ctx)
}

// testTopics fills in the reports of the topics that have a rule.
func (s *sampler) testTopics(ctx context.Context, topics []topicReport) error {
	set, err := s.registry.Rules(s.link)
	if err != nil {
		return err
	}
	var ruled []string
	for _, topic := range topics {
		if topic.Copied == byRule {
			ruled = append(ruled, topic.Topic)
		}
	}
	cleanups := s.source.Cleanups(ctx, ruled)
	eachTopic(ctx, topics, func(ctx context.Context, topic *topicReport) {
		if topic.Copied != byRule {
			return
		}
		if err := s.testTopic(ctx, topic, set, cleanups[topic.Topic]); err != nil {
			topic.Error = err.Error()
		}
	})
	return nil
}

// classify says how each topic is copied. Topics that the link's patterns leave out are listed only if --topics names them.
func (o options) classify(link config.Link, names []string) []topicReport {
	out := []topicReport{}
	for _, name := range names {
		r := topicReport{Topic: name}
		switch by, why := link.Excludes(name); {
		case len(o.topics) == 0 && (by == config.ExcludedByConfig || by == config.ExcludedInternal):
			continue
		case by != config.NotExcluded:
			r.Copied, r.Why = notCopied, why
		case link.Unchanged(name):
			r.Copied, r.TargetTopic, r.ClearFields = unmasked, link.TargetTopic(name), whollyClear
		default:
			r.Copied, r.TargetTopic, r.Rule = byRule, link.TargetTopic(name), new(link.RuleIndex(name))
		}
		out = append(out, r)
	}
	return out
}

// warnings returns what is doubtful about the link as a whole.
func (s *sampler) warnings(topics []string) []string {
	out := []string{}
	if !s.link.Staging() {
		out = append(out, "the link is a standby, so every selected topic is copied unmasked")
	}
	for _, u := range s.link.Unmatched(topics) {
		out = append(out, u.String())
	}
	return append(out, s.link.RuleWarnings(topics)...)
}

// testTopic applies a topic's rule to its recent records, and fills in r.
func (s *sampler) testTopic(ctx context.Context, r *topicReport, set *rules.Set, cleanup kafka.Cleanup) error {
	apply, err := rulesOf(set, r.Topic, cleanup)
	if err != nil {
		return err
	}
	counted := newTally(r, s.link.Rules[*r.Rule], apply.Masks(), s.show)
	err = s.readRecent(ctx, r.Topic, func(partition int32, record batch.Record) error {
		trace, err := apply.Trace(ctx, record)
		if why, ok := errors.AsType[*mask.Unreadable](err); ok {
			counted.stops(partition, record.Offset, why)
			return nil
		} else if err != nil {
			return fmt.Errorf("partition %d, offset %d: %w", partition, record.Offset, err)
		}
		return counted.add(partition, record, trace)
	})
	if err != nil {
		return err
	}
	r.versionWarnings = s.checkVersions(ctx, r, apply)
	return counted.finish(cleanup.Compacted)
}
