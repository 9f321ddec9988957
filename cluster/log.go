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

// store holds the Raft entries, and the member's Raft term and vote.
type store interface {
	raft.LogStore
	raft.StableStore
	Close() error
}

// raftLog wraps the bbolt store for Raft. bbolt panics on a damaged file, and Raft panics if it cannot store its term or read
// an entry. raftLog prevents both:
//
//   - Each entry has a checksum, so that damaged data is never applied.
//   - Damage is reported to fail, and the Raft goroutine that found it exits before it can send anything.
//   - On a full disk, appends fail, which Raft tolerates. Writes of the term or vote block until there is space,
//     and meanwhile the member is silent, as if it were cut off.
type raftLog struct {
	path string
	log  *slog.Logger
	fail func(error) // stops the node

	mu      sync.Mutex // guards sizes, running, full and damaged
	store   store
	sizes   []entrySize // of the entries in the log, in order
	running bool        // Raft has started, so calls come from its goroutines
	full    error       // the last write's error, if the disk was full
	damaged bool

	once    sync.Once
	closing chan struct{} // closed to end all waits for disk space
}

// entrySize is the approximate stored size of one entry.
type entrySize struct {
	index uint64
	bytes int64
}

func newRaftLog(path string, s store, log *slog.Logger) (*raftLog, error) {
	l := &raftLog{path: path, store: s, log: log, closing: make(chan struct{})}
	return l, l.scan()
}

// scan reads every entry, to record its size and to find damage before Raft starts.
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

// checkFollows fails if entries are missing between a snapshot and the log. last is the snapshot's index, or 0 if there is none.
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

// entryOverhead is the approximate size of an entry without its data.
const entryOverhead = 64

// markRunning records that Raft has started. From then on, damage ends the calling goroutine instead of returning an error.
func (l *raftLog) markRunning() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.running = true
}

// stopWaiting ends the goroutines that wait for disk space.
func (l *raftLog) stopWaiting() { l.once.Do(func() { close(l.closing) }) }

// writeError returns why the log cannot be written now, or nil.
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

// catchPanic calls fn, and turns a panic into errDamaged. That includes memory faults from reading a truncated, memory-mapped file.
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

// isFull reports whether err is caused by a lack of disk space. bbolt passes some of these errors on only as text.
func isFull(err error) bool {
	return err != nil && slices.ContainsFunc([]error{syscall.ENOSPC, syscall.EDQUOT, syscall.EFBIG}, func(full error) bool {
		return errors.Is(err, full) || strings.Contains(err.Error(), full.Error())
	})
}

// read calls fn, and treats every error but "not found" as damage.
func (l *raftLog) read(fn func() error) error {
	err := catchPanic(fn)
	if err == nil || errors.Is(err, raft.ErrLogNotFound) || err.Error() == keyNotFound {
		return err
	}
	return l.failDamaged(err)
}

// keyNotFound is the error of the store and of Raft for a key that was never set; both compare texts.
const keyNotFound = "not found"

// write calls fn, and treats every error but a full disk as damage.
func (l *raftLog) write(fn func() error) error {
	err := catchPanic(fn)
	if err == nil || isFull(err) {
		l.noteFull(err)
		return err
	}
	return l.failDamaged(err)
}

// writeOrWait is write, but once Raft runs it retries until the disk has space. Raft would panic at an error.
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

// noteFull records a write's result, and logs when the disk becomes full or has space again.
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

// failDamaged marks the log as damaged, and returns a DiskError. Once Raft runs, it stops the node and exits the calling
// goroutine instead: Raft would panic, or continue without an entry that the other members have.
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

// IsMonotonic implements raft.MonotonicLogStore. Raft then leaves no holes between indexes, so a missing entry means damage.
func (l *raftLog) IsMonotonic() bool { return true }

// dropStaleEntries empties the log if appending at next would leave a hole. That happens if the process died between
// installing a snapshot and deleting the older entries.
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

// withChecksum returns a copy of e with a checksum after its data. Raft still uses e itself.
func withChecksum(e *raft.Log) *raft.Log {
	s := *e
	s.Data = binary.BigEndian.AppendUint32(append(make([]byte, 0, len(e.Data)+4), e.Data...), checksum(e))
	return &s
}

// stripChecksum verifies an entry's index and checksum, and removes the checksum.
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
