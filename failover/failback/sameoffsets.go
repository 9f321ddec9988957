package failback

import (
	"fmt"
	"slices"

	"lockstep/config"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/shifts"
	"lockstep/internal/model"
)

// checkOffsets says where the reverse link will not keep the offsets of the lanes that it copies, if either link preserves offsets.
// fills says that it may write markers.
func (f *checks) checkOffsets(forth, back config.Link, lanes []*lane, tail string, fills bool) {
	if !forth.PreservesOffsets() && !back.PreservesOffsets() {
		return
	}
	if !back.PreservesOffsets() {
		f.Put(finding.ReverseMapsOffsets.New(
			fmt.Sprintf("link %s preserves offsets and link %s does not, so new records can get other offsets on %s", forth.Name, back.Name, back.Target),
			model.Say("set offsets: preserve in link "+back.Name+" before the failback")))
	}
	shifted := xslices.Filter(lanes, func(l *lane) bool { return l.startsShifted(tail, fills) })
	advice := "before the applications return, translate the offsets that they store outside Kafka"
	if back.PreservesOffsets() {
		advice += "; a shifted topic blocks that failover until you acknowledge it or copy it again"
	}
	remedy := model.Say(advice)
	if back.PreservesOffsets() && slices.ContainsFunc(shifted, func(l *lane) bool { return !l.startsShifted(tail, true) }) {
		remedy = shifts.MarkersAdvice(back.Target, !back.WritesMarkers()).And(remedy)
	}
	f.Count(finding.OffsetsWillDiffer, "topic", finding.Topics(slices.Compact(xslices.Map(shifted, func(l *lane) string { return l.Topic }))),
		"offsets will differ in {count} ({names}): the logs on "+back.Target+" do not end where the copy from "+back.Source+" starts", remedy)
	if tail == TailForward && slices.ContainsFunc(lanes, func(l *lane) bool { return l.onOldSource && l.tailOffsets() > 0 }) {
		f.Put(finding.OffsetsWillDiffer.New("the forwarded records get new offsets on "+back.Source+", so their topics can be equal only behind them",
			model.Say("let the jobs that store offsets outside Kafka read past those records before they return")))
	}
}

// startsShifted reports whether the old source's log ends above the first offset that the reverse link copies, or too far below it.
// A log's end never moves down, not even when it is emptied. Only a log without records is padded. If that passes offsets which the new source
// has, a job that has stored one of them is out of range.
func (l *lane) startsShifted(tail string, fills bool) bool {
	switch {
	case !l.onOldSource:
		return false
	case tail == TailRebuild:
		return l.End > l.newStart
	case fills:
		return l.End > l.Next || l.End > 0 && l.Next-l.End > model.MaxMarkers
	}
	return l.End > l.Next || l.End > 0 && l.Next-l.End > model.MaxMatchedSeals || l.End == 0 && l.Next > l.newStart
}
