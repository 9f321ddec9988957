package restore

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"lockstep/api"
	"lockstep/checkpoint"
	"lockstep/config"
	"lockstep/internal/app/service/diagnosis"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/archive"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/rules"
	"lockstep/internal/statelog"
)

// describeRecordOptions returns the options that change records as text for linkPrefix, or "" if there are none. A restore
// with other rules or another mask key thus gets another link, which neither resumes this one nor appends to its topics.
func (o Options) describeRecordOptions() (text string, _ error) {
	if o.rewrites() {
		text = fmt.Sprintf(" rewrite %q %q", slices.Sorted(slices.Values(o.RewriteKeys)), slices.Sorted(slices.Values(o.RewriteValues)))
	}
	for _, s := range o.Skips {
		text += " skip " + s.String()
	}
	if o.preservesOffsets() {
		text += " offsets preserve"
	}
	if o.Rules == nil {
		return text, nil
	}
	switch link := o.Rules; {
	case !link.HasRules():
		return "", fmt.Errorf("%w --rules: link %s has no rules", ErrOptions, link.Name)
	case o.ACLs || o.Quotas:
		return "", fmt.Errorf("%w --rules: it cannot be combined with --acls or --quotas", ErrOptions)
	}
	keyed, err := rules.New(config.Link{Name: o.Rules.Name, MaskKey: o.Rules.MaskKey}, rules.Options{})
	if err != nil {
		return "", err
	}
	all, err := json.Marshal(config.Link{}.WithRulesOf(*o.Rules).Rules)
	return fmt.Sprintf("%s rules %s %q %q %q", text, all, o.Rules.Unmasked, keyed.KeyFingerprint(), o.renames()), err
}

func (o Options) rewrites() bool { return len(o.RewriteKeys)+len(o.RewriteValues) > 0 }

// renames returns the staging link's topics.renames if NamesOfLink is set, and otherwise an empty list.
func (o Options) renames() []config.TopicRename {
	if o.Rules == nil || !o.NamesOfLink {
		return []config.TopicRename{}
	}
	return append([]config.TopicRename{}, o.Rules.Topics.Renames...)
}

// StagingLink is a staging link of the configuration, with the brokers of its target.
type StagingLink struct {
	config.Link
	Brokers []string
}

// writesTo reports whether the link writes to a cluster, under whichever name or address the restore reaches that.
func (l StagingLink) writesTo(target config.Cluster, meta kafka.Meta) bool {
	_, hasRun := meta.Topics[statelog.Topic(l.Name)]
	addresses := slices.AppendSeq(slices.Clone(target.Brokers), maps.Values(meta.Brokers))
	return l.Target == target.Name || hasRun || slices.ContainsFunc(l.Brokers, func(address string) bool { return slices.Contains(addresses, address) })
}

// refuseUnmasked refuses to restore topics in clear into a cluster to which a staging link would not copy them so.
func (r *Restore) refuseUnmasked(meta kafka.Meta, topics []string) error {
	for _, link := range r.o.Staging {
		guarded := xslices.Filter(topics, func(topic string) bool { return !link.Unchanged(topic) })
		if len(guarded) > 0 && link.writesTo(r.o.Target, meta) {
			return refusedf("staging link %s writes to cluster %s, and would not copy %s in clear: add --rules %s to apply its rules, or --unmasked to restore every field in clear",
				link.Name, r.o.Target.Name, phrase.List(guarded), link.Name)
		}
	}
	return nil
}

