package atrisk

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"lockstep/internal/base/parallel"
	"lockstep/internal/base/waiting"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

const (
	// scanTimeout bounds reading the records at risk, and again reading the tails.
	scanTimeout = 10 * time.Second
	// waveTimeout bounds each of the two further reads that waves need.
	waveTimeout = 5 * time.Second
	logsAtOnce  = 16
	// maxRanges bounds the memory of a search to some 100 MB.
	maxRanges = 500_000
)

// Partition is a partition of the old source. Its offsets [From, Tail) are at risk, and [Tail, End) were never copied.
type Partition struct {
	Log             logscan.Log
	State           offsetsync.LaneState // may be zero if nothing is at risk
	From, Tail, End int64
	// SinceWave starts the offsets before From whose transactions may have records in the tail of an earlier wave.
	SinceWave int64
}

// producer identifies a transaction of version 2 (KIP-890), and all transactions of an older producer until it restarts.
type producer struct {
	id    int64
	epoch int16
}

type search struct {
	mu     sync.Mutex // guards the fields below
	found  map[producer]*model.PartialTransaction
	ranges int
}

// FindPartial returns the transactions that have both copied and uncopied records. With an error there may be more.
func FindPartial(ctx context.Context, parts []Partition) ([]model.PartialTransaction, error) {
	s := search{found: make(map[producer]*model.PartialTransaction)}
	err := scanAll(ctx, scanTimeout, parts, s.scanAtRisk)
	err = cmp.Or(err, scanAll(ctx, waveTimeout, parts, s.scanSinceWave)) // second, since it can be days of records
	if len(s.found) > 0 {
		s.ranges = 0
		err = cmp.Or(scanAll(ctx, scanTimeout, parts, s.scanTail), err)
	}
	var out []model.PartialTransaction
	byID := func(a, b producer) int { return cmp.Or(cmp.Compare(a.id, b.id), cmp.Compare(a.epoch, b.epoch)) }
	for _, key := range slices.SortedFunc(maps.Keys(s.found), byID) {
		if t := s.found[key]; len(t.Missing) > 0 {
			slices.SortFunc(t.Copied, func(a, b model.CopiedRange) int { return a.Compare(b.SourceRange) })
			slices.SortFunc(t.Missing, model.SourceRange.Compare)
			out = append(out, *t)
		}
	}
	return out, err
}

// TransactionalTails returns the topics whose tails have a transactional batch, or could not be read to the end.
func TransactionalTails(ctx context.Context, parts []Partition) map[string]bool {
	var mu sync.Mutex
	topics := make(map[string]bool)
	_ = scanAll(ctx, waveTimeout, parts, func(ctx context.Context, p Partition) error { // no scan fails
		for b, err := range p.Log.Batches(ctx, p.Tail, p.End) {
			if err != nil || b.Transactional() && !b.Control() {
				mu.Lock()
				topics[p.Log.Part.Topic] = true
				mu.Unlock()
				break
			}
		}
		return nil
	})
	return topics
}

func scanAll(ctx context.Context, timeout time.Duration, parts []Partition, scan func(context.Context, Partition) error) error {
	ctx, done := waiting.Optional(ctx, timeout)
	defer done()
	errs := make([]error, len(parts))
	parallel.For(len(parts), logsAtOnce, func(i int) {
		p := parts[i]
		p.Log.Isolation = logscan.WithMarkers // a transaction that the outage left open must not hide later ones
		if err := scan(ctx, p); err != nil {
			errs[i] = fmt.Errorf("read %s: %w", p.Log.Part, err)
		}
	})
	return cmp.Or(errs...)
}

// scanAtRisk collects the transactions with copied records. It reads on to their markers, which show the transaction version.
func (s *search) scanAtRisk(ctx context.Context, p Partition) error {
	if p.From >= p.Tail {
		return nil
	}
	open := make(map[int64]producer)
	for b, err := range p.Log.Batches(ctx, p.From, p.End) {
		if err != nil || b.BaseOffset >= p.Tail && len(open) == 0 {
			return err
		}
		if key, ends := open[b.PID]; ends && b.Control() {
			delete(open, b.PID)
			s.noteMarker(key, b.Epoch)
		}
		if b.Control() || !b.Transactional() || b.BaseOffset >= p.Tail {
			continue
		}
		r := copiedRange(p.Log.Part.Topic, p.Log.Part.Partition, &p.State, b.BaseOffset, min(b.Next(), p.Tail))
		if r.TargetFrom == r.TargetTo {
			continue // aborted
		}
		open[b.PID] = producer{b.PID, b.Epoch}
		if err := s.addCopied(open[b.PID], r); err != nil {
			return err
		}
	}
	return nil
}

func (s *search) scanSinceWave(ctx context.Context, p Partition) error {
	p.Tail = min(p.From, p.Tail)
	p.From = p.SinceWave
	return s.scanAtRisk(ctx, p)
}

// scanTail adds uncopied records to the transactions that were collected.
func (s *search) scanTail(ctx context.Context, p Partition) error {
	for b, err := range p.Log.Batches(ctx, p.Tail, p.End) {
		if err == nil && b.Transactional() && !b.Control() {
			err = s.addMissing(producer{b.PID, b.Epoch}, model.SourceRange{Topic: p.Log.Part.Topic, Partition: p.Log.Part.Partition, From: max(b.BaseOffset, p.Tail), To: b.Next()})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// noteMarker notes the epoch of a commit marker. Version 2 raises it with every transaction.
func (s *search) noteMarker(key producer, epoch int16) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.found[key].Exact = epoch > key.epoch
}

func (s *search) addCopied(key producer, r model.CopiedRange) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.found[key] == nil {
		s.found[key] = &model.PartialTransaction{ProducerID: key.id, Epoch: key.epoch}
	}
	t := s.found[key]
	if i := slices.IndexFunc(t.Copied, func(c model.CopiedRange) bool { return c.Compare(r.SourceRange) == 0 }); i >= 0 {
		c := &t.Copied[i]
		c.From = min(c.From, r.From)
		c.To = max(c.To, r.To)
		c.TargetFrom = min(c.TargetFrom, r.TargetFrom)
		c.TargetTo = max(c.TargetTo, r.TargetTo)
		return nil
	}
	t.Copied = append(t.Copied, r)
	return s.countRangeLocked()
}

func (s *search) addMissing(key producer, r model.SourceRange) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.found[key]
	if t == nil {
		return nil
	}
	if i := slices.IndexFunc(t.Missing, func(m model.SourceRange) bool { return m.Compare(r) == 0 }); i >= 0 {
		t.Missing[i].To = r.To
		return nil
	}
	t.Missing = append(t.Missing, r)
	return s.countRangeLocked()
}

func (s *search) countRangeLocked() error {
	s.ranges++
	if s.ranges > maxRanges {
		return fmt.Errorf("the transactions have more than %d parts", maxRanges)
	}
	return nil
}
