package cluster

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"os"
	"slices"
	"time"

	berrors "go.etcd.io/bbolt/errors"
	"golang.org/x/sys/unix"

	"lockstep/internal/base/pause"
)

// bbolt trusts its file: missing or cyclic pages make it read until memory runs out. So the file is walked before it is
// opened. Every page in use must exist, have the expected type, and be reached only once.

// The layout of a bbolt file. Each page starts with a header, and the first two are meta pages, which locate the others.
const (
	boltHead     = 16   // bytes: page id, flags, element count, overflow page count
	boltElement  = 16   // bytes of one element's header in a branch or leaf page
	boltBranch   = 0x01 // this and the next two are page types, in the header's flags
	boltLeaf     = 0x02
	boltFreelist = 0x10
	boltMagic    = 0xED0CDAED
	boltVersion  = 2
	boltMeta     = 56         // the bytes of a meta page that its checksum covers
	boltNoList   = ^uint64(0) // the freelist's page id if none is stored
	boltBucket   = 0x01       // flag of a leaf element that is a bucket
)

var native = binary.NativeEndian

// checkBolt returns an error if a bbolt file is damaged. A missing or empty file is valid. A shared lock keeps writers out; if
// another process has the file open, the error is bbolt's ErrTimeout.
func checkBolt(path string) error {
	f, err := os.Open(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close() // releases the lock; nothing was written
	if err := lockFile(f, unix.LOCK_SH); err != nil {
		return err
	}
	b, err := io.ReadAll(f)
	if err != nil || len(b) == 0 {
		return err
	}
	w, err := newBoltWalk(b)
	if err != nil {
		return err
	}
	return w.walk()
}

// lockFile takes a shared or an exclusive lock. It waits up to lockTimeout, since a process that was just killed holds its
// locks until the kernel has freed its memory.
func lockFile(f *os.File, how int) error {
	for began := time.Now(); ; {
		err := unix.Flock(int(f.Fd()), how|unix.LOCK_NB)
		if !errors.Is(err, unix.EWOULDBLOCK) {
			return err
		}
		if time.Since(began) > lockTimeout || !pause.For(context.Background(), lockEvery) {
			return berrors.ErrTimeout
		}
	}
}

// lockEvery is the pause between attempts to take a lock.
const lockEvery = 50 * time.Millisecond

// boltWalk checks the pages of one bbolt file in memory.
type boltWalk struct {
	file           []byte
	pageSize       uint64
	root, freelist uint64
	end            uint64 // the first page that was never used
	seen           map[uint64]bool
}

// newBoltWalk starts from the newest intact meta page. It tries each possible page size to find the second meta page, because
// the first, which states the size, may be damaged.
func newBoltWalk(file []byte) (*boltWalk, error) {
	type meta struct{ size, root, freelist, end, tx uint64 }
	var found []meta
	readMeta := func(offset uint64) {
		if offset+boltHead+boltMeta+8 > uint64(len(file)) {
			return
		}
		m := file[offset+boltHead:]
		sum := fnv.New64a()
		_, _ = sum.Write(m[:boltMeta])
		if native.Uint32(m) == boltMagic && native.Uint32(m[4:]) == boltVersion && native.Uint64(m[boltMeta:]) == sum.Sum64() {
			found = append(found, meta{uint64(native.Uint32(m[8:])), native.Uint64(m[16:]), native.Uint64(m[32:]), native.Uint64(m[40:]), native.Uint64(m[48:])})
		}
	}
	readMeta(0)
	for size := uint64(1 << 9); size <= 1<<16; size <<= 1 {
		readMeta(size)
	}
	if len(found) == 0 {
		return nil, fmt.Errorf("%w: the file has no valid header", errDamaged)
	}
	m := slices.MaxFunc(found, func(a, b meta) int { return cmp.Compare(a.tx, b.tx) })
	w := &boltWalk{file: file, pageSize: m.size, root: m.root, freelist: m.freelist, end: m.end, seen: make(map[uint64]bool)}
	if w.pageSize == 0 || w.end > uint64(len(file))/w.pageSize {
		return nil, fmt.Errorf("%w: the file ends after %d bytes, and has %d pages of %d bytes", errDamaged, len(file), w.end, w.pageSize)
	}
	return w, nil
}

// walk visits all pages in use.
func (w *boltWalk) walk() error {
	if w.freelist != boltNoList {
		p, err := w.visitPage(w.freelist, boltFreelist)
		if err != nil {
			return err
		}
		if err := w.checkFreelist(p); err != nil {
			return err
		}
	}
	return w.checkTree(w.root)
}

// visitPage marks a page as seen, and returns it with its overflow pages. kinds is the mask of allowed page types.
func (w *boltWalk) visitPage(id uint64, kinds uint16) ([]byte, error) {
	if id < 2 || id >= w.end || w.seen[id] {
		return nil, fmt.Errorf("%w: page %d is used twice or does not exist", errDamaged, id)
	}
	w.seen[id] = true
	p := w.file[id*w.pageSize:]
	flags := native.Uint16(p[8:])
	overflow := uint64(native.Uint32(p[12:]))
	if native.Uint64(p) != id || flags&kinds == 0 || flags&^kinds != 0 || overflow >= w.end-id {
		return nil, fmt.Errorf("%w: page %d has an invalid header", errDamaged, id)
	}
	return p[:(overflow+1)*w.pageSize], nil
}

// checkFreelist marks the free pages as seen, so that no tree may use them.
func (w *boltWalk) checkFreelist(p []byte) error {
	n, at := uint64(native.Uint16(p[10:])), uint64(boltHead)
	if n == 0xFFFF { // the count is too large for the header, and precedes the page ids
		n, at = native.Uint64(p[at:]), at+8
	}
	if n > w.end || at+8*n > uint64(len(p)) {
		return fmt.Errorf("%w: the list of free pages", errDamaged)
	}
	for ; n > 0; n, at = n-1, at+8 {
		id := native.Uint64(p[at:])
		if id < 2 || id >= w.end || w.seen[id] {
			return fmt.Errorf("%w: the list of free pages has page %d", errDamaged, id)
		}
		w.seen[id] = true
	}
	return nil
}

// checkTree checks a branch or leaf page and its descendants.
func (w *boltWalk) checkTree(id uint64) error {
	p, err := w.visitPage(id, boltBranch|boltLeaf)
	if err != nil {
		return err
	}
	if native.Uint16(p[8:]) == boltLeaf {
		return w.checkLeaf(p)
	}
	n := uint64(native.Uint16(p[10:]))
	if n == 0 || boltHead+n*boltElement > uint64(len(p)) {
		return fmt.Errorf("%w: page %d has %d elements", errDamaged, id, n)
	}
	for i := range n {
		e := p[boltHead+i*boltElement:]
		// A branch element has the key's position and size (4 bytes each), then the child's page id.
		if uint64(native.Uint32(e))+uint64(native.Uint32(e[4:])) > uint64(len(e)) {
			return fmt.Errorf("%w: page %d, element %d", errDamaged, id, i)
		}
		if err := w.checkTree(native.Uint64(e[8:])); err != nil {
			return err
		}
	}
	return nil
}

// checkLeaf checks a page of keys and values, including the values that are buckets.
func (w *boltWalk) checkLeaf(p []byte) error {
	n := uint64(native.Uint16(p[10:]))
	if boltHead+n*boltElement > uint64(len(p)) {
		return fmt.Errorf("%w: a page has %d elements", errDamaged, n)
	}
	for i := range n {
		e := p[boltHead+i*boltElement:]
		// A leaf element has flags, the key's position relative to the element, the key's size and the value's size (4 bytes each).
		key := uint64(native.Uint32(e[4:]))
		value := key + uint64(native.Uint32(e[8:]))
		end := value + uint64(native.Uint32(e[12:]))
		if end > uint64(len(e)) || key == value {
			return fmt.Errorf("%w: element %d of a page", errDamaged, i)
		}
		if native.Uint32(e)&boltBucket == 0 {
			continue
		}
		if err := w.checkBucket(e[value:end]); err != nil {
			return err
		}
	}
	return nil
}

// checkBucket checks a bucket, whose value has either the id of its root page, or 0 and an inline leaf.
func (w *boltWalk) checkBucket(v []byte) error {
	switch {
	case len(v) < 16:
		return fmt.Errorf("%w: a bucket of %d bytes", errDamaged, len(v))
	case native.Uint64(v) != 0:
		return w.checkTree(native.Uint64(v))
	case len(v) < 16+boltHead || native.Uint16(v[16+8:]) != boltLeaf:
		return fmt.Errorf("%w: a bucket has an invalid header", errDamaged)
	}
	return w.checkLeaf(v[16:])
}
