package bucket

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestMain hides the user's cloud settings, so that no test looks for credentials outside its own environment. Google's and Azure's
// clients search for none while these variables are set.
func TestMain(m *testing.M) {
	var err error
	for _, v := range os.Environ() {
		name, _, _ := strings.Cut(v, "=")
		if cloud, _, _ := strings.Cut(name, "_"); slices.Contains([]string{"AWS", "AZURE", "GOOGLE", "STORAGE"}, cloud) {
			err = errors.Join(err, os.Unsetenv(name))
		}
	}
	err = errors.Join(err, os.Setenv("AWS_EC2_METADATA_DISABLED", "true"), os.Setenv("AWS_CONFIG_FILE", os.DevNull), os.Setenv("AWS_SHARED_CREDENTIALS_FILE", os.DevNull),
		os.Setenv("GOOGLE_APPLICATION_CREDENTIALS", os.DevNull), os.Setenv("AZURE_STORAGE_SAS_TOKEN", "?sig=hunter2\n"))
	if err != nil {
		panic(err)
	}
	m.Run()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, place string) *Bucket {
	t.Helper()
	b, err := Open(t.Context(), place, true)
	must(t, err)
	t.Cleanup(func() { b.Close() })
	return b
}

func wantList(t *testing.T, b *Bucket, prefix, after string, want ...Object) {
	t.Helper()
	var got []Object
	for o, err := range b.List(t.Context(), prefix, after) {
		must(t, err)
		got = append(got, o)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("list %q after %q (-want +got):\n%s", prefix, after, diff)
	}
}

func wantRead(t *testing.T, b *Bucket, key string, offset, length int64, want string) {
	t.Helper()
	if got, err := b.Read(t.Context(), key, offset, length); err != nil || string(got) != want || cap(got) > 1024 {
		t.Errorf("read %d bytes of %s at %d: %q in %d bytes, %v; want %q", length, key, offset, got, cap(got), err, want)
	}
}

// wantFailure expects a short error with the store and the cause from each request, which no caller can take for a result.
func wantFailure(t *testing.T, b *Bucket, cause string) {
	t.Helper()
	errs := make(chan error)
	go func() { errs <- b.Create(t.Context(), "log/1", []byte("x")) }()
	go func() { errs <- b.Probe(t.Context()) }()
	go func() {
		_, err := b.Read(t.Context(), "log/1", 0, 1)
		errs <- err
	}()
	go func() {
		var last error
		for _, err := range b.List(t.Context(), "log/", "") {
			last = err
		}
		errs <- last
	}()
	for range 4 {
		err := <-errs
		key, rest, _ := strings.Cut(fmt.Sprint(err), " in "+b.String()+": ")
		if !strings.Contains(key, "/") || !strings.Contains(rest, cause) || len(rest) > 120+len(b.String()) || strings.Contains(fmt.Sprint(err), "hunter2") ||
			errors.Is(err, ErrNotFound) || errors.Is(err, ErrExists) || errors.Is(err, ErrUnsafe) {
			t.Errorf("%v; want the cause %q", err, cause)
		}
	}
}

