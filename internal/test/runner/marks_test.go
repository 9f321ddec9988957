package main

import (
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func TestMarks_AreReadOrRejected(t *testing.T) {
	t.Parallel()
	const (
		misspelled = "has no effect: write exactly //lockstep:race"
		misplaced  = `a/a_test.go:2:1: "//lockstep:race" has no effect: put it directly above`
		plain      = "\nfunc TestA(t *testing.T) {}"
	)
	for name, c := range map[string]struct{ dir, text, want string }{
		"alone":            {"a", raceMark + plain + "\nfunc TestB(t *testing.T) {}", "^(TestA)$"},
		"after a comment":  {"a", "// Why.\n//\n" + raceMark + plain, "^(TestA)$"},
		"a message":        {"a", "// lockstep: the source is down" + plain, "^()$"},
		"with a space":     {"a", "// lockstep:race" + plain, misspelled},
		"misspelled":       {"a", "//lockstep:raced" + plain, misspelled},
		"another name":     {"a", "//locksetp:race" + plain, misspelled},
		"without a colon":  {"a", "//lockstep_race" + plain, misspelled},
		"with a reason":    {"a", raceMark + " // why" + plain, misspelled},
		"after a sentence": {"a", "// Why. " + raceMark + plain, misspelled},
		"prose":            {"a", "// Two locks race." + plain, "^()$"},
		"apart":            {"a", raceMark + "\n" + plain, misplaced},
		"on a helper":      {"a", raceMark + "\nfunc helper(t *testing.T) {}", misplaced},
		"with Long":        {"a", raceMark + "\nfunc TestA(t *testing.T) { kafkatest.Long(t) }", "calls Long"},
		"with NoRace":      {"a", raceMark + "\nfunc TestA(t *testing.T) { kafkatest.NoRace(t) }", "calls NoRace"},
		"on a scenario":    {"e2e", raceMark + plain, "does not race scenarios"},
	} {
		tests, err := findTests(fstest.MapFS{c.dir + "/a_test.go": {Data: []byte("package a\n" + c.text)}})
		got := markedPattern(tests)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestMarks_AreInEachPackageThatStartsGoroutines(t *testing.T) {
	t.Parallel()
	repo := os.DirFS("../../..")
	tests, err := findTests(repo)
	must(t, err)
	startsGoroutine, notProduct := regexp.MustCompile(`(?m)^\s*go |\.Go\(`), regexp.MustCompile(`_test\.go$|testdata/|^(bench|e2e|internal/test)/`)
	must(t, eachFile(repo, func(name string, text []byte) error {
		if !strings.HasSuffix(name, ".go") || notProduct.MatchString(name) || !startsGoroutine.Match(text) {
			return nil
		}
		own := slices.DeleteFunc(slices.Clone(tests), func(x test) bool { return x.dir != path.Dir(name) })
		if len(own) > 0 && !slices.ContainsFunc(own, func(x test) bool { return x.marked }) {
			t.Errorf("%s starts a goroutine, but no test of its package has %s", name, raceMark)
		}
		return nil
	}))
}
