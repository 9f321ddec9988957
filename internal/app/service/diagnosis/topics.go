package diagnosis

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/api"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/topicsync/drift"
)

// topics adds one cause for all topics with the same problem, unless their lanes or an outage explain it.
func (d *diagnosis) topics() {
	for _, same := range groupBy(d.Link.Problems, func(p *api.TopicProblem) string {
		lane := d.ofLane[p.Topic+"/0"]
		switch {
		case lane != nil && lane.Kind == p.State:
		case lane != nil && lane.Detail == p.Detail:
			lane.Next = model.TopicAdvice(p.Remedy, d.Link.Name, p.Topic).Steps() // it names the other link, which the lane's remedy does not
		case d.outage() != nil && (p.State == "waiting" || p.State == api.TopicNotInSync) && p.Topic != statelog.Topic(d.Link.Name):
		default:
			return p.State + model.ProblemKey(p.Detail, p.Topic)
		}
		return ""
	}) {
		first := same[0]
		if first.Topic == statelog.Topic(d.Link.Name) {
			d.stateTopic(first)
			continue
		}
		kind, c := finding.TopicNotCopied, model.Cause{Detail: first.Detail, Next: model.TopicAdvice(first.Remedy, d.Link.Name, first.Topic).Steps()}
		c.Items = xslices.Map(same, func(p *api.TopicProblem) string { return p.Topic })
		switch first.State {
		case api.SplitBrain:
			kind, c.Summary = finding.SplitBrain, "split brain: "+summary("topic", c.Items, " written to on "+d.Link.Source+" after the failover")
			c.Next = append(c.Next, d.discardStep())
		case api.TopicNotInSync:
			kind, c.Summary = finding.NotInSync, summary("topic", c.Items, " not in sync")
		default:
			c.Summary, c.Cost = summary("topic", c.Items, " not copied: "+first.State), "the target lacks those records"
		}
		d.add(kind, c)
	}
}

// stateTopic adds a problem of the link's state topic. If it has stopped the lanes, their cause gets its remedy.
func (d *diagnosis) stateTopic(p *api.TopicProblem) {
	c := d.find(string(model.ReasonStateLost))
	if c == nil {
		c = d.add(finding.StateTopic, model.Cause{Summary: p.Detail})
	} else {
		c.Summary = "the link has stopped: " + c.Kind
		c.Detail = p.Detail
		c.Cost = "nothing is copied, and offsets cannot be translated"
	}
	c.Next = model.AdviceOf(p.Remedy, p.Advice).Steps()
}

// differences adds the configs, ACLs and quotas that are not synced, and that no finding has named.
func (d *diagnosis) differences() {
	if d.outage() != nil || d.Link.Reason != "" {
		return
	}
	for _, k := range d.Link.Kept {
		var open []string
		for _, state := range slices.Sorted(maps.Keys(k.Differs.ByState)) {
			if (api.Difference{State: state}).Open() {
				open = append(open, fmt.Sprintf("%d %s", k.Differs.ByState[state], state))
			}
		}
		named := slices.ContainsFunc(d.Findings, func(f model.Finding) bool {
			if k.Unkept() {
				ofRetention := k.Kind == string(drift.Config) && (f.Reason == finding.NotTrimmed || f.Reason == finding.RetentionLimited)
				return (f.Kind == finding.SyncLimited.Name || f.Kind == finding.PromotionBlocked.Name) && (f.Reason == k.Kind || ofRetention)
			}
			return f.Level != model.LevelNote && (f.Kind == finding.ConfigsDiffer.Of(k.Kind).Name || f.Kind == finding.MorePartitions.Name && k.Kind == string(drift.Partitions))
		})
		switch kind := finding.ConfigsDiffer.Of(k.Kind).At(model.LevelWarning); {
		case named:
		case k.Unkept():
			d.add(kind, model.Cause{Summary: k.Kind + " are not fully synced: " + k.Condition, Detail: k.Why, Next: model.AdviceOf(k.Remedy, k.Advice).Steps()})
		case len(open) > 0:
			d.add(kind, model.Cause{Summary: "the target differs in " + k.Kind + ": " + strings.Join(open, ", "), Next: model.CmdDiff.With(d.Link.Name).In("", " lists the remedies").Steps()})
		}
	}
}

// selection adds the patterns, rules and masks that do not do what they seem to.
func (d *diagnosis) selection() {
	l := &d.Link
	for _, u := range l.Unmatched {
		d.add(finding.UnmatchedPattern, model.Cause{Detail: u.Hint,
			Summary: fmt.Sprintf("topics.include %q matches no topic of %s", u.Pattern, l.Source), Next: model.Say("correct the pattern, or create the topic").Steps()})
	}
	if len(l.WithoutRule) > 0 {
		d.add(finding.WithoutRule, model.Cause{Items: l.WithoutRule,
			Summary: "not copied, because no rule matches: " + phrase.ListUpTo(listedItems, l.WithoutRule), Next: model.Say("add a rule, or name them in unmasked or topics.exclude").Steps()})
	}
	if r := l.Rules; l.Staging && r != nil && r.OlderLanes > 0 { // on other links the verdict judges such records
		d.add(finding.RulesChanged, model.Cause{Summary: "the rules or the mask key changed",
			Cost: "older records of " + phrase.GroupedCount(r.OlderLanes, "lane") + " stay as they are",
			Next: model.CmdRefresh.With(l.Name).In("", " copies them again").Steps()})
	}
	for _, c := range OfRuleEntries(l.RuleEntries) {
		c.Next = model.CmdTestRules.With(l.Name).In("", " names the fields in recent records").Steps()
		d.causes = append(d.causes, &c)
	}
	for _, same := range groupBy(l.Masks, func(m *api.MaskCount) string {
		if m.Warning {
			return m.Mask
		}
		return ""
	}) {
		c := d.add(finding.MaskUnmatched, model.Cause{Cost: "the field may have been copied in clear under another name",
			Next: model.CmdTestRules.With(l.Name).In("", " lists the fields").Steps()})
		c.Items = xslices.Map(same, func(m *api.MaskCount) string { return m.Link + ":" + m.Topic })
		c.Summary = "mask " + same[0].Mask + " has matched nothing in " + phrase.List(c.Items)
	}
}
