package archive

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"testing"
)

//lockstep:race
func TestSpool_ReturnsWhatItGotFromMemoryAndFile(t *testing.T) { //nolint:paralleltest // it sets the environment
	const objects = 2 * spoolMemory / firstRead
	for _, hasFile := range []bool{true, false} {
		dir, s := t.TempDir(), newSpool()
		t.Setenv("TMPDIR", map[bool]string{true: dir, false: filepath.Join(dir, "absent")}[hasFile])
		content := func(i int) []byte { return bytes.Repeat([]byte{byte(i), byte(i >> 8)}, firstRead/2-1) }
		for i := range objects {
			s.add(strconv.Itoa(i), content(i))
		}
		for i := range objects {
			if got, ok := s.read(strconv.Itoa(i), 3, firstRead); ok != (hasFile || i >= objects/2) || ok && !bytes.Equal(got, content(i)[3:]) {
				t.Fatalf("object %d: found %t, with %d bytes", i, ok, len(got))
			}
		}
		if left, _ := os.ReadDir(dir); s.close() != nil || len(left) > 0 {
			t.Errorf("%v are left", left)
		}
	}
}
