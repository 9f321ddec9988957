package archives_test

import (
	"maps"
	"os"
	"path/filepath"
	"testing"

	"lockstep/internal/base/bucket"
	"lockstep/internal/test/storetest"
)

// mirroredStore is the writers' store, with a copy in a directory. The commands read that at a fraction of the cost.
type mirroredStore struct {
	*storetest.Limited
	dir string

	bucket *bucket.Bucket
	copied map[string]bool
}

func newMirroredStore(t *testing.T) *mirroredStore {
	t.Helper()
	s := &mirroredStore{Limited: storetest.StartLimited(t), dir: t.TempDir(), copied: make(map[string]bool)}
	var err error
	s.bucket, err = bucket.Open(t.Context(), s.URL(), false)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.bucket.Close() })
	return s
}

// mirror brings the directory up to date. It relies on objects never being overwritten.
func (h *history) mirror() {
	s := h.store
	gone := maps.Clone(s.copied)
	for o, err := range s.bucket.List(h.Context(), "", "") {
		h.must(err)
		delete(gone, o.Key)
		if s.copied[o.Key] {
			continue
		}
		data, err := s.bucket.Read(h.Context(), o.Key, 0, o.Size)
		h.must(err)
		file := filepath.Join(s.dir, o.Key)
		h.must(os.MkdirAll(filepath.Dir(file), 0o700))
		h.must(os.WriteFile(file, data, 0o600))
		s.copied[o.Key] = true
	}
	for key := range gone {
		h.must(os.Remove(filepath.Join(s.dir, key)))
		delete(s.copied, key)
	}
}
