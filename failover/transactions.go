package failover

import (
	"context"
	"fmt"
	"slices"

	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/atrisk"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator"
)

// recordsAtRisk lists the lanes' records that may belong to a partial transaction. A planned failover copies everything first.
func (j *job) recordsAtRisk(ctx context.Context, lanes []Lane) *model.Transactions {
	if j.opts.Planned || j.Src.IsArchive() {
		return nil
	}
	transactional := j.Seen.TransactionalTopics()
	if len(transactional) == 0 {
		return &model.Transactions{Summary: "none at risk: no transactional record has been seen"}
	}
	selects := selector(j.Link)
	observation := j.copiedObservation()
	var ranges []model.RecordsAtRisk
	for _, l := range lanes {
		if l.State.Map == nil || l.Moved || l.deleted() || !selects(l.Topic) {
			continue
		}
		r := observation.Range(l.Lane, l.State)
		r.Transactional = transactional[l.Topic]
		r.AtLeast = l.Err != nil && !replicator.Ended(l.State)
		if r.Records > 0 || r.AtLeast {
			ranges = append(ranges, r)
		}
	}
	out := &model.Transactions{Summary: riskSummary(ranges, observation), AtRisk: ranges}
	if left := j.leftBehind(ctx, lanes, transactional); len(left) > 0 {
		text := "those that also wrote to " + phrase.ListUpTo(namedItems, left) + " may be partial and are not listed: the link no longer copies there, and records may be missing"
		out.Incomplete = true
		out.Summary = phrase.Clauses(out.Summary, text)
		if !slices.ContainsFunc(ranges, func(r model.RecordsAtRisk) bool { return r.Transactional }) {
			out.Summary = text + "; no others are at risk"
		}
	}
	return out
}

// leftBehind returns the transactional topics that observations no longer cover, unless their mirrors are known to be complete.
func (j *job) leftBehind(ctx context.Context, lanes []Lane, transactional map[string]bool) []string {
	copies := j.stillCopied()
	complete := j.completeLanes(ctx, xslices.Filter(lanes, func(l Lane) bool { return transactional[l.Topic] && !copies(l.Topic) }))
	topicLanes := xslices.Group(lanes, func(l Lane) string { return l.Topic })
	return xslices.Filter(xslices.SortedKeys(j.View.Lanes(), func(id model.Lane) string { return id.Topic }), func(topic string) bool {
		own := topicLanes[topic]
		switch {
		case !transactional[topic]:
			return false
		case copies(topic) && !slices.ContainsFunc(own, func(l Lane) bool { return l.deleted() }): // only its mirror can be lost
			return len(own) == 0 && len(j.opts.Topics) == 0 || slices.ContainsFunc(own, func(l Lane) bool { return l.Seen.Reason == model.ReasonTargetLost })
		}
		return len(own) == 0 || slices.ContainsFunc(own, func(l Lane) bool { return !complete[l.Lane] })
	})
}

// completeLanes returns those of the lanes that are known to be copied up to the source's high watermark. The last stable offset is
// not enough, because committed records can wait behind an open transaction.
func (j *job) completeLanes(ctx context.Context, lanes []Lane) map[model.Lane]bool {
	lanes = xslices.Filter(lanes, func(l Lane) bool { return !l.deleted() && l.Missing() == 0 })
	if len(lanes) == 0 || j.observed.Source != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, sourceTimeout)
	defer cancel()
	parts := sourceParts(lanes)
	ends := j.Src.ListOffsets(ctx, parts, kafka.AtEnd, false)
	complete := make(map[model.Lane]bool)
	for i, l := range lanes {
		end, listed := ends[parts[i]]
		complete[l.Lane] = l.Extra || listed && end.Err == nil && end.Offset <= l.Readable
	}
	return complete
}

// stillCopied returns a predicate for the source's topics that the link selects, except those of completed waves.
func (s *Standby) stillCopied() func(topic string) bool {
	topics := s.Inventory.Stored().Topics
	selects := selector(s.Link)
	moved := s.HandedOver()
	return func(topic string) bool {
		_, exists := topics[topic]
		return (exists || topics == nil) && selects(topic) && !moved[topic]
	}
}

// copiedObservation returns the stored observation if it still holds.
func (s *Standby) copiedObservation() atrisk.Observation {
	o := s.Stable.Stored()
	if !o.Copied(atrisk.Cursors{Link: s.Link.Name, Lanes: s.View.Maps()}, s.stillCopied()) {
		return atrisk.Observation{}
	}
	return o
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
