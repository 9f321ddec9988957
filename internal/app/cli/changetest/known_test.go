package changetest

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"lockstep/internal/test/kafkatest"
)

// knownHistories returns the fixed histories by their files' names. Their lines "known:" list the violations that are not fixed yet.
func knownHistories(t *testing.T) map[string]history {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(packageDir, "testdata", "*.txt"))
	if err != nil {
		t.Fatal(err)
	}
	histories := map[string]history{}
	for _, file := range files {
		histories[strings.TrimSuffix(filepath.Base(file), ".txt")] = readHistory(t, file)
	}
	return histories
}

func readHistory(t *testing.T, file string) history {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	h, err := parseHistory(string(text))
	if err != nil {
		t.Fatalf("%s: %v", file, err)
	}
	return h
}

func knownKeys(t *testing.T) map[string]bool {
	t.Helper()
	keys := map[string]bool{}
	for _, h := range knownHistories(t) {
		for _, key := range h.Known {
			keys[key] = true
		}
	}
	return keys
}

// checkFixed fails unless a history has had the violations that it lists, and no unknown one.
func checkFixed(t *testing.T, h history, o outcome, verbose bool) {
	t.Helper()
	known := knownKeys(t)
	for _, v := range o.Violations {
		switch {
		case !known[v.Key()] && !slices.Contains(h.Known, v.Key()):
			t.Errorf("%s\n%s", v.Key(), v.Detail)
		case verbose:
			t.Logf("a known violation, which fails nothing: %s", v.Key())
		}
	}
	for _, key := range h.Known {
		if !o.has(key) && !o.has(failedKey) {
			t.Errorf("it no longer violates %s\nIf that is fixed, delete its line \"known:\", and keep the history.", key)
		}
	}
}

// LOCKSTEP_CHANGE_HISTORY names one file to play instead, whose log is then shown. LOCKSTEP_CHANGE_KAFKA=1 uses real brokers.
func TestChanges_FixedHistories(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	onKafka, histories := os.Getenv("LOCKSTEP_CHANGE_KAFKA") == "1", knownHistories(t)
	file := os.Getenv("LOCKSTEP_CHANGE_HISTORY")
	if file != "" {
		histories = map[string]history{filepath.Base(file): readHistory(t, file)}
	}
	for name, h := range histories {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := play(t, job{History: h, OnKafka: onKafka})
			if file != "" {
				t.Log(o.Log)
			}
			checkFixed(t, h, o, file != "")
		})
	}
}
