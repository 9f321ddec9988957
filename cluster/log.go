package cluster

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"log/slog"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"lockstep/internal/base/xslices"
)

// diskFullRetry is how often a write to a full disk is tried again.
const diskFullRetry = 500 * time.Millisecond

// store keeps entries, and what a member must not forget about votes.
type store interface {
	raft.LogStore
	raft.StableStore
	Close() error
}

// raftLog is the log as Raft sees it. What lies below panics where its file is damaged, and Raft panics when it cannot keep
// its term or read an entry; an operator gets neither:
//
//   - each entry has a checksum, so that damage is not taken for a command;
//   - damage is told by fail, and the goroutine of Raft that met it ends, before it could say anything to others;
//   - on a full disk entries are refused, which Raft can bear, and its term waits until there is space again: meanwhile this member
//     is silent, as if it were cut off.
type raftLog struct {
	path string
	log  *slog.Logger
	fail func(error) // the node has to end

	mu      sync.Mutex // guards the fields below
	store   store
	sizes   []entrySize // of the entries in the log, in order
	running bool        // Raft's own goroutines are calling
	full    error       // why the last write failed, when the disk was full
	damaged bool

	once    sync.Once
	closing chan struct{} // closed when nobody is to wait for space any more
}

// entrySize is how many bytes an entry has.
type entrySize struct {
	index uint64
	bytes int64
}

func newRaftLog(path string, s store, log *slog.Logger) (*raftLog, error) {
	l := &raftLog{path: path, store: s, log: log, closing: make(chan struct{})}
	return l, l.scan()
}

// scan reads the log once: it finds damage before anybody relies on it, and how large the log is.
func (l *raftLog) scan() error {
	first, err := l.FirstIndex()
	if err != nil {
		return err
	}
	last, err := l.LastIndex()
	if err != nil || last == 0 {
		return err
	}
	for i := first; i <= last; i++ {
		var e raft.Log
		switch err := l.GetLog(i, &e); {
		case errors.Is(err, raft.ErrLogNotFound):
			return l.failDamaged(fmt.Errorf("%w: entry %d is missing", errDamaged, i))
		case err != nil:
			return err
		}
		l.sizes = append(l.sizes, sizeOf(&e))
	}
	return nil
}

// checkFollows returns an error when entries are missing between a snapshot that ends with entry last, 0 for none, and the log.
func (l *raftLog) checkFollows(last uint64) error {
	first, err := l.FirstIndex()
	if err != nil || first <= last+1 {
		return err
	}
	return l.failDamaged(fmt.Errorf("%w: it starts with entry %d, and the snapshots end with entry %d", errDamaged, first, last))
}

func sizeOf(e *raft.Log) entrySize {
	return entrySize{e.Index, int64(len(e.Data) + len(e.Extensions) + entryOverhead)}
}

// entryOverhead is about what an entry takes beside its data.
const entryOverhead = 64

// markRunning tells that from here on Raft's own goroutines call.
func (l *raftLog) markRunning() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.running = true
}

// stopWaiting lets go who waits for space.
func (l *raftLog) stopWaiting() { l.once.Do(func() { close(l.closing) }) }

// writeError returns why the log cannot be written now, nil when it can.
func (l *raftLog) writeError() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.damaged {
		return errDamaged
	}
	return l.full
}

// Close implements io.Closer. A damaged file is left as it is: closing it may wait for ever.
func (l *raftLog) Close() error {
	if errors.Is(l.writeError(), errDamaged) {
		return nil
	}
	return catchPanic(l.store.Close)
}

// catchPanic calls fn, whose panics are errors: those about damage, and those of reading where the file ends too early.
func catchPanic(fn func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%w: %v", errDamaged, r)
		}
	}()
	return fn()
}

var errDamaged = errors.New("the Raft log is damaged")

// isFull reports whether an error passes once there is space. What lies below tells some of these errors as text.
func isFull(err error) bool {
	return err != nil && slices.ContainsFunc([]error{syscall.ENOSPC, syscall.EDQUOT, syscall.EFBIG}, func(full error) bool {
		return errors.Is(err, full) || strings.Contains(err.Error(), full.Error())
	})
}

// read calls fn. Damage ends the node.
func (l *raftLog) read(fn func() error) error {
	err := catchPanic(fn)
	if err == nil || errors.Is(err, raft.ErrLogNotFound) || err.Error() == keyNotFound {
		return err
	}
	return l.failDamaged(err)
}

// keyNotFound is the error of the store and of Raft for a key that was never set; both compare texts.
const keyNotFound = "not found"

// write calls fn. When there is no space it returns the error, and the next one may succeed.
func (l *raftLog) write(fn func() error) error {
	err := catchPanic(fn)
	if err == nil || isFull(err) {
		l.noteFull(err)
		return err
	}
	return l.failDamaged(err)
}

// writeOrWait calls fn until there is space for it. Raft would panic at an error.
func (l *raftLog) writeOrWait(fn func() error) error {
	for {
		err := l.write(fn)
		if err == nil || !l.isRunning() {
			return err
		}
		select {
		case <-time.After(diskFullRetry):
		case <-l.closing:
			runtime.Goexit()
		}
	}
}

func (l *raftLog) isRunning() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.running
}

