package bucket

import (
	"errors"
	"fmt"
	"strings"
	"testing"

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
