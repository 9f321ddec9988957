package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Reader reads the batches of some topics as they were in one state. Its methods may be called from any goroutine.
type Reader struct {
	archive *Archive
	state   *State
	states  []int64         // the stored ones before state; each begins a segment
	patches []string        // the objects, in their order
	limit   int64           // the last commit whose patches can be of use
	closed  error           // why the commits before the first segment are unusable; nil if they have expired
	ends    map[RunID]int64 // up to which offset each run and copy is read

	cursors  cache[int, cursors]
	segments cache[int, *segment]
	blocks   cache[location, []byte]
	windows  cache[int64, Window] // by the second in which it was read
	indexing atomic.Bool          // indexAhead is running
	loading  chan struct{}        // holds an element for each block that is being read

	mu    sync.Mutex      // guards found
	found map[RunID]found // the last result of segmentOf
}

// NewReader returns a reader of topics of a state.
func (a *Archive) NewReader(ctx context.Context, s *State, topics []string) (*Reader, error) {
	t, err := a.timeline(ctx)
	if err != nil {
		return nil, err
	}
	r := &Reader{archive: a, state: s, limit: t.newest, closed: t.before,
		ends: make(map[RunID]int64), found: make(map[RunID]found), loading: make(chan struct{}, blocksAtOnce)}
	first := max(s.Kept.After, t.passedOver())
	// The oldest state that is kept can be restored if it needs no commit. It then begins an empty segment.
	for _, n := range (Window{After: first}).states(t.all) {
		if n >= s.Number && n != first {
			r.limit = n
			break
		}
		r.states = append(r.states, n)
	}
	r.patches, err = a.listPatches(ctx)
	if err != nil {
		return nil, err
	}
	r.cursors.limit, r.segments.limit, r.blocks.limit = 8<<20, 20<<20, 24<<20
	for _, name := range topics {
		for _, id := range s.Topics[name].Runs {
			run := s.Runs[id]
			r.ends[id] = run.Next
			if run.Copies.Done.ID != 0 {
				r.ends[run.Copies.Done.ID] = run.Copies.Done.Until
			}
		}
	}
	return r, nil
}

// Read asks for the batches of a run from an offset on, which must be in [Run.From, Run.Next).
type Read struct {
	Run      RunID
	Offset   int64
	MaxBytes int32 // the first chunk may be larger

	// Chunks follow each other without leaving out an offset. The first may begin before Offset. Err is set only if there are none.
	Chunks []Chunk
	Err    error
	// Intact is the first offset after those that Err is about, 0 if it is not known.
	Intact int64

	in found
}

// Chunk has all committed batches from the end of the chunk before it up to offset To. The caller must not change them.
type Chunk struct {
	To      int64
	Batches []byte
}

// piece is a span that is read for a Read.
type piece struct {
	span
	read    *Read
	batches []byte
	err     error
}

// fetchReach is how far a fetch reaches beyond the first block that it needs. So much fits into the cache.
const fetchReach = 16 * blockBytes

const (
	bytesAhead = 8 << 20
	// A smaller block counts as this much, which bounds the blocks of a fetch.
	leastBlockBytes = firstRead
)

// Fetch fills reads in the order in which the archive was written, so that partitions which share a block get it from one request.
// At least one of them gets a chunk or an error.
func (r *Reader) Fetch(ctx context.Context, reads []*Read, maxBytes int32) {
	s, pieces := r.locate(ctx, reads, fetchReach)
	slices.SortStableFunc(pieces, func(a, b piece) int { return cmp.Compare(a.block, b.block) })
	var wg sync.WaitGroup
	n, room := 0, int64(max(maxBytes, 1))
	for n < len(pieces) && room > 0 {
		first := n
		for ; n < len(pieces) && pieces[n].block == pieces[first].block; n++ {
			room -= int64(pieces[n].size)
		}
		same := pieces[first:n]
		r.loading <- struct{}{}
		wg.Go(func() {
			defer func() { <-r.loading }()
			r.fill(ctx, s, same)
		})
	}
	r.readAhead(ctx, s, pieces[n:])
	if n > 0 && r.indexing.CompareAndSwap(false, true) {
		go r.indexAhead(ctx, pieces[0].read.Run, pieces[0].read.in.to, s.bytes)
	}
	wg.Wait()
	for _, p := range pieces[:n] {
		switch {
		case p.read.Err != nil:
		case p.err != nil:
			p.read.Err, p.read.Intact = p.err, s.endOf(p.read.in.run, p.span)
		default:
			p.read.Chunks = append(p.read.Chunks, Chunk{p.to, p.batches})
		}
	}
	for _, read := range reads {
		if len(read.Chunks) > 0 {
			read.Err = nil // the next fetch meets it again
		}
		if c := r.state.Runs[read.Run].Copies.Done; read.Offset < c.Start && c.Start < c.Until {
			read.Intact = min(read.Intact, c.Start)
		}
	}
}

