package bucket

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/url"
	"strconv"
	"strings"
)

// This file has what the stores on a network share.

var (
	errNoBucket = errors.New("no such bucket")
	errLocked   = errors.New("a retention policy or a hold protects the object")
	errVersions = errors.New("the parameter versions works only with s3://; restore the objects' versions with the provider's tools")
)

// credentialsError says what to do about missing credentials. It omits the cause, whose text can quote a key file or a program's
// output, and whose HTTP status must not count as the store's.
type credentialsError string

func (e credentialsError) Error() string { return "no credentials: " + string(e) }

// unreachable omits the request's URL, which can hold a token.
func unreachable(e *url.Error) error { return fmt.Errorf("%w: %w", errUnreachable, e.Err) }

// location is a prefix in a bucket.
type location struct{ bucket, prefix string }

// open reads a URL, passes its parameters to configure, and returns a name for messages. Its errors do not repeat the URL, which
// may hold a password.
func (l *location) open(ctx context.Context, place, credentialsHint string, configure func(context.Context, url.Values) error) (string, error) {
	u, err := url.Parse(place)
	if err != nil || u.Host == "" {
		scheme, _, _ := strings.Cut(place, ":")
		return "", fmt.Errorf("the URL is not %s://bucket/prefix", scheme)
	}
	if u.User != nil {
		return "", errors.New("the URL contains a user or a password: " + credentialsHint)
	}
	l.bucket = u.Host
	if prefix := strings.Trim(u.Path, "/"); prefix != "" {
		l.prefix = prefix + "/"
	}
	short := u.Scheme + "://" + u.Host + u.Path
	if err := configure(ctx, u.Query()); err != nil {
		return "", fmt.Errorf("%s: %w", short, err)
	}
	if strings.Contains(u.Query().Get("endpoint"), "@") {
		return short, nil
	}
	return place, nil
}

// takeBool stores a parameter's value, if the URL has the parameter, and removes it.
func takeBool(q url.Values, name string, value *bool) (err error) {
	if !q.Has(name) {
		return nil
	}
	if *value, err = strconv.ParseBool(q.Get(name)); err != nil {
		return fmt.Errorf("the parameter %s is neither true nor false", name)
	}
	q.Del(name)
	return nil
}

// marker is the key at or after which a listing starts. MinIO rejects one outside the prefix.
func (l *location) marker(prefix, after string) *string {
	if after == "" || !strings.HasPrefix(after, prefix) {
		return nil
	}
	return new(l.prefix + after)
}

// appendObject skips keys up to after, and the placeholders that consoles create for directories.
func (l *location) appendObject(page []Object, fullKey *string, size *int64, after string) []Object {
	key := strings.TrimPrefix(valueOf(fullKey), l.prefix)
	if key <= after || strings.HasSuffix(key, "/") {
		return page
	}
	return append(page, Object{key, valueOf(size)})
}

// escapeReserved escapes a name for a URL's path or query. url.PathEscape leaves + and &, and url.QueryEscape turns a space into +.
func escapeReserved(name string) string { return strings.ReplaceAll(url.QueryEscape(name), "+", "%20") }

// byteRange returns the value of a Range header.
func byteRange(offset, length int64) string {
	if length >= math.MaxInt64-offset {
		return fmt.Sprintf("bytes=%d-", offset)
	}
	return fmt.Sprintf("bytes=%d-%d", offset, offset+max(length, 1)-1) // HTTP has no empty range
}

// readRange reads and closes the response to a ranged request. size is its Content-Length, and ranged whether it has a Content-Range.
func readRange(response io.ReadCloser, size int64, ranged bool, offset, length int64, progress func()) (data []byte, err error) {
	defer response.Close()
	body := progressReader{response, progress}
	if size > 0 {
		data = make([]byte, min(length, size))
		_, err = io.ReadFull(body, data)
	} else {
		data, err = io.ReadAll(io.LimitReader(body, length))
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: %w", errIncomplete, err)
	case offset > 0 && len(data) > 0 && !ranged:
		return nil, errors.New("the store does not support ranged reads")
	}
	return data, nil
}

type progressReader struct {
	r        io.Reader
	progress func()
}

func (p progressReader) Read(b []byte) (int, error) {
	p.progress()
	return p.r.Read(b)
}

// uploadBody returns data as a request's body that reports progress and can be sent again.
func uploadBody(data []byte, progress func()) io.ReadSeeker {
	body := bytes.NewReader(data)
	return struct {
		io.Reader
		io.Seeker
	}{progressReader{body, progress}, body}
}

// valueOf returns an optional field of a response, or its zero value.
func valueOf[T any](field *T) (value T) {
	if field != nil {
		value = *field
	}
	return value
}
