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
	// lagTimeout bounds waiting for the target to catch up.
	lagTimeout = 10 * time.Second
	// Once at most maxMarkerLanes lanes are behind, the source is read to check whether they lack only transaction markers.
	maxMarkerLanes = 20
)

// Lag implements Observer. It lists the target's end offsets before the source's, so concurrent writes can only overstate the
// lag. It then measures how long the link takes to copy the missing records.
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

// backlog tracks the records that the target lacked at one moment, until they are copied.
type backlog struct {
	Lag
	began        time.Time
	srcEnds      map[checkpoint.Key]int64 // the source's end offsets at that moment
	firstMissing map[checkpoint.Key]int64 // the first uncopied source offsets at that moment
	nextMissing  map[checkpoint.Key]int64 // the same now, for the lanes that are still behind
	oldest       time.Time                // the timestamp of the oldest record that is known to be missing
}

// start records which lanes are behind, and by how much. reached has each lane's next source offset to copy.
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

// advance records the lanes' progress, and removes those that have caught up.
func (m *backlog) advance(reached map[checkpoint.Key]int64) {
	for k, at := range reached {
		m.nextMissing[k] = max(m.nextMissing[k], at)
		if m.nextMissing[k] >= m.srcEnds[k] {
			delete(m.nextMissing, k)
			m.Took = time.Since(m.began)
		}
	}
}

// dropEmpty removes a lane whose remaining offsets hold no record.
func (m *backlog) dropEmpty(k checkpoint.Key) {
	if m.nextMissing[k] == m.firstMissing[k] { // none of the counted offsets was a record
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

// dropMarkerOnlyLanes removes the lanes that lack only transaction markers, which are never copied. The others update m.oldest.
func (s *Sides) dropMarkerOnlyLanes(ctx context.Context, m *backlog) {
	for k, from := range maps.Clone(m.nextMissing) {
		w, err := s.Read(ctx, Source, k, from, from, 1)
		switch {
		case err != nil: // the next poll reads again
		case len(w.Records) == 0 || w.Records[0].Offset >= m.srcEnds[k]:
			m.dropEmpty(k)
		case m.oldest.IsZero() || w.Records[0].Timestamp.Before(m.oldest):
			m.oldest = w.Records[0].Timestamp
		}
	}
}

// targetEnds returns the mirrors' high watermarks, omitting those that cannot be listed.
func (s *Sides) targetEnds(ctx context.Context, keys []checkpoint.Key) map[checkpoint.Key]int64 {
	return s.listEndOffsets(ctx, s.Target, keys, false, dstPart)
}

// sourceEnds returns the source's last stable offsets, or its high watermarks on a read_uncommitted link.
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

// copiedUpTo translates the mirrors' end offsets into the next source offsets to copy.
func (s *Sides) copiedUpTo(ctx context.Context, ends map[checkpoint.Key]int64) (map[checkpoint.Key]int64, error) {
	if err := s.View.Barrier(ctx); err != nil { // so that the plans cover all records below the end offsets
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

// sourceAt returns the source offset that follows the records below target offset dst. It assumes that the lane wrote all
// records after its stored cursor.
func sourceAt(st offsetsync.LaneState, dst int64) int64 {
	if dst <= st.Cursor.Dst {
		return st.Map.Invert(dst).Offset
	}
	if st.Opening.Fills { // some of those offsets are markers
		return max(st.Cursor.Src, dst-max(0, st.Cursor.Dst-st.Cursor.Src))
	}
	return st.At(st.Cursor.Count+dst-st.Cursor.Dst, dst).Src
}
