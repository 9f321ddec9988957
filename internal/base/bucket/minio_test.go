package bucket

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"lockstep/internal/base/pause"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/storetest"
)

func startMinIO(t *testing.T) *storetest.MinIO {
	t.Helper()
	m := storetest.StartMinIO(t)
	for _, v := range m.Env() {
		name, value, _ := strings.Cut(v, "=")
		t.Setenv(name, value)
	}
	return m
}

func TestMinIO_ContractWithObjectLock(t *testing.T) {
	kafkatest.Long(t)
	m := startMinIO(t)
	testContract(t, open(t, m.URL("kafka")))
	// These are the defaults without an endpoint.
	testContract(t, open(t, m.URL("checksums")+"&request_checksum_calculation=when_supported&response_checksum_validation=when_supported"))
	if got := m.Objects(t)["kafka/log/1"]; string(got) != "abcdef" {
		t.Errorf("the bucket has %q", got)
	}
	testChanges(t, open(t, m.URL("changes")))
	wantFailure(t, open(t, strings.Replace(m.URL("kafka"), "s3://", "s3://other-", 1)), "no such bucket")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "hunter2")
	wantFailure(t, open(t, m.URL("kafka")), "access denied (SignatureDoesNotMatch)")
}

func TestMinIO_ChecksCRC32C(t *testing.T) {
	kafkatest.Long(t)
	m := startMinIO(t)
	for _, query := range []string{"", "&request_checksum_calculation=when_supported&response_checksum_validation=when_supported"} {
		b := open(t, m.URL(fmt.Sprint("kafka", len(query)))+query)
		must(t, b.Probe(t.Context()))
		large := strings.Repeat("0123456789", 1<<20)
		must(t, b.Create(t.Context(), "pack/1", []byte(large)))
		must(t, b.Put(t.Context(), "empty", binaryType, nil))
		if got, err := b.Read(t.Context(), "pack/1", 0, 20<<20); err != nil || string(got) != large {
			t.Errorf("read %d bytes of %d, %v", len(got), len(large), err)
		}
		wantRead(t, b, "pack/1", 3, 2, "34")
		if !b.backend.(*s3Store).checksCRC32C.Load() {
			t.Errorf("with %q, uploads have an MD5", query)
		}
	}
	m.Objects(t) // all are locked
}

func TestMinIO_OldestVersions(t *testing.T) {
	kafkatest.Long(t)
	ctx, m := t.Context(), startMinIO(t)
	b, oldest := open(t, m.URL("kafka")), open(t, m.URL("kafka")+"&versions=oldest")
	var want []Object
	for i := range 340 { // with three versions each, a page of 1,000 ends inside a key
		key := fmt.Sprintf("log/%03d", i)
		must(t, b.Create(ctx, key, []byte("first")))
		must(t, b.Delete(ctx, key))
		must(t, b.Create(ctx, key, []byte("second")))
		want = append(want, Object{key, 5})
	}
	must(t, b.Delete(ctx, "log/339"))
	wantRead(t, b, "log/001", 0, 9, "second")
	wantRead(t, oldest, "log/001", 0, 9, "first")
	wantRead(t, oldest, "log/339", 1, 2, "ir")
	wantList(t, oldest, "log/", "", want...)
	wantList(t, oldest, "log/", "log/337", want[338:]...)
	wantList(t, oldest, "pack/", "")
	if _, err := oldest.Read(ctx, "log/00", 0, 1); !errors.Is(err, ErrNotFound) {
		t.Errorf("read a prefix of other keys: %v", err)
	}
	for _, err := range []error{oldest.Create(ctx, "log/001", []byte("first")), oldest.Delete(ctx, "log/001"), oldest.Probe(ctx)} {
		if !errors.Is(err, errReadOnly) {
			t.Errorf("a change: %v", err)
		}
	}
}

func TestMinIO_VersionsOfATime(t *testing.T) {
	kafkatest.Long(t)
	ctx, m := t.Context(), startMinIO(t)
	b := open(t, m.URL("kafka"))
	var times []string
	for _, use := range []struct {
		content string
		objects int
	}{{"trial", 3}, {"real", 2}} {
		for _, change := range []func(key string) error{func(key string) error { return b.Create(ctx, key, []byte(use.content)) }, func(key string) error { return b.Delete(ctx, key) }} {
			for i := range use.objects {
				must(t, change(fmt.Sprint("log/", i)))
			}
			times = append(times, time.Now().In(time.FixedZone("", 3600)).Format(time.RFC3339Nano))
			pause.For(ctx, 5*time.Millisecond) // the store's times have milliseconds
		}
	}
	at := func(i int) *Bucket { return open(t, m.URL("kafka")+"&versions="+times[i]) }
	wantRead(t, at(0), "log/1", 0, 9, "trial")
	wantList(t, at(1), "log/", "")
	wantRead(t, at(2), "log/1", 0, 9, "real")
	wantList(t, at(2), "log/", "", Object{"log/0", 4}, Object{"log/1", 4})
	if _, err := at(2).Read(ctx, "log/2", 0, 1); !errors.Is(err, ErrNotFound) {
		t.Errorf("an object of the trial: %v", err)
	}
}
