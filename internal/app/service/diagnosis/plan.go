package diagnosis

import (
	"slices"

	"lockstep/api"
	"lockstep/failover"
	"lockstep/internal/model"
)

// OfSentences returns the causes of a plan that needs no other facts, such as a failback's. If the plan has no findings, as
// from an older service, they are made from its Because and Notes.
func OfSentences(plan model.FailoverPlan) []model.Cause {
	if kind := string(plan.Kind); plan.Findings == nil {
		plan.Findings = append(FromTexts(kind, model.LevelUnsafe, plan.Because), FromTexts(kind, model.LevelNote, plan.Notes)...)
	}
	if refused := refusal(plan.Findings); refused != nil {
		plan.Findings = refused
	}
	return Diagnose(Facts{Link: api.Link{Name: plan.Link}, plan: true, Findings: plan.Findings})
}

// OfFailover returns the causes of a failover's plan. f has the findings, and the facts that the observed state p lacks: the
// link's brokers and pauses, an unfinished run, and the state of a link that has failed over.
func OfFailover(f Facts, p *failover.Picture) []model.Cause {
	// A link that has failed over keeps its other reasons, since --force would accept them too.
	if refused := refusal(f.Findings); refused != nil && f.Link.State != api.LinkStateFailedOver {
		return OfSentences(model.FailoverPlan{Link: f.Link.Name, Findings: refused})
	}
	f.plan = true
	if p.Target.Err != nil {
		f.Target = &Outage{Err: p.Target.Err}
	}
	switch {
	case p.SourceReplaced():
		if f.Link.Reason == "" {
			f.Link.Reason, f.Link.Detail = string(model.ReasonSourceReplaced), p.Source.Error()
		}
	case p.Source != nil:
		records, _ := p.Missing()
		f.Source, f.Link.SafeToFailOver.SourceDown = &Outage{Since: p.LastSeen(), Err: p.Source}, &api.SourceDown{Records: records}
	}
	if f.Link.State == api.LinkStateFailedOver {
		f.Findings = slices.DeleteFunc(slices.Clone(f.Findings), func(found model.Finding) bool { return found.Level != model.LevelUnsafe })
	}
	for _, pause := range p.Pauses {
		if pause.Topic == "" && f.Link.Reason == "" {
			f.Link.Reason, f.Link.Since = string(model.ReasonPaused), pause.At
			f.Link.Remedy, f.Link.Advice = pause.Advice(f.Link.Name).Fields()
		}
	}
	for i := range p.Lanes {
		if l := storedLane(p, &p.Lanes[i]); l.Reason != "" {
			f.Lanes = append(f.Lanes, l)
		}
	}
	return Diagnose(f)
}

// storedLane returns a lane as its node reported it last. Pauses are stored at once, and so are newer than that report.
func storedLane(p *failover.Picture, l *failover.Lane) api.Lane {
	out := api.Lane{Link: l.Link, Topic: l.Topic, Partition: l.Partition, LagRecords: api.Known(l.Missing())}
	selected, _ := p.Link.Selects(l.Topic)
	switch pause, paused := p.PauseOf(l.Topic); {
	case p.Ended(l), !selected && p.Link.Name != "":
	case paused && l.Seen.State != model.StateStopped:
		out.State = string(model.StatePaused)
		out.Reason = string(model.ReasonPaused)
		out.Since = pause.At
		out.Remedy, out.Advice = pause.Advice(l.Link).Fields()
	case l.Seen.Reason != model.ReasonNone && l.Seen.State != model.StatePaused:
		out.State = string(l.Seen.State)
		out.Reason = string(l.Seen.Reason)
		out.Since = l.Seen.Since
		out.Remedy, out.Advice = l.Advice().Fields()
	}
	return out
}
