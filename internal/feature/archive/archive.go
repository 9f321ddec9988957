package archive

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"iter"
	"sync"
	"sync/atomic"

	"lockstep/internal/base/bucket"
)

// Archive reads the objects of one archive. Its methods may be called from any goroutine.
type Archive struct {
	bucket *bucket.Bucket
	key    Key
	id     atomic.Pointer[string] // nil until the newest commits have shown it
	spool  *spool                 // nil if nothing is read twice
}

// ErrEmpty says that a place has no commit.
var ErrEmpty = errors.New("there is no archive")

// Open opens a directory or bucket for reading, without a request. The caller closes it.
func Open(ctx context.Context, place string, key Key) (*Archive, error) {
	b, err := bucket.Open(ctx, place, false)
	if err != nil {
		return nil, err
	}
	return &Archive{bucket: b, key: key, spool: newSpool()}, nil
}

// MayBeIn reports whether a directory has an archive's commits or states, or cannot be listed.
func MayBeIn(ctx context.Context, dir string) bool {
	a, err := Open(ctx, dir, Key{})
	if err != nil {
		return false
	}
	defer a.Close()
	_, _, err = a.outline(ctx)
	return !errors.Is(err, ErrEmpty)
}

// Close frees the connections.
func (a *Archive) Close() error { return errors.Join(a.spool.close(), a.bucket.Close()) }

const (
	// firstRead is enough for the document of most commits, and for all of a small one.
	firstRead = 32 << 10
	// blocksAtOnce bounds the memory of reads and deletes. Documents are small, and are read bucket.ReadsAtOnce at a time.
	blocksAtOnce = 8
)

// part is an object, or one of its blocks.
type part struct {
	Object string `json:"object"`
	Block  string `json:"block,omitempty"` // its hash
}

// objectError says what is wrong with an object, as opposed to the store.
type objectError struct {
	part
	err error
}

func (e *objectError) Error() string { return e.Object + ": " + e.err.Error() }

func (e *objectError) Unwrap() error { return e.err }

func inObject(name string, err error) error {
	if err == nil {
		return nil
	}
	return &objectError{part{Object: name}, err}
}

// Permanent reports whether an error is about an object or the key, so that reading again does not help.
func Permanent(err error) bool {
	_, ok := errors.AsType[*objectError](err)
	return ok
}

// Unusable reports whether an object is missing, corrupt, unreadable or under another key. Readers can do without such an object,
// but not without one that a newer release wrote.
func Unusable(err error) bool { return Permanent(err) && !errors.Is(err, errNewer) }

var errMissing = fmt.Errorf("%w: it is missing", ErrDamaged)

func (a *Archive) read(ctx context.Context, name string, at, size int64) ([]byte, error) {
	if raw, ok := a.spool.read(name, at, size); ok {
		return raw, nil
	}
	raw, err := a.bucket.Read(ctx, name, at, size)
	switch {
	case errors.Is(err, bucket.ErrNotFound):
		return nil, inObject(name, errMissing)
	case errors.Is(err, bucket.ErrUnreadable):
		return nil, inObject(name, err)
	case err == nil && at == 0 && size == firstRead && len(raw) < firstRead:
		a.spool.add(name, raw)
	}
	return raw, err
}

func readDocument[D document](ctx context.Context, a *Archive, name string) (*D, stored, error) {
	raw, err := a.read(ctx, name, 0, firstRead)
	if end, _ := documentEnd(raw); err == nil && end > firstRead { // decode reports a bad header
		raw, err = a.read(ctx, name, 0, end)
	}
	if err != nil {
		return nil, stored{}, err
	}
	doc, as, err := decode[D](a.key, raw)
	as.object = name
	return doc, as, inObject(name, err)
}

// owns checks that a document is the one that its name says.
func (a *Archive) owns(h Head, number int64) error {
	if h.Number != number {
		return fmt.Errorf("%w: it has the content of number %d", ErrDamaged, h.Number)
	}
	if id := a.id.Load(); id != nil && h.Archive != *id {
		return errForeign
	}
	return nil
}

var errForeign = fmt.Errorf("%w: it belongs to another archive (if the url was used twice, versions=TIME reads one of them)", ErrDamaged)

func (a *Archive) commit(ctx context.Context, number int64) (*commit, error) {
	return a.commitIn(ctx, objectName(commitFolder, number), number)
}

// commitIn reads a commit or a patch.
func (a *Archive) commitIn(ctx context.Context, name string, number int64) (*commit, error) {
	c, as, err := readDocument[commit](ctx, a, name)
	if err != nil {
		return nil, err
	}
	c.stored = as
	return c, inObject(name, cmp.Or(a.owns(c.Head, number), c.validate()))
}

// commits yields the commits after one number up to another, each with its own error.
func (a *Archive) commits(ctx context.Context, after, last int64) iter.Seq2[*commit, error] {
	return inOrder(ctx, after, last, a.commit)
}

// inOrder yields the results of read for the numbers after one up to another, and reads ahead meanwhile.
func inOrder[T *commit | *checked](ctx context.Context, after, last int64, read func(context.Context, int64) (T, error)) iter.Seq2[T, error] {
	type result struct {
		value T
		err   error
	}
	return func(yield func(T, error) bool) {
		var reading sync.WaitGroup
		defer reading.Wait()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		var ahead []chan result
		for next := after + 1; next <= last || len(ahead) > 0; ahead = ahead[1:] {
			for ; next <= last && len(ahead) < bucket.ReadsAtOnce; next++ {
				number, done := next, make(chan result, 1)
				ahead = append(ahead, done)
				reading.Go(func() {
					value, err := read(ctx, number)
					done <- result{value, err}
				})
			}
			if r := <-ahead[0]; !yield(r.value, r.err) {
				return
			}
		}
	}
}

func (a *Archive) block(ctx context.Context, l location) ([]byte, error) {
	data, err := a.read(ctx, l.object, l.At, l.Size)
	if fault, ok := errors.AsType[*objectError](err); ok {
		return nil, l.fault(fault.err)
	} else if err != nil {
		return nil, err
	}
	if hex.EncodeToString(hashOf(data)) != l.SHA256 {
		return nil, l.fault(fmt.Errorf("%w: the block at byte %d does not match its hash", ErrDamaged, l.At))
	}
	data, err = a.key.open(data, l.Zstd)
	return data, l.fault(err)
}

func (l location) part() part { return part{l.object, l.SHA256} }

func (l location) fault(err error) error {
	if err == nil {
		return nil
	}
	return &objectError{l.part(), err}
}

func (a *Archive) storedState(ctx context.Context, number int64) (*State, error) {
	if number == 0 {
		return emptyState(), nil
	}
	name := objectName(stateFolder, number)
	s, _, err := readDocument[State](ctx, a, name)
	if err != nil {
		return nil, err
	}
	s.lastState, s.lastStateAt = number, s.Time
	return s, inObject(name, cmp.Or(a.owns(s.Head, number), s.validate()))
}

// numbers lists the objects of a folder after a number.
func (a *Archive) numbers(ctx context.Context, folder string, after int64) (out []int64, _ error) {
	for o, err := range a.bucket.List(ctx, folder, objectName(folder, after)) {
		if err != nil {
			return nil, err
		}
		if n, ok := numberOf(folder, o.Key); ok {
			out = append(out, n)
		}
	}
	return out, nil
}
