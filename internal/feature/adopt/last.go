package adopt

import (
	"cmp"
	"context"
	"fmt"
	"slices"
)

const (
	// compactedTail is how many of the target's last records are searched for when the source may have compacted the very last.
	compactedTail = 4096
	// longestContext is how many preceding records may be compared to tell identical records apart.
	longestContext = 1 << 14
	// margin is by how many records a candidate's context must be longer than any other's. A replay that has just started cuts
	// the right context short, and a wrong one may by chance be slightly longer.
	margin = 16
)

// pair is the target's last record that the source has.
type pair struct {
	src, dst int64
	matched  int64 // the source offset down to which the preceding records were found equal too
}

// occurrences says where the source has a record.
type occurrences struct {
	first, last int64
	count       int
}

// findLast finds the source offset of the target's newest record.
func (m *matcher) findLast(ctx context.Context, newest entry) (pair, error) {
	record, found, err := m.search(ctx, []entry{newest})
	if err == nil && found.count == 0 && m.req.Compacted {
		var tail []entry
		if tail, err = m.target.before(ctx, newest.offset+1, compactedTail); err == nil && len(tail) > 0 {
			record, found, err = m.search(ctx, tail)
		}
	}
	switch {
	case err != nil:
		return pair{}, err
	case found.count == 0:
		return pair{}, fmt.Errorf("%w: source offsets %s hold no record like the target's last one, at offset %d",
			ErrNoMatch, Range{m.source.Start, m.source.End}, newest.offset)
	case found.count == 1 && m.source.timed:
		return pair{found.first, record.offset, found.first}, nil
	}
	for _, n := range []int{nearby, longestContext} {
		best, ok, err := m.byContext(ctx, record, found, n)
		if ok || err != nil {
			return pair{best.offset, record.offset, best.matched}, err
		}
	}
	if at, ok, err := m.byStored(ctx, record, found); ok || err != nil {
		return pair{at.offset, record.offset, at.matched}, err
	}
	if found.count == 1 {
		return pair{}, fmt.Errorf("%w: the record at target offset %d equals the one at source offset %d, but the records before them differ "+
			"and timestamps cannot be compared", ErrAmbiguous, record.offset, found.first)
	}
	return pair{}, fmt.Errorf("%w: the record at target offset %d equals %d records at source offsets %s, and the records before them do not decide",
		ErrAmbiguous, record.offset, found.count, Range{found.first, found.last + 1})
}

// search returns the newest of the given target records that the source has. It reads to the source's end, since only that
// proves that there is no second such record.
func (m *matcher) search(ctx context.Context, tail []entry) (entry, occurrences, error) {
	from, err := m.source.lowestPossible(ctx, tail)
	if err != nil {
		return entry{}, occurrences{}, err
	}
	found := make(map[uint64]*occurrences, len(tail))
	for _, t := range tail {
		found[t.fingerprint] = new(occurrences)
	}
	for s, err := range m.source.entries(ctx, from, m.source.End) {
		if err != nil {
			return entry{}, occurrences{}, err
		}
		if o := found[s.fingerprint]; o != nil {
			if o.count == 0 {
				o.first = s.offset
			}
			o.last = s.offset
			o.count++
		}
	}
	for _, t := range slices.Backward(tail) {
		if o := found[t.fingerprint]; o.count > 0 {
			return t, *o, nil
		}
	}
	return entry{}, occurrences{}, nil
}

// candidate is a source record that equals the target's last one.
type candidate struct {
	offset  int64
	depth   int   // how many records up to it equal the target's
	matched int64 // the source offset of the oldest of them
}

// ranking keeps the two candidates with the longest context.
type ranking [2]candidate

func (r *ranking) add(c candidate) {
	all := []candidate{r[0], r[1], c}
	slices.SortStableFunc(all, func(a, b candidate) int { return cmp.Compare(b.depth, a.depth) })
	copy(r[:], all)
}

// byContext tells identical records apart by up to n records before them, and reports whether that was decisive.
func (m *matcher) byContext(ctx context.Context, record entry, found occurrences, n int) (candidate, bool, error) {
	tail, err := m.target.before(ctx, record.offset+1, n)
	if err != nil {
		return candidate{}, false, err
	}
	history, err := m.source.before(ctx, found.first, 2*n) // some may be aborted
	if err != nil {
		return candidate{}, false, err
	}
	var committed, aborted ranking
	for s, err := range m.source.entries(ctx, found.first, found.last+1) {
		if err != nil {
			return candidate{}, false, err
		}
		if len(history) == 4*n {
			history = append(history[:0], history[2*n:]...)
		}
		if history = append(history, s); s.fingerprint != record.fingerprint {
			continue
		}
		c := compareBackward(history, tail)
		if c.matched == history[0].offset && c.matched > 0 {
			c.depth = len(tail) // the source's earlier records are gone, so nothing refutes it
		}
		if s.aborted {
			aborted.add(c)
			continue
		}
		if committed.add(c); committed[1].depth == len(tail) {
			return candidate{}, false, nil
		}
	}
	// A transaction that was retried repeats its aborted records. If the committed ones fit as well, the target holds exactly
	// what it should, whichever were copied.
	if aborted[0].depth > committed[0].depth {
		committed.add(aborted[0])
		committed.add(aborted[1])
	}
	best, second := committed[0], committed[1]
	entireTarget := best.depth == len(tail) && len(tail) < n
	passesAll := m.source.timed && best.matched < found.first
	return best, best.depth >= second.depth+margin || best.depth > second.depth && (entireTarget || passesAll), nil
}

// byStored chooses among identical records the one at the stored offset, if the records before it are equal too. A copier stores
// an offset only after the record was written, so this skips nothing.
func (m *matcher) byStored(ctx context.Context, record entry, found occurrences) (candidate, bool, error) {
	stored := m.req.Stored
	if stored < found.first || stored > found.last {
		return candidate{}, false, nil
	}
	tail, err := m.target.before(ctx, record.offset+1, nearby)
	if err != nil {
		return candidate{}, false, err
	}
	history, err := m.source.before(ctx, stored+1, 2*nearby)
	if err != nil || len(history) == 0 {
		return candidate{}, false, err
	}
	c := compareBackward(history, tail)
	if c.offset != stored || c.depth == 0 || c.depth < len(tail) && c.depth < len(history) {
		return candidate{}, false, nil
	}
	m.notes.add(Note{Kind: Stored, Source: Range{stored, stored + 1}})
	return c, true, nil
}

// compareBackward counts the equal records at the ends of both lists. Aborted source records may be absent from the target.
func compareBackward(source, target []entry) candidate {
	c := candidate{offset: source[len(source)-1].offset}
	for _, s := range slices.Backward(source) {
		switch {
		case c.depth == len(target):
			return c
		case s.fingerprint == target[len(target)-1-c.depth].fingerprint:
			c.depth++
		case !s.aborted:
			return c
		}
		c.matched = s.offset
	}
	return c
}
