package failover

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

// kindSeen starts the keys of the nodes' reports: seen/NODE/I, each with some of the node's lanes.
const kindSeen = "seen"

// lanesPerRecord bounds a record of sightings to some 100 KiB.
const lanesPerRecord = 1000

// Sighting is a node's last report on a lane: the last known source offsets, the lag and the lane's state. If the source and
// the nodes fail together, it is the only evidence of how much was not copied.
type Sighting struct {
	Topic     string `json:"t"`
	Partition int32  `json:"p"`
	// End is the source's end offset at the link's isolation level; -1 if it was never read.
	End int64 `json:"e"`
	// Told is when the source reported End. It is zero if End was current when this report was stored.
	Told time.Time `json:"told,omitzero"`
	// Lag is how many seconds the oldest uncopied record had waited.
	Lag float64 `json:"l,omitempty"`
	// AtLeast says that Lag counts from the start of the node's lane. The record was written before that, and after ArrivedAfter,
	// which is zero if no node has seen the lane earlier.
	AtLeast      bool      `json:"al,omitempty"`
	ArrivedAfter time.Time `json:"aa,omitzero"`
	// Bytes is the mean size of a copied record, 0 when not known.
	Bytes int64 `json:"b,omitempty"`
	// Start is the source's log start offset, if StartKnown.
	Start      int64 `json:"f,omitempty"`
	StartKnown bool  `json:"fk,omitempty"`
	// Transactional says that the lane has ever copied transactional records.
	Transactional bool `json:"x,omitempty"`
	// OpenTransaction says that the source had records after End, in or behind an open transaction.
	OpenTransaction bool `json:"o,omitempty"`
	// Unstable is how many offsets those records have.
	Unstable int64 `json:"u,omitempty"`
	// Growth is by how much the source's high watermark rises in ten seconds, at its recent peak rate.
	Growth int64 `json:"g,omitempty"`
	// NoRate says that Growth is not measured yet, because the source has reported only one end offset.
	NoRate bool `json:"nr,omitempty"`
	// Producers are those of all source batches that the lane has fetched.
	Producers model.SourceProducers `json:"pr,omitzero"`
	// State, Reason and Since are set only for a lane that was not copying.
	State  model.State  `json:"s,omitempty"`
	Reason model.Reason `json:"r,omitempty"`
	Since  time.Time    `json:"at,omitzero"`
	// AtSource says that a retrying lane could not fetch from the source.
	AtSource bool `json:"as,omitempty"`
	// SkipTo is the source offset after the records that stopped the lane; 0 if not known.
	SkipTo int64 `json:"st,omitempty"`

	At time.Time `json:"-"` // Told, or else when the report was stored
}

type seenRecord struct {
	V     int        `json:"v"`
	At    time.Time  `json:"at"`
	Lanes []Sighting `json:"lanes"`
	Past  pastLanes  `json:"past,omitzero"`
}

// Sightings stores the nodes' reports on their lanes in a link's state topic. Its methods may be called from any goroutine,
// Note from one at a time.
type Sightings struct {
	log Writer

	mu        sync.Mutex // guards decoded and undecoded
	decoded   map[string]seenRecord
	undecoded map[string][]byte // newer than the entry of decoded with the same key

	written      map[string][]Sighting // by key; only Note uses it
	writtenParts int                   // how many records the last report had
	renewed      time.Time             // when Note last wrote all records
}

// NewSightings returns the sightings of the view's link. It has to be called before the view runs.
func NewSightings(view View, log Writer) *Sightings {
	s := &Sightings{log: log, decoded: map[string]seenRecord{}, undecoded: map[string][]byte{}, written: map[string][]Sighting{}}
	view.Handle(kindSeen, s.read)
	return s
}

// seenPrefix is the start of an encoded seenRecord of this version.
var seenPrefix = fmt.Appendf(nil, `{"v":%d,`, recordVersion)

