package adopt

import (
	"context"
	"iter"
	"slices"

	"lockstep/internal/base/xslices"
	"lockstep/offsetsync"
)

// unmapped are the target records between two mapped ones.
type unmapped struct {
	offsets Range
	count   int
	few     []entry // newest first; complete only if count is at most fewRecords
}

// fewRecords is how many unmapped records can be explained by the source records that are in memory.
const fewRecords = nearby / 2

func (u *unmapped) add(t entry) {
	if u.count == 0 {
		u.offsets.To = t.offset + 1
	}
	u.offsets.From = t.offset
	u.count++
	if u.count <= fewRecords {
		u.few = append(u.few, t)
	}
}

// explain notes what unmapped records are. A replay's first copies are of the source records from offset next on.
func (a *aligner) explain(ctx context.Context, u unmapped, next int64) error {
	if u.count == 0 {
		return nil
	}
	if u.count <= fewRecords {
		if a.known == nil {
			a.known = make(map[uint64]entry, len(a.chunk)+len(a.newer))
			for _, s := range slices.Concat(a.chunk, a.newer) {
				remember(a.known, s)
			}
		}
		a.noteUnmapped(u.few, a.known)
		return nil
	}
	for b := (backward{side: a.target, floor: u.offsets.From, to: u.offsets.To, size: chunkRecords}); ; {
		chunk, err := b.next(ctx, chunkOffsets)
		if err != nil || len(chunk) == 0 {
			return err
		}
		originals, err := a.originals(ctx, chunk, next, u.count)
		if err != nil {
			return err
		}
		slices.Reverse(chunk)
		a.noteUnmapped(chunk, originals)
	}
}

// originals looks for target records among the n source records from offset next on.
func (m *matcher) originals(ctx context.Context, copies []entry, next int64, n int) (map[uint64]entry, error) {
	from, err := m.source.lowestPossible(ctx, copies)
	if err != nil {
		return nil, err
	}
	wanted := xslices.Set(copies, func(t entry) uint64 { return t.fingerprint })
	found := make(map[uint64]entry, len(copies))
	for s, err := range m.source.entries(ctx, max(from, next), m.source.End) {
		if err != nil {
			return nil, err
		}
		if wanted[s.fingerprint] {
			remember(found, s)
		}
		if !s.aborted {
			n--
		}
		if n == 0 || len(found) == len(wanted) {
			break
		}
	}
	return found, nil
}

// remember prefers a committed record to an identical aborted one.
func remember(known map[uint64]entry, s entry) {
	if was, ok := known[s.fingerprint]; !ok || was.aborted {
		known[s.fingerprint] = s
	}
}

// noteUnmapped takes target records newest first.
func (m *matcher) noteUnmapped(records []entry, originals map[uint64]entry) {
	for _, t := range records {
		n := Note{Kind: Unknown, Target: Range{t.offset, t.offset + 1}, Records: 1}
		s, ok := originals[t.fingerprint]
		switch {
		case ok && s.aborted:
			n.Kind, n.Source = Aborted, Range{s.offset, s.offset + 1}
		case ok:
			n.Kind, n.Source = Duplicate, Range{s.offset, s.offset + 1}
		case m.req.Compacted:
			continue // the source has removed it
		}
		m.notes.add(n)
	}
}

// noteAgain looks for copies of the source records after the resume offset, of which ahead are the first. The target has such
// copies if the other program stopped during a replay.
func (m *matcher) noteAgain(ctx context.Context, ahead []entry, mapped *offsetsync.Map) error {
	if len(ahead) == 0 {
		return nil
	}
	from, err := m.target.lowestPossible(ctx, ahead)
	if err != nil {
		return err
	}
	next, stop := iter.Pull2(m.source.entries(ctx, ahead[len(ahead)-1].offset+1, m.source.End))
	defer stop()
	w := window{next: next, places: make(map[uint64]int64)}
	for _, s := range ahead {
		w.push(s)
	}
	note := Note{Kind: Again}
	for t, err := range m.target.entries(ctx, from, m.target.End) {
		if err != nil {
			return err
		}
		if _, isMapped := mapped.Original(t.offset); isMapped {
			continue
		}
		s, ok, err := w.advanceTo(t)
		if err != nil {
			return err
		}
		if ok {
			note.Source, note.Records = Range{ahead[0].offset, s.offset + 1}, w.passed
			note.Target = note.Target.union(Range{t.offset, t.offset + 1})
		}
	}
	if note.Records > 0 {
		m.notes.add(note)
	}
	return nil
}

// window holds the next few source records, so that a search for them in order survives copies that are missing.
type window struct {
	next    func() (entry, error, bool)
	records []entry
	places  map[uint64]int64 // how many of records have a fingerprint
	passed  int64
}

func (w *window) push(s entry) {
	w.records = append(w.records, s)
	w.places[s.fingerprint]++
}

// advanceTo passes the records up to and including the first that equals t, if there is one.
func (w *window) advanceTo(t entry) (s entry, found bool, _ error) {
	for !found && w.places[t.fingerprint] > 0 {
		s, w.records = w.records[0], w.records[1:]
		w.places[s.fingerprint]--
		if w.places[s.fingerprint] == 0 {
			delete(w.places, s.fingerprint)
		}
		w.passed++
		found = s.fingerprint == t.fingerprint
	}
	for found && len(w.records) < nearby {
		e, err, ok := w.next()
		if err != nil || !ok {
			return s, true, err
		}
		if !e.aborted {
			w.push(e)
		}
	}
	return s, found, nil
}
