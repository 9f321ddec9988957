package failover

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/shifts"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// The reserve is markers that take the offsets which the source may have used beyond the copy. An offset that a job has stored
// among them then leads to the first new record. This file chooses its size, and reservestep.go writes it.

const (
	// reserveFor is how much of a lane's traffic the reserve covers beyond the source's last known end.
	reserveFor = 10 * time.Second
	// minReserve is the least that it covers there if the source cannot be asked.
	minReserve = 1000
	// reservePerBroker is how many markers a leader writes in a few seconds.
	reservePerBroker = 100_000
)

// reservation is the reserve of one lane. A run stores the exported fields.
type reservation struct {
	Topic     string `json:"topic"` // on the source
	Partition int32  `json:"partition"`
	To        int64  `json:"to"`     // the target offset after the reserve
	Wanted    int64  `json:"wanted"` // what To would be without limits

	leader int32
	from   int64 // the target offset after the copy
	known  int64 // the source's last known end
}

func (r reservation) String() string { return fmt.Sprintf("%s/%d", r.Topic, r.Partition) }
func (r reservation) short() bool    { return r.To < r.Wanted }

// reservePlan is the reserve of a link that preserves offsets.
type reservePlan struct {
	lanes   []reservation // those that need markers
	refused bool          // the target allows none
}

// reservesAhead reports whether the run fills offsets beyond the lanes' cursors. Every run fills the holes before those.
func (j *job) reservesAhead() bool {
	return !j.opts.Planned && !j.observed.offsets.restore && (j.opts.Reserve == nil || *j.opts.Reserve > 0)
}

// planReserve lists the source's high watermarks if it was reachable: a consumer at read_uncommitted gets further than the link.
func (j *job) planReserve(ctx context.Context) *reservePlan {
	var ends map[kafka.Part]kafka.Offset
	if j.reservesAhead() && j.observed.Source == nil {
		listing, cancel := context.WithTimeout(ctx, sourceTimeout)
		defer cancel()
		ends = j.Src.ListOffsets(listing, sourceParts(j.observed.Lanes), kafka.AtEnd, false)
	}
	return &reservePlan{lanes: j.reservations(ends), refused: j.Dst.RefusesMarkers(ctx)}
}

// reservations leaves out the lanes whose offsets need translation anyway, because they have no copy or are shifted below zero.
func (j *job) reservations(ends map[kafka.Part]kafka.Offset) (all []reservation) {
	for i := range j.observed.Lanes {
		l := &j.observed.Lanes[i]
		if !l.Found || l.Moved || l.State.Shift().By < 0 || l.Seen.Reason.HidesLag() {
			continue
		}
		mirror, _ := j.observed.Meta.Topics[l.Part.Topic].Part(l.Partition)
		at := l.State.Cursor
		r := reservation{Topic: l.Topic, Partition: l.Partition, leader: mirror.Leader, from: at.Dst, To: at.Dst, known: at.Src, Wanted: at.Src}
		if j.reservesAhead() {
			end, listed := ends[kafka.Part{Topic: l.Topic, Partition: l.Partition}]
			r.known = max(at.Src, l.Readable, l.Seen.End+l.Seen.Unstable, end.Offset)
			r.Wanted = r.known + j.reserveMargin(l, r.known, listed && end.Err == nil)
		}
		if r.Wanted > r.from {
			all = append(all, r)
		}
	}
	limitReserve(all, j.reservesAhead() && j.opts.Reserve == nil)
	return all
}

// reserveMargin returns how many offsets are reserved beyond the source's last known end.
func (j *job) reserveMargin(l *Lane, end int64, endIsCurrent bool) int64 {
	switch {
	case j.opts.Reserve != nil:
		return *j.opts.Reserve
	case endIsCurrent && end == l.State.Cursor.Src:
		return 0
	case endIsCurrent:
		return l.Seen.Growth
	}
	return max(l.Seen.Growth, minReserve)
}

// limitReserve sets To. In a hurry, half of a broker's markers go first to offsets that the source is known to have used.
func limitReserve(all []reservation, hurry bool) {
	byLeader := make(map[int32][]*reservation)
	for i := range all {
		r := &all[i]
		if hurry {
			byLeader[r.leader] = append(byLeader[r.leader], r)
		} else {
			r.To = min(r.Wanted, r.from+model.MaxMarkers)
		}
	}
	for _, led := range byLeader {
		left := shareMarkers(led, reservePerBroker/2, func(r *reservation) int64 { return r.known - r.To })
		shareMarkers(led, reservePerBroker/2+left, func(r *reservation) int64 { return r.Wanted - r.To })
	}
}

// shareMarkers gives each reservation what it lacks, up to an equal share, and returns the markers that are left.
func shareMarkers(all []*reservation, markers int64, lacks func(*reservation) int64) int64 {
	slices.SortStableFunc(all, func(a, b *reservation) int { return cmp.Compare(lacks(a), lacks(b)) })
	for i, r := range all {
		n := min(max(0, lacks(r)), markers/int64(len(all)-i))
		r.To += n
		markers -= n
	}
	return markers
}

// reserveText describes the step for the plan.
func (j *job) reserveText() string {
	var markers int64
	for _, r := range j.reserve.lanes {
		markers += r.To - r.from
	}
	switch {
	case j.reserve.refused:
		return "nothing, because " + j.Dst.Name() + " refuses markers"
	case !j.reservesAhead():
		return "fills each partition with markers up to the source offset at which its copy ends"
	}
	text := fmt.Sprintf("fills %s in %s with markers, so that new records follow those that were not copied",
		phrase.GroupedCount(markers, "offset"), phrase.GroupedCount(len(j.reserve.lanes), "partition"))
	if j.observed.Source == nil {
		text += "; more if " + j.Src.Name() + " is still written to. In an exercise, --reserve 0 keeps a discard from shifting them"
	}
	return text
}

// reserveFindings says where a job that has read further than the copy may skip records.
func (j *job) reserveFindings() []model.Finding {
	const risk = "an offset that is stored outside Kafka and lies beyond "
	if j.reserve == nil || !j.reservesAhead() {
		return nil
	}
	if j.reserve.refused {
		kind := finding.ReserveShort
		if len(j.reserve.lanes) == 0 {
			kind = kind.At(model.LevelNote)
		}
		return []model.Finding{kind.New(j.Dst.Name()+" refuses markers, so an unplanned failover has no reserve: "+risk+"the copy would skip new records",
			shifts.MarkersAdvice(j.Dst.Name()))}
	}
	short := xslices.Filter(j.reserve.lanes, reservation.short)
	if len(short) == 0 {
		return nil
	}
	items := xslices.Map(short, func(r reservation) model.Subject {
		return model.OfPartition(r.Topic, r.Partition).Saying(fmt.Sprintf("up to offset %d, not %d", r.To, r.Wanted))
	})
	return []model.Finding{finding.ReserveShort.About(phrase.Count(len(short), "partition")+" with a shortened reserve: "+risk+"it would skip new records",
		model.Say("compare the jobs' stored offsets; --reserve takes longer, and fills up to a million offsets in each partition"), items...)}
}
