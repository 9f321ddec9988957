package releasetest

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// surface is what users and their programs can rely on. It is sorted, and each entry is a kind and a name, such as
// "flag lockstep run --once".
type surface []string

const surfaceFile = "testdata/released/surface.txt"

func savedSurface(t *testing.T) surface {
	t.Helper()
	return lines(string(readFile(t, surfaceFile)))
}

func lines(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' || r == '\r' })
}

// missingFrom lists what s has and next lacks.
func (s surface) missingFrom(next surface) (lost []string) {
	for _, name := range s {
		if _, ok := slices.BinarySearch(next, name); !ok {
			lost = append(lost, name)
		}
	}
	return lost
}

func TestSurface_KeepsWhatWasReleased(t *testing.T) {
	t.Parallel()
	if updating() {
		next := surfaceOf(t, treeOf(t, Commit))
		if lost := savedSurface(t).missingFrom(next); len(lost) > 0 {
			t.Fatalf("the new release lacks names of the one before:\n%s", strings.Join(lost, "\n"))
		}
		writeFile(t, surfaceFile, []byte(strings.Join(next, "\n")+"\n"))
	}
	was := savedSurface(t)
	for _, kind := range []string{"command", "flag", "key", "route", "json", "metric", "state"} {
		if !slices.ContainsFunc(was, func(name string) bool { return strings.HasPrefix(name, kind+" ") }) {
			t.Errorf("%s has no %s", surfaceFile, kind)
		}
	}
	for _, name := range was.missingFrom(surfaceOf(t, root)) {
		t.Errorf("removed since the release: %s", name)
	}
}

// A small module of the same layout gets one break of every kind, and some additions.
func TestSurface_FindsEachKindOfBreak(t *testing.T) {
	t.Parallel()
	was := surfaceOf(t, sample(t, strings.NewReplacer()))
	changed := surfaceOf(t, sample(t, strings.NewReplacer(
		`"pause"`, `"halt"`,
		`"dry-run"`, `"plan"`,
		`"config", "c"`, `"config", "f"`,
		`Bool("wait", false`, `String("wait", ""`,
		`"log.level"`, `"log.severity"`,
		`"text", "json"`, `"text", "logfmt"`,
		`"GET " + prefix`, `"POST " + prefix`,
		`json:"name"`, `json:"title"`,
		`json:"total,omitempty"`, `json:"sum"`,
		`lockstep_groups`, `lockstep_group_count`,
		`"copying"`, `"running"`,
	)))
	want := []string{
		"command lockstep links pause",
		"flag lockstep --config VALUE -c",
		"flag lockstep help --config VALUE -c",
		"flag lockstep links --config VALUE -c",
		"flag lockstep links --dry-run",
		"flag lockstep links --wait",
		"flag lockstep links pause --config VALUE",
		"flag lockstep links pause --config VALUE -c",
		"json api.Link lanes.total",
		"json api.Link name",
		"key log.format json",
		"key log.level",
		"metric lockstep_groups",
		"route GET /api/v1/status",
		"state copying",
	}
	if diff := cmp.Diff(want, was.missingFrom(changed)); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

// sample writes testdata/sample with some changes as a module, and returns its directory.
func sample(t *testing.T, changes *strings.Replacer) string {
	t.Helper()
	dir := t.TempDir()
	for _, name := range []string{"go.mod", "go.sum"} {
		writeFile(t, filepath.Join(dir, name), readFile(t, filepath.Join(root, name)))
	}
	const from = "testdata/sample"
	check(t, fs.WalkDir(os.DirFS(from), ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			writeFile(t, filepath.Join(dir, name), []byte(changes.Replace(string(readFile(t, filepath.Join(from, name))))))
		}
		return err
	}))
	return dir
}
