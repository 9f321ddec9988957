package archive

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockstep/internal/base/bucket"
	"lockstep/internal/base/xslices"
)

// loss says which commits a state was computed without. A commit holds changes, so the state may lack any records, committed
// offsets, configs and topics of theirs.
type loss struct {
	first  error
	intact time.Time // of the commit before the first; zero if there is none
	// Some of them are not damaged: the key does not open them, or the store does not serve them.
	otherKeys, unreadable int64
	unnamed               bool           // they began runs, which no state has either
	later                 map[RunID]bool // the runs that began after the last
}

func (s *State) lose(err error) {
	if s.loss == nil {
		s.loss = &loss{first: err, intact: s.Time}
	}
	s.loss.later = make(map[RunID]bool)
	if errors.Is(err, ErrKey) {
		s.loss.otherKeys++
	} else if errors.Is(err, bucket.ErrUnreadable) {
		s.loss.unreadable++
	}
}

// Loss returns why a state of Salvage may lack something, or nil.
func (s *State) Loss() error {
	switch {
	case s.loss == nil:
		return nil
	case s.loss.intact.IsZero():
		return s.loss.first
	}
	return fmt.Errorf("%w; the last commit before that is of %s", s.loss.first, TimeText(s.loss.intact))
}

// Unnamed returns the gap for topics whose names are lost, if there is one.
func (s *State) Unnamed() (Gap, bool) {
	i := slices.IndexFunc(s.Gaps, func(g Gap) bool { return g.Reason == GapUnnamed })
	if i < 0 {
		return Gap{}, false
	}
	return s.Gaps[i], true
}

// IntactUntil returns the time of the last commit before those that Loss is about, or zero.
func (s *State) IntactUntil() time.Time { return cmp.Or(s.loss, &loss{}).intact }

// Intact reports whether a topic needs none of the commits that Loss is about.
func (s *State) Intact(topic string) bool {
	return s.loss == nil || !slices.ContainsFunc(s.Topics[topic].Runs, func(id RunID) bool { return !s.loss.later[id] })
}

// salvage is apply for a commit that may not follow the state. Offsets that it passes over are in no extent, which readers report.
func (s *State) salvage(c *commit) error {
	if err := c.follows(s.Hash); err != nil && c.Number == s.Number+1 {
		s.lose(err)
	}
	if s.loss == nil && !s.continuedBy(c) { // a writer did without a commit that is back by now
		s.lose(inObject(c.object, fmt.Errorf("%w: it does not continue the commit before it", ErrDamaged)))
	}
	if s.loss == nil {
		return s.apply(c)
	}
	s.Hash = c.Previous
	s.loss.unnamed = s.loss.unnamed || s.Number == 0 || c.LastState > s.Number
	for id := range c.Runs {
		s.loss.later[id] = true
	}
	for _, t := range c.Topics {
		for _, id := range cmp.Or(t, &Topic{}).Runs {
			if s.Runs[id] == nil && !s.loss.later[id] {
				s.Runs[id], s.LastRun = &Run{Epoch: -1, Began: c.Time}, max(s.LastRun, id)
			}
		}
	}
	known := *c
	known.Extents = xslices.Filter(c.Extents, func(e extent) bool { return s.Runs[e.Run] != nil || s.loss.later[e.Run] })
	copies := make(map[RunID]bool)
	for id, now := range c.Copies {
		copies[now.Open.ID], copies[cmp.Or(s.Runs[id], &Run{}).Copies.Open.ID] = true, true
	}
	s.loss.unnamed = s.loss.unnamed || slices.ContainsFunc(c.Extents, func(e extent) bool { return s.Runs[e.Run] == nil && !s.loss.later[e.Run] && !copies[e.Run] })
	for id, r := range s.Runs {
		r.Start = max(r.Start, c.Copies[id].Done.Start)
		if end := max(r.Start, c.Starts[id], c.Copies[id].Done.Until, c.Copies[id].Open.Until); end > r.Next {
			r.Next, r.Epoch, r.CRC = end, -1, 0
		}
	}
	for _, e := range slices.Backward(known.Extents) {
		if r := s.Runs[e.Run]; r != nil {
			r.Next = e.From
		}
	}
	return s.apply(&known)
}

// continuedBy reports whether a commit's extents begin where their runs end.
func (s *State) continuedBy(c *commit) bool {
	seen := make(map[RunID]bool, len(c.Extents))
	for _, e := range c.Extents {
		if r := s.Runs[e.Run]; r != nil && !seen[e.Run] && r.Next != e.From {
			return false
		}
		seen[e.Run] = true
	}
	return true
}
