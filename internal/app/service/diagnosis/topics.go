package diagnosis

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/api"
	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

const topicNotCopied = "topic_not_copied"

// topics adds one cause for all topics with the same problem, unless their lanes or an outage explain it.
func (d *diagnosis) topics() {
	for _, same := range groupBy(d.Link.Problems, func(p *api.TopicProblem) string {
		lane := d.ofLane[p.Topic+"/0"]
		switch {
		case lane != nil && lane.Kind == p.State:
		case lane != nil && lane.Detail == p.Detail:
			lane.Next = d.steps(p.Remedy) // it names the other link, which the lane's remedy does not
		case d.outage() != nil && (p.State == "waiting" || p.State == api.TopicNotInSync) && p.Topic != statelog.Topic(d.Link.Name):
		default:
			return p.State + strings.ReplaceAll(p.Detail, p.Topic, "")
		}
		return ""
	}) {
		first := same[0]
		if first.Topic == statelog.Topic(d.Link.Name) {
			d.stateTopic(first)
			continue
		}
		c := d.add(model.Cause{Kind: topicNotCopied, Severity: model.SeverityCritical, Detail: first.Detail, Next: d.steps(first.Remedy), Runbook: "topics"})
		for _, p := range same {
			c.Items = append(c.Items, p.Topic)
		}
		switch first.State {
		case api.SplitBrain:
			c.Kind, c.Summary = first.State, "split brain: "+summary("topic", c.Items, " written to on "+d.Link.Source+" after the failover")
			c.Next = append(c.Next, d.discardStep())
		case api.TopicNotInSync:
			c.Kind, c.Severity, c.Summary, c.Runbook = first.State, model.SeverityWarning, summary("topic", c.Items, " not in sync"), "mirrormaker"
		default:
			c.Summary, c.Cost = summary("topic", c.Items, " not copied: "+first.State), "the target lacks those records"
		}
	}
}

// stateTopic adds a problem of the link's state topic. If it has stopped the lanes, their cause gets its remedy.
func (d *diagnosis) stateTopic(p *api.TopicProblem) {
	c := d.find(string(model.ReasonStateLost))
	if c == nil {
		c = d.add(model.Cause{Kind: string(model.ReasonStateTopic), Severity: model.SeverityCritical, Summary: p.Detail})
	} else {
		c.Summary, c.Detail, c.Cost = "the link has stopped: "+c.Kind, p.Detail, "nothing is copied, and offsets cannot be translated"
	}
	c.Next = d.steps(p.Remedy)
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
				return f.Level != model.LevelNote && strings.Contains(f.Detail, k.Why)
			}
			return f.Level != model.LevelNote && (f.Kind == k.Kind+"_differ" || f.Kind == "more_"+k.Kind)
		})
		c := model.Cause{Kind: k.Kind + "_differ", Severity: model.SeverityWarning, Runbook: "topics#differences-between-the-clusters"}
		switch {
		case named:
		case k.Unkept():
			c.Summary, c.Detail, c.Next = k.Kind+" are not fully synced: "+k.Condition, k.Why, d.steps(k.Remedy)
			d.add(c)
		case len(open) > 0:
			c.Summary, c.Next = "the target differs in "+k.Kind+": "+strings.Join(open, ", "), d.steps("lockstep topics diff "+d.Link.Name+" lists the remedies")
			d.add(c)
		}
	}
}

// selection adds the patterns, rules and masks that do not do what they seem to.
func (d *diagnosis) selection() {
	l := &d.Link
	for _, u := range l.Unmatched {
		d.add(model.Cause{Kind: "unmatched_pattern", Severity: model.SeverityWarning, Detail: u.Hint, Runbook: "topics",
			Summary: fmt.Sprintf("topics.include %q matches no topic of %s", u.Pattern, l.Source), Next: d.steps("correct the pattern, or create the topic")})
	}
	if len(l.WithoutRule) > 0 {
		d.add(model.Cause{Kind: "without_rule", Severity: model.SeverityWarning, Items: l.WithoutRule, Runbook: "staging#finding-rules",
			Summary: "not copied, because no rule matches: " + phrase.ListUpTo(listedItems, l.WithoutRule), Next: d.steps("add a rule, or name them in unmasked or topics.exclude")})
	}
	if r := l.Rules; r != nil && r.OlderLanes > 0 {
		d.add(model.Cause{Kind: "rules_changed", Severity: model.SeverityWarning, Summary: "the rules or the mask key changed", Runbook: "staging#changing-rules",
			Cost: "older records of " + phrase.GroupedCount(r.OlderLanes, "lane") + " stay as they are",
			Next: d.steps("on a staging link, lockstep links refresh " + l.Name + " copies them again")})
	}
	for _, c := range OfRuleEntries(l.RuleEntries) {
		c.Next = d.steps("lockstep rules test " + l.Name + " names the fields in recent records")
		d.add(c)
	}
	for _, same := range groupBy(l.Masks, func(m *api.MaskCount) string {
		if m.Warning {
			return m.Mask
		}
		return ""
	}) {
		c := d.add(model.Cause{Kind: "mask_unmatched", Severity: model.SeverityWarning, Cost: "the field may have been copied in clear under another name",
			Next: d.steps("lockstep rules test " + l.Name + " lists the fields"), Runbook: "masks#when-a-mask-misses"})
		for _, m := range same {
			c.Items = append(c.Items, m.Link+":"+m.Topic)
		}
		c.Summary = "mask " + same[0].Mask + " has matched nothing in " + phrase.List(c.Items)
	}
}
