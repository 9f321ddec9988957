package diagnosis

import (
	"cmp"
	"slices"

	"lockstep/checkpoint"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

// findings makes each finding of the verdict a part of the cause that explains it, or else a cause of its own.
func (d *diagnosis) findings() {
	earlier := *d // a finding never explains another one of its kind
	for i := range d.Findings {
		f := &d.Findings[i]
		if f.Level == model.LevelNote && (!d.plan || finding.Named(f.Kind).Minor) {
			continue
		}
		c := earlier.explaining(f)
		if c == nil {
			c = d.addFinding(f)
		} else if (f.Level == model.LevelUnsafe || f.Kind == finding.GroupRepeats.Name) && d.Source != nil && c != d.outage() && !slices.Contains([]string{finding.RunOpen.Name, finding.FailedOver.Name}, f.Kind) {
			c.Next = steps(c.Kind, model.AdviceOf(f.Remedy, f.Advice)) // the verdict knows what works without the source
		}
		if f.Level == model.LevelUnsafe {
			c.Unsafe, c.Severity = true, model.SeverityCritical
		}
	}
}

func (d *diagnosis) addFinding(f *model.Finding) *model.Cause {
	c := d.add(finding.Kind{Name: f.Kind, Level: f.Level, Runbook: string(finding.Failover)},
		model.Cause{Summary: f.Detail, Items: f.Items, Next: steps(f.Kind, model.AdviceOf(f.Remedy, f.Advice))})
	switch {
	case f.Kind == finding.Gap.Name && f.Reason == finding.Restored:
		c.Kind, c.Runbook = finding.SourceRestored.Name, finding.SourceRestored.Runbook
	case f.Kind == finding.Gap.Name && f.Reason == finding.SourceTruncated.Name:
		c.Kind, c.Runbook = finding.SourceTruncated.Name, finding.SourceTruncated.Runbook
	case f.Level == model.LevelNote:
		c.Runbook = ""
	}
	return c
}

// explaining returns the cause that says all that a finding says, or nil.
func (d *diagnosis) explaining(f *model.Finding) *model.Cause {
	target := d.find(targetDown, targetLogin)
	switch f.Kind {
	case sourceDown:
		return d.find(sourceDown, sourceLogin, string(model.ReasonSourceReplaced))
	case finding.GroupsStale.Name:
		return d.find(sourceDown, sourceLogin, targetDown, targetLogin, finding.GroupsUnread.Name, string(checkpoint.StateSourceUnreadable))
	case targetDown, finding.PromotionBlocked.Name:
		return target
	case finding.InputsOld.Name, finding.NoLeader.Name, finding.BelowMinISR.Name:
		return cmp.Or(target, d.find(unwritable...))
	case finding.LaneStalled.Name, finding.LaneStopped.Name, finding.LaneBlocked.Name, finding.NeverCopied.Name, finding.Paused.Name, finding.Padding.Name:
		if f.Kind == finding.LaneStalled.Name && d.outage() != nil {
			return d.outage()
		}
		return shared(f.Subjects, func(lane model.Subject) *model.Cause { return d.ofLane[lane.Label()] })
	case finding.SourceDeleted.Name, finding.MirrorMissing.Name, finding.TopicMissing.Name:
		return shared(f.Subjects, d.ofTopic)
	case finding.GroupUnknown.Name, finding.GroupSuspect.Name, finding.GroupUnreadable.Name, finding.GroupNotSynced.Name, finding.GroupSkips.Name, finding.GroupRepeats.Name:
		if f.Kind == finding.GroupUnknown.Name && target != nil {
			return target
		}
		if f.Level == model.LevelNote {
			return nil
		}
		return d.explainingGroups(f)
	case finding.ConfigsDiffer.Name:
		return d.stoppedBy(f)
	case finding.StateTopic.Name:
		if i := slices.IndexFunc(d.causes, func(c *model.Cause) bool { return c.Summary == f.Detail }); i >= 0 {
			return d.causes[i]
		}
		return d.find(string(model.ReasonStateLost))
	case finding.SchemaMissing.Of("schemas").Name:
		return d.find(finding.SchemaMissing.Name)
	case finding.FailedOver.Name:
		return d.find(finding.NoStandby.Name)
	case finding.RunOpen.Name, finding.GroupsUnread.Name, finding.Mismatch.Name, finding.SchemaMissing.Name, finding.SchemasStale.Name, finding.SchemasDiffer.Name:
		return d.find(f.Kind)
	}
	return nil
}

// shared returns the cause of the first subject if every subject has one.
func shared(subjects []model.Subject, causeOf func(model.Subject) *model.Cause) *model.Cause {
	if len(subjects) == 0 || slices.ContainsFunc(subjects, func(s model.Subject) bool { return causeOf(s) == nil }) {
		return nil
	}
	return causeOf(subjects[0])
}

// ofTopic returns the cause for which a topic is missing on one of the clusters.
func (d *diagnosis) ofTopic(s model.Subject) *model.Cause {
	if c := d.ofLane[s.Topic+"/0"]; c != nil && (c.Kind == string(model.ReasonSourceDeleted) || c.Kind == string(model.ReasonTargetLost)) {
		return c
	}
	for _, c := range d.causes {
		if c.Kind == finding.TopicNotCopied.Name && slices.Contains(c.Items, s.Topic) {
			return c
		}
	}
	return nil
}

// explainingGroups returns the cause of a finding's groups, and makes the finding its cost.
func (d *diagnosis) explainingGroups(f *model.Finding) *model.Cause {
	c := shared(f.Subjects, func(s model.Subject) *model.Cause { return d.ofGroup[s.Group] })
	switch {
	case c == nil, c.Unsafe: // it has the cost of another finding
		return nil
	case f.Kind == finding.GroupSuspect.Name:
		c.Cost = "the target keeps the earlier offsets, and a failover needs --suspect"
	default:
		c.Cost = f.Detail
	}
	return c
}

// stoppedBy returns the cause of the lanes that a changed config has stopped, if the finding says no more than that.
func (d *diagnosis) stoppedBy(f *model.Finding) *model.Cause {
	if len(f.Subjects) != 1 || f.Level == model.LevelUnsafe {
		return nil
	}
	return d.ofConfig[f]
}

// refusal returns the finding that the link's state rules a command out, if there is one. No other finding is a cause then.
func refusal(found []model.Finding) []model.Finding {
	return xslices.Filter(found, func(f model.Finding) bool { return f.Reason == finding.LinkState })
}

// FromTexts returns findings for the sentences of an older service's plan or verdict.
func FromTexts(kind string, level model.Level, texts []string) []model.Finding {
	return xslices.Map(texts, func(text string) model.Finding { return model.Finding{Level: level, Kind: kind, Detail: text} })
}
