package failover

import (
	"context"
	"fmt"
	"slices"

	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/atrisk"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator"
)

// keptObservation is the name under which a wave stores the last observation that covers its topics.
const keptObservation = "observation"

// recordsAtRisk lists the records that may belong to a partial transaction. own are the run's lanes.
func (j *job) recordsAtRisk(ctx context.Context, own []Lane) *model.Transactions {
	seen := len(j.Seen.TransactionalTopics()) > 0
	switch {
	case j.Src.IsArchive(), j.opts.Planned && !seen:
		return nil
	case j.opts.Planned:
		return j.riskFromEarlierWaves(ctx, own)
	case !seen: // a wave can still cut the first one
		open := topicsWhere(own, func(l Lane) bool { return l.Seen.OpenTransaction })
		if len(open) > 0 && len(j.opts.Topics) > 0 && len(j.lanesOutsideScope()) > 0 {
			return withIncomplete(model.Transactions{}, open)
		}
		return &model.Transactions{Summary: "none at risk: no transactional record has been seen"}
	}
	observation := j.copiedObservation()
	copies := j.stillCopied()
	others := j.lanesOutsideScope()
	all := slices.Concat(own, others)
	now := j.compareWithSource(ctx, xslices.Filter(all, func(l Lane) bool { return !copies(l.Topic) || slices.Contains(j.opts.Topics, l.Topic) }))
	left := j.leftBehind(all, observation, now)
	ranges := j.rangesOf(own, observation, func(l Lane) bool { return l.Err != nil })
	// What a wave leaves uncopied can have its other part in any topic, and those that stay get more records.
	if cut := xslices.Filter(j.opts.Topics, func(topic string) bool { return now[topic] != mirrorComplete }); len(cut) > 0 {
		ranges = append(ranges, xslices.Filter(j.rangesOf(others, observation, func(Lane) bool { return true }), func(r model.RecordsAtRisk) bool { return r.Records > 0 })...)
		if slices.ContainsFunc(others, func(l Lane) bool { return copies(l.Topic) }) {
			left = slices.Compact(slices.Sorted(slices.Values(append(left, cut...))))
		}
	}
	return withIncomplete(model.Transactions{Summary: riskSummary(ranges, observation), AtRisk: ranges}, left)
}

// riskFromEarlierWaves is for a planned failover, which cuts no transaction itself. It returns nil if no earlier wave may have.
func (j *job) riskFromEarlierWaves(ctx context.Context, own []Lane) *model.Transactions {
	moved := j.HandedOver()
	lanes := xslices.Filter(slices.Concat(own, j.lanesOutsideScope()), func(l Lane) bool { return l.Moved })
	left := xslices.Filter(j.leftBehind(lanes, atrisk.Observation{}, j.compareWithSource(ctx, lanes)), func(topic string) bool { return moved[topic] })
	if len(left) == 0 {
		return nil
	}
	return withIncomplete(model.Transactions{}, left)
}

// withIncomplete adds the topics whose transactions may be partial outside the ranges.
func withIncomplete(t model.Transactions, topics []string) *model.Transactions {
	if len(topics) == 0 {
		return &t
	}
	t.Incomplete = true
	t.IncompleteTopics = topics
	text := "the target may lack records of " + phrase.ListUpTo(namedItems, topics) + ", so any transaction that wrote there may be partial"
	if slices.ContainsFunc(t.AtRisk, func(r model.RecordsAtRisk) bool { return r.Transactional }) {
		t.Summary += "; " + text + ", listed or not"
	} else {
		t.Summary = text + "; no others are at risk"
	}
	return &t
}

// rangesOf returns the lanes' records at risk. stale says that a lane may be past its cursor, unless it has ended.
func (j *job) rangesOf(lanes []Lane, o atrisk.Observation, stale func(Lane) bool) (ranges []model.RecordsAtRisk) {
	transactional := j.Seen.TransactionalTopics()
	copies := j.stillCopied()
	selects := selector(j.Link)
	for _, l := range lanes {
		outsideWave := !linkstate.Scope{Topics: j.opts.Topics}.Has(l.Topic)
		dropped := l.deleted() || !selects(l.Topic) || outsideWave && !copies(l.Topic)
		if l.State.Map == nil || dropped && !l.Moved {
			continue
		}
		r := o.Range(l.Lane, l.State)
		r.Transactional = transactional[l.Topic]
		r.AtLeast = stale(l) && !replicator.Ended(l.State)
		if r.Records > 0 || r.AtLeast {
			ranges = append(ranges, r)
		}
	}
	return ranges
}

// lanesOutsideScope returns the link's other lanes, as the state topic has them. A transaction can reach into them.
func (j *job) lanesOutsideScope() []Lane {
	parts := make(map[model.Lane]kafka.Part)
	for _, id := range j.View.Lanes() {
		if !j.observed.scope.Has(id.Topic) {
			parts[id] = kafka.Part{}
		}
	}
	return j.buildLanes(parts, kafka.Meta{})
}

func (s *Standby) storedCursors() atrisk.Cursors {
	return atrisk.Cursors{Link: s.Link.Name, Lanes: s.View.Maps()}
}

// copiedObservation returns the stored observation if it still holds.
func (s *Standby) copiedObservation() atrisk.Observation {
	o := s.Stable.Stored()
	if !o.Copied(s.storedCursors(), s.stillCopied()) {
		return atrisk.Observation{}
	}
	return o
}

// keepObservation stores the observation with a wave. Those that the link takes after the wave omit its topics.
func (j *job) keepObservation(ctx context.Context) error {
	if len(j.opts.Topics) == 0 || len(j.Seen.TransactionalTopics()) == 0 {
		return nil
	}
	return KeepAll(ctx, j.hold, keptObservation, j.copiedObservation().Topics)
}

// ObservationBefore returns the observation that a wave has stored, or the zero one.
func (j *Journal) ObservationBefore(wave string) atrisk.Observation {
	topics, _ := KeptOf[atrisk.Topic](j, wave, keptObservation) // on an error, all records are at risk
	return atrisk.Observation{Topics: topics}
}

func riskSummary(ranges []model.RecordsAtRisk, o atrisk.Observation) string {
	if len(ranges) == 0 {
		return "none at risk: the failover cuts through no transaction"
	}
	known := xslices.Filter(ranges, func(r model.RecordsAtRisk) bool { return r.Transactional })
	var records int64
	for _, r := range known {
		records += r.Records
	}
	text := fmt.Sprintf("%s in %s may belong to a partial transaction", phrase.GroupedCount(records, "copied record"), phrase.GroupedCount(len(known), "partition"))
	if len(known) == 0 {
		text = "none at risk in the topics that are known to have transactions"
	} else if len(o.Topics) == 0 {
		text += ", because the link is not known to have caught up in all partitions"
	}
	if others := len(ranges) - len(known); others > 0 {
		text += fmt.Sprintf("; the JSON also lists the last records of %s where none has been seen", phrase.GroupedCount(others, "partition"))
	}
	return text
}
