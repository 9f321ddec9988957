package failover

import (
	"fmt"

	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/atrisk"
	"lockstep/internal/model"
	"lockstep/replicator"
)

// recordsAtRisk lists the lanes' records that may belong to a partial transaction. A planned failover copies everything first.
func (j *job) recordsAtRisk(lanes []Lane) *model.Transactions {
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
	return &model.Transactions{Summary: riskSummary(ranges, observation), AtRisk: ranges}
}

// copiedObservation returns the stored observation if it still holds.
func (s *Standby) copiedObservation() atrisk.Observation {
	o := s.Stable.Stored()
	topics := s.Inventory.Stored().Topics
	selects := selector(s.Link)
	moved := s.HandedOver()
	copies := func(topic string) bool {
		_, exists := topics[topic]
		return exists && selects(topic) && !moved[topic]
	}
	if !o.Copied(atrisk.Cursors{Link: s.Link.Name, Lanes: s.View.Maps()}, copies) {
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
