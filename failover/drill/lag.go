package drill

import (
	"context"
	"maps"
	"slices"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
	"lockstep/offsetsync"
)

const (
	// lagTimeout is for how long the target may take to get what the source had.
	lagTimeout = 10 * time.Second
	// maxMarkerLanes is for how many lanes the source is read to find out whether anything is missing but markers.
	maxMarkerLanes = 20
)

// Lag implements Observer. The ends of the copies are asked for first, then those of the source: what was written between the
// two is taken for missing, never the other way round. Then it looks how long the copying needs for it.
func (s *Sides) Lag(ctx context.Context) (Lag, error) {
	keys, err := s.copiedPartitions(ctx)
	if err != nil {
		return Lag{}, err
	}
	dst := s.targetEnds(ctx, keys)
	m := backlog{Lag: Lag{Lanes: len(keys)}, srcEnds: s.sourceEnds(ctx, keys), began: time.Now(), firstMissing: make(map[checkpoint.Key]int64)}
	reached, err := s.copiedUpTo(ctx, dst)
	if err != nil {
		return m.Lag, err
	}
	m.start(keys, reached)
	backoff := pause.Backoff{First: time.Millisecond, Max: 200 * time.Millisecond}
	for len(m.nextMissing) > 0 && time.Since(m.began) < lagTimeout && backoff.Wait(ctx) {
		if reached, err = s.copiedUpTo(ctx, s.targetEnds(ctx, slices.Collect(maps.Keys(m.nextMissing)))); err != nil {
			return m.Lag, err
		}
		m.advance(reached)
		if len(m.nextMissing) <= maxMarkerLanes {
			s.dropMarkerOnlyLanes(ctx, &m)
		}
	}
	return m.result(), ctx.Err()
}

// backlog is what the source had at one moment and the target had not.
type backlog struct {
	Lag
	began        time.Time
	srcEnds      map[checkpoint.Key]int64 // where a consumer of the source could read up to then
	firstMissing map[checkpoint.Key]int64 // the first source offsets that were missing
	nextMissing  map[checkpoint.Key]int64 // those that still are
	oldest       time.Time                // the time of the oldest record that is known to be missing
}

func (m *backlog) start(keys []checkpoint.Key, reached map[checkpoint.Key]int64) {
	for _, k := range keys {
		end, listed := m.srcEnds[k]
		at, known := reached[k]
		switch {
		case !listed || !known:
			m.Unknown++
		case at < end:
			m.firstMissing[k] = at
			m.Records += end - at
		}
	}
	m.nextMissing = maps.Clone(m.firstMissing)
}

// advance takes out what the target has by now.
func (m *backlog) advance(reached map[checkpoint.Key]int64) {
	for k, at := range reached {
		m.nextMissing[k] = max(m.nextMissing[k], at)
		if m.nextMissing[k] >= m.srcEnds[k] {
			delete(m.nextMissing, k)
			m.Took = time.Since(m.began)
		}
	}
}

// dropEmpty says that there is no record from a lane's first missing offset on.
func (m *backlog) dropEmpty(k checkpoint.Key) {
	if m.nextMissing[k] == m.firstMissing[k] { // there never was one
		m.Records -= m.srcEnds[k] - m.firstMissing[k]
	}
	delete(m.nextMissing, k)
}

func (m *backlog) result() Lag {
	m.Behind = len(m.nextMissing)
	if m.Behind > 0 {
		m.Took = time.Since(m.began)
		if !m.oldest.IsZero() {
			m.Took = max(m.Took, time.Since(m.oldest))
		}
	}
	return m.Lag
}

// dropMarkerOnlyLanes finds out which lanes miss nothing but markers, of which there is no copy.
func (s *Sides) dropMarkerOnlyLanes(ctx context.Context, m *backlog) {
	for k, from := range maps.Clone(m.nextMissing) {
		w, err := s.Read(ctx, Source, k, from, from, 1)
		switch {
		case err != nil: // the next look may tell
		case len(w.Records) == 0 || w.Records[0].Offset >= m.srcEnds[k]:
			m.dropEmpty(k)
		case m.oldest.IsZero() || w.Records[0].Timestamp.Before(m.oldest):
			m.oldest = w.Records[0].Timestamp
		}
	}
}

// targetEnds returns the ends of the copies, as far as they are told.
func (s *Sides) targetEnds(ctx context.Context, keys []checkpoint.Key) map[checkpoint.Key]int64 {
	return s.listEndOffsets(ctx, s.Target, keys, false, dstPart)
}

// sourceEnds returns where a consumer of the source can read up to.
func (s *Sides) sourceEnds(ctx context.Context, keys []checkpoint.Key) map[checkpoint.Key]int64 {
	return s.listEndOffsets(ctx, s.Source, keys, !s.Uncommitted, srcPart)
}

func (s *Sides) listEndOffsets(ctx context.Context, c *kafka.Cluster, keys []checkpoint.Key, committed bool, part func(checkpoint.Key, offsetsync.LaneState) kafka.Part) map[checkpoint.Key]int64 {
	keyOf := make(map[kafka.Part]checkpoint.Key, len(keys))
	for _, k := range keys {
		if st, ok := s.View.Lane(s.lane(k)); ok {
			keyOf[part(k, st)] = k
		}
	}
	out := make(map[checkpoint.Key]int64, len(keys))
	for p, o := range c.ListOffsets(ctx, slices.Collect(maps.Keys(keyOf)), kafka.AtEnd, committed) {
		if o.Err == nil {
			out[keyOf[p]] = o.Offset
		}
	}
	return out
}

// copiedUpTo returns up to which source offset copies reached when they had these ends.
func (s *Sides) copiedUpTo(ctx context.Context, ends map[checkpoint.Key]int64) (map[checkpoint.Key]int64, error) {
	if err := s.View.Barrier(ctx); err != nil { // the plan of everything below the ends
		return nil, err
	}
	out := make(map[checkpoint.Key]int64, len(ends))
	for k, end := range ends {
		if st, ok := s.View.Lane(s.lane(k)); ok && st.Fault == nil {
			out[k] = sourceAt(st, end)
		}
	}
	return out, nil
}

// sourceAt returns the source offset behind what stands below a target offset. What landed behind the stored cursor is taken for
// the lane's own.
func sourceAt(st offsetsync.LaneState, dst int64) int64 {
	if dst <= st.Cursor.Dst {
		return st.Map.Invert(dst).Offset
	}
	return st.At(st.Cursor.Count+dst-st.Cursor.Dst, dst).Src
}
