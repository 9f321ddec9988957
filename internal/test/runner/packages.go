package main

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
)

var (
	// scenarioPackages build Lockstep and run it, most of them with other programs.
	scenarioPackages = []string{"e2e", "internal/test/releasetest", "internal/test/deploytest"}
	// slowPackages start first, so that they do not run alone at the end.
	slowPackages = []string{"internal/app/cli", "internal/app/cli/changetest", "cluster", "replicator", "internal/feature/archive"}
)

// tree is what the runner needs to know of the repository's files. Packages are given as go test takes them.
type tree struct {
	inProcess []string // all packages but scenarioPackages
	// digest changes with every file that is not a test. Go's test cache knows the tests, but not what another process reads.
	digest string
}

func readTree(repo fs.FS) (tree, error) {
	packages := map[string]bool{}
	digest := sha256.New()
	err := eachFile(repo, func(name string, text []byte) error {
		if strings.HasSuffix(name, ".go") && !strings.Contains(name, "testdata/") {
			packages[path.Dir(name)] = true
		}
		if strings.HasSuffix(name, "_test.go") {
			return nil
		}
		fmt.Fprintf(digest, "%s %x\n", name, sha256.Sum256(text))
		return nil
	})
	t := tree{digest: fmt.Sprintf("%x", digest.Sum(nil))}
	for _, dir := range slowFirst(packages) {
		if !slices.Contains(scenarioPackages, dir) {
			t.inProcess = append(t.inProcess, "./"+dir)
		}
	}
	return t, err
}

// withMarks returns the packages that have a test with raceMark.
func (t tree) withMarks(tests []test) []string {
	return slices.DeleteFunc(slices.Clone(t.inProcess), func(pkg string) bool {
		return !slices.ContainsFunc(tests, func(x test) bool { return x.marked && "./"+x.dir == pkg })
	})
}

func slowFirst(dirs map[string]bool) []string {
	rank := func(dir string) uint { return uint(slices.Index(slowPackages, dir)) } // -1 becomes the largest
	return slices.SortedFunc(maps.Keys(dirs), func(a, b string) int { return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a, b)) })
}

// outputs are the directories that .gitignore lists, besides hidden ones.
var outputs = []string{"bin", "dist", "scratch", "data", "demo-data", "keys"}

// eachFile visits the repository's own files.
func eachFile(repo fs.FS, visit func(name string, text []byte) error) error {
	return fs.WalkDir(repo, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != "." && (strings.HasPrefix(d.Name(), ".") || slices.Contains(outputs, name)):
			return fs.SkipDir
		case !d.Type().IsRegular():
			return nil
		}
		text, err := fs.ReadFile(repo, name)
		if err != nil {
			return err
		}
		return visit(name, text)
	})
}
