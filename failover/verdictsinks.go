package failover

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/connect"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/feature/shifts"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// Many of Kafka Connect's sinks store offsets in their destination, or use them as ids, versions or file names. A failover cannot translate those.

// externalSinks is the result of searching the mirrors of Connect's config topics for the sinks that are not known to be safe.
type externalSinks struct {
	sinks []connect.ExternalSink
	err   error // why there may be more
}

// findExternalSinks searches the mirrors of all selected topics, also those outside a wave.
func (s *Standby) findExternalSinks(ctx context.Context) externalSinks {
	ctx, done := waiting.Optional(ctx, listTimeout)
	defer done()
	lanes, meta, listErr := s.mirrorPartitions(ctx, linkstate.Scope{})
	selects := selector(s.Link)
	maps.DeleteFunc(lanes, func(id model.Lane, _ kafka.Part) bool { return !selects(id.Topic) })
	sinks, err := connect.ExternalSinks(ctx, s.Dst, ledPartitions(lanes, meta))
	slices.SortFunc(sinks, func(a, b connect.ExternalSink) int { return cmp.Compare(a.Name, b.Name) })
	return externalSinks{sinks, cmp.Or(listErr, err)}
}

// findings names the sinks that may depend on offsets, if those of their topics are known to differ on the target. Where that is only
// possible, it is a note.
func (e externalSinks) findings(p *Picture, o model.FailoverOptions, acks *shifts.Log) (out []model.Finding) {
	if e.err != nil {
		out = append(out, finding.ConnectUnchecked.New("not all mirrors were searched for Kafka Connect sinks that store offsets outside Kafka: "+e.err.Error(),
			model.Say("if you run such sinks, see lockstep runbook connect")))
	}
	if len(e.sinks) == 0 {
		return out
	}
	harms := harmsByTopic(p, o, acks)
	moving := slices.Sorted(maps.Keys(harms))
	named := make(map[offsetHarm][]model.Subject)
	var shifted []string
	for _, sink := range e.sinks {
		about, stored := model.Subject{Name: sink.Name}, sink.Stored(moving)
		if len(stored) == 0 && slices.ContainsFunc(sink.Inputs(moving), func(topic string) bool { return harms[topic] != harmAccepted }) {
			named[harmKnown] = append(named[harmKnown], about.Saying("with its control topic outside this failover"))
		}
		byHarm := xslices.Group(stored, func(topic string) offsetHarm { return harms[topic] })
		shifted = append(shifted, byHarm[harmShifted]...)
		byHarm[harmKnown] = append(byHarm[harmKnown], byHarm[harmShifted]...)
		for _, harm := range []offsetHarm{harmKnown, harmPossible, harmReserved} {
			if len(byHarm[harm]) > 0 {
				named[harm] = append(named[harm], about.Saying("on "+phrase.List(byHarm[harm])))
				break
			}
		}
	}
	return append(out, sinkFindings(p.Link.Name, named, slices.Compact(slices.Sorted(slices.Values(shifted))))...)
}

func sinkFindings(link string, named map[offsetHarm][]model.Subject, shifted []string) []model.Finding {
	translate := model.Say("if a sink stores offsets, or uses them as ids, versions or file names, translate the stored offsets or give it a new destination before the workers start on the target")
	known := translate
	if len(shifted) > 0 {
		known = known.And(shifts.AcknowledgeAdvice(link, shifted))
	}
	note := finding.SinkOffsetsOutside.At(model.LevelNote)
	var list finding.List
	add := func(harm offsetHarm, d finding.Draft) {
		if len(named[harm]) > 0 {
			d.Noun = "Connect sink"
			list.Add(d, named[harm]...)
		}
	}
	add(harmKnown, finding.Draft{Kind: finding.SinkOffsetsOutside, Text: "may drop, overwrite or repeat records, because offsets differ on the target", Remedy: known})
	add(harmPossible, finding.Draft{Kind: note, Key: "possible", Text: "may depend on offsets, which are not known to be the same on the target", Remedy: translate})
	add(harmReserved, finding.Draft{Kind: note, Key: "reserve", Text: "may depend on offsets, which need no translation, unless they lie beyond the reserve"})
	return list.Findings()
}

// offsetHarm says whether a source offset means another record on the target. A topic has the highest value of its partitions.
type offsetHarm int

const (
	harmNone     offsetHarm = iota
	harmReserved            // the reserve takes the offsets of the records that are not copied
	harmPossible
	harmKnown    // new records will take the offsets of records that are not copied
	harmShifted  // an operator can acknowledge that
	harmAccepted // an operator has
)

// harmsByTopic has an entry for each topic of a failover.
func harmsByTopic(p *Picture, o model.FailoverOptions, acks *shifts.Log) map[string]offsetHarm {
	harms, reserved := make(map[string]offsetHarm), p.handOver.Reserved()
	lanes := make(map[model.Lane]shifts.Observed)
	for i := range p.Lanes {
		l := &p.Lanes[i]
		if l.Moved || l.Extra {
			continue
		}
		lanes[l.Lane] = shifts.Observed{Reason: l.Seen.Reason, Landed: &l.State}
		harm := harmNone
		switch {
		case o.Planned, p.Source == nil && l.Missing() == 0:
		case reserved[l.Topic]:
			harm = harmReserved
		case l.Missing() > 0:
			harm = harmKnown
		default:
			harm = harmPossible
		}
		harms[l.Topic] = max(harms[l.Topic], harm)
	}
	for _, t := range acks.CompareAny(p.Link, nil, lanes).Topics {
		switch {
		case t.Acknowledged != nil:
			harms[t.Topic] = harmAccepted
		case t.State == model.OffsetsShifted:
			harms[t.Topic] = harmShifted
		case t.State != model.OffsetsEqual:
			harms[t.Topic] = max(harms[t.Topic], harmPossible)
		}
	}
	return harms
}
