package main

import (
	"io/fs"
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

// describeParts returns a line for each selected part.
func describeParts(repo fs.FS, parts []part, names, match string) (string, error) {
	tests, err := findTests(repo)
	if err != nil {
		return "", err
	}
	selections, err := selectParts(tests, parts, names, match)
	var lines []string
	for _, s := range selections {
		lines = append(lines, s.part+" "+strings.Join(s.args, " "))
	}
	return strings.Join(lines, "\n"), err
}

func TestRun_SelectsLongAndVersionedTests(t *testing.T) {
	t.Parallel()
	repo := fstest.MapFS{
		"a/a_test.go": {Data: []byte(`package a
			func TestUnit(t *testing.T) { loops(t) }
			func TestSlow(t *testing.T) { kafkatest.Long(t); onKafka(t) }
			func TestBoth(t *testing.T) { onKafka(t) }
			func onKafka(t *testing.T) { kafkatest.EachVersion(t, nil) }
			func loops(t *testing.T) { loops(t) }`)},
		"b/b_test.go":      {Data: []byte("package b\nfunc TestOwn(t *testing.T) { Long(t) }\nfunc TestSoak_Seed(t *testing.T) { Long(t) }")},
		".cache/c_test.go": {Data: []byte("not Go")},
	}
	if tests, err := findTests(repo); err != nil || longPattern(tests) != "^(TestOwn|TestSlow|TestSoak_Seed)$" {
		t.Errorf("long tests: %s, %v", longPattern(tests), err)
	}
	parts := []part{{"slow", "a/Slow"}, {"rest", "a/* b/*"}, {racePart, "a/Unit"}}
	const (
		slow = `slow -run ^(TestSlow)$ -skip ^()$/^4\. ./a`
		rest = `rest -run ^(TestBoth|TestOwn)$ -skip ^(TestBoth)$/^4\. ./a ./b`
		race = `race -run ^(TestUnit)$ -skip ^()$/^4\. ./a`
	)
	for args, want := range map[string]string{
		";":          slow + "\n" + rest + "\n" + race,
		"race slow;": race + "\n" + slow,
		"rest,rest;": rest,
		";Slow":      slow,
		"race;Unit":  race,
		";Unit":      `no test of make e2e matches PART="" RUN="Unit"`,
		"rest;Slow":  `no test of make e2e matches PART="rest" RUN="Slow"`,
		"fast;":      `unknown part "fast"; the parts are: slow rest race`,
	} {
		names, match, _ := strings.Cut(args, ";")
		got, err := describeParts(repo, parts, names, match)
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", args, got, want)
		}
	}
	onlyRace := []part{parts[0], {racePart, "*/*"}}
	if _, err := describeParts(repo, onlyRace, "slow", ""); err == nil || !strings.Contains(err.Error(), "has a/TestBoth, b/TestOwn:") {
		t.Errorf("tests without a part: %v", err)
	}
	repo["c/c_test.go"] = &fstest.MapFile{Data: []byte("package c\nfunc TestSlow(t *testing.T) {}")}
	if _, err := findTests(repo); err == nil || !strings.Contains(err.Error(), "TestSlow is a long test in only one") {
		t.Errorf("a name that would hide a short test: %v", err)
	}
	repo["c/c_test.go"] = &fstest.MapFile{Data: []byte("package c\nfunc slowly(t *testing.T) { kafkatest.Long(t) }")}
	if _, err := findTests(repo); err == nil || !strings.Contains(err.Error(), "slowly in c calls Long") {
		t.Errorf("a helper that would hide its tests from every run: %v", err)
	}
}

func TestParts_HaveEveryLongTest(t *testing.T) {
	t.Parallel()
	tests, err := findTests(os.DirFS("../../.."))
	if err != nil {
		t.Fatal(err)
	}
	assigned, err := assign(tests, parts())
	if err != nil {
		t.Fatal(err)
	}
	race, err := named(parts(), racePart)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := len(assigned[racePart]), len(strings.Fields(race[0].tests)); got != want {
		t.Errorf("%d of the %d race scenarios exist: %v", got, want, assigned[racePart])
	}
}
