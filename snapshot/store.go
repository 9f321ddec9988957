package snapshot

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"lockstep/internal/base/bucket"
	"lockstep/internal/base/input"
	"lockstep/internal/base/parallel"
)

// Store keeps snapshots in one place. Its methods may be called from any goroutine.
type Store struct {
	bucket *bucket.Bucket
}

// suffix of the files' names.
const suffix = ".json.gz"

// ErrNotFound is returned for a name that no snapshot has.
var ErrNotFound = errors.New("there is no such snapshot")

// Open opens a place as bucket.Open does.
func Open(ctx context.Context, place string, create bool) (*Store, error) {
	b, err := bucket.Open(ctx, place, create)
	if err != nil {
		return nil, fmt.Errorf("open the store of snapshots: %w", err)
	}
	return &Store{bucket: b}, nil
}

// absent reports whether a file is missing, or the whole directory, which the next Put creates again.
func absent(err error) bool {
	return errors.Is(err, bucket.ErrNotFound) || errors.Is(err, fs.ErrNotExist)
}

// Close frees what the store holds.
func (s *Store) Close() error { return s.bucket.Close() }

// nameTime is how names begin, so that they sort by time.
const nameTime = "20060102-150405.000"

func nameOf(at time.Time, cluster string) string {
	return at.UTC().Format(nameTime) + "-" + cluster
}

// parseName takes a name apart; ok is false for a name of something else.
func parseName(name string) (at time.Time, cluster string, ok bool) {
	if len(name) < len(nameTime)+2 || name[len(nameTime)] != '-' {
		return at, "", false
	}
	at, err := time.Parse(nameTime, name[:len(nameTime)])
	return at, name[len(nameTime)+1:], err == nil
}

// Put stores a snapshot, reads it back, and returns its name. Where that is taken, a later millisecond is tried.
func (s *Store) Put(ctx context.Context, snap *Snapshot) (string, error) {
	file, _, err := encode(snap)
	if err != nil {
		return "", fmt.Errorf("write a snapshot: %w", err)
	}
	at := snap.TakenAt
	for {
		name := nameOf(at, snap.Cluster)
		_, err := s.bucket.Size(ctx, name+suffix)
		if err == nil {
			at = at.Add(time.Millisecond)
			continue
		}
		if absent(err) {
			err = s.write(ctx, name+suffix, file)
		}
		if err != nil {
			return "", fmt.Errorf("write snapshot: %w", err)
		}
		return name, nil
	}
}

// write stores a file and compares what is stored.
func (s *Store) write(ctx context.Context, key string, file []byte) error {
	if err := s.bucket.Put(ctx, key, "application/gzip", file); err != nil {
		return err
	}
	back, err := s.bucket.Read(ctx, key, 0, int64(len(file))+1)
	if err == nil && !bytes.Equal(back, file) {
		err = fmt.Errorf("%s in %s: the stored file differs from what was written", key, s.bucket)
	}
	return err
}

// Get reads a snapshot and checks all of it.
func (s *Store) Get(ctx context.Context, name string) (*Snapshot, error) {
	if _, _, ok := parseName(name); !ok {
		return nil, fmt.Errorf("snapshot %q: %w", name, ErrNotFound)
	}
	file, err := s.read(ctx, name+suffix)
	if absent(err) {
		return nil, fmt.Errorf("snapshot %q in %s: %w", name, s.bucket, ErrNotFound)
	}
	if err != nil {
		return nil, fmt.Errorf("read snapshot: %w", err)
	}
	snap, _, err := decode(file)
	if err != nil {
		return nil, fmt.Errorf("read snapshot %s from %s: %w", name, s.bucket, err)
	}
	return snap, nil
}

// read returns a file, unless it is larger than any snapshot.
func (s *Store) read(ctx context.Context, key string) ([]byte, error) {
	size, err := s.bucket.Size(ctx, key)
	if err != nil {
		return nil, err
	}
	if limit := input.MaxSnapshot(); size > limit {
		return nil, fmt.Errorf("%s in %s: %w", key, s.bucket, &input.TooLargeError{Limit: limit})
	}
	return s.bucket.Read(ctx, key, 0, size)
}

// Remove deletes a snapshot.
func (s *Store) Remove(ctx context.Context, name string) error {
	if err := s.bucket.Delete(ctx, name+suffix); err != nil {
		return fmt.Errorf("remove snapshot: %w", err)
	}
	return nil
}

// Entry is a snapshot in a list.
type Entry struct {
	Name    string
	Cluster string
	TakenAt time.Time
	Size    int64 // of the file
	Summary Summary
	Err     error // why it cannot be used
}

// Good reports whether the snapshot can be used and lacks nothing that the next one might have.
func (e Entry) Good() bool { return e.Err == nil && e.Summary.Good() }

// readsAtOnce bounds how many files are looked into at the same time.
const readsAtOnce = 16

// List returns the snapshots of a cluster, or with "" of all, newest first. Of each file its beginning is read and its
// length compared: one that was not written to its end has an Err.
func (s *Store) List(ctx context.Context, cluster string) ([]Entry, error) {
	var out []Entry
	for o, err := range s.bucket.List(ctx, "", "") {
		if absent(err) {
			break
		}
		if err != nil {
			return nil, fmt.Errorf("list snapshots: %w", err)
		}
		name, is := strings.CutSuffix(o.Key, suffix)
		at, of, ok := parseName(name)
		if is && ok && (cluster == "" || of == cluster) {
			out = append(out, Entry{Name: name, Cluster: of, TakenAt: at, Size: o.Size})
		}
	}
	errs := make([]error, len(out))
	parallel.For(len(out), readsAtOnce, func(i int) { errs[i] = s.look(ctx, &out[i]) })
	if err := errors.Join(errs...); err != nil {
		return nil, fmt.Errorf("list snapshots: %w", err)
	}
	out = slices.DeleteFunc(out, func(e Entry) bool { return absent(e.Err) }) // removed meanwhile
	slices.SortFunc(out, func(a, b Entry) int { return strings.Compare(b.Name, a.Name) })
	return out, nil
}

// look reads a file's summary. Its error is the store's; what is wrong with the file is in the entry.
func (s *Store) look(ctx context.Context, e *Entry) error {
	head, err := s.bucket.Read(ctx, e.Name+suffix, 0, maxHead)
	if err == nil {
		e.judge(head)
	}
	if absent(err) {
		e.Err = err
		return nil
	}
	return err
}

func (e *Entry) judge(head []byte) {
	sum, n, err := readSummary(bytes.NewReader(head))
	e.Summary = sum
	switch {
	case err != nil:
		e.Err = err
	case sum.Schema > Schema:
		e.Err = fmt.Errorf("it was written by a newer lockstep (schema %d)", sum.Schema)
	case e.Size != n+sum.Bytes:
		e.Err = damaged("%d of %d bytes are there", e.Size, n+sum.Bytes)
	}
}
