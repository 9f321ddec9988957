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
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/handover"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator"
)

// keptReserve is the name under which a run stores its reservations, so that a resumed run fills up to the same offsets.
const keptReserve = "reserve"

// defaultReserveTimeout is enough for a distant broker's share, and for the retries.
const defaultReserveTimeout = time.Minute

// reserving is a partition whose reserve is being written.
type reserving struct {
	kafka.Marking
	lane     offsetsync.LaneState
	reserved handover.Reservation
	// markersTo is the offset up to which only markers are known to follow the lane's cursor.
	markersTo int64
	cause     error // why the last attempt failed that had enough time
}

func (r *reserving) part() kafka.Part { return r.Part }
func (r *reserving) failed() bool     { return r.Err != nil }
func (r *reserving) finished() bool   { return r.failed() || r.End >= r.reserved.To }

// needed returns the end of the reserve without the minimum that idle partitions get.
func (r *reserving) needed() int64 { return min(r.reserved.To, r.reserved.Wanted) }

func (r *reserving) endAttempt(outOfTime bool) {
	if !outOfTime || !r.failed() || kafka.MarkersRefused(r.Err) {
		r.cause = r.Err
	}
}

// keepReserve returns the run's reservations. The first call stores the given ones.
func (j *job) keepReserve(ctx context.Context, run *model.FailoverRun, chosen []handover.Reservation) ([]handover.Reservation, error) {
	if kept, err := KeptOf[handover.Reservation](j.Journal, run.ID, keptReserve); err != nil || len(kept) > 0 {
		return kept, err
	}
	return chosen, KeepAll(ctx, j.hold, keptReserve, chosen)
}

// writeReserve writes the markers, and moves the lanes' ends behind them. A reserve that no operator has asked for is optional work.
func (j *job) writeReserve(ctx context.Context, all []*reserving) error {
	filling := ctx
	if !j.opts.Planned && j.opts.Reserve == nil {
		var done func()
		filling, done = waiting.Optional(ctx, defaultReserveTimeout)
		defer done()
	}
	backoff := pause.Backoff{First: sealBackoff, Max: sealBackoffMax}
	for todo, began := all, time.Now(); len(todo) > 0; {
		j.fillPartitions(filling, todo)
		for _, r := range todo {
			r.endAttempt(filling.Err() != nil)
		}
		todo = xslices.Filter(todo, func(r *reserving) bool { return r.cause != nil && !kafka.MarkersRefused(r.cause) })
		if len(todo) > 0 && (time.Since(began) > sealRetryFor || !backoff.Wait(filling)) {
			break
		}
	}
	return cmp.Or(ctx.Err(), j.moveEnds(ctx, all))
}

// unreserved returns the partitions whose lanes the run has ended below their reserve's end. It doubts those that it cannot fill.
func (j *job) unreserved(run *model.FailoverRun, kept []handover.Reservation, doubts handover.Doubts) (all []*reserving) {
	terms := j.View.Terms()
	for _, r := range kept {
		st, _ := j.View.Lane(model.Lane{Link: j.Link.Name, Topic: r.Topic, Partition: r.Partition})
		mirror := kafka.Part{Topic: st.Opening.Identity.DstTopic, ID: st.Opening.Identity.Dst, Partition: r.Partition}
		now := j.observed.Meta.Topics[mirror.Topic]
		if st.Cursor.Dst >= r.To {
			continue
		}
		if st.Opening.Term.Owner != replicator.EndOwner(run.ID) || len(now.Parts) == 0 || now.ID.Differs(mirror.ID) {
			doubts.Add(model.DoubtIncomplete, model.OfPartition(r.Topic, r.Partition))
			continue
		}
		newest := terms[len(terms)-1] // no seal has fenced it
		marking := kafka.Marking{Part: mirror, Marker: kafka.Marker{PID: newest.PID, Epoch: newest.Epoch}}
		all = append(all, &reserving{Marking: marking, lane: st, reserved: r, markersTo: st.Cursor.Dst})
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
		due := xslices.Filter(todo, func(r *reserving) bool { return r.End < r.needed() }) // first, in case the time runs out
		if len(due) == 0 {
			due = todo
		}
		for _, r := range due {
			r.Wanted = r.reserved.To - r.End
		}
		j.Dst.WriteMarkers(ctx, leader, xslices.Map(due, func(r *reserving) *kafka.Marking { return &r.Marking }))
		failpoint.Pass("after_markers")
		for _, r := range due {
			switch before := r.reserved.To - r.Wanted; {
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

// reserveResult adds the doubts about the partitions whose reserve is not complete.
func reserveResult(all []*reserving, doubts handover.Doubts) (res Result) {
	var markers int64
	var filled int
	var failed []string
	var cause error
	for _, r := range all {
		markers += r.markersTo - r.lane.Cursor.Dst
		about := model.OfPartition(r.reserved.Topic, r.Partition)
		from := about.Saying(fmt.Sprintf("from offset %d", r.markersTo))
		switch {
		case kafka.MarkersRefused(r.cause):
			doubts.Add(model.DoubtRefused, about)
			continue
		case r.cause != nil:
			doubts.Add(model.DoubtIncomplete, from)
			failed = append(failed, r.Part.String())
			cause = r.cause
			continue
		case r.failed() && r.markersTo < r.needed():
			doubts.Add(model.DoubtIncomplete, about.Saying(fmt.Sprintf("from offset %d, for lack of time", r.markersTo)))
		case !r.failed() && r.markersTo < r.reserved.To:
			doubts.Add(model.DoubtOvertaken, from)
		}
		filled++
	}
	res.Detail = phrase.GroupedCount(markers, "offset") + " in " + phrase.GroupedCount(filled, "partition")
	if len(failed) > 0 {
		res.Left = fmt.Sprintf("the reserve of %s is incomplete, so resume before producers start: %v", phrase.List(failed), cause)
	}
	return res
}