// testContract checks what every kind of store must do.
func testContract(t *testing.T, b *Bucket) {
	ctx := t.Context()
	wantList(t, b, "log/", "")
	must(t, b.Probe(ctx))
	must(t, b.Probe(ctx))
	must(t, b.Create(ctx, "log/3", nil))
	for _, key := range []string{"log/2", "log/1", "logs/1", "log/1"} {
		must(t, b.Create(ctx, key, []byte("abcdef")))
	}
	for _, other := range []string{"", "abc", "abcdeF", "abcdefg"} {
		if err := b.Create(ctx, "log/1", []byte(other)); !errors.Is(err, ErrExists) {
			t.Errorf("create again with %q: %v", other, err)
		}
	}
	wantRead(t, b, "log/1", 0, math.MaxInt64, "abcdef")
	wantRead(t, b, "log/1", 2, math.MaxInt64, "cdef")
	wantRead(t, b, "log/1", 4, 1<<40, "ef")
	wantRead(t, b, "log/1", 1, 2, "bc")
	wantRead(t, b, "log/1", 1, 0, "")
	wantRead(t, b, "log/1", 6, 1, "")
	wantRead(t, b, "log/1", 99, 1, "")
	wantRead(t, b, "log/3", 0, 1, "")
	for _, key := range []string{"log/4", "state/1"} {
		if _, err := b.Read(ctx, key, 0, 1); !errors.Is(err, ErrNotFound) {
			t.Errorf("read %s: %v", key, err)
		}
	}
	all := []Object{{"log/1", 6}, {"log/2", 6}, {"log/3", 0}}
	for after, skipped := range map[string]int{"": 0, "a": 0, "log/1": 1, "log/15": 1, "log/3": 3, "z": 3} {
		wantList(t, b, "log/", after, append([]Object(nil), all[skipped:]...)...)
	}
	for _, err := range b.List(ctx, "log/", "") {
		must(t, err)
		break // the iterator panics if it continues
	}
	large := bytes.Repeat([]byte("x"), 17<<20)
	must(t, b.Create(ctx, "pack/1", large))
	if err := b.Create(ctx, "pack/1", large[1:]); !errors.Is(err, ErrExists) {
		t.Errorf("create a large object again: %v", err)
	}
	wantList(t, b, "pack/", "", Object{"pack/1", 17 << 20})
	if _, err := b.Read(ctx, "pack/../log/1", 0, 1); err == nil || !strings.Contains(err.Error(), "invalid key") {
		t.Errorf("a key with dots: %v", err)
	}
}

// testChanges checks the calls that replace and delete objects.
func testChanges(t *testing.T, b *Bucket) {
	const key = "snapshots/a b+%2F?#é.gz"
	ctx := t.Context()
	must(t, b.Put(ctx, key, "application/gzip", []byte("first")))
	must(t, b.Put(ctx, key, "application/gzip", []byte("second")))
	wantRead(t, b, key, 0, 9, "second")
	wantList(t, b, "snapshots/", "", Object{key, 6})
	if size, err := b.Size(ctx, key); size != 6 || err != nil {
		t.Errorf("size %d, %v; want 6", size, err)
	}
	must(t, b.Delete(ctx, key))
	must(t, b.Delete(ctx, key))
	if _, err := b.Size(ctx, key); !errors.Is(err, ErrNotFound) {
		t.Errorf("size after a delete: %v", err)
	}
	wantList(t, b, "snapshots/", "")
	must(t, b.Create(ctx, key, []byte("third")))
}

func TestDirectory_Changes(t *testing.T) {
	t.Parallel()
	testChanges(t, open(t, t.TempDir()))
}

func TestDirectory_Contract(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "new")
	testContract(t, open(t, "file://"+dir+"/archive"))
	must(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err == nil && (info.Mode() != 0o600 && info.Mode() != fs.ModeDir|0o700 || strings.HasPrefix(info.Name(), tempPrefix)) {
			t.Errorf("found %s with mode %s", path, info.Mode())
		}
		return err
	}))
}

func TestDirectory_TempFilesAreNotListed(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	b := open(t, dir)
	must(t, b.Create(t.Context(), "log/1", nil))
	must(t, os.WriteFile(filepath.Join(dir, "log", tempPrefix+"1"), nil, 0o600))
	wantList(t, b, "log/", "", Object{"log/1", 0})
	wantList(t, b, "", "", Object{"log/1", 0})
}

//lockstep:race
func TestDirectory_MissingIsNotEmpty(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "archive")
	if _, err := Open(t.Context(), dir, false); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("open a missing directory: %v", err)
	}
	b := open(t, dir)
	must(t, os.Remove(dir))
	wantFailure(t, b, "no such file or directory")
}

func TestOpen_DirectoryIsNamedByItsAbsolutePath(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	for _, place := range []string{"vault", "file://" + dir + "/vault", "FILE://" + dir + "/vault"} {
		if got := open(t, place).String(); got != "directory "+dir+"/vault" {
			t.Errorf("%s is %s", place, got)
		}
	}
}

func TestOpen_SchemeInCapitals(t *testing.T) {
	t.Parallel()
	if got := open(t, "S3://bucket/Kafka?region=r&endpoint=http://127.0.0.1:1").String(); !strings.HasPrefix(got, "s3://bucket/Kafka") {
		t.Error(got)
	}
}
