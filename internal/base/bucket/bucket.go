// Package bucket stores objects in a directory, S3, Google Cloud Storage or Azure Blob Storage. It knows nothing of their content.
//
// An object is visible only when it is complete, and is durable when the write returns. Every request is reported through
// package waiting, and a request over the network fails after a minute without progress. Errors name the store, the key and the cause.
package bucket

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

var (
	// ErrExists is returned by Create if the key has other content.
	ErrExists = errors.New("the object already exists")
	// ErrNotFound is returned for a key that has no object.
	ErrNotFound = errors.New("no such object")
	// ErrUnreadable is returned by Read for an object that cannot be read while the store serves others, such as one in cold storage.
	ErrUnreadable = errors.New("it cannot be read")
	// ErrUnsafe is returned by Probe for a store on which two writers could overwrite each other's objects.
	ErrUnsafe = errors.New("the store has no safe conditional write")
)

// Object is an entry of a listing.
type Object struct {
	Key  string
	Size int64
}

// backend is a kind of store. Transfers call progress while bytes move.
type backend interface {
	write(ctx context.Context, u upload, progress func()) error
	read(ctx context.Context, key string, offset, length int64, progress func()) ([]byte, error)
	size(ctx context.Context, key string) (int64, error)
	remove(ctx context.Context, key string) error
	list(prefix, after string) nextPage
	close() error
}

const binaryType = "application/octet-stream"

type upload struct {
	key, contentType string
	data             []byte
	ifAbsent         bool
}

// nextPage returns the next part of a listing, and whether another follows.
type nextPage func(ctx context.Context) (page []Object, more bool, err error)

// Bucket is a place for objects. Its methods may be called from any goroutine.
type Bucket struct {
	backend backend
	name    string
	timeout time.Duration // for a request without progress
	writer  bool          // it reports a lost connection sooner

	requests   openRequests
	responded  atomic.Bool            // a request has succeeded
	lastRead   atomic.Pointer[string] // the key of the last read that succeeded
	unreadable sync.Map               // of keys, whose reads are not retried any more
}

// ReadsAtOnce is how many concurrent requests keep their connections.
const ReadsAtOnce = 64

// Open opens a directory, file:///directory, s3://bucket/prefix, gs://bucket/prefix or azblob://container/prefix, with the client's
// settings as parameters. It sends no request. A missing directory is an error that wraps fs.ErrNotExist, unless create makes it,
// for its owner only.
func Open(ctx context.Context, place string, create bool) (*Bucket, error) {
	return openWithMode(ctx, place, create, 0o700)
}

// OpenShared is Open with create, for files that other users may read as far as the umask allows.
func OpenShared(ctx context.Context, place string) (*Bucket, error) {
	return openWithMode(ctx, place, true, 0o777)
}

func openWithMode(ctx context.Context, place string, create bool, mode fs.FileMode) (*Bucket, error) {
	b := &Bucket{name: Describe(place), timeout: time.Minute, writer: create}
	var err error
	place = lowerScheme(place)
	switch path := strings.TrimPrefix(place, "file://"); {
	case strings.HasPrefix(place, "s3://"):
		b.backend, b.name, err = openS3(ctx, place)
	case strings.HasPrefix(place, "gs://"):
		b.backend, b.name, err = openGoogle(ctx, place)
	case strings.HasPrefix(place, "azblob://"):
		b.backend, b.name, err = openAzure(ctx, place)
	case strings.Contains(path, "://"):
		err = errors.New("the URL is neither file:///directory nor one of s3://, gs:// and azblob://")
	default:
		b.backend, err = openDirectory(path, create, mode)
	}
	if err != nil {
		return nil, err
	}
	return b, nil
}

// Directory returns the absolute path of a place that is a directory, and "" for a bucket.
func Directory(place string) string {
	dir := strings.TrimPrefix(lowerScheme(place), "file://")
	if strings.Contains(dir, "://") {
		return ""
	}
	if abs, err := filepath.Abs(dir); err == nil {
		return abs
	}
	return dir
}

