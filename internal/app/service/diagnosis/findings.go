package diagnosis

import (
	"cmp"
	"slices"
	"strings"

	"lockstep/internal/model"
)

// unactionable are the notes that change nothing about what an operator does. A plan's table of missing records covers the first four.
var unactionable = []string{"topic_new", "lane_new", "end_unknown", "paused", "not_offered", "schemas_importing", "replicas_limited", "records_expired"}

var severities = map[model.Level]model.Severity{
	model.LevelUnsafe: model.SeverityCritical, model.LevelWarning: model.SeverityWarning, model.LevelNote: model.SeverityInfo,
}

// findings makes each finding of the verdict a part of the cause that explains it, or else a cause of its own.
func (d *diagnosis) findings() {
	earlier := *d // a finding never explains another one of its kind
	for i := range d.Findings {
		f := &d.Findings[i]
		if f.Level == model.LevelNote && (!d.plan || slices.Contains(unactionable, f.Kind)) {
			continue
		}
		c := earlier.explaining(f)
		if c == nil {
			c = d.addFinding(f)
		} else if f.Level == model.LevelUnsafe && d.Source != nil && c != d.outage() && !slices.Contains([]string{"run_open", "failed_over"}, f.Kind) {
			c.Next = d.remedyOf(c.Kind, f) // the verdict knows what works without the source
		}
		if f.Level == model.LevelUnsafe {
			c.Unsafe, c.Severity = true, model.SeverityCritical
		}
	}
}

func (d *diagnosis) addFinding(f *model.Finding) *model.Cause {
	c := d.add(model.Cause{Kind: f.Kind, Severity: severities[f.Level], Summary: f.Detail, Items: f.Items, Next: d.remedyOf(f.Kind, f)})
	switch {
	case f.Kind == "gap" && strings.Contains(f.Detail, "("+string(model.ReasonSourceTruncated)+")"):
		c.Kind = string(model.ReasonSourceTruncated)
		if strings.Contains(f.Detail, model.GapRestoredText) {
			c.Runbook = restoredRunbook
		}
	case f.Level == model.LevelNote:
	case f.Kind == model.KindConnectOffsetsAhead:
		c.Runbook = "connect"
	case f.Kind == string(model.KindFailback):
		c.Runbook = "failback"
	case d.failback:
		c.Runbook = "failback#changes-since-the-failover"
	default:
		c.Runbook = "failover#the-verdict"
	}
	return c
}

func (d *diagnosis) remedyOf(kind string, f *model.Finding) []model.NextStep {
	if f.Kind == "schema_missing" {
		return asText(f.Remedy)
	}
	return d.remedy(kind, f.Remedy)
}

// explaining returns the cause that says all that a finding says, or nil.
func (d *diagnosis) explaining(f *model.Finding) *model.Cause {
	target := d.find(targetDown, targetLogin)
	switch f.Kind {
	case sourceDown:
		return d.find(sourceDown, sourceLogin, string(model.ReasonSourceReplaced))
	case "groups_stale":
		return d.find(sourceDown, sourceLogin, targetDown, targetLogin, "groups_unread", "source_unreadable")
	case targetDown, "promotion_blocked":
		return target
	case "inputs_old", "no_leader", "below_min_isr":
		return cmp.Or(target, d.find(unwritable...))
	case "lane_stalled", "lane_stopped", "lane_blocked", "never_copied", "paused":
		if f.Kind == "lane_stalled" && d.outage() != nil {
			return d.outage()
		}
		return shared(f.Items, func(lane string) *model.Cause { return d.ofLane[lane] })
	case "source_deleted", "mirror_missing", "topic_missing":
		return shared(f.Items, d.ofTopic)
	case "group_unknown", "group_suspect", "group_unreadable", "group_not_synced", "group_skips":
		if f.Kind == "group_unknown" && target != nil {
			return target
		}
		return d.explainingGroups(f)
	case "configs_differ":
		return d.stoppedBy(f)
	case "state_topic":
		if i := slices.IndexFunc(d.causes, func(c *model.Cause) bool { return c.Summary == f.Detail }); i >= 0 {
			return d.causes[i]
		}
		return d.find(string(model.ReasonStateLost))
	case "schemas_missing":
		return d.find("schema_missing")
	case "failed_over":
		return d.find("no_standby")
	case "run_open", "groups_unread", "mismatch", "schema_missing", "schemas_stale", "schemas_differ":
		return d.find(f.Kind)
	}
	return nil
}

// shared returns the cause of the first item if every item has one.
func shared(items []string, causeOf func(string) *model.Cause) *model.Cause {
	if len(items) == 0 || slices.ContainsFunc(items, func(item string) bool { return causeOf(item) == nil }) {
		return nil
	}
	return causeOf(items[0])
}

// ofTopic returns the cause for which a topic is missing on one of the clusters.
func (d *diagnosis) ofTopic(item string) *model.Cause {
	topic, _, _ := strings.Cut(item, " ")
	if c := d.ofLane[topic+"/0"]; c != nil && (c.Kind == string(model.ReasonSourceDeleted) || c.Kind == string(model.ReasonTargetLost)) {
		return c
	}
	for _, c := range d.causes {
		if c.Kind == topicNotCopied && slices.Contains(c.Items, topic) {
			return c
		}
	}
	return nil
}

// explainingGroups returns the cause of a finding's groups, and makes the finding its cost.
func (d *diagnosis) explainingGroups(f *model.Finding) *model.Cause {
	after := map[string]string{"group_skips": " skips ", "group_not_synced": " in "}[f.Kind] // what follows the name in an item
	c := shared(f.Items, func(item string) *model.Cause { return d.ofGroup[item[:max(0, strings.LastIndex(item, after))]] })
	switch {
	case c == nil, c.Unsafe: // it has the cost of another finding
		return nil
	case f.Kind == "group_suspect":
		c.Cost = "the target keeps the earlier offsets, and a failover needs --suspect"
	default:
		c.Cost = f.Detail
	}
	return c
}

// stoppedBy returns the cause of the lanes that a changed config has stopped, if the finding says no more than that.
func (d *diagnosis) stoppedBy(f *model.Finding) *model.Cause {
	if len(f.Items) > 1 || f.Level == model.LevelUnsafe {
		return nil
	}
	for _, c := range d.causes {
		if len(c.Items) > 0 && d.rejectingConfig(c.Kind, c.Items[0]) == f {
			return c
		}
	}
	return nil
}

// FromTexts returns findings for the sentences of a failback's plan, or of the verdict of an older service.
// No command is taken from them, since they name groups without quotes.
func FromTexts(kind string, level model.Level, texts []string) (findings []model.Finding) {
	for _, text := range texts {
		findings = append(findings, model.Finding{Level: level, Kind: kind, Detail: text})
	}
	return findings
}
