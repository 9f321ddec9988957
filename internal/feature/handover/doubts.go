package handover

import (
	"fmt"
	"strings"

	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

type explanation struct {
	reason model.DoubtReason
	clause string // follows "where"
}

// explanations are in the order of a report.
var explanations = []explanation{
	{model.DoubtRefused, "{target} gets no markers"},
	{model.DoubtIncomplete, "the reserve is incomplete"},
	{model.DoubtOvertaken, "a producer wrote before the reserve was complete"},
	{model.DoubtShort, "the source may have got beyond the reserve"},
	{model.DoubtUnknown, "it is not known how far the source has got"},
	{model.DoubtNoCopy, "the mirror has no copy of the source's log"},
	{model.DoubtShifted, "records have other offsets than on the source"},
	{model.DoubtAppended, "records are appended from offset 0, without holes or a reserve"},
}

// Doubts are the partitions in which stored offsets may be wrong, by reason.
type Doubts map[model.DoubtReason][]model.Subject

// Add notes a doubt.
func (d Doubts) Add(reason model.DoubtReason, about ...model.Subject) {
	d[reason] = append(d[reason], about...)
}

// Doubts returns those that remain once every reservation is written. A resumed run passes the ones that it has stored.
func (p *Plan) Doubts(reservations []Reservation) Doubts {
	d := Doubts{}
	for _, part := range p.partitions {
		about := model.OfPartition(part.Topic, part.Partition)
		switch {
		case part.NoCopy && (part.Source.End > 0 || !part.Source.Current):
			d.Add(model.DoubtNoCopy, about)
		case part.NoCopy:
		case part.Shift.By != 0:
			d.Add(model.DoubtShifted, about.Saying(fmt.Sprintf("by %+d", part.Shift.By)))
		case part.Shift.EqualFrom > 0:
			d.Add(model.DoubtShifted, about.Saying(fmt.Sprintf("below offset %d", part.Shift.EqualFrom)))
		}
	}
	for _, r := range reservations {
		switch about := r.subject(); {
		case r.To < r.Wanted:
			d.Add(model.DoubtShort, about.Saying(fmt.Sprintf("(the reserve ends at offset %d, the source perhaps at %d)", r.To, r.Wanted)))
		case r.Unknown:
			d.Add(model.DoubtUnknown, about.Saying(fmt.Sprintf("from offset %d", r.To)))
		}
	}
	return d
}

func (r Reservation) subject() model.Subject { return model.OfPartition(r.Topic, r.Partition) }

// Topics returns the topics in doubt.
func (d Doubts) Topics() map[string]bool {
	topics := make(map[string]bool)
	for _, subjects := range d {
		for _, s := range subjects {
			topics[s.Topic] = true
		}
	}
	return topics
}

// Report returns the result of handing over some topics on a cluster. condition says for which jobs the others are valid.
func (d Doubts) Report(target string, topics int, condition string) *model.StoredOffsets {
	report := &model.StoredOffsets{Valid: topics - len(d.Topics())}
	if report.Valid > 0 {
		report.Detail = "offsets that are stored outside Kafka are valid in " + phrase.GroupedCount(report.Valid, "topic") + ", " + condition
	}
	for _, e := range explanations {
		if subjects := d[e.reason]; len(subjects) > 0 {
			report.Doubts = append(report.Doubts, model.OffsetsDoubt{Reason: e.reason, Detail: d.sentence(e, target),
				Topics: xslices.SortedKeys(subjects, func(s model.Subject) string { return s.Topic })})
		}
	}
	return report
}

func (d Doubts) sentence(e explanation, target string) string {
	harm := "skip"
	if e.reason == model.DoubtShifted {
		harm = "skip or repeat"
	}
	return fmt.Sprintf("offsets that are stored outside Kafka may %s records where %s: %s", harm, strings.ReplaceAll(e.clause, "{target}", target),
		phrase.List(xslices.Map(d[e.reason], model.Subject.String)))
}

// Reserved returns the topics in which the reserve covers all that the source may have handed out. p may be nil.
func (p *Plan) Reserved() map[string]bool {
	if p == nil || p.Refused || p.FillsOnly() {
		return nil
	}
	doubted := p.Doubts(p.Reservations).Topics()
	reserved := make(map[string]bool)
	for _, part := range p.partitions {
		reserved[part.Topic] = !doubted[part.Topic]
	}
	return reserved
}

// Warnings returns a report's doubts as sentences with their remedies. r may be nil.
func Warnings(r *model.StoredOffsets) []string {
	if r == nil {
		return nil
	}
	return xslices.Map(r.Doubts, func(d model.OffsetsDoubt) string { return d.Detail + "; " + remedyOf(d.Reason) })
}