// Describe returns a bucket's URL, or "directory" and an absolute path.
func Describe(place string) string {
	if dir := Directory(place); dir != "" {
		return "directory " + dir
	}
	return place
}

func lowerScheme(place string) string {
	if scheme, rest, isURL := strings.Cut(place, "://"); isURL {
		return strings.ToLower(scheme) + "://" + rest
	}
	return place
}

// Close frees the bucket's resources.
func (b *Bucket) Close() error { return b.backend.close() }

// String describes the place, without any password.
func (b *Bucket) String() string { return b.name }

// Create stores an object only if the key is absent, and returns ErrExists if the key has other content. Equal content is
// success, because the response to an earlier attempt may have been lost. After any other error the object may exist.
func (b *Bucket) Create(ctx context.Context, key string, data []byte) error {
	err := b.write(ctx, upload{key: key, data: data, contentType: binaryType, ifAbsent: true})
	if err == nil || errors.Is(err, errNotDurable) || errors.Is(err, errReadOnly) || ctx.Err() != nil {
		return err
	}
	stored, readErr := b.Read(ctx, key, 0, int64(len(data))+1)
	switch {
	case readErr == nil && bytes.Equal(stored, data):
		return nil
	case readErr == nil:
		return b.wrap("write", key, ErrExists)
	case errors.Is(err, ErrExists): // the object may be ours
		return readErr
	}
	return err
}

// Put stores an object and replaces any with that key. It needs no conditional write.
func (b *Bucket) Put(ctx context.Context, key, contentType string, data []byte) error {
	return b.write(ctx, upload{key: key, data: data, contentType: contentType})
}

func (b *Bucket) write(ctx context.Context, u upload) error {
	return b.request(ctx, "write", u.key, func(ctx context.Context, progress func()) error {
		return b.backend.write(ctx, u, progress)
	})
}

// Read returns length bytes from offset, or fewer if the object ends earlier.
func (b *Bucket) Read(ctx context.Context, key string, offset, length int64) (data []byte, err error) {
	if offset < 0 || length < 0 {
		return nil, b.wrap("read", key, fmt.Errorf("invalid range of %d bytes at %d", length, offset))
	}
	read := func(ctx context.Context, progress func()) (err error) {
		data, err = b.backend.read(ctx, key, offset, length, progress)
		return err
	}
	err = b.request(ctx, "read", key, read)
	if err != nil && b.mayBeTheObjects(err) && b.servesOthers(ctx, key) {
		err = b.readLastTime(ctx, key, read)
	}
	if err != nil {
		return nil, err
	}
	b.lastRead.Store(&key)
	return data, nil
}

// Size returns an object's size. S3 responds alike for a missing key and a missing bucket, so both are ErrNotFound.
func (b *Bucket) Size(ctx context.Context, key string) (size int64, err error) {
	err = b.request(ctx, "look up", key, func(ctx context.Context, _ func()) error {
		size, err = b.backend.size(ctx, key)
		return err
	})
	return size, err
}

// Delete removes an object. A missing key is no error.
func (b *Bucket) Delete(ctx context.Context, key string) error {
	return b.request(ctx, "delete", key, func(ctx context.Context, _ func()) error { return b.backend.remove(ctx, key) })
}

// List yields, in key order, the objects whose keys start with prefix and are greater than after. An error ends it.
func (b *Bucket) List(ctx context.Context, prefix, after string) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		after, next := after, b.backend.list(prefix, after)
		for more := true; more; {
			var page []Object
			err := b.request(ctx, "list", prefix+"*", func(ctx context.Context, _ func()) (err error) {
				if page, more, err = next(ctx); err != nil { // Azure's listing does not continue after an error
					next = b.backend.list(prefix, after)
				}
				return err
			})
			if err != nil {
				yield(Object{}, err)
				return
			}
			for _, o := range page {
				after = o.Key
				if !yield(o, nil) {
					return
				}
			}
		}
	}
}

func (b *Bucket) wrap(verb, key string, err error) error {
	return fmt.Errorf("%s %s in %s: %w", verb, key, b.name, err)
}
