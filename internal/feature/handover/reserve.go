// Package handover decides what a partition needs before applications use it, so that offsets which they store outside Kafka stay
// valid, and says where they do not. It does no I/O: failover/handover.go writes the markers. Start with reserve.go.
//
// The reserve is markers that take the offsets which the source may have handed out beyond the copy. An offset that a job has stored
// among them then leads to the first new record. A doubt is a reason why stored offsets may be wrong in a partition.
package handover

import (
	"cmp"
	"math"
	"slices"
	"time"

	"lockstep/internal/model"
)

const (
	// margin is for how long the source may take more records after the reserve was chosen.
	margin = 10 * time.Second
	// minReserve is for a partition that wakes up while the source cannot be asked.
	minReserve = 1000
	// perBroker is how many markers a leader writes in a few seconds.
	perBroker = 100_000
	// rateHoldsFor is for how long the last rate of a source partition says something about it.
	rateHoldsFor = 10 * time.Minute
)

// Source is what is known of the offsets that a source partition has handed out.
type Source struct {
	End     int64         // the last known high watermark
	Rate    float64       // offsets a second, at the recent peak
	Unseen  time.Duration // since End was read
	Current bool          // End was listed just now
	Unknown bool          // End or Rate has not been measured
}

// Partition is a mirror partition whose copy has ended.
type Partition struct {
	Topic             string // on the source
	Partition, Leader int32
	Copy              model.Cursor // where the copy ends
	Shift             model.Shift
	NoCopy            bool // the mirror has no copy of the source's log, so Copy and Shift say nothing
	Source            Source
}

// Options are the operator's choice, and what the target allows.
type Options struct {
	Target  string // the cluster's name
	Reserve *int64 // as in model.FailoverOptions
	Refused bool   // the target allows no markers
	Off     bool   // Refused is due to the link's markers: none
}

// FillsOnly reports whether markers end at the source offset at which the copy ends.
func (o Options) FillsOnly() bool { return o.Reserve != nil && *o.Reserve == 0 }

// Reservation is the reserve of one partition. A run stores it.
type Reservation struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	To        int64  `json:"to"`                // the target offset after the reserve
	Wanted    int64  `json:"wanted"`            // the offset up to which the source may have got
	Unknown   bool   `json:"unknown,omitempty"` // Wanted is only a lower bound

	leader int32
	from   int64 // the target offset after the copy
	known  int64 // the source's last known end
	least  int64 // what To should be even if the partition was idle
}

// Plan is the reserve of some partitions.
type Plan struct {
	Options
	// Reservations are the partitions that need markers.
	Reservations []Reservation

	partitions []Partition
}

// NewPlan chooses the reserve. It leaves out the partitions whose offsets need translation anyway, because they have no copy or are
// shifted below zero.
func NewPlan(partitions []Partition, o Options) *Plan {
	p := &Plan{Options: o, partitions: partitions}
	for _, part := range partitions {
		if part.NoCopy || part.Shift.By < 0 {
			continue
		}
		if r := p.reservation(part); max(r.Wanted, r.least) > r.from {
			p.Reservations = append(p.Reservations, r)
		}
	}
	if o.Reserve == nil {
		shareAtLeaders(p.Reservations)
	}
	return p
}

// reservation returns what a partition wants. With the default reserve, To is not raised yet.
func (p *Plan) reservation(part Partition) Reservation {
	src := part.Source
	known := max(src.End, part.Copy.Src)
	r := Reservation{Topic: part.Topic, Partition: part.Partition, leader: part.Leader, from: part.Copy.Dst, To: part.Copy.Dst, known: known, Wanted: known}
	switch {
	case p.FillsOnly():
		r.To = max(r.from, min(part.Copy.Src, r.from+model.MaxMarkers))
	case p.Reserve != nil:
		r.Wanted += *p.Reserve
		r.To = min(r.Wanted, r.from+model.MaxMarkers)
	case !src.Current:
		r.Wanted += src.handsOut(max(0, src.Unseen) + margin)
		r.least = known + minReserve
		r.Unknown = src.Unknown || src.Unseen > rateHoldsFor
	case known > part.Copy.Src: // otherwise its producers have stopped
		r.Wanted += src.handsOut(margin)
	}
	return r
}

func (s Source) handsOut(d time.Duration) int64 { return int64(math.Ceil(s.Rate * d.Seconds())) }

// Markers returns how many the plan writes, and in how many partitions.
func (p *Plan) Markers() (markers int64, partitions int) {
	for _, r := range p.Reservations {
		if r.To > r.from {
			markers += r.To - r.from
			partitions++
		}
	}
	return markers, partitions
}

// MarkersByTopic returns how many the plan writes in each source topic that gets any.
func (p *Plan) MarkersByTopic() map[string]int64 {
	markers := make(map[string]int64)
	for _, r := range p.Reservations {
		if r.To > r.from {
			markers[r.Topic] += r.To - r.from
		}
	}
	return markers
}

func shareAtLeaders(all []Reservation) {
	byLeader := make(map[int32][]*Reservation)
	for i := range all {
		byLeader[all[i].leader] = append(byLeader[all[i].leader], &all[i])
	}
	for _, led := range byLeader {
		share(led)
	}
}

// share divides a broker's markers. Up to half go to offsets that the source is known to have used, and a tenth to all partitions
// alike, so that neither a backlog nor idle partitions starve a busy one. The rest covers the same time in each partition.
func share(led []*Reservation) {
	left := int64(perBroker)
	left -= shareEqually(led, perBroker/2, func(r *Reservation) int64 { return r.known - r.To })
	left -= shareEqually(led, perBroker/10, func(r *Reservation) int64 { return r.least - r.To })
	left -= shareByNeed(led, left, func(r *Reservation) int64 { return r.Wanted - max(r.known, r.To) })
	left -= shareEqually(led, left, func(r *Reservation) int64 { return r.Wanted - r.To })
	shareEqually(led, left, func(r *Reservation) int64 { return r.least - r.To })
}

// shareEqually gives each reservation what it lacks, up to an equal share, and returns how many markers it has given.
func shareEqually(all []*Reservation, markers int64, lacks func(*Reservation) int64) (given int64) {
	slices.SortStableFunc(all, func(a, b *Reservation) int { return cmp.Compare(lacks(a), lacks(b)) })
	for i, r := range all {
		n := min(max(0, lacks(r)), (markers-given)/int64(len(all)-i))
		r.To += n
		given += n
	}
	return given
}

// shareByNeed gives each reservation the same part of what it lacks, and returns how many markers it has given.
func shareByNeed(all []*Reservation, markers int64, lacks func(*Reservation) int64) (given int64) {
	var needed float64
	for _, r := range all {
		needed += float64(max(0, lacks(r)))
	}
	part := min(1, float64(markers)/max(1, needed))
	for _, r := range all {
		n := int64(part * float64(max(0, lacks(r))))
		r.To += n
		given += n
	}
	return given
}