// readAhead starts to load the blocks that the next fetch needs, while the caller sends this one's.
func (r *Reader) readAhead(ctx context.Context, s *segment, pieces []piece) {
	last, left := int32(-1), int64(bytesAhead)
	for _, p := range pieces {
		if p.size == 0 || p.block == last {
			continue
		}
		l := s.blocks[p.block]
		if last, left = p.block, left-max(blockBytes, l.Size, int64(p.size)); left < 0 {
			return
		}
		if !r.blocks.has(l) {
			go r.block(ctx, l) //nolint:errcheck // the fetch that needs the block loads it again
		}
	}
}

func (r *Reader) block(ctx context.Context, l location) ([]byte, error) {
	return r.blocks.get(l, func() ([]byte, int, error) {
		data, err := r.archive.block(ctx, l)
		return data, cap(data), r.explain(ctx, err)
	})
}

// ErrExpired is wrapped by the error about an object that expiry has deleted since the reader began.
var ErrExpired = errors.New("it has expired meanwhile")

// explain turns the error for a missing object into ErrExpired if the object has expired, which is no damage.
func (r *Reader) explain(ctx context.Context, err error) error {
	fault, ok := errors.AsType[*objectError](err)
	if !ok || !errors.Is(err, errMissing) {
		return err
	}
	w, _ := r.windows.get(time.Now().Unix(), func() (Window, int, error) { // without a window the object is just missing
		w, err := r.archive.currentWindow(ctx)
		return w, 0, err
	})
	if w.expired(fault.Object) {
		return inObject(fault.Object, ErrExpired)
	}
	return err
}

// locate returns the oldest segment that one of the reads needs, and what they need of so many bytes of its blocks.
func (r *Reader) locate(ctx context.Context, reads []*Read, reach int64) (*segment, []piece) {
	oldest := math.MaxInt
	for _, read := range reads {
		read.in, read.Err = r.segmentOf(ctx, read.Run, read.Offset)
		if read.Err != nil {
			return nil, nil
		}
		oldest = min(oldest, read.in.segment)
	}
	if len(reads) == 0 {
		return nil, nil
	}
	s, err := r.segment(ctx, oldest)
	spans, first := make([][]span, len(reads)), int32(math.MaxInt32)
	for i, read := range reads {
		read.Err = err
		if err == nil && read.in.segment == oldest {
			if spans[i] = s.spansOf(read); len(spans[i]) > 0 {
				first = min(first, spans[i][0].block)
			}
		}
	}
	var pieces []piece
	for i, read := range reads {
		for _, sp := range spans[i] {
			if s.before(sp.block)-s.before(first) >= reach {
				break
			}
			pieces = append(pieces, piece{span: sp, read: read})
		}
	}
	return s, pieces
}

// fill sets the batches of pieces of one block.
func (r *Reader) fill(ctx context.Context, s *segment, pieces []piece) {
	if !slices.ContainsFunc(pieces, func(p piece) bool { return p.size > 0 }) {
		return
	}
	l := s.blocks[pieces[0].block]
	data, err := r.block(ctx, l)
	for i := range pieces {
		switch p := &pieces[i]; {
		case p.size == 0:
		case err != nil:
			p.err = err
		case p.at < 0 || int(p.at)+int(p.size) > len(data):
			p.err = l.fault(errShortBlock)
		default:
			p.batches = slices.Clip(data[p.at:][:p.size])
			p.batches = p.without(r.state.leftOut(p.read.Run))
		}
	}
}

var errShortBlock = fmt.Errorf("%w: a block is shorter than its extents", ErrDamaged)
