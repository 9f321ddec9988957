package failback

import (
	"fmt"
	"slices"

	"lockstep/config"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

// offsetWarnings says where the reverse link will not keep the offsets of the lanes that it copies, if either link preserves offsets.
func offsetWarnings(forth, back config.Link, lanes []*lane, tail string) (out []model.Finding) {
	if !forth.PreservesOffsets() && !back.PreservesOffsets() {
		return nil
	}
	if !back.PreservesOffsets() {
		out = append(out, finding.ReverseMapsOffsets.New(
			fmt.Sprintf("link %s preserves offsets and link %s does not, so new records can get other offsets on %s", forth.Name, back.Name, back.Target),
			model.Say("set offsets: preserve in link "+back.Name+" before the failback")))
	}
	ahead := xslices.Filter(lanes, func(l *lane) bool { return l.oldSourceIsAhead(tail) })
	if topics := slices.Compact(xslices.Map(ahead, func(l *lane) string { return l.Topic })); len(topics) > 0 {
		out = append(out, finding.OffsetsWillDiffer.New(
			fmt.Sprintf("offsets will differ in %s (%s): %s has already used the offsets at which the copy from %s starts",
				phrase.Count(len(topics), "topic"), phrase.List(topics), back.Target, back.Source),
			model.Say("before the applications return, translate the offsets that they store outside Kafka")))
	}
	return out
}

// oldSourceIsAhead reports whether the old source's log ends above the first offset that the reverse link copies. A log's end never
// moves down, not even when it is emptied.
func (l *lane) oldSourceIsAhead(tail string) bool {
	if tail == TailRebuild {
		return l.onOldSource && l.End > l.newStart
	}
	return l.onOldSource && l.End > l.Next
}
