package failover

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/connect"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// Some of Kafka Connect's sinks store offsets in their destination, and drop the records below them. A failover cannot translate those.

// externalSinks is the result of searching the mirrors of Connect's config topics for such sinks.
type externalSinks struct {
	sinks []connect.ExternalSink
	err   error // why there may be more
}

// findExternalSinks searches the mirrors of all selected topics, also those outside a wave.
func (s *Standby) findExternalSinks(ctx context.Context) externalSinks {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	lanes, meta, listErr := s.mirrorPartitions(ctx, nil)
	selects := selector(s.Link)
	maps.DeleteFunc(lanes, func(id model.Lane, _ kafka.Part) bool { return !selects(id.Topic) })
	sinks, err := connect.ExternalSinks(ctx, s.Dst, ledPartitions(lanes, meta))
	slices.SortFunc(sinks, func(a, b connect.ExternalSink) int { return cmp.Compare(a.Name, b.Name) })
	return externalSinks{sinks, cmp.Or(listErr, err)}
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
	v := &verdict{index: make(map[string]int)}
	for _, sink := range e.sinks {
		stored := sink.Stored(moving)
		switch wrong := xslices.Filter(stored, func(topic string) bool { return differs[topic] }); {
		case len(wrong) > 0:
			v.addExternalSink(sink, "the target's offsets of "+phrase.ListUpTo(namedItems, wrong)+" may differ")
		case len(stored) == 0 && len(sink.Inputs(moving)) > 0:
			v.addExternalSink(sink, "the control topic was not found among this failover's topics")
		}
	}
	return append(out, v.findings()...)
}

func (v *verdict) addExternalSink(sink connect.ExternalSink, why string) {
	v.add(draft{kind: finding.SinkOffsetsOutside, key: why, noun: "Connect sink", text: "with offsets stored outside Kafka can drop or repeat records: " + why,
		remedy: model.Say("translate the stored offsets before the workers start on the target")}, sink.Name)
}

// differingTopics says for each topic of a failover whether a source offset may mean another record on the target.
func differingTopics(p *Picture, o model.FailoverOptions) map[string]bool {
	differs := make(map[string]bool)
	for i := range p.Lanes {
		l := &p.Lanes[i]
		if l.Moved {
			continue
		}
		// New records take the offsets of those that are never copied. And until a lane has copied some, its offsets are not known.
		uncopied := p.Source != nil || l.Missing() != 0
		differs[l.Topic] = differs[l.Topic] || l.shifted() || uncopied && (!o.Planned || l.State.Cursor.Src == 0)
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
