package failover

import (
	"maps"
	"slices"
	"strings"
	"time"

	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/difference"
	"lockstep/internal/model"
)

// risks returns the loss that a failover would cause in each topic, without reading records.
func risks(p Picture) []model.TopicRisk { return sumRisks(p, p.losses()) }

// lagRisks is like risks, but leaves out the holes of adopted copies.
func lagRisks(p Picture) []model.TopicRisk {
	losses := p.losses()
	for i, l := range losses {
		losses[i].List = l.List.Where(func(d model.Difference) bool { return d.Reason != model.DiffersByHole })
	}
	return sumRisks(p, losses)
}

// sumRisks sums the losses of p's lanes by topic. A topic's Records is nil if the count of any of its lanes is unknown. Bytes is an
// estimate from the mean record size.
func sumRisks(p Picture, losses []difference.Listed) []model.TopicRisk {
	out := []model.TopicRisk{}
	for _, lanes := range byTopic(p.Lanes) {
		lost := difference.Join(losses[:len(lanes)]).Sum()
		losses = losses[len(lanes):]
		if slices.ContainsFunc(lanes, func(l Lane) bool { return l.Moved && l.Seen.Reason.HidesLag() }) {
			if wave := p.waves[lanes[0].Topic]; wave.lacking {
				out = append(out, wave.TopicRisk)
			}
			continue // the topic's own wave has counted its loss, and a new topic of that name is not copied
		}
		r := model.TopicRisk{Topic: lanes[0].Topic}
		var lag float64
		known, lagKnown := true, true
		for _, l := range lanes {
			n := l.Missing()
			if n < 0 {
				known = false
				continue
			}
			r.AtLeast = r.AtLeast || l.Seen.OpenTransaction && !l.deleted()
			if n > 0 {
				lag = max(lag, l.leastLag())
				lagKnown = lagKnown && l.Lag >= 0
			}
			if l.deleted() {
				l.AsOf = p.At // nothing can have been written since
			}
			if !l.Extra && (r.AsOf.IsZero() || l.AsOf.Before(r.AsOf)) {
				r.AsOf = l.AsOf.UTC()
			}
			if !l.Extra && p.outdated(&l) || l.unwatched && n > 0 {
				lost.Count = model.CountEstimate
			}
		}
		if known {
			r = r.Counted(lost)
			if size := meanSize(lanes); size > 0 || lost.Records == 0 {
				r.Bytes = new(lost.Records * size)
			}
			if lagKnown {
				r.Seconds = &lag
			} else if lag > 0 {
				r.SecondsAtLeast = &lag
			}
		}
		if lanes[0].Moved {
			r = p.waves[r.Topic].floor(r, lanes[0].deleted())
		}
		out = append(out, r)
	}
	return withAbsent(out, p)
}

// withAbsent marks the loss as unknown for selected topics of which the target lacks some or all partitions.
func withAbsent(risks []model.TopicRisk, p Picture) []model.TopicRisk {
	have := make(map[string]int)
	for _, l := range p.Lanes {
		have[l.Topic]++
	}
	for _, name := range slices.Sorted(maps.Keys(p.Inventory.Topics)) {
		if selected, _ := p.Link.Selects(name); !selected || have[name] >= max(p.Inventory.Topics[name].Partitions, 1) || slices.Contains(p.FailedOver, name) {
			continue
		}
		i, listed := slices.BinarySearchFunc(risks, name, func(r model.TopicRisk, name string) int { return strings.Compare(r.Topic, name) })
		if !listed {
			risks = slices.Insert(risks, i, model.TopicRisk{})
		}
		risks[i] = model.TopicRisk{Topic: name, AsOf: risks[i].AsOf}
	}
	return risks
}

// Missing returns how many source offsets are not on the target, or nil if that is not known for every lane. asOf is when the
// oldest of the source's end offsets was read.
func (p *Picture) Missing() (records *int64, asOf time.Time) {
	asOf, _ = p.asOf()
	var sum int64
	for _, r := range p.cut.countLeftOut(risks(p.completed())) {
		if r.Records == nil {
			return nil, asOf
		}
		sum += *r.Records
	}
	return &sum, asOf
}

// byTopic splits sorted lanes into one subslice per topic.
func byTopic(lanes []Lane) [][]Lane {
	return slices.Collect(xslices.Runs(lanes, func(l *Lane) string { return l.Topic }))
}

// meanSize returns the mean record size in bytes that nodes reported for the lanes, or 0 if none did.
func meanSize(lanes []Lane) int64 {
	sum, n := int64(0), int64(0)
	for _, l := range lanes {
		if l.Seen.Bytes > 0 {
			sum += l.Seen.Bytes
			n++
		}
	}
	if n == 0 {
		return 0
	}
	return sum / n
}
