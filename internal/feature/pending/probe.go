package pending

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"lockstep/internal/feature/cut"
	"lockstep/internal/kafka"
	"lockstep/replicator/batch"
)

// A probe is a reader that takes the place of a stopped lane, in a topic that has had no transactions. It keeps nothing, and only
// shows that this is still so. Cuts then pass the lane's uncopied records.

// maxProbed bounds the backlog of a probe, since each search reads it again.
const maxProbed = 1 << 30

var errNotPlain = errors.New("its lane is stopped, and cuts cannot pass it")

// passedLanes is what a cut has passed, and when its survey began.
type passedLanes struct {
	partitions map[cut.Partition]bool
	at         time.Time
}

// Passed reports whether a probe has found no transaction in all that a partition had at some time.
func (k *Keeper) Passed(p cut.Partition, by time.Time) bool {
	passed := k.passed.Load()
	return passed != nil && passed.partitions[p] && passed.at.After(by)
}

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

// publishPassed tells group sync what a cut has passed.
func (s *search) publishPassed(found cut.Cut) {
	passed := &passedLanes{partitions: make(map[cut.Partition]bool), at: s.reachedAt}
	for p := range s.probes {
		passed.partitions[p] = found.Reached[p] > found.Limits[p]
	}
	s.Keeper.passed.Store(passed)
}
