package bucket

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
)

// directory has one file per object.
type directory struct {
	root string      // absolute
	mode fs.FileMode // of new directories; files get it without the right to execute

	making *sync.Mutex // is held until a new directory has its owner, which its files inherit
}

// tempPrefix starts the names of files that are being written, or that a crash has left.
const tempPrefix = ".tmp-"

// errNotDurable is a failure that reading the object back cannot disprove.
var errNotDurable = errors.New("flush to disk")

func openDirectory(dir string, create bool, mode fs.FileMode) (directory, error) {
	dir, err := filepath.Abs(dir)
	d := directory{dir, mode, new(sync.Mutex)}
	if err == nil && create {
		err = d.makeDirectory(dir)
	}
	if err != nil {
		return d, err
	}
	return d, d.check()
}

func (d directory) close() error { return nil }

func (d directory) path(key string) string { return filepath.Join(d.root, filepath.FromSlash(key)) }

// check fails if the directory is gone, as after an unmount. That must not look like an empty store.
func (d directory) check() error {
	info, err := os.Stat(d.root)
	if err == nil && !info.IsDir() {
		return fmt.Errorf("%s is not a directory", d.root)
	}
	return err
}

// explain turns the error for a missing file into ErrNotFound.
func (d directory) explain(err error) error {
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := d.check(); err != nil {
		return err
	}
	return ErrNotFound
}

func (d directory) write(_ context.Context, u upload, _ func()) error {
	publish := os.Rename
	if u.ifAbsent {
		publish = os.Link // fails if the name exists
		if err := d.check(); err != nil {
			return err
		}
	}
	dir := filepath.Dir(d.path(u.key))
	d.making.Lock()
	err := d.makeDirectory(dir)
	d.making.Unlock()
	if err != nil {
		return err
	}
	f, err := os.OpenFile(filepath.Join(dir, tempPrefix+rand.Text()), os.O_WRONLY|os.O_CREATE|os.O_EXCL, d.mode&^0o111)
	if err != nil {
		return err
	}
	defer os.Remove(f.Name()) //nolint:errcheck // a file that remains is never listed
	giveTo(d.ownerIn(dir), f)
	_, err = f.Write(u.data)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	err = publish(f.Name(), d.path(u.key))
	// Also after a failure: Create accepts a file that an earlier attempt linked and did not flush.
	if err := flush(dir); err != nil {
		return err
	}
	if errors.Is(err, fs.ErrExist) {
		return ErrExists
	}
	return err
}

// makeDirectory is os.MkdirAll whose result survives a loss of power.
func (d directory) makeDirectory(dir string) error {
	parent := filepath.Dir(dir)
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) || parent == dir {
		return err
	}
	if err := d.makeDirectory(parent); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, d.mode); err != nil {
		return err
	}
	if f, err := os.OpenFile(dir, os.O_RDONLY|syscall.O_DIRECTORY|syscall.O_NOFOLLOW, 0); err == nil {
		giveTo(d.ownerIn(parent), f)
		_ = f.Close()
	}
	return flush(parent)
}

func flush(dir string) error {
	f, err := os.Open(dir)
	if err == nil {
		err = errors.Join(f.Sync(), f.Close())
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errNotDurable, err)
	}
	return nil
}

func (d directory) read(_ context.Context, key string, offset, length int64, _ func()) ([]byte, error) {
	f, err := os.Open(d.path(key))
	if err != nil {
		return nil, d.explain(err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	data := make([]byte, max(0, min(length, info.Size()-offset)))
	if _, err := f.ReadAt(data, offset); err != nil {
		return nil, err
	}
	return data, nil
}

func (d directory) size(_ context.Context, key string) (int64, error) {
	info, err := os.Stat(d.path(key))
	if err != nil {
		return 0, d.explain(err)
	}
	return info.Size(), nil
}

func (d directory) remove(_ context.Context, key string) error {
	if err := os.Remove(d.path(key)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (d directory) list(prefix, after string) nextPage {
	return func(ctx context.Context) ([]Object, bool, error) {
		var page []Object
		start := path.Dir(prefix)
		err := fs.WalkDir(os.DirFS(d.root), start, func(key string, e fs.DirEntry, err error) error {
			switch {
			case errors.Is(err, fs.ErrNotExist):
				return d.check()
			case errors.Is(err, fs.ErrPermission) && key != start: // such as lost+found
				return nil
			case err != nil || e.IsDir() || key <= after || !strings.HasPrefix(key, prefix) || strings.HasPrefix(e.Name(), tempPrefix):
				return err
			}
			size, err := d.size(ctx, key)
			if errors.Is(err, ErrNotFound) { // deleted since the directory was read
				return nil
			}
			page = append(page, Object{key, size}) // after another error too: a read of the file returns it
			return nil
		})
		slices.SortFunc(page, func(a, b Object) int { return strings.Compare(a.Key, b.Key) })
		return page, false, err
	}
}
