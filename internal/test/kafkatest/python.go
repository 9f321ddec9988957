package kafkatest

import (
	_ "embed" // for the programs and their requirements
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

var (
	//go:embed python/requirements.txt
	pythonRequirements string
	//go:embed python/read_avro.py
	pythonReadAvro string
	//go:embed python/live_common.py
	pythonLiveCommon string
	//go:embed python/live_clients.py
	pythonLiveClients string
)

// ReadAvroInPython is ReadConnectJSON for Avro in Confluent's framing, with the AvroDeserializer of confluent-kafka for Python.
// Its settings are given as NAME=VALUE.
func ReadAvroInPython(t testing.TB, registry RegistryClient, records []*kgo.Record, settings ...string) []*kgo.Record {
	t.Helper()
	out := execute(t, partLines(records), loadPython(t), append([]string{"-I", "-c", pythonReadAvro, registry.URL}, settings...)...)
	return withParts(t, records, strings.Split(strings.TrimSpace(out), "\n"))
}

// RunPython runs a program that may import confluent_kafka, duckdb, pandas and pyarrow, and returns the lines that it printed.
func RunPython(t testing.TB, file string, args ...string) []string {
	t.Helper()
	return strings.Split(strings.TrimSpace(execute(t, "", loadPython(t), append([]string{"-I", file}, args...)...)), "\n")
}

// loadPython returns the interpreter of a virtual environment with the requirements, installing them on the first use on this machine.
func loadPython(t testing.TB) string {
	t.Helper()
	dir, unlock, err := lockCache("python")
	if err != nil {
		t.Fatal(err)
	}
	defer unlock()
	venv := filepath.Join(dir, "venv")
	python, ready := filepath.Join(venv, "bin", "python"), filepath.Join(venv, "ready")
	_, gone := os.Stat(python) // a link to an interpreter that may have been removed
	if of, err := os.ReadFile(ready); err == nil && gone == nil && string(of) == pythonRequirements {
		return python
	}
	if exec.Command("python3", "-c", "import ensurepip, sys; sys.exit(sys.version_info < (3, 11))").Run() != nil {
		CannotRun(t, needs("python3"))
	}
	execute(t, "", "python3", "-m", "venv", "--clear", venv)
	download(t, "the Python packages", pythonRequirements, python, "-m", "pip", "install", "--quiet", "--requirement=/dev/stdin")
	if err := os.WriteFile(ready, []byte(pythonRequirements), 0o644); err != nil { // last, so that an interrupted install starts over
		t.Fatal(err)
	}
	return python
}
