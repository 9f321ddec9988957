package failover

import (
	"context"
	"time"

	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/feature/difference"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator"
)

// How long records are read to count them. What is not read by then stays a bound.
const (
	countInRun  = time.Second
	countInList = 5 * time.Second
)

// compareInExport bounds how long an export compares the ends of logs.
const compareInExport = 5 * time.Minute

// outdated reports whether the source may have accepted records since a lane's end offset was read.
func (p *Picture) outdated(l *Lane) bool {
	return !l.deleted() && (p.Source != nil || l.AsOf.Before(p.At))
}

// accounted returns what the account of differences needs of a lane.
func (p *Picture) accounted(l *Lane) difference.Lane {
	d := p.account.Lane(l.Lane, l.State)
	d.Mirror, d.Expires = l.Part.Topic, l.Expires
	d.Ended = replicator.Ended(l.State) || !l.Found && p.state.IsFailedOver(l.Topic) // a failover stores no end for a lane without a mirror
	d.SrcStart, d.DstStart = l.Seen.Start, l.TargetStart
	d.SrcGone = l.deleted() || l.Seen.Reason == model.ReasonRecreated || l.Seen.Reason == model.ReasonSourceReplaced && p.Source != nil
	d.DstGone = l.Seen.Reason == model.ReasonTargetLost || l.Part.Topic == ""
	if n := l.Missing(); n > 0 {
		d.Uncopied = model.OffsetRange{From: l.Readable - n, To: l.Readable}
	}
	if p.outdated(l) {
		d.Estimate = new(model.Tally)
		if l.Lag >= 0 && !l.AsOf.IsZero() {
			d.Estimate.Last = l.AsOf.UTC().Truncate(time.Millisecond)
			d.Estimate.First = d.Estimate.Last.Add(-time.Duration(l.Lag*1000) * time.Millisecond)
		}
	}
	return d
}

// losses returns what each lane loses in a failover.
func (p *Picture) losses() []difference.Listed {
	out := make([]difference.Listed, len(p.Lanes))
	for i := range p.Lanes {
		l := p.accounted(&p.Lanes[i])
		out[i] = difference.Listed{Lane: l, List: l.Loss()}
	}
	return out
}

// Reader returns the reader of the link's differences.
func (s *Standby) Reader() difference.Reader {
	return difference.Reader{Src: s.Src, Dst: s.Dst, Uncommitted: s.Link.Isolation == "read_uncommitted", Producers: s.Producers(), Rules: s.Rules}
}

// countedLosses is Picture.losses in records, as far as the source returns them within a time.
func (s *Standby) countedLosses(ctx context.Context, p *Picture, limit time.Duration) []difference.Listed {
	losses := p.losses()
	if p.Source == nil {
		ctx, done := waiting.Optional(ctx, limit)
		defer done()
		s.Reader().Count(ctx, losses)
	}
	return losses
}

// rewrittenLogs returns the lanes with a loss whose source has other records before the cursor than were copied, as after a restore.
// A comparison that fails is no evidence of that.
func (s *Standby) rewrittenLogs(ctx context.Context, p *Picture, starts, ends map[kafka.Part]kafka.Offset) map[model.Lane]bool {
	var lanes []*difference.Lane
	for i, part := range sourceParts(p.Lanes) {
		if l := p.accounted(&p.Lanes[i]); p.Lanes[i].Missing() > 0 && starts[part].Err == nil && ends[part].Err == nil {
			l.SrcStart, l.SrcEnd, l.DstEnd = starts[part].Offset, ends[part].Offset, l.State.Cursor.Dst
			lanes = append(lanes, &l)
		}
	}
	ctx, done := waiting.Optional(ctx, countInRun)
	defer done()
	_ = s.Reader().Compare(ctx, lanes)
	rewritten := make(map[model.Lane]bool)
	for _, l := range lanes {
		rewritten[l.Lane] = l.Common != nil && *l.Common < l.State.Cursor.Src
	}
	return rewritten
}

// leftByFailback reports whether the target lacks a difference since before the last failback. The verdict has other findings for the start of a log.
func leftByFailback(d model.Difference) bool {
	return d.Earlier && d.Side == model.SideSource && d.Reason != model.DiffersUnknown && d.Reason != model.DiffersBeforeStart
}

// sumEarlier returns the tally of the older records that the target lacks besides the loss, or the zero value.
func (p *Picture) sumEarlier() (sum model.Tally) {
	for i := range p.Lanes {
		l := &p.Lanes[i]
		for _, d := range p.accounted(l).All() {
			dropped := d.Side == model.SideSource && (d.Reason == model.DiffersByDeletion || d.Reason == model.DiffersBySkip)
			if leftByFailback(d) || dropped && l.Seen.StartKnown {
				sum = sum.Plus(d.Tally)
			}
		}
	}
	return sum
}

// checkEarlier names the records that the last failback has left on the source.
func (v *verdict) checkEarlier(l *Lane) {
	if sum := v.accounted(l).Carried().Where(leftByFailback).Sum(); sum.Records > 0 {
		s := l.subject()
		s.Records = sum.Records
		v.Add(finding.Draft{Kind: finding.RecordsLeft, Text: "with records from before the last failback that only the source has",
			Remedy: model.CmdGaps.With(v.link).In("", " lists them, with their export")}, s.Saying("("+phrase.Records(sum)+")"))
	}
}
