package handover

import (
	"fmt"
	"time"

	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/shifts"
	"lockstep/internal/model"
)

const translate = "convert the stored offsets with lockstep translate"

// remedyOf says what to do after a run that has left a doubt.
func remedyOf(reason model.DoubtReason) string {
	switch reason {
	case model.DoubtNoCopy:
		return "start the jobs at the earliest offset there"
	case model.DoubtAppended:
		return "before producers start, convert the mirror's offsets with lockstep translate --reverse"
	default:
		return translate
	}
}

// Findings says before a run where the reserve will not cover the source. Shifts have findings of their own.
func (p *Plan) Findings() (out []model.Finding) {
	if p.Refused {
		return p.refusal()
	}
	doubts := p.Doubts(p.Reservations)
	advice := map[model.DoubtReason]string{
		model.DoubtShort:   p.shortAdvice(),
		model.DoubtUnknown: "--reserve N fills N offsets beyond each last known end; or after the run, " + translate,
		model.DoubtNoCopy:  remedyOf(model.DoubtNoCopy),
	}
	for _, e := range explanations {
		if subjects := doubts[e.reason]; len(subjects) > 0 && advice[e.reason] != "" {
			kind := finding.ReserveShort.For(string(e.reason))
			out = append(out, kind.About(doubts.sentence(e, p.Target), model.Say(advice[e.reason]), subjects...))
		}
	}
	if idle := xslices.Filter(p.Reservations, func(r Reservation) bool { return r.Wanted <= r.To && r.To < r.least && !r.Unknown }); len(idle) > 0 {
		text := fmt.Sprintf("%s with few or no recent records: the reserve covers their rate, but has under %s offsets",
			phrase.GroupedCount(len(idle), "partition"), phrase.Grouped(minReserve))
		out = append(out, finding.ReserveShort.At(model.LevelNote).For("idle").About(text, nil, xslices.Map(idle, Reservation.subject)...))
	}
	return out
}

func (p *Plan) refusal() []model.Finding {
	kind := finding.ReserveShort.For(string(model.DoubtRefused))
	switch {
	case len(p.Reservations) > 0:
	case p.FillsOnly():
		return nil
	default:
		kind = kind.At(model.LevelNote)
	}
	return []model.Finding{kind.About(p.Target+" gets no markers, so the run has no reserve: an offset that is stored outside Kafka and lies beyond the copy would skip new records",
		shifts.MarkersAdvice(p.Target, p.Off).And(model.Say("or after the run, "+translate)), xslices.Map(p.Reservations, Reservation.subject)...)}
}

// shortAdvice names the --reserve that is enough for a run within the next minute, and its cost.
func (p *Plan) shortAdvice() string {
	afterwards := "after the run, " + translate
	enough := int64(minReserve)
	for _, part := range p.partitions {
		enough = max(enough, part.Source.handsOut(part.Source.Unseen+margin+time.Minute))
	}
	with := NewPlan(p.partitions, Options{Reserve: &enough})
	switch markers, _ := with.Markers(); {
	case p.FillsOnly():
		return afterwards + "; or leave out --reserve 0"
	case len(with.Doubts(with.Reservations)[model.DoubtShort]) > 0:
		return afterwards + ": even --reserve fills at most a million offsets in a partition"
	default:
		return fmt.Sprintf("%s; or pass --reserve %d, which writes %s in all partitions together, or fewer with --topics", afterwards, enough, phrase.GroupedCount(markers, "marker"))
	}
}

// Appending says before a failback restores deleted topics that their records get new offsets. A link that maps offsets has never
// promised more, so there it is a note.
func Appending(topics []string, preserves bool) model.Finding {
	kind := finding.OffsetsWillDiffer
	if !preserves {
		kind = kind.At(model.LevelNote)
	}
	return kind.For(string(model.DoubtAppended)).About("the restored records are numbered from offset 0 without holes, and no reserve follows them: offsets that are stored outside Kafka may skip records",
		model.Say("before the run, "+translate+", and after it the results with --reverse; or restore from an archive with --offsets preserve"), finding.Topics(topics)...)
}
