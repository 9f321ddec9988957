// Package input reads the files and streams that users give Lockstep. It holds the size limit of each kind of input, and the one
// decoder that turns text as editors, shells and spreadsheets save it into UTF-8. It parses no file format but PEM. It also explains
// errors in YAML, and finds the word that a mistyped one means.
package input

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"
)

// The size limits, in bytes.
const (
	MaxSecret   = 64 << 10
	MaxConfig   = 4 << 20
	MaxPEM      = 16 << 20
	MaxOffsets  = 256 << 20
	MaxReviewed = 64 << 20
)

// MaxSnapshot returns the limit of an uncompressed snapshot: 4 GiB, or a sixth of the address space where that is limited
// (ulimit -v), since decoding takes several times the document's size.
func MaxSnapshot() int64 {
	const most = 4 << 30
	var space syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_AS, &space) != nil {
		return most
	}
	return int64(min(most, space.Cur/6))
}

// TooLargeError is returned for an input that is over its limit.
type TooLargeError struct{ Limit int64 }

func (e *TooLargeError) Error() string {
	if e.Limit < 1<<20 {
		return fmt.Sprintf("it is larger than the limit of %d KiB", e.Limit>>10)
	}
	return fmt.Sprintf("it is larger than the limit of %d MiB", e.Limit>>20)
}

// ReadAll reads r to its end, and stops with a *TooLargeError after limit bytes.
func ReadAll(r io.Reader, limit int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, limit+1))
	if err != nil {
		return nil, err
	}
	if int64(len(data)) > limit {
		return nil, &TooLargeError{limit}
	}
	return data, nil
}

// ReadFile reads a file or a pipe of at most limit bytes. Its error is a *fs.PathError.
func ReadFile(path string, limit int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil && info.Size() > limit {
		return nil, &fs.PathError{Op: "read", Path: path, Err: &TooLargeError{limit}}
	}
	data, err := ReadAll(f, limit)
	if tooLarge, ok := errors.AsType[*TooLargeError](err); ok {
		return nil, &fs.PathError{Op: "read", Path: path, Err: tooLarge}
	}
	return data, err
}

// ReadRegular is ReadFile for files that are read again for each connection. It rejects pipes and devices, which would block.
func ReadRegular(path string, limit int64) ([]byte, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%q is not a regular file", path)
	}
	return ReadFile(path, limit)
}

// Cause returns an error of this package without the path, for messages that name the file themselves.
func Cause(err error) error {
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
		return pathErr.Err
	}
	return err
}

// ErrInterrupted is returned by Await when its context ends first.
var ErrInterrupted = errors.New("interrupted")

// Await returns the result of read, or ErrInterrupted as soon as ctx ends. I/O on a terminal or a pipe cannot be cancelled, so
// read may still be running then: the caller is expected to exit.
func Await[T any](ctx context.Context, read func() (T, error)) (T, error) {
	type result struct {
		value T
		err   error
	}
	done := make(chan result, 1)
	go func() {
		value, err := read()
		done <- result{value, err}
	}()
	select {
	case r := <-done:
		return r.value, r.err
	case <-ctx.Done():
		var none T
		return none, ErrInterrupted
	}
}
