package main

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"
)

func releasedTests() []test {
	return []test{
		{dir: "e2e", name: "TestMain"}, {dir: "e2e", name: "TestCopy_InTheGate"}, {dir: "e2e", name: "TestCopy_Long", long: true},
		{dir: "e2e", name: "TestFailover_Long", long: true}, {dir: "e2e", name: "TestFailover_SparkOfAnotherPart", long: true},
		{dir: "e2e", name: "TestDrill_Long", long: true}, {dir: "e2e", name: soakTest, long: true}, {dir: "failover", name: "TestFailover_InProcess"},
	}
}

func TestPrevious_SelectsScenarios(t *testing.T) {
	t.Parallel()
	for match, want := range map[string]string{
		"":          "^(TestCopy_InTheGate|TestDrill_Long|TestFailover_Long)$",
		"Copy|Soak": "^(TestCopy_InTheGate|TestCopy_Long)$",
		"InProcess": `no scenario of the release matches RUN="InProcess"`,
	} {
		selected, err := previousScenarios(releasedTests(), match)
		_, got := selectExactly(selected)
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("RUN=%s: got %s, want %s", match, got, want)
		}
	}
}

func TestPrevious_ListNeedsAScenarioAndAReason(t *testing.T) {
	t.Parallel()
	const changelog = "# Changelog\n\n## 0.7.0\n\n### What you gain\n\n- A gain.\n\n### What to do\n\n- **Pass a\n  token.** Loopback is a viewer.\n\n" +
		"### Other changes\n\n- A detail.\n\n## 0.6.0\n\n### What to do\n\n- An old step.\n"
	for text, want := range map[string]string{
		"TestCopy_Long changed: Pass a token.":                        "map[TestCopy_Long:changed: Pass a token.] <nil>",
		"TestCopy_Long changed: A gain.":                              `:1: the newest section of CHANGELOG.md has no step "A gain."`,
		"TestCopy_Long changed: A detail.":                            `has no step "A detail."`,
		"TestCopy_Long changed: An old step.":                         `has no step "An old step."`,
		"TestCopy_Long changed:":                                      ":1: after the name, want",
		"# a comment\r\n\r\nTestCopy_Long  reworded: the summary\r\n": "map[TestCopy_Long:reworded: the summary] <nil>",
		"TestCopy_Gone reworded: the summary":                         ":1: the release has no scenario TestCopy_Gone",
		"\nTestCopy_Long exits with 3 now":                            ":2: after the name, want",
		"TestCopy_Long corrected:":                                    ":1: after the name, want",
	} {
		reasons, err := parseMayFail(text, releasedTests(), upgradeSteps(changelog))
		if got := fmt.Sprint(reasons, " ", err); !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}

func TestPrevious_ExcusesOnlyWhatIsListed(t *testing.T) {
	t.Parallel()
	const lacks, exits = "output lacks \"safe\"\n", "exit code 3, want 0\n"
	fails := func(name, log string) []event {
		return []event{{Action: "output", Test: name, Output: log}, {Action: "fail", Test: name}}
	}
	for name, c := range map[string]struct {
		events []event
		fails  bool
	}{
		"reworded":              {fails("TestReworded/4.3.1", lacks), false},
		"corrected":             {fails("TestCorrected", exits), false},
		"changed":               {fails("TestChanged", exits), false},
		"not listed":            {append(fails("TestReworded", lacks), fails("TestOther", lacks)...), true},
		"an exit code":          {fails("TestReworded", exits), true},
		"a crash":               {fails("TestCorrected", "panic: nil\n"), true},
		"another does not end":  {append(fails("TestReworded", lacks), event{Action: "output", Test: "TestOther", Output: "waiting\n"}), true},
		"only the package does": {nil, true},
	} {
		r := newReport(io.Discard, false)
		run := r.newRun(false)
		run.mayFail = mayFail{"TestReworded": "reworded: the verdict", "TestCorrected": "corrected: the verdict", "TestChanged": "changed: Pass a token."}
		for _, e := range append(c.events, event{Action: "fail"}) {
			e.Package = "lockstep/e2e"
			if err := json.NewEncoder(run).Encode(e); err != nil {
				t.Fatal(err)
			}
		}
		if err := r.printResult(false); (err != nil) != c.fails {
			t.Errorf("%s: the result is %v", name, err)
		}
	}
}
