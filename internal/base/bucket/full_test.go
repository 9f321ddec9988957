package bucket

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"syscall"
	"testing"

	"lockstep/internal/test/storetest"
)

func TestFull(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		err  error
		want bool
	}{
		{&fs.PathError{Op: "write", Err: syscall.ENOSPC}, true},
		{fmt.Errorf("%w: %w", errNotDurable, syscall.EDQUOT), true},
		{explainResponse(statusError{status: http.StatusInsufficientStorage, code: "XMinioStorageFull"}), true},
		{explainResponse(statusError{status: http.StatusBadRequest, code: "XMinioAdminBucketQuotaExceeded"}), true},
		{explainResponse(statusError{status: http.StatusForbidden, code: "QuotaExceeded"}), true},
		{explainResponse(statusError{status: http.StatusForbidden, code: "AccessDenied"}), false},
		{syscall.EROFS, false},
	} {
		if got := full(c.err); got != c.want {
			t.Errorf("%v: %t", c.err, got)
		}
	}
}

func TestCreate_SaysThatTheStoreIsFull(t *testing.T) {
	t.Parallel()
	store := storetest.StartLimited(t)
	store.SetLimit(5)
	b, err := Open(t.Context(), store.URL(), true)
	if err != nil {
		t.Fatal(err)
	}
	if err := b.Create(t.Context(), "a", []byte("abc")); err != nil {
		t.Fatal(err)
	}
	if err := b.Create(t.Context(), "b", []byte("abc")); !errors.Is(err, ErrFull) {
		t.Errorf("beyond the limit: %v", err)
	}
	if err := b.Create(t.Context(), "a", []byte("xyz")); !errors.Is(err, ErrExists) {
		t.Errorf("another writer's object: %v", err)
	}
	if err := errors.Join(b.Delete(t.Context(), "a"), b.Create(t.Context(), "b", []byte("abcd"))); err != nil || store.Used() != 4 {
		t.Errorf("after a deletion: %d bytes, %v", store.Used(), err)
	}
}
