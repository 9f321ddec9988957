package failover

import (
	"maps"
	"slices"

	"lockstep/internal/base/finding"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/shifts"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// offsetFacts are the verdict's inputs on a link that preserves offsets.
type offsetFacts struct {
	compared      *model.Offsets // nil on other links
	padding       map[model.Lane]bool
	restore       bool            // the source is an archive
	transactional map[string]bool // by topic
}

// observeOffsets compares the offsets of p's topics, apart from those that have failed over.
func (s *Standby) observeOffsets(p *Picture) offsetFacts {
	if !s.Link.PreservesOffsets() {
		return offsetFacts{}
	}
	f := offsetFacts{padding: make(map[model.Lane]bool), restore: s.Src != nil && s.Src.IsArchive(), transactional: s.Seen.TransactionalTopics()}
	moved, partitions, lanes := xslices.SetOf(p.FailedOver), make(map[string]int), make(map[model.Lane]shifts.Observed, len(p.Lanes))
	for i := range p.Lanes {
		l := &p.Lanes[i]
		if l.Extra || moved[l.Topic] {
			continue
		}
		lanes[l.Lane] = shifts.Observed{Reason: l.Seen.Reason, Landed: &l.State}
		if !l.Found {
			_, begun := s.View.Padding(l.Lane)
			f.padding[l.Lane] = begun || l.Seen.Reason == model.ReasonPadding
		}
	}
	for name, t := range p.Inventory.Topics {
		if !moved[name] && p.scope.Has(name) {
			partitions[name] = t.Partitions
		}
	}
	for _, name := range p.Hidden {
		for n := range int32(partitions[name]) {
			lanes[model.Lane{Link: s.Link.Name, Topic: name, Partition: n}] = shifts.Observed{Reason: model.ReasonTargetLost}
		}
	}
	f.compared = s.Shifts.Compare(s.Link, partitions, lanes)
	return f
}

// checkOffsets names the topics in which an offset that is stored outside Kafka leads to another record on the target.
func (v *verdict) checkOffsets() {
	if v.offsets.compared == nil || slices.Contains(v.FailedOver, "") {
		return
	}
	open := make(map[model.ShiftCause][]model.TopicOffsets)
	for _, t := range v.offsets.compared.Topics {
		switch cause := shifts.Cause(t); {
		case !v.covers(t.Topic):
		case t.Acknowledged != nil:
			v.Add(finding.Draft{Kind: finding.OffsetsShifted.At(model.LevelNote).For(string(cause)),
				Text: "because " + shifts.Explain(cause) + ": an operator has acknowledged that"}, shifted(t))
		case v.offsets.soonAbsorbed(t):
			v.Add(finding.Draft{Kind: finding.OffsetsShifted.At(model.LevelWarning).For("absorbed"),
				Text: "until later transactions absorb the shift: older records may have other shifts, so an offset that is stored outside Kafka needs translation"},
				shifted(t))
		case t.State == model.OffsetsShifted:
			open[cause] = append(open[cause], t)
		case t.State == model.OffsetsEqualFrom:
			v.Add(finding.Draft{Kind: finding.OffsetsEqualFrom,
				Text: "with older records shifted: a lower offset that is stored outside Kafka needs translation"}, model.OfTopic(t.Topic).Saying("equal "+shifts.Amount(t)))
		}
	}
	for _, cause := range slices.Sorted(maps.Keys(open)) {
		e := v.shiftDraft(cause, xslices.Map(open[cause], func(t model.TopicOffsets) string { return t.Topic }))
		v.Add(e, xslices.Map(open[cause], shifted)...)
	}
}

func shifted(t model.TopicOffsets) model.Subject {
	return model.OfTopic(t.Topic).Saying("shifted " + shifts.Amount(t))
}

// maxAbsorbedShift is how far the markers of a backlog, and a few seals after them, put a mirror ahead.
const maxAbsorbedShift = kafka.MarkersPerRequest + model.MaxMatchedSeals

// soonAbsorbed reports whether a topic is shifted only as a leader change, a crash or a backlog shifts one that keeps getting holes.
// Stored offsets are then as wrong as they will be once it is equal from an offset on, which is a warning too.
func (f offsetFacts) soonAbsorbed(t model.TopicOffsets) bool {
	if t.State != model.OffsetsShifted || f.restore || !f.transactional[t.Topic] {
		return false
	}
	byMarkers := []model.ShiftCause{model.ShiftSeal, model.ShiftTakenAhead, model.ShiftHoles, model.ShiftGap}
	return !slices.ContainsFunc(t.Partitions, func(p model.PartitionShift) bool {
		return p.Shift < 0 || p.Shift > maxAbsorbedShift || p.Shift > 0 && !slices.Contains(byMarkers, p.Cause)
	})
}

func (v *verdict) shiftDraft(cause model.ShiftCause, topics []string) finding.Draft {
	e := finding.Draft{Kind: finding.OffsetsShifted.For(string(cause)), Remedy: shifts.AcknowledgeAdvice(v.link, topics),
		Text: "because " + shifts.Explain(cause) + ": offsets that are stored outside Kafka would skip (-) or repeat (+) records"}
	if v.offsets.restore {
		e.Kind.Level, e.Remedy = model.LevelWarning, nil
		return e
	}
	if v.Source != nil || !v.linkRunning() {
		e.Remedy = e.Remedy.And(v.forceAdvice("without a running service, "))
	}
	plain := func(topic string) bool { return !v.offsets.transactional[topic] }
	switch {
	case v.Source != nil: // the mirror is the only copy
	case cause == model.ShiftHoles:
		e.Remedy = e.Remedy.And(shifts.MarkersAdvice(v.Link.Target, !v.Link.WritesMarkers())).And(model.Say("with markers, a restart of the service ends a shift of up to 100,000"))
	case cause == model.ShiftTakenAhead, cause == model.ShiftSeal && !slices.ContainsFunc(topics, plain):
		e.Remedy = e.Remedy.And(model.Say("the topic's next holes absorb the shift"))
	case shifts.Curable(cause):
		e.Remedy = e.Remedy.And(shifts.RecreateAdvice(v.link, v.Link.Target))
	}
	return e
}

// paddingAdvice says how the padding of a lane ends.
func (v *verdict) paddingAdvice(l *Lane) model.Advice {
	if !v.linkRunning() {
		return v.copyAdvice()
	}
	return model.LaneAdvice(model.ReasonPadding, l.Lane, 0)
}
