package releasetest

import (
	"bytes"
	"encoding/gob"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/klauspost/compress/zstd"
	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/gcexportdata"
)

// surface is what users and their programs can rely on.
type surface struct {
	names    []string         // sorted; each is a kind and a name, such as "flag lockstep run --once"
	packages []*types.Package // those that other modules can import
}

const (
	namesFile    = "surface.txt"
	packagesFile = "packages.gob.zst" // []exportData
)

// exportData is the API of a package in the format of gcexportdata.
type exportData struct {
	Path string
	Data []byte
}

func (s surface) save(t *testing.T, dir string) {
	t.Helper()
	writeFile(t, filepath.Join(dir, namesFile), []byte(strings.Join(s.names, "\n")+"\n"))
	var all []exportData
	for _, p := range s.packages {
		var data bytes.Buffer
		check(t, gcexportdata.Write(&data, nil, p)) // without a file set, so without the paths of this machine
		all = append(all, exportData{p.Path(), data.Bytes()})
	}
	var b bytes.Buffer
	w, err := zstd.NewWriter(&b, zstd.WithEncoderLevel(zstd.SpeedBestCompression))
	check(t, err)
	check(t, gob.NewEncoder(w).Encode(all))
	check(t, w.Close())
	writeFile(t, filepath.Join(dir, packagesFile), b.Bytes())
}

func savedSurface(t *testing.T, dir string) surface {
	t.Helper()
	r, err := zstd.NewReader(bytes.NewReader(readFile(t, filepath.Join(dir, packagesFile))))
	check(t, err)
	defer r.Close()
	var all []exportData
	check(t, gob.NewDecoder(r).Decode(&all))
	s := surface{names: lines(string(readFile(t, filepath.Join(dir, namesFile))))}
	for _, e := range all {
		p, err := gcexportdata.Read(bytes.NewReader(e.Data), token.NewFileSet(), map[string]*types.Package{}, e.Path)
		check(t, err)
		s.packages = append(s.packages, p)
	}
	return s
}

func lines(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' || r == '\r' })
}

// privateInterface is a parameter type of replicator.Headers and Batches. Its methods use internal types, so no other module can
// implement it, and they may change.
const privateInterface = "./replicator.cluster."

// breaks lists what of s is missing from next or incompatible there.
func (s surface) breaks(next surface) (found []string) {
	for _, name := range s.names {
		if _, ok := slices.BinarySearch(next.names, name); !ok {
			found = append(found, name+": removed")
		}
	}
	report := apidiff.ModuleChanges(&apidiff.Module{Path: module, Packages: s.packages}, &apidiff.Module{Path: module, Packages: next.packages})
	for _, c := range report.Changes {
		if !c.Compatible && !strings.HasPrefix(c.Message, privateInterface) {
			found = append(found, "go "+c.Message)
		}
	}
	slices.Sort(found)
	return found
}

func TestSurface_KeepsWhatWasReleased(t *testing.T) {
	t.Parallel()
	if updating() {
		next := surfaceOf(t, treeOf(t, Commit))
		if lost := savedSurface(t, released("")).breaks(next); len(lost) > 0 {
			t.Fatalf("the new release is incompatible with the one before:\n%s", strings.Join(lost, "\n"))
		}
		next.save(t, released(""))
	}
	was := savedSurface(t, released(""))
	for _, kind := range []string{"command", "flag", "key", "route", "json", "metric", "state"} {
		if !slices.ContainsFunc(was.names, func(name string) bool { return strings.HasPrefix(name, kind+" ") }) {
			t.Errorf("%s has no %s", namesFile, kind)
		}
	}
	if len(was.packages) == 0 {
		t.Errorf("%s has no package", packagesFile)
	}
	now := surfaceOf(t, root)
	for _, b := range was.breaks(now) {
		t.Errorf("incompatible with the release: %s", b)
	}
	for _, problem := range was.unexplained(now, string(readFile(t, additionsFile))) {
		t.Errorf("%s: %s", additionsFile, problem)
	}
}

// A small module of the same layout gets one break of every kind, and some additions.
func TestSurface_FindsEachKindOfBreak(t *testing.T) {
	t.Parallel()
	saved := t.TempDir()
	surfaceOf(t, sample(t, strings.NewReplacer())).save(t, saved)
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
		`func Removed()`, `func Added()`,
		`Close() error`, `Close() error; Flush()`,
	)))
	want := []string{
		"command lockstep links pause: removed",
		"flag lockstep --config VALUE -c: removed",
		"flag lockstep help --config VALUE -c: removed",
		"flag lockstep links --config VALUE -c: removed",
		"flag lockstep links --dry-run: removed",
		"flag lockstep links --wait: removed",
		"flag lockstep links pause --config VALUE -c: removed",
		"flag lockstep links pause --config VALUE: removed",
		"go ./api.Backend.Flush: added",
		"go ./api.Removed: removed",
		"json api.Link lanes.total: removed",
		"json api.Link name: removed",
		"key log.format json: removed",
		"key log.level: removed",
		"metric lockstep_groups: removed",
		"route GET /api/v1/status: removed",
		"state copying: removed",
	}
	if diff := cmp.Diff(want, savedSurface(t, saved).breaks(changed)); diff != "" {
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
