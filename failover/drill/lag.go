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
	// lagTime is for how long the target may take to get what the source had.
	lagTime = 10 * time.Second
	// lagRead is for how many lanes the source is read to find out whether anything is missing but markers.
	lagRead = 20
)

// Lag implements Observer. The ends of the copies are asked for first, then those of the source: what was written between the
// two is taken for missing, never the other way round. Then it looks how long the copying needs for it.
func (s *Sides) Lag(ctx context.Context) (Lag, error) {
	keys, err := s.all(ctx)
	if err != nil {
		return Lag{}, err
	}
	dst := s.targetEnds(ctx, keys)
	m := missing{Lag: Lag{Lanes: len(keys)}, ends: s.sourceEnds(ctx, keys), began: time.Now(), first: make(map[checkpoint.Key]int64)}
	reached, err := s.reached(ctx, dst)
	if err != nil {
		return m.Lag, err
	}
	m.begin(keys, reached)
	backoff := pause.Backoff{First: time.Millisecond, Max: 200 * time.Millisecond}
	for len(m.left) > 0 && time.Since(m.began) < lagTime && backoff.Wait(ctx) {
		if reached, err = s.reached(ctx, s.targetEnds(ctx, slices.Collect(maps.Keys(m.left)))); err != nil {
			return m.Lag, err
		}
		m.arrived(reached)
		if len(m.left) <= lagRead {
			s.passMarkers(ctx, &m)
		}
	}
	return m.result(), ctx.Err()
}

// missing is what the source had at one moment and the target had not.
type missing struct {
	Lag
	began  time.Time
	ends   map[checkpoint.Key]int64 // where a consumer of the source could read up to then
	first  map[checkpoint.Key]int64 // the first source offsets that were missing
	left   map[checkpoint.Key]int64 // those that still are
	oldest time.Time                // the time of the oldest record that is known to be missing
}

func (m *missing) begin(keys []checkpoint.Key, reached map[checkpoint.Key]int64) {
	for _, k := range keys {
		end, told := m.ends[k]
		at, known := reached[k]
		switch {
		case !told || !known:
			m.Unknown++
		case at < end:
			m.first[k] = at
			m.Records += end - at
		}
	}
	m.left = maps.Clone(m.first)
}

// arrived takes out what the target has by now.
func (m *missing) arrived(reached map[checkpoint.Key]int64) {
	for k, at := range reached {
		m.left[k] = max(m.left[k], at)
		if m.left[k] >= m.ends[k] {
			delete(m.left, k)
			m.Took = time.Since(m.began)
		}
	}
}

// none says that there is no record from a lane's first missing offset on.
func (m *missing) none(k checkpoint.Key) {
	if m.left[k] == m.first[k] { // there never was one
		m.Records -= m.ends[k] - m.first[k]
	}
	delete(m.left, k)
}

func (m *missing) result() Lag {
	m.Behind = len(m.left)
	if m.Behind > 0 {
		m.Took = time.Since(m.began)
		if !m.oldest.IsZero() {
			m.Took = max(m.Took, time.Since(m.oldest))
		}
	}
	return m.Lag
}

// passMarkers finds out which lanes miss nothing but markers, of which there is no copy.
func (s *Sides) passMarkers(ctx context.Context, m *missing) {
	for k, from := range maps.Clone(m.left) {
		w, err := s.Read(ctx, Source, k, from, from, 1)
		switch {
		case err != nil: // the next look may tell
		case len(w.Records) == 0 || w.Records[0].Offset >= m.ends[k]:
			m.none(k)
		case m.oldest.IsZero() || w.Records[0].Timestamp.Before(m.oldest):
			m.oldest = w.Records[0].Timestamp
		}
	}
}

// targetEnds returns the ends of the copies, as far as they are told.
func (s *Sides) targetEnds(ctx context.Context, keys []checkpoint.Key) map[checkpoint.Key]int64 {
	return s.endsOf(ctx, s.Target, keys, false, dstPart)
}

// sourceEnds returns where a consumer of the source can read up to.
func (s *Sides) sourceEnds(ctx context.Context, keys []checkpoint.Key) map[checkpoint.Key]int64 {
	return s.endsOf(ctx, s.Source, keys, !s.Uncommitted, srcPart)
}

func (s *Sides) endsOf(ctx context.Context, c *kafka.Cluster, keys []checkpoint.Key, committed bool, part func(checkpoint.Key, offsetsync.LaneState) kafka.Part) map[checkpoint.Key]int64 {
	of := make(map[kafka.Part]checkpoint.Key, len(keys))
	for _, k := range keys {
		if st, ok := s.View.Lane(s.lane(k)); ok {
			of[part(k, st)] = k
		}
	}
	out := make(map[checkpoint.Key]int64, len(keys))
	for p, o := range c.ListOffsets(ctx, slices.Collect(maps.Keys(of)), kafka.AtEnd, committed) {
		if o.Err == nil {
			out[of[p]] = o.Offset
		}
	}
	return out
}

// reached returns up to which source offset copies reached when they had these ends.
func (s *Sides) reached(ctx context.Context, ends map[checkpoint.Key]int64) (map[checkpoint.Key]int64, error) {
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
