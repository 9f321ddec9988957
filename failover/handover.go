package failover

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/handover"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// The step reserve hands the partitions of a link with offsets: preserve to their applications, in every kind of failover and in a
// restore. This file gives package handover its facts and reports the result, and reservestep.go writes the markers.

// handOverFacts is what a plan asks the target about the offsets that are stored outside Kafka.
type handOverFacts struct {
	sinks     externalSinks
	noMarkers bool
}

// checkHandOver fills in facts, which are complete when wg is done.
func (s *Standby) checkHandOver(ctx context.Context, wg *sync.WaitGroup, facts *handOverFacts) {
	wg.Go(func() { facts.sinks = s.findExternalSinks(ctx) })
	wg.Go(func() { facts.noMarkers = s.Link.PreservesOffsets() && s.Dst.RefusesMarkers(ctx) })
}

// observeHandOver adds the reserve to p, and the sinks that it does not protect.
func (s *Standby) observeHandOver(ctx context.Context, p *Picture, o model.FailoverOptions, facts handOverFacts) {
	if s.Link.PreservesOffsets() {
		p.handOver = s.planHandOver(ctx, p, p.Lanes, o, facts.noMarkers)
	}
	p.Problems = append(p.Problems, facts.sinks.findings(p, o, s.Shifts)...)
}

// planHandOver returns the reserve of some lanes. It lists the source's high watermarks if it was reachable: a consumer at
// read_uncommitted gets further than the link.
func (s *Standby) planHandOver(ctx context.Context, p *Picture, lanes []Lane, o model.FailoverOptions, refused bool) *handover.Plan {
	var ends map[kafka.Part]kafka.Offset
	if !o.Planned && p.Source == nil && !p.offsets.restore {
		listing, done := waiting.Optional(ctx, sourceTimeout)
		defer done()
		ends = s.Src.ListOffsets(listing, sourceParts(lanes), kafka.AtEnd, false)
	}
	options := handover.Options{Target: s.Dst.Name(), Reserve: o.Reserve, Refused: refused, Off: s.Dst.MarkersOff()}
	if o.Planned {
		options.Reserve = new(int64(0))
	}
	var partitions []handover.Partition
	for _, l := range handedOver(lanes, o) {
		part := kafka.Part{Topic: l.Topic, Partition: l.Partition}
		source := l.source(time.Now())
		switch end, listed := ends[part]; {
		case p.offsets.restore:
			source = s.archivedSource(part)
		case o.Planned && l.Found && !l.Seen.Reason.HidesLag(): // the run copies everything
			source = handover.Source{Current: true}
		case o.Planned, listed && end.Err == nil:
			source.End = max(source.End, end.Offset)
			source.Current = true
		}
		mirror, _ := p.Meta.Topics[l.Part.Topic].Part(l.Partition)
		partitions = append(partitions, handover.Partition{Topic: l.Topic, Partition: l.Partition, Leader: mirror.Leader,
			Copy: l.State.Cursor, Shift: l.State.Shift(), NoCopy: !l.Found || l.Seen.Reason.HidesLag(), Source: source})
	}
	return handover.NewPlan(partitions, options)
}

// reserveFindings has none for a planned failover, whose lanes have yet to catch up.
func (j *job) reserveFindings() []model.Finding {
	if j.opts.Planned || j.observed.handOver == nil {
		return nil
	}
	return j.observed.handOver.Findings()
}

// handedOver returns the lanes whose applications a run moves. A wave that is resumed has marked its own as moved.
func handedOver(lanes []Lane, o model.FailoverOptions) []Lane {
	return xslices.Filter(lanes, func(l Lane) bool { return (!l.Moved || len(o.Topics) > 0) && (l.Found || !l.Extra) })
}

// source returns what was last known of the lane's source partition.
func (l *Lane) source(now time.Time) handover.Source {
	known := handover.Source{End: max(0, l.Readable, l.Seen.End+l.Seen.Unstable)}
	if l.deleted() {
		return known
	}
	known.Rate = float64(l.Seen.Growth) / growthPeriod.Seconds()
	known.Unknown = l.Seen.Topic == "" || l.Seen.End < 0 || l.Seen.NoRate
	if !l.AsOf.IsZero() {
		known.Unseen = now.Sub(l.AsOf)
	}
	return known
}

func (s *Standby) archivedSource(part kafka.Part) handover.Source {
	if source, ok := s.Archived[part]; ok {
		return source
	}
	return handover.Source{Unknown: true}
}

func (j *job) reserveAction() Action {
	plan := cmp.Or(j.observed.handOver, &handover.Plan{}) // a link may have been changed to map offsets since its run began
	return Action{Name: StepReserve, Does: j.reserveText(plan), Lanes: len(plan.Reservations), Do: j.handOver}
}

func (j *job) reserveText(plan *handover.Plan) string {
	switch {
	case plan.Refused:
		return "nothing, because " + j.Dst.Name() + " gets no markers"
	case plan.FillsOnly():
		return "fills each partition with markers up to the source offset at which its copy ends"
	}
	markers, partitions := plan.Markers()
	text := fmt.Sprintf("fills %s in %s with markers, so that new records follow those that were not copied",
		phrase.GroupedCount(markers, "offset"), phrase.GroupedCount(partitions, "partition"))
	if j.observed.Source == nil {
		text += "; more if " + j.Src.Name() + " is still written to. In an exercise, --reserve 0 keeps a discard from shifting them"
	}
	return text
}

// handOver fills the partitions of the lanes that the run has ended, and reports where stored offsets are valid. It keeps the run
// open only for errors that a resumed run can overcome.
func (j *job) handOver(ctx context.Context, run *model.FailoverRun) (Result, error) {
	lanes := j.settledLanes()
	plan := j.planHandOver(ctx, &j.observed, lanes, j.opts, false)
	kept, err := j.keepReserve(ctx, run, plan.Reservations)
	if err != nil {
		return Result{}, err
	}
	doubts := plan.Doubts(kept)
	due := j.unreserved(run, kept, doubts)
	if err := j.writeReserve(ctx, due); err != nil {
		return Result{}, err
	}
	res := reserveResult(due, doubts)
	topics := xslices.SortedKeys(handedOver(lanes, j.opts), func(l Lane) string { return l.Topic })
	run.StoredOffsets = doubts.Report(j.Dst.Name(), len(topics), j.validIf(run))
	run.Unreserved = ""
	for _, d := range run.StoredOffsets.Doubts {
		res.Detail = phrase.Clauses(res.Detail, d.Detail)
		if d.Reason != model.DoubtShifted {
			run.Unreserved = phrase.Clauses(run.Unreserved, d.Detail)
		}
	}
	return j.appendLateFillers(ctx, run, res)
}

// validIf says which jobs the reserve covers.
func (j *job) validIf(run *model.FailoverRun) string {
	switch n := j.opts.Reserve; {
	case j.opts.Planned, n != nil && *n == 0:
		return "up to the end of the copy"
	case n == nil:
		return "if their jobs had stopped reading from the source by " + timeText(run.Stopped())
	default:
		return "up to " + phrase.GroupedCount(*n, "offset") + " beyond the source's last known ends"
	}
}
