package kafkatest

import (
	_ "embed" // for the programs and their pinned versions
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	//go:embed python/live_kafka_python.py
	kafkaPythonClients string
	//go:embed javascript/live_clients.js
	kafkaJSClients string
	//go:embed testdata/goclients/main.go
	goClients string
	// A directory with a go.mod cannot be embedded, so these two get their usual names in the cache.
	//go:embed testdata/goclients/pinned.mod
	goClientsMod string
	//go:embed testdata/goclients/pinned.sum
	goClientsSum string
)

// Library is a client library in one version, with a program that runs its group members. The first use installs it in the
// user's cache.
type Library struct {
	Version string
	command []string
}

// Start runs clients of the kind "subscribe" until Stop, or until the test ends.
func (l Library) Start(t testing.TB, bootstrap string, clients ...LiveClient) *LiveClients {
	t.Helper()
	return startLiveClients(t, bootstrap, clients, l.command...)
}

// JavaLibrary is kafka-clients of a Kafka version.
func JavaLibrary(t testing.TB, version string) Library {
	t.Helper()
	return Library{version, NewJavaLiveClientsOf(t, version).liveClientsCommand()}
}

// Librdkafka is the librdkafka in a version of confluent-kafka for Python. Its own version may be another.
func Librdkafka(t testing.TB, confluentKafka string) Library {
	t.Helper()
	python := pythonWith(t, "confluent-kafka", confluentKafka)
	version := execute(t, "", python[0], append(python[1:], "import confluent_kafka; print(confluent_kafka.libversion()[0])")...)
	return Library{strings.TrimSpace(version), append(python, pythonLiveCommon+pythonLiveClients)}
}

// KafkaPython is kafka-python. A dot in the name of a config stands for an underscore.
func KafkaPython(t testing.TB, version string) Library {
	t.Helper()
	return Library{version, append(pythonWith(t, "kafka-python", version), pythonLiveCommon+kafkaPythonClients)}
}

// KafkaPythonNG is the fork kafka-python-ng, which has the same module and configs.
func KafkaPythonNG(t testing.TB, version string) Library {
	t.Helper()
	return Library{version, append(pythonWith(t, "kafka-python-ng", version), pythonLiveCommon+kafkaPythonClients)}
}

// pythonWith returns the command that runs its next argument as a program which can import this package, and no other.
func pythonWith(t testing.TB, name, version string) []string {
	t.Helper()
	python, requirement := python311(t), name+"=="+version
	dir := installOnce(t, name+"-"+version, requirement, func(dir string) {
		download(t, requirement, "", python, "-m", "pip", "install", "--quiet", "--no-deps", "--only-binary=:all:", "--target", dir, requirement)
	})
	return []string{"env", "PYTHONPATH=" + dir, python, "-S", "-P", "-c"}
}

// python311 returns the newest interpreter that runs version 2.0.2 of both confluent-kafka and kafka-python.
func python311(t testing.TB) string {
	t.Helper()
	if path, err := exec.Command("python3.11", "-c", "import pip, sys; print(sys.executable)").Output(); err == nil {
		return strings.TrimSpace(string(path))
	}
	return CondaProgram(t, "python=3.11", "python3")
}

// KafkaJS takes no configs but group.id and client.id.
func KafkaJS(t testing.TB, version string) Library {
	t.Helper()
	RequireTool(t, "node")
	pkg := "kafkajs@" + version
	dir := installOnce(t, "kafkajs-"+version, pkg, func(dir string) {
		RequireTool(t, "npm")
		download(t, pkg, "", "npm", "install", "--prefix", dir, "--ignore-scripts", "--no-audit", pkg)
	})
	return Library{version, []string{"node", "-e", kafkaJSClients, filepath.Join(dir, "node_modules", "kafkajs")}}
}

// GoLibrary is a module that testdata/goclients/pinned.mod requires. It takes no configs but group.id and client.id.
func GoLibrary(t testing.TB, module string) Library {
	t.Helper()
	pinned := regexp.MustCompile(regexp.QuoteMeta(module) + ` v(\S+)`).FindStringSubmatch(goClientsMod)
	if pinned == nil {
		t.Fatalf("pinned.mod does not require %s", module)
	}
	dir := installOnce(t, "goclients", goClients+goClientsMod+goClientsSum, func(dir string) {
		for name, text := range map[string]string{"main.go": goClients, "go.mod": goClientsMod, "go.sum": goClientsSum} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		download(t, "the Go client libraries", "", "go", "-C", dir, "mod", "download")
		execute(t, "", "go", "-C", dir, "build", "-o", "goclients", ".")
	})
	return Library{pinned[1], []string{filepath.Join(dir, "goclients"), module}}
}

// installOnce returns a directory in the user's cache. It has install fill it, unless that was done from the same inputs.
func installOnce(t testing.TB, name, inputs string, install func(dir string)) string {
	t.Helper()
	cache, unlock, err := lockCache(name)
	if err != nil {
		t.Fatal(err)
	}
	defer unlock()
	dir := filepath.Join(cache, "installed")
	ready := filepath.Join(dir, "ready")
	if of, err := os.ReadFile(ready); err == nil && string(of) == inputs {
		return dir
	}
	os.RemoveAll(dir)
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	install(dir)
	if err := os.WriteFile(ready, []byte(inputs), 0o644); err != nil { // last, so that an interrupted install starts over
		t.Fatal(err)
	}
	return dir
}
