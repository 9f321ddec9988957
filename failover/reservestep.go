package failover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"lockstep/internal/base/failpoint"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator"
)

// keptReserve is the name under which a run stores its list of [reservation], so that a resumed run fills up to the same offsets.
const keptReserve = "reserve"

// reserving is a partition whose reserve is being written.
type reserving struct {
	kafka.Marking
	lane offsetsync.LaneState
	to   int64
	// markersTo is the offset up to which only markers are known to follow the lane's cursor.
	markersTo int64
}

func (r *reserving) part() kafka.Part { return r.Part }
func (r *reserving) failed() bool     { return r.Err != nil }
func (r *reserving) finished() bool   { return r.failed() || r.End >= r.to }

// writeReserve fills the partitions of the lanes that the run has ended, and moves those ends behind the markers.
func (j *job) writeReserve(ctx context.Context, run *model.FailoverRun) (Result, error) {
	kept, err := j.keepReserve(ctx, run)
	if err != nil {
		return Result{}, err
	}
	all := j.unreserved(run, kept)
	backoff := pause.Backoff{First: sealBackoff, Max: sealBackoffMax}
	for todo, began := all, time.Now(); len(todo) > 0; {
		j.fillPartitions(ctx, todo)
		todo = xslices.Filter(todo, func(r *reserving) bool { return r.failed() && !kafka.MarkersRefused(r.Err) })
		if len(todo) > 0 && (time.Since(began) > sealRetryFor || !backoff.Wait(ctx)) {
			break
		}
	}
	if err := cmp.Or(ctx.Err(), j.moveEnds(ctx, all)); err != nil {
		return Result{}, err
	}
	return j.appendLateFillers(ctx, run, j.reserveResult(run, all, kept))
}

// keepReserve returns the run's reservations. The first call chooses them, from the lanes' final cursors.
func (j *job) keepReserve(ctx context.Context, run *model.FailoverRun) ([]reservation, error) {
	if kept, err := KeptOf[reservation](j.Journal, run.ID, keptReserve); err != nil || len(kept) > 0 {
		return kept, err
	}
	settled := *j
	settled.observed.Lanes = j.settledLanes()
	lanes := settled.planReserve(ctx).lanes
	return lanes, KeepAll(ctx, j.hold, keptReserve, lanes)
}

// unreserved returns the partitions whose lanes the run has ended below their reserve's end.
func (j *job) unreserved(run *model.FailoverRun, kept []reservation) (all []*reserving) {
	terms := j.View.Terms()
	for _, r := range kept {
		st, _ := j.View.Lane(model.Lane{Link: j.Link.Name, Topic: r.Topic, Partition: r.Partition})
		mirror := kafka.Part{Topic: st.Opening.Identity.DstTopic, ID: st.Opening.Identity.Dst, Partition: r.Partition}
		now := j.observed.Meta.Topics[mirror.Topic]
		if st.Opening.Term.Owner != replicator.EndOwner(run.ID) || st.Cursor.Dst >= r.To || len(now.Parts) == 0 || now.ID.Differs(mirror.ID) {
			continue
		}
		newest := terms[len(terms)-1] // no seal has fenced it
		marking := kafka.Marking{Part: mirror, Marker: kafka.Marker{PID: newest.PID, Epoch: newest.Epoch}}
		all = append(all, &reserving{Marking: marking, lane: st, to: r.To, markersTo: st.Cursor.Dst})
	}
	return all
}

// fillPartitions is one attempt to fill partitions from their present ends, at all leaders side by side. A late marker of an
// earlier attempt only makes the reserve larger.
func (j *job) fillPartitions(ctx context.Context, all []*reserving) {
	meta, err := j.Dst.Metadata(ctx, xslices.SortedKeys(all, func(r *reserving) string { return r.Topic })...)
	parts := xslices.Map(all, (*reserving).part)
	starts, ends := j.Dst.ListOffsets(ctx, parts, kafka.AtStart, false), j.Dst.ListOffsets(ctx, parts, kafka.AtEnd, false)
	byLeader := make(map[int32][]*reserving)
	for _, r := range all {
		r.End = ends[r.Part].Offset
		r.Err = cmp.Or(err, starts[r.Part].Err, ends[r.Part].Err)
		p, _ := meta.Topics[r.Topic].Part(r.Partition)
		byLeader[p.Leader] = append(byLeader[p.Leader], r)
	}
	var leaders sync.WaitGroup
	for leader, led := range byLeader {
		leaders.Go(func() {
			j.fillAtLeader(ctx, leader, slices.Clone(led))
			for _, r := range led {
				if !r.failed() && starts[r.Part].Offset <= r.markersTo {
					r.Err = j.passMarkers(ctx, r)
				}
			}
		})
	}
	leaders.Wait()
}

