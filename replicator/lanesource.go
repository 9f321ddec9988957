package replicator

import (
	"sync"
	"time"

	"lockstep/internal/model"
)

// sourceState is what is known of the source partition.
type sourceState struct {
	mu *sync.Mutex // lane.mu

	start, stable, end int64     // log start offset, last stable offset and high watermark; -1: unknown
	updatedAt          time.Time // when those were last reported
	confirmedAt        time.Time // when a fetch last succeeded; its response omits offsets that have not changed
	stableAt           time.Time // when the last stable offset last moved or equalled the high watermark
	points             lagPoints
	caughtUp           catchUp
	producers          model.SourceProducers
	transactional      bool // see model.LaneStatus.Transactional
	readUncommitted    bool // the link's isolation level
}

// readableLocked is the last stable offset, or the high watermark if the link reads uncommitted records.
func (s *sourceState) readableLocked() int64 {
	if s.readUncommitted {
		return s.end
	}
	return s.stable
}

// setLocked records the log start offset, last stable offset and high watermark. It also tracks since when an open transaction has
// held the last stable offset, to detect hanging ones, and reports whether that time starts over. The time during which the
// partition was idle before that transaction does not count.
func (s *sourceState) setLocked(start, stable, end int64, now time.Time) (unblocked bool) {
	if stable < 0 {
		stable = end
	}
	nothingWaited := s.stable >= s.end
	unblocked = stable != s.stable || stable >= end || nothingWaited
	if unblocked {
		s.stableAt = now
	}
	s.start = start
	s.stable = stable
	s.end = end
	s.updatedAt = now
	s.points.add(s.readableLocked(), now)
	return unblocked
}

// raiseLocked is setLocked for a follower's offsets. A follower may lag, so they never lower the known offsets, and do not
// count as a fresh report (updatedAt).
func (s *sourceState) raiseLocked(start, stable, end int64, now time.Time) (unblocked bool) {
	if s.end < 0 {
		return false
	}
	if stable < 0 {
		stable = end
	}
	updatedAt := s.updatedAt
	unblocked = s.setLocked(max(s.start, start), max(s.stable, stable), max(s.end, end), now)
	s.updatedAt = updatedAt
	return unblocked
}

func (s *sourceState) age(src int64, now time.Time) (time.Duration, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.points.age(max(src, s.start), now) // records that retention has deleted do not count
}

// waitedLocked returns how long the record at srcNext has been readable; for a backlog, since the lane first saw it.
func (s *sourceState) waitedLocked(srcNext int64, now time.Time) time.Duration {
	age, _ := s.points.age(srcNext, now)
	return age
}

// forgetIfStale marks the source's offsets as unknown once they are stale.
func (s *sourceState) forgetIfStale(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now.Sub(s.updatedAt) >= staleAfter {
		s.forgetLocked()
	}
}

func (s *sourceState) forgetLocked() { s.start, s.stable, s.end = -1, -1, -1 }
