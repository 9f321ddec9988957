package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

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
	parts := []part{{"slow", "a/Slow"}, {"rest", "a/* b/*"}, {racePart, "a/Unit"}}
	const (
		slow = `slow -run ^(TestSlow)$ -skip ^()$/^4\. ./a`
		rest = `rest -run ^(TestBoth|TestOwn)$ -skip ^(TestBoth)$/^4\. ./a ./b`
		race = `race -run ^(TestUnit)$ -skip ^()$/^4\. ./a`
	)
	for args, want := range map[string]string{
		"long":           "^(TestOwn|TestSlow|TestSoak_Seed)$",
		"e2e;;":          slow + "\n" + rest + "\n" + race,
		"e2e;race slow;": race + "\n" + slow,
		"e2e;rest,rest;": rest,
		"e2e;;Slow":      slow,
		"e2e;race;Unit":  race,
		"e2e;;Unit":      `no test of make e2e matches PART="" RUN="Unit"`,
		"e2e;rest;Slow":  `no test of make e2e matches PART="rest" RUN="Slow"`,
		"e2e;fast;":      `unknown part "fast"; the parts are: slow rest race`,
	} {
		got, err := run(repo, parts, strings.Split(args, ";"))
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", args, got, want)
		}
	}
	onlyRace := []part{parts[0], {racePart, "*/*"}}
	if _, err := run(repo, onlyRace, []string{"e2e", "slow", ""}); err == nil || !strings.Contains(err.Error(), "has a/TestBoth, b/TestOwn:") {
		t.Errorf("tests without a part: %v", err)
	}
	repo["c/c_test.go"] = &fstest.MapFile{Data: []byte("package c\nfunc TestSlow(t *testing.T) {}")}
	if _, err := run(repo, parts, []string{"long"}); err == nil || !strings.Contains(err.Error(), "TestSlow is a long test in only one") {
		t.Errorf("a name that would hide a short test: %v", err)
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