// noteFull tells once that the disk is full, and once that it is not any more.
func (l *raftLog) noteFull(err error) {
	l.mu.Lock()
	was := l.full
	l.full = err
	l.mu.Unlock()
	switch {
	case err != nil && was == nil:
		l.log.Error("cannot write to the Raft log: the disk is full; free some space: the node resumes automatically, and no committed entry is lost", "file", l.path, "error", err)
	case err == nil && was != nil:
		l.log.Info("the Raft log can be written again", "file", l.path)
	}
}

// failDamaged tells that the log is of no use any more. A goroutine of Raft ends here: it would panic otherwise, or go on with an entry less
// than the others have.
func (l *raftLog) failDamaged(err error) error {
	err = diskError(l.path, err)
	l.mu.Lock()
	l.damaged = true
	running := l.running
	l.mu.Unlock()
	if running {
		l.fail(err)
		runtime.Goexit()
	}
	return err
}

// FirstIndex implements raft.LogStore.
func (l *raftLog) FirstIndex() (i uint64, err error) {
	err = l.read(func() error { i, err = l.store.FirstIndex(); return err })
	return i, err
}

// LastIndex implements raft.LogStore.
func (l *raftLog) LastIndex() (i uint64, err error) {
	err = l.read(func() error { i, err = l.store.LastIndex(); return err })
	return i, err
}

// GetLog implements raft.LogStore.
func (l *raftLog) GetLog(index uint64, e *raft.Log) error {
	return l.read(func() error {
		if err := l.store.GetLog(index, e); err != nil {
			return err
		}
		return stripChecksum(index, e)
	})
}

// StoreLog implements raft.LogStore.
func (l *raftLog) StoreLog(e *raft.Log) error { return l.StoreLogs([]*raft.Log{e}) }

// StoreLogs implements raft.LogStore.
func (l *raftLog) StoreLogs(es []*raft.Log) error {
	checksummed := xslices.Map(es, withChecksum)
	if err := l.dropStaleEntries(es[0].Index); err != nil {
		return err
	}
	if err := l.write(func() error { return l.store.StoreLogs(checksummed) }); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range es {
		l.sizes = append(l.sizes, sizeOf(e))
	}
	return nil
}

// IsMonotonic implements raft.MonotonicLogStore: there are no gaps, so that one that is found is damage.
func (l *raftLog) IsMonotonic() bool { return true }

// dropStaleEntries removes what is older than a snapshot that came since, when Raft died before it could.
func (l *raftLog) dropStaleEntries(next uint64) error {
	l.mu.Lock()
	n := len(l.sizes)
	if n == 0 || l.sizes[n-1].index+1 >= next {
		l.mu.Unlock()
		return nil
	}
	first, last := l.sizes[0].index, l.sizes[n-1].index
	l.mu.Unlock()
	return l.DeleteRange(first, last)
}

// DeleteRange implements raft.LogStore.
func (l *raftLog) DeleteRange(from, to uint64) error {
	if err := l.write(func() error { return l.store.DeleteRange(from, to) }); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sizes = slices.DeleteFunc(l.sizes, func(s entrySize) bool { return from <= s.index && s.index <= to })
	return nil
}

// Set implements raft.StableStore.
func (l *raftLog) Set(key, val []byte) error {
	return l.writeOrWait(func() error { return l.store.Set(key, val) })
}

// SetUint64 implements raft.StableStore.
func (l *raftLog) SetUint64(key []byte, val uint64) error {
	return l.writeOrWait(func() error { return l.store.SetUint64(key, val) })
}

// Get implements raft.StableStore.
func (l *raftLog) Get(key []byte) (b []byte, err error) {
	err = l.read(func() error { b, err = l.store.Get(key); return err })
	return b, err
}

// GetUint64 implements raft.StableStore.
func (l *raftLog) GetUint64(key []byte) (v uint64, err error) {
	err = l.read(func() error { v, err = l.store.GetUint64(key); return err })
	return v, err
}

// withChecksum adds a checksum to an entry. The entry itself is Raft's, which goes on using it.
func withChecksum(e *raft.Log) *raft.Log {
	s := *e
	s.Data = binary.BigEndian.AppendUint32(append(make([]byte, 0, len(e.Data)+4), e.Data...), checksum(e))
	return &s
}

// stripChecksum checks and removes it.
func stripChecksum(index uint64, e *raft.Log) error {
	n := len(e.Data) - 4
	if n < 0 {
		return fmt.Errorf("%w: entry %d has no checksum", errDamaged, index)
	}
	sum := binary.BigEndian.Uint32(e.Data[n:])
	e.Data = e.Data[:n:n]
	if e.Index != index || checksum(e) != sum {
		return fmt.Errorf("%w: the checksum of entry %d does not match", errDamaged, index)
	}
	return nil
}

func checksum(e *raft.Log) uint32 {
	head := binary.BigEndian.AppendUint64(nil, e.Index)
	head = binary.BigEndian.AppendUint64(head, e.Term)
	head = append(head, byte(e.Type))
	sum := crc32.Update(0, castagnoli, head)
	sum = crc32.Update(sum, castagnoli, e.Extensions)
	return crc32.Update(sum, castagnoli, e.Data)
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)