var errNoMarker = errors.New("the leader has acknowledged markers that its log lacks")

func (j *job) fillAtLeader(ctx context.Context, leader int32, todo []*reserving) {
	for {
		todo = slices.DeleteFunc(todo, (*reserving).finished)
		if len(todo) == 0 {
			return
		}
		for _, r := range todo {
			r.Wanted = r.to - r.End
		}
		j.Dst.WriteMarkers(ctx, leader, xslices.Map(todo, func(r *reserving) *kafka.Marking { return &r.Marking }))
		failpoint.Pass("after_markers")
		for _, r := range todo {
			switch before := r.to - r.Wanted; {
			case r.failed():
			case r.End < before+r.Sent:
				r.Err = errNoMarker
			case r.End == before+r.Sent && r.markersTo == before:
				r.markersTo = r.End
			}
		}
	}
}

// passMarkers moves markersTo over offsets that this attempt has not written, up to an application's first record.
func (j *job) passMarkers(ctx context.Context, r *reserving) error {
	for h, err := range replicator.Headers(ctx, j.Dst, r.Part, r.markersTo, r.End) {
		if err != nil || !h.Control() {
			return err
		}
		r.markersTo = h.Next()
	}
	return nil
}

// moveEnds stores each lane's last opening again with its origin behind the markers, where groups and a reverse link then resume.
func (j *job) moveEnds(ctx context.Context, all []*reserving) error {
	var openings []offsetsync.Opening
	for _, r := range all {
		o := r.lane.Opening
		if r.markersTo == o.Origin.Dst {
			continue
		}
		copied := o.Closed.Cursor
		copied.Count = 0
		o.N++
		o.Prev = o.Nonce
		o.Origin.Dst = r.markersTo
		o.Closed = &offsetsync.Closed{Cursor: copied}
		openings = append(openings, o)
	}
	won, err := j.Store.Open(ctx, openings)
	if err == nil && slices.Contains(won, false) {
		return offsetsync.ErrForestalled
	}
	return err
}

// reserveResult sets run.Unreserved. It keeps the run open only for errors that a resumed run can overcome.
func (j *job) reserveResult(run *model.FailoverRun, all []*reserving, kept []reservation) (res Result) {
	var markers int64
	var refused, failed, overtaken []string
	var cause error
	for _, r := range all {
		markers += r.markersTo - r.lane.Cursor.Dst
		switch {
		case kafka.MarkersRefused(r.Err):
			refused = append(refused, r.Part.String())
		case r.failed():
			failed = append(failed, r.Part.String())
			cause = r.Err
		case r.markersTo < r.to:
			overtaken = append(overtaken, fmt.Sprintf("%s from offset %d", r.Part, r.markersTo))
		}
	}
	res.Detail = phrase.GroupedCount(markers, "offset") + " in " + phrase.GroupedCount(len(all)-len(refused)-len(failed), "partition")
	run.Unreserved = ""
	warn := func(where string, items []string) {
		if len(items) > 0 {
			run.Unreserved = phrase.Clauses(run.Unreserved, "offsets that are stored outside Kafka may skip records where "+where+": "+phrase.List(items))
		}
	}
	warn(j.Dst.Name()+" refuses markers", refused)
	warn("a producer wrote before the reserve was complete", overtaken)
	warn("the reserve was shortened", xslices.Map(xslices.Filter(kept, reservation.short), reservation.String))
	res.Detail = phrase.Clauses(res.Detail, run.Unreserved)
	if len(failed) > 0 {
		res.Left = fmt.Sprintf("the reserve of %s is incomplete, so resume before producers start: %v", phrase.List(failed), cause)
	}
	return res
}