// read defers decoding. Until the broker compacts them, the state topic holds thousands of older records under each key, and
// startup would spend most of its time on them.
func (s *Sightings) read(e statelog.Entry) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if bytes.HasPrefix(e.Value, seenPrefix) {
		s.undecoded[e.Key] = append(s.undecoded[e.Key][:0], e.Value...)
		return nil
	}
	delete(s.undecoded, e.Key)
	return decode(e, func(r seenRecord) { s.decoded[e.Key] = r }, func() { delete(s.decoded, e.Key) })
}

// decodeLocked decodes the newest records. The lanes of one that cannot be decoded have no sighting, so their loss is
// reported as unknown until the node stores them again.
func (s *Sightings) decodeLocked() {
	for key, value := range s.undecoded {
		var r seenRecord
		if json.Unmarshal(value, &r) != nil {
			r = seenRecord{}
		}
		s.decoded[key] = r
	}
	clear(s.undecoded)
}

// All returns the newest sighting of each lane.
func (s *Sightings) All(link string) map[model.Lane]Sighting {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.decodeLocked()
	n := 0
	for _, r := range s.decoded {
		n += len(r.Lanes)
	}
	out := make(map[model.Lane]Sighting, n)
	for _, r := range slices.SortedFunc(maps.Values(s.decoded), func(a, b seenRecord) int { return a.At.Compare(b.At) }) {
		for _, x := range r.Lanes {
			x.At = r.At
			if !x.Told.IsZero() {
				x.At = x.Told
			}
			out[model.Lane{Link: link, Topic: x.Topic, Partition: x.Partition}] = x
		}
	}
	return out
}

// Reported returns when a node last stored sightings, the zero time if none ever did.
func (s *Sightings) Reported() (at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.decodeLocked()
	for _, r := range s.decoded {
		if r.At.After(at) {
			at = r.At
		}
	}
	return at
}

// NoteEvery returns the interval between calls of Note. It grows from one to ten seconds with the number of lanes, to write
// about 20 KiB a second. It stays at one second while any lane's end offset is unknown.
func NoteEvery(lanes []model.LaneStatus) time.Duration {
	if slices.ContainsFunc(lanes, func(l model.LaneStatus) bool { return l.Readable < 0 }) {
		return time.Second
	}
	return min(time.Second+time.Duration(len(lanes)/200)*time.Second, 10*time.Second)
}

// Note stores this node's report on its lanes at time now. reachable says whether the source responds. Unchanged records are
// skipped for up to a minute, except the first, whose time shows that the node is alive.
func (s *Sightings) Note(ctx context.Context, node string, lanes []model.LaneStatus, reachable bool, now time.Time) error {
	// sightingsOf looks up the earlier reports without a link name.
	seen := sightingsOf(lanes, reachable, now, s.All(""))
	entries := s.pastEntries(node, seen)
	if now.Sub(s.renewed) >= time.Minute { // the reserve counts from a record's time
		s.renewed = now
		clear(s.written)
	}
	n := 0
	for part := range slices.Chunk(seen, lanesPerRecord) {
		key := statelog.Key(kindSeen, node, strconv.Itoa(n))
		if n > 0 && slices.Equal(s.written[key], part) {
			n++
			continue
		}
		value, err := json.Marshal(seenRecord{V: recordVersion, At: now, Lanes: part})
		if err != nil {
			return err
		}
		entries = append(entries, statelog.Entry{Partition: statelog.LinkPartition, Key: key, Value: value})
		s.written[key] = part
		n++
	}
	for i := n; i < s.writtenParts; i++ {
		key := statelog.Key(kindSeen, node, strconv.Itoa(i))
		delete(s.written, key)
		entries = append(entries, statelog.Entry{Partition: statelog.LinkPartition, Key: key})
	}
	s.writtenParts = n
	if len(entries) == 0 {
		return nil
	}
	if err := s.log.Put(ctx, entries...); err != nil {
		clear(s.written) // the records may or may not be stored
		return fmt.Errorf("store the last known source offsets: %w", err)
	}
	return nil
}

