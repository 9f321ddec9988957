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
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// Some of Kafka Connect's sinks store offsets in their destination, and drop the records below them. A failover cannot translate those.

// externalSinks is the result of searching the mirrors of Connect's config topics for such sinks.
type externalSinks struct {
	sinks []connect.ExternalSink
	err   error // why there may be more
	// noMarkers is set if the link preserves offsets, and the target allows no reserve.
	noMarkers bool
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
	noMarkers := len(sinks) > 0 && s.Link.PreservesOffsets() && s.Dst.RefusesMarkers(ctx)
	return externalSinks{sinks, cmp.Or(listErr, err), noMarkers}
}

// findings names the sinks whose stored offsets may be wrong on the target.
func (e externalSinks) findings(p *Picture, o model.FailoverOptions) (out []model.Finding) {
	if e.err != nil {
		out = append(out, finding.ConnectUnchecked.New("not all mirrors were searched for Kafka Connect sinks that store offsets outside Kafka: "+e.err.Error(),
			model.Say("if you run such sinks, see lockstep runbook connect")))
	}
	if len(e.sinks) == 0 {
		return out
	}
	differs := differingTopics(p, o)
	moving := slices.Sorted(maps.Keys(differs))
	reserved := e.reservedTopics(p, o)
	var v finding.List
	for _, sink := range e.sinks {
		stored := sink.Stored(moving)
		uncertain := xslices.Filter(stored, func(topic string) bool { return differs[topic] })
		switch wrong := xslices.Filter(uncertain, func(topic string) bool { return !reserved[topic] }); {
		case len(wrong) > 0:
			addExternalSink(&v, sink, "the target's offsets of "+phrase.ListUpTo(namedItems, wrong)+" may differ")
		case len(uncertain) > 0:
			v.Add(finding.Draft{Kind: finding.SinkOffsetsOutside.At(model.LevelNote), Key: "reserve", Noun: "Connect sink",
				Text: "with offsets stored outside Kafka: they need no translation, unless they lie beyond the reserve"}, model.Subject{Name: sink.Name})
		case len(stored) == 0 && len(sink.Inputs(moving)) > 0:
			addExternalSink(&v, sink, "the control topic was not found among this failover's topics")
		}
	}
	return append(out, v.Findings()...)
}

func addExternalSink(v *finding.List, sink connect.ExternalSink, why string) {
	v.Add(finding.Draft{Kind: finding.SinkOffsetsOutside, Key: why, Noun: "Connect sink", Text: "with offsets stored outside Kafka can drop or repeat records: " + why,
		Remedy: model.Say("translate the stored offsets before the workers start on the target")}, model.Subject{Name: sink.Name})
}

// reservedTopics returns the equal topics in which an unplanned failover reserves the offsets of records that were not copied.
func (e externalSinks) reservedTopics(p *Picture, o model.FailoverOptions) map[string]bool {
	if o.Planned || e.noMarkers || p.offsets.restore || o.Reserve != nil && *o.Reserve == 0 {
		return nil
	}
	return equalTopics(p)
}

// equalTopics returns the topics whose records all have their source offsets, on a link that preserves them.
func equalTopics(p *Picture) map[string]bool {
	equal := make(map[string]bool)
	if p.offsets.compared != nil {
		for _, t := range p.offsets.compared.Topics {
			equal[t.Topic] = t.State == model.OffsetsEqual
		}
	}
	return equal
}

// differingTopics says for each topic of a failover whether a source offset may mean another record on the target.
func differingTopics(p *Picture, o model.FailoverOptions) map[string]bool {
	differs, equal := make(map[string]bool), equalTopics(p)
	for i := range p.Lanes {
		l := &p.Lanes[i]
		if l.Moved {
			continue
		}
		// New records take the offsets of those that are never copied. And until a lane has copied some, its offsets are not known.
		uncopied := p.Source != nil || l.Missing() != 0
		shifted := l.shifted() || uncopied && l.State.Cursor.Src == 0
		if same, compared := equal[l.Topic]; compared {
			shifted = !same // the cursor of an equal lane may be in a hole that is not filled yet
		}
		differs[l.Topic] = differs[l.Topic] || shifted || uncopied && !o.Planned
	}
	return differs
}

// shifted reports whether a copied record, or the next one, has another offset on the target.
func (l *Lane) shifted() bool {
	if l.State.Map != nil {
		for span := range l.State.Map.Spans() {
			if span.Src != span.Dst {
				return true
			}
		}
	}
	return l.State.Cursor.Src != l.State.Cursor.Dst
}
