package verify

import (
	"context"
	"fmt"
	"iter"

	"lockstep/internal/logscan"
)

// side yields the records of one log in a segment: as a batch while nothing of it is decoded, and then as entries.
type side struct {
	log     *reader
	offsets Range // that are being read
	beyond  bool  // they are those after the segment
	// admit adds to an entry what follows from its offset and its batch. It reports false for a record that is not to be compared.
	admit    func(e *entry, b *batchAt) bool
	expected func(record) (record, bool, error) // see reader.expected

	pull    func() (batchAt, error, bool)
	stop    func()
	pending batchAt // Raw is nil if there is none
	ended   bool    // there is no batch after pending

	entries []entry
	head    int // entries before it are done
}

func (s *side) open(ctx context.Context, offsets Range) {
	s.close()
	s.offsets = Range{offsets.From, min(offsets.To, s.log.p.log.To)}
	s.pull, s.stop = iter.Pull2(s.log.batches(ctx, s.offsets))
	s.expected = func(r record) (record, bool, error) { return s.log.expected(ctx, r) }
	s.ended = false
}

func (s *side) close() {
	if s.stop != nil {
		s.stop()
	}
}

// queue returns the entries that are not done.
func (s *side) queue() []entry { return s.entries[s.head:] }

// peek makes the next batch pending, if there is one.
func (s *side) peek() error {
	if s.pending.Raw != nil || s.ended {
		return nil
	}
	b, err, ok := s.pull()
	s.pending, s.ended = b, !ok
	return err
}

// fill decodes batches until the queue has n entries or the range ends.
func (s *side) fill(n int) error {
	for len(s.entries)-s.head < n {
		if err := s.peek(); err != nil || s.pending.Raw == nil {
			return err
		}
		if err := s.decode(); err != nil {
			return err
		}
	}
	return nil
}

// fillBeyond is fill, but continues for up to largestWindow offsets after the segment. A record that was dropped or doubled moves
// the counterparts of the segment's last records there.
func (s *side) fillBeyond(ctx context.Context, n int) error {
	if err := s.fill(n); err != nil || len(s.queue()) >= n || s.beyond {
		return err
	}
	from := max(s.offsets.From, s.offsets.To)
	s.open(ctx, Range{from, from + largestWindow})
	s.beyond = true
	return s.fill(n)
}

// decode turns the pending batch into entries. Every record of a walk that is not in an identical batch passes through here.
func (s *side) decode() error {
	if s.head >= len(s.entries)/2 {
		s.entries, s.head = s.entries[:copy(s.entries, s.queue())], 0
	}
	err := s.log.run.codecs.Visit(s.pending.Raw, s.add)
	s.pending = batchAt{}
	return s.log.damaged(err)
}

// add queues a record of the pending batch, if it is to be compared.
func (s *side) add(r record) (err error) {
	if !s.offsets.holds(r.Offset) {
		return nil
	}
	s.entries = append(s.entries, entry{offset: r.Offset, copy: -1, beyond: s.beyond, noop: logscan.IsNoop(r)})
	e := &s.entries[len(s.entries)-1]
	keep := s.admit(e, &s.pending)
	if keep {
		r, keep, err = s.expected(r)
		e.withheld = !keep && e.copy >= 0
	}
	if keep {
		e.Digest = logscan.DigestOf(r)
	} else if !e.withheld {
		s.entries = s.entries[:len(s.entries)-1]
	}
	return err
}

// damaged names the log in the error of a batch that cannot be decoded.
func (r *reader) damaged(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("read %s on cluster %s: %w", r.p.part, r.Name(), err)
}

// first returns the first entry of the queue if it lies in the segment, else nil.
func (s *side) first() *entry {
	if s.head == len(s.entries) || s.entries[s.head].beyond {
		return nil
	}
	return &s.entries[s.head]
}