// sightingsOf returns the sightings of a node's lanes, in order.
func sightingsOf(lanes []model.LaneStatus, reachable bool, now time.Time, before map[model.Lane]Sighting) []Sighting {
	out := slices.Grow([]Sighting(nil), len(lanes))
	for i := range lanes {
		l := &lanes[i]
		out = append(out, sightingOf(l, before[model.Lane{Topic: l.Topic, Partition: l.Partition}], reachable, now))
	}
	slices.SortFunc(out, func(a, b Sighting) int {
		return model.Lane{Topic: a.Topic, Partition: a.Partition}.Compare(model.Lane{Topic: b.Topic, Partition: b.Partition})
	})
	return out
}

const (
	// growthPeriod is the time that Growth counts.
	growthPeriod = 10 * time.Second
	// peakFades is in about how long a peak of a lane's rate falls to a third.
	peakFades = time.Minute
)

// growthUntil returns the Growth of the next sighting, whose high watermark the source has reported at that time.
func (s Sighting) growthUntil(end int64, told time.Time) int64 {
	elapsed := max(0, told.Sub(s.At).Seconds())
	current := float64(end-s.End-s.Unstable) * growthPeriod.Seconds() / max(1, elapsed)
	return int64(max(0, current, float64(s.Growth)*(1-elapsed/peakFades.Seconds())))
}

// sightingOf returns the report on one lane. It keeps the end offset, lag and time of the old report if the end offset is
// unknown, or is unchanged while the source is unreachable or the lane is not copying. old is the zero value if there is none.
func sightingOf(l *model.LaneStatus, old Sighting, reachable bool, now time.Time) Sighting {
	s := Sighting{Topic: l.Topic, Partition: l.Partition, End: l.Readable, Lag: float64(int64(l.LagSeconds*10)) / 10,
		Start: old.Start, StartKnown: old.StartKnown, Transactional: l.Transactional || old.Transactional, Producers: l.Producers.Union(old.Producers)}
	s.OpenTransaction = l.Readable >= 0 && l.Readable < l.SrcEnd || l.Readable < 0 && old.OpenTransaction
	if l.LagAtLeast {
		s.AtLeast, s.ArrivedAfter = true, old.earliestArrival().UTC().Truncate(time.Second)
	}
	if l.Records > 0 {
		s.Bytes = l.Bytes / l.Records
	}
	if l.SrcStart >= 0 {
		s.Start, s.StartKnown = l.SrcStart, true
	}
	if !l.Told.IsZero() && now.Sub(l.Told) > time.Second {
		s.Told = l.Told.UTC().Truncate(time.Second)
	}
	fetching := reachable && l.State == model.StateCopying
	staleEnd := l.Readable < 0 || l.Readable == old.End && !fetching
	s.Unstable = max(0, l.SrcEnd-l.Readable)
	s.NoRate = old.Topic == "" || old.End < 0
	if !s.NoRate {
		s.Growth = old.growthUntil(l.SrcEnd, cmp.Or(s.Told, now))
	}
	if l.Readable < 0 {
		s.Unstable = old.Unstable
	}
	if old.Topic != "" && staleEnd {
		s.Growth, s.NoRate = old.Growth, old.NoRate
		s.End = old.End
		s.Lag = old.Lag
		s.Told = old.At
		s.AtLeast, s.ArrivedAfter = old.AtLeast, old.ArrivedAfter
		s.Bytes = cmp.Or(s.Bytes, old.Bytes)
	}
	if l.State != model.StateCopying {
		s.State = l.State
		s.Reason = l.Reason
		s.Since = l.Since.UTC().Truncate(time.Second)
		s.AtSource = l.AtSource
		s.SkipTo = l.SkipTo
	}
	return s
}
