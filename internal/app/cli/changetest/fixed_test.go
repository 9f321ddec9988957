package changetest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"lockstep/internal/test/kafkatest"
)

// fixedHistories returns the histories of testdata by their files' names.
func fixedHistories(t *testing.T) map[string]history {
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

// LOCKSTEP_CHANGE_HISTORY names one file to play instead, whose log is then shown. LOCKSTEP_CHANGE_KAFKA=1 uses real brokers.
func TestChanges_FixedHistories(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	onKafka, histories := os.Getenv("LOCKSTEP_CHANGE_KAFKA") == "1", fixedHistories(t)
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
			o.check(t)
		})
	}
}