// selectStagingTopics returns those of the topics that the staging link copies, or all without --rules.
func (r *Restore) selectStagingTopics(topics []string) (selected []string, _ error) {
	link := r.o.Rules
	if link == nil {
		return topics, nil
	}
	var excluded []string
	for _, topic := range topics {
		switch ok, why := link.Selects(topic); {
		case ok:
			selected = append(selected, topic)
		case slices.Contains(r.o.Topics, topic):
			return nil, refusedf("link %s does not copy %s: %s", link.Name, topic, why)
		default:
			excluded = append(excluded, topic)
		}
	}
	if len(selected) == 0 {
		return nil, refusedf("link %s copies none of these topics: %s", link.Name, phrase.List(excluded))
	}
	r.Plan.Rules = link.Name
	if len(excluded) > 0 {
		r.notef("not restored, since link %s does not copy them: %s", link.Name, phrase.List(excluded))
	}
	return selected, nil
}

// planRules refuses rules that need schemas if the archive has none. It notes unmasked topics, and the staging link's options
// that a restore ignores.
func (r *Restore) planRules() error {
	link := r.o.Rules
	if link == nil {
		return nil
	}
	var unmasked, sliced, repartitioned []string
	for i, t := range r.Plan.Topics {
		if rule, _ := link.RuleFor(t.Name); needsSchemas(rule) && r.schemas.Len() == 0 {
			return refusedf("the rule for %s needs schemas, and the archive has none at %s", t.Name, archive.TimeText(r.state.Time))
		}
		r.Plan.Topics[i].Ruled = !link.Unchanged(t.Name)
		if rule, _ := link.RuleFor(t.Name); !rule.NamesFields() {
			unmasked = append(unmasked, t.Name)
		}
		if own := link.ForTopic(t.Name); !own.StartsEarliest() || own.StopAt != "" {
			sliced = append(sliced, t.Name)
		}
		if link.Repartitions(t.Name) {
			repartitioned = append(repartitioned, t.Name)
		}
	}
	note := func(what string, topics []string) {
		if len(topics) > 0 {
			r.notef("%s: %s", what, phrase.List(topics))
		}
	}
	note("restored unmasked", unmasked)
	note("start and stop_at do not apply, so all records up to that time are restored", sliced)
	note("repartition does not apply, so records stay in their partitions", repartitioned)
	return nil
}

func warnOfRuleCounts(lanes []model.LaneStatus, res *Result) {
	for _, t := range model.RulesByTopic(lanes) {
		if t.Dropped > 0 {
			res.Warnings = append(res.Warnings, fmt.Sprintf("%s: on_error dropped %s that the rule could not read", t.Topic, phrase.GroupedCount(t.Dropped, "record")))
		}
	}
	for _, c := range diagnosis.OfRuleEntries(api.CountEntries(lanes)) {
		res.Warnings = append(res.Warnings, c.Summary+"; "+c.Cost)
	}
}

// finishWithRules finishes a restore with --rules. A staging link has no failover, and has applied configs and committed
// offsets as it copied. If there were no problems, the state topic is deleted, which releases the topics. As long as the state
// topic exists, the same command resumes this restore.
func (r *Restore) finishWithRules(ctx context.Context, res *Result) error {
	res.Problems = append(res.Problems, r.checkRetention(ctx)...)
	if len(r.groupPartitions) > 0 {
		observed, err := checkpoint.Observe(ctx, r.dst, func(group string) bool { return r.groupPartitions[group] != nil })
		if err != nil {
			return err
		}
		lacking := xslices.Filter(r.Plan.Groups, func(group string) bool {
			return slices.ContainsFunc(r.groupPartitions[group], func(k checkpoint.Key) bool { _, ok := observed.Groups[group].Offsets[k]; return !ok })
		})
		if len(lacking) > 0 {
			res.Problems = append(res.Problems, "groups are not placed: "+phrase.List(lacking))
		}
	}
	res.Finished = !r.hasProblems(res) || r.o.Force
	if !r.hasProblems(res) {
		if err := r.deleteTopic(ctx, statelog.Topic(r.Plan.Link)); err != nil {
			res.Warnings = append(res.Warnings, fmt.Sprintf("delete the topic %s, or the same command repeats this restore: %v", statelog.Topic(r.Plan.Link), err))
		}
	}
	return nil
}
