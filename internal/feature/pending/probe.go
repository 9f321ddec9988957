package pending

import (
	"cmp"
	"errors"
	"fmt"

	"lockstep/checkpoint"
	"lockstep/internal/feature/cut"
	"lockstep/internal/kafka"
	"lockstep/replicator/batch"
)

// A probe is a reader that takes the place of a stopped lane, in a topic that has had no transactions. It keeps nothing, and only
// shows that this is still so. Cuts then pass the lane's uncopied records.

// maxProbed bounds the backlog of a probe, since each search reads it again.
const maxProbed = 1 << 30

var errNotPlain = errors.New("its lane is stopped, and cuts cannot pass it")

func (s Scope) mayPass(p cut.Partition) bool { return s.Stopped[p] && !s.Transactional[p.Topic] }

func (s *search) readerOf(p cut.Partition) *reader { return cmp.Or(s.readers[p], s.probes[p]) }

// probe starts, follows or ends the probe of a partition without a reader.
func (s *search) probe(part kafka.Part, cursor int64) {
	p := nameOf(part)
	if !s.scope.mayPass(p) {
		delete(s.probes, p)
		return
	}
	if s.probes[p] == nil && cursor < s.cutter.Awaited()[p] {
		s.probes[p] = newReader(part, cursor)
		s.probes[p].probes = true
	}
	if r := s.probes[p]; r != nil {
		s.cutter.Pass(p, r.next)
	}
}

// checkPlain says why a probe cannot take a batch.
func (r *reader) checkPlain(h batch.Header, committed bool) error {
	switch {
	case h.Transactional() && committed:
		return fmt.Errorf("%w: it has transactions", errNotPlain)
	case r.backlog > maxProbed:
		return fmt.Errorf("%w: it is over %d GiB behind", errNotPlain, maxProbed>>30)
	}
	return nil
}

// safeSeeds returns a check that a fetched offset depends on no plain output that is uncopied. That holds for one that no cut has,
// that group sync or the stored cut has already, or whose group commits in transactions.
func (s *search) safeSeeds() func(cut.Commit) bool {
	bases, stored, transactional := s.Bases.All(), make(map[cut.Commit]bool), make(map[string]bool)
	for _, o := range s.stored.Offsets {
		stored[cut.Commit{Key: cut.Key{Group: o.Group, Partition: cut.Partition{Topic: o.Topic, Number: o.Partition}}, Offset: o.Offset}] = true
		transactional[o.Group] = transactional[o.Group] || !o.AtLeast
	}
	return func(c cut.Commit) bool {
		base, known := bases[c.Group][checkpoint.Key{Topic: c.Topic, Partition: c.Number}]
		return !s.scope.copies(c.Topic) || c.Offset < 0 || known && base.Source >= c.Offset || transactional[c.Group] || stored[cut.Commit{Key: c.Key, Offset: c.Offset}]
	}
}
