package snapshot

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"gocloud.dev/blob"
	"gocloud.dev/blob/fileblob"
	_ "gocloud.dev/blob/s3blob" // s3:// in blob.OpenBucket
	"gocloud.dev/gcerrors"

	"lockstep/internal/input"
	"lockstep/internal/waiting"
)

// Store keeps snapshots in one place. Its methods may be called from any goroutine.
type Store struct {
	bucket *blob.Bucket
	place  string // for sentences
	dir    string // of a folder; else ""
}

// suffix of the files' names.
const suffix = ".json.gz"

// ErrNotFound is returned for a name that no snapshot has.
var ErrNotFound = errors.New("there is no such snapshot")

// Open opens a place: a folder, file:///folder, or s3://bucket/folder with the settings of an S3 client as parameters. It asks
// nobody. A folder that is missing is an error, unless create makes it, for its owner alone.
func Open(ctx context.Context, place string, create bool) (*Store, error) {
	var s *Store
	var err error
	if strings.HasPrefix(place, "s3://") {
		s, err = openS3(ctx, place)
	} else {
		s, err = openFolder(strings.TrimPrefix(place, "file://"), create)
	}
	if err != nil {
		return nil, fmt.Errorf("open the store of snapshots %s: %w", place, err)
	}
	s.place = place
	return s, nil
}

const (
	folderMode = 0o700
	fileMode   = 0o600
)

func openFolder(dir string, create bool) (*Store, error) {
	if create {
		if err := os.MkdirAll(dir, folderMode); err != nil {
			return nil, err
		}
	}
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	b, err := fileblob.OpenBucket(dir, &fileblob.Options{NoTempDir: true, Metadata: fileblob.MetadataDontWrite})
	if err != nil {
		return nil, err
	}
	return &Store{bucket: b, dir: dir}, nil
}

// openS3 has the library read its parameters. With an endpoint of its own, which is not Amazon's, the defaults are what such
// stores understand.
func openS3(ctx context.Context, place string) (*Store, error) {
	u, err := url.Parse(place)
	if err != nil {
		return nil, err
	}
	q := u.Query()
	if q.Has("endpoint") {
		for key, value := range map[string]string{"region": "us-east-1", "use_path_style": "true", "request_checksum_calculation": "when_required", "response_checksum_validation": "when_required"} {
			if !q.Has(key) {
				q.Set(key, value)
			}
		}
	}
	folder := strings.Trim(u.Path, "/")
	u.Path, u.RawQuery = "", q.Encode()
	b, err := blob.OpenBucket(ctx, u.String())
	if err != nil {
		return nil, err
	}
	if folder != "" {
		b = blob.PrefixedBucket(b, folder+"/")
	}
	return &Store{bucket: b}, nil
}

func (s *Store) beginWait(ctx context.Context) *waiting.Wait {
	return waiting.Begin(ctx, "the snapshot store "+s.place, nil)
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
		wait := s.beginWait(ctx)
		taken, err := s.bucket.Exists(ctx, name+suffix)
		wait.End(ctx)
		if err == nil && taken {
			at = at.Add(time.Millisecond)
			continue
		}
		if err == nil {
			err = s.write(ctx, name+suffix, file)
		}
		if err != nil {
			return "", fmt.Errorf("write snapshot %s to %s: %w", name, s.place, err)
		}
		return name, nil
	}
}

// write stores a file so that it outlives a loss of power, and compares what is stored.
func (s *Store) write(ctx context.Context, key string, file []byte) error {
	defer s.beginWait(ctx).End(ctx)
	if err := s.bucket.WriteAll(ctx, key, file, &blob.WriterOptions{ContentType: "application/gzip", BeforeWrite: private}); err != nil {
		return err
	}
	if s.dir != "" {
		if err := errors.Join(flush(filepath.Join(s.dir, key)), flush(s.dir)); err != nil {
			return err
		}
	}
	back, err := s.bucket.ReadAll(ctx, key)
	if err == nil && !bytes.Equal(back, file) {
		err = errors.New("the stored file differs from what was written")
	}
	return err
}

// private takes a new file, which has nothing in it yet, from everybody but its owner.
func private(as func(any) bool) error {
	var f *os.File
	if !as(&f) {
		return nil // no folder
	}
	return f.Chmod(fileMode)
}

// flush has the system write a file or a folder to its disk.
func flush(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	return f.Sync()
}

// Get reads a snapshot and checks all of it.
func (s *Store) Get(ctx context.Context, name string) (*Snapshot, error) {
	if _, _, ok := parseName(name); !ok {
		return nil, fmt.Errorf("snapshot %q: %w", name, ErrNotFound)
	}
	file, err := s.read(ctx, name+suffix)
	if gcerrors.Code(err) == gcerrors.NotFound {
		return nil, fmt.Errorf("snapshot %q in %s: %w", name, s.place, ErrNotFound)
	}
	if err != nil {
		return nil, fmt.Errorf("read snapshot %s from %s: %w", name, s.place, err)
	}
	snap, _, err := decode(file)
	if err != nil {
		return nil, fmt.Errorf("read snapshot %s from %s: %w", name, s.place, err)
	}
	return snap, nil
}

// read returns a file, unless it is larger than any snapshot.
func (s *Store) read(ctx context.Context, key string) ([]byte, error) {
	defer s.beginWait(ctx).End(ctx)
	r, err := s.bucket.NewReader(ctx, key, nil)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	if limit := input.MaxSnapshot(); r.Size() > limit {
		return nil, &input.TooLargeError{Limit: limit}
	}
	file := make([]byte, r.Size())
	_, err = io.ReadFull(r, file)
	return file, err
}

// Remove deletes a snapshot.
func (s *Store) Remove(ctx context.Context, name string) error {
	defer s.beginWait(ctx).End(ctx)
	if err := s.bucket.Delete(ctx, name+suffix); err != nil && gcerrors.Code(err) != gcerrors.NotFound {
		return fmt.Errorf("remove snapshot %s from %s: %w", name, s.place, err)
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
	all := s.bucket.List(nil)
	for {
		wait := s.beginWait(ctx)
		o, err := all.Next(ctx)
		wait.End(ctx)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, fmt.Errorf("list snapshots in %s: %w", s.place, err)
		}
		name, is := strings.CutSuffix(o.Key, suffix)
		at, of, ok := parseName(name)
		if is && ok && (cluster == "" || of == cluster) {
			out = append(out, Entry{Name: name, Cluster: of, TakenAt: at, Size: o.Size})
		}
	}
	errs := make([]error, len(out))
	var wg sync.WaitGroup
	slots := make(chan struct{}, readsAtOnce)
	for i := range out {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			errs[i] = s.look(ctx, &out[i])
		})
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		return nil, fmt.Errorf("list snapshots in %s: %w", s.place, err)
	}
	out = slices.DeleteFunc(out, func(e Entry) bool { return gcerrors.Code(e.Err) == gcerrors.NotFound }) // removed meanwhile
	slices.SortFunc(out, func(a, b Entry) int { return strings.Compare(b.Name, a.Name) })
	return out, nil
}

// look reads a file's summary. Its error is the store's; what is wrong with the file is in the entry.
func (s *Store) look(ctx context.Context, e *Entry) error {
	defer s.beginWait(ctx).End(ctx)
	r, err := s.bucket.NewRangeReader(ctx, e.Name+suffix, 0, maxHead, nil)
	if err == nil {
		defer r.Close()
		var head []byte
		if head, err = io.ReadAll(r); err == nil {
			e.judge(head)
			return nil
		}
	}
	if gcerrors.Code(err) == gcerrors.NotFound {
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
