package bucket

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"golang.org/x/sync/errgroup"
)

var service = owner{user: 4711, group: 4712}

// giveToService reports whether this process may give files away, and then does.
func giveToService(name string) bool { return os.Chown(name, service.user, service.group) == nil }

func TestGiveTo_LeavesAUsableFileWithOrWithoutThePrivilege(t *testing.T) {
	t.Parallel()
	f, err := os.Create(filepath.Join(t.TempDir(), "file"))
	if err != nil {
		t.Fatal(err)
	}
	want := ownerOf(f.Name())
	if giveToService(t.TempDir()) {
		want = service
	}
	giveTo(service, f)
	_, err = f.WriteString("content")
	if err := errors.Join(err, f.Close()); err != nil || ownerOf(f.Name()) != want {
		t.Errorf("owner %v, want %v; %v", ownerOf(f.Name()), want, err)
	}
}

// Without the privilege, the directories stay those of the test's user, and so must the files.
func TestDirectory_GivesNewFilesItsOwner(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ store, owned string }{
		"the service's directory": {".", "."},
		"a new directory in it":   {"a/b", "."},
		"a shared volume":         {".", probeFolder},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			owned := filepath.Join(dir, c.owned)
			if err := os.MkdirAll(owned, 0o700); err != nil {
				t.Fatal(err)
			}
			t.Log("given to another user:", giveToService(owned))
			b, err := Open(t.Context(), filepath.Join(dir, c.store), true)
			if err != nil {
				t.Fatal(err)
			}
			var writes errgroup.Group
			for i := range 4 {
				writes.Go(func() error { return b.Create(t.Context(), "pack/"+strconv.Itoa(i), nil) })
			}
			err = errors.Join(writes.Wait(), b.Put(t.Context(), "top", "", nil), b.CheckOwner(), filepath.WalkDir(dir, func(name string, _ fs.DirEntry, err error) error {
				if name != dir && ownerOf(name) != ownerOf(owned) {
					t.Errorf("%s belongs to %v, want %v", name, ownerOf(name), ownerOf(owned))
				}
				return err
			}))
			if err != nil {
				t.Error(err)
			}
		})
	}
}
