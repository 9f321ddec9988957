package kafkatest

import (
	"context"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// Require marks a test that needs Java. It skips the test under -short, and where no real Kafka can run: see CannotRun.
func Require(t testing.TB) {
	t.Helper()
	leaveToCI(t, "java")
	if why := missingTool(); why != "" {
		CannotRun(t, why)
	}
	if !isCached(Kafka4) { // now, since clusters that outlive the test are started where it cannot be skipped
		if _, err := loadInstall(Kafka4); err != nil {
			failUnlessUnfetched(t, err)
		}
	}
}

// RequireTool is Require for a program that has to be in PATH.
func RequireTool(t testing.TB, name string) {
	t.Helper()
	leaveToCI(t, name)
	if _, err := exec.LookPath(name); err != nil {
		CannotRun(t, needs(name))
	}
}

// leaveToCI skips the test under -short, even if the program is installed, so that `make test` is the same on every machine.
// The benchmark is exempt: its own process has no such flag, and it runs long tests with -short to shorten their outages.
func leaveToCI(t testing.TB, program string) {
	t.Helper()
	if testing.Testing() && testing.Short() && !longTestsEnabled() {
		t.Skipf("needs %s: make ci runs it", program)
	}
}

// NoRace marks a test that the race detector would slow down for little gain: one with bulk data or a model in one goroutine,
// or a long one whose steps are also in shorter tests.
func NoRace(t testing.TB) {
	t.Helper()
	if raceDetector {
		t.Skip("too slow with the race detector: make test runs it")
	}
}

// Long marks a test that needs many seconds, private brokers or Kafka 3. It skips the test unless LOCKSTEP_E2E=1, which `make e2e` sets.
func Long(t testing.TB) {
	t.Helper()
	if !longTestsEnabled() {
		t.Skip("long test, needs LOCKSTEP_E2E=1: make e2e runs it")
	}
}

func longTestsEnabled() bool { return os.Getenv("LOCKSTEP_E2E") == "1" }

// missingTool returns why real brokers cannot run, "" when they can.
func missingTool() string {
	if javaRelease() < 17 {
		return needs("java")
	}
	if _, err := exec.LookPath("mvn"); err == nil {
		return ""
	}
	for _, v := range Versions() {
		if !isCached(v) {
			return needs("mvn")
		}
	}
	return ""
}

// javaRelease is 0 without a working java: macOS has the command even without a JDK, and Java 8 has no --version.
var javaRelease = sync.OnceValue(func() int {
	out, _ := exec.Command("java", "--version").Output()
	release, _ := strconv.Atoi(regexp.MustCompile(`\d+`).FindString(string(out)))
	return release
})

// needs returns the reason to skip a test that lacks a program, with the command that installs it.
func needs(program string) string {
	const gate, long = "on Debian: .ci/tools --system", "on Debian: .ci/tools --system --e2e"
	what, how := program, "on Debian: sudo apt-get install "+program
	switch program {
	case "java", "keytool":
		what, how = "a JDK, 17 or newer,", gate
	case "mvn":
		what, how = "Maven", gate
	case "chromium", "openssl", "promtool":
		how = gate
	case "kadmin.local":
		what, how = "MIT's krb5kdc, kdb5_util and kadmin.local", gate
	case "helm", "kubeconform":
		how = "with a network: .ci/tools"
	case "azurite-blob", "fake-gcs-server", "node", "npm":
		how = "with a network and micromamba: .ci/tools --e2e"
	case "initdb":
		what, how = "PostgreSQL's bin directory", long
	case "mariadbd":
		what, how = "MariaDB's server and client", long
	case "python3":
		what, how = "python3, 3.11 or newer with venv,", long
	case "dpkg-deb":
		how = "on Fedora: sudo dnf install dpkg"
	case "script":
		how = "on Debian: sudo apt-get install bsdutils"
	case "systemd-analyze":
		how = "on Debian: sudo apt-get install systemd"
	}
	return "needs " + what + " in PATH; to install it " + how
}

// CannotRun skips the test, or fails it if CI=true. why says what this machine lacks, and the command that installs it.
// make ci and make e2e end with these reasons.
func CannotRun(t testing.TB, why string) {
	t.Helper()
	if os.Getenv("CI") == "true" {
		t.Fatalf("%s; CI=true forbids skipping", why)
	}
	// The runner gives this variable a new value each time. Reading it keeps the skip out of Go's test cache.
	_ = os.Getenv("LOCKSTEP_TEST_RUN")
	t.Skip(why)
}

// download runs a program that fetches something. If it fails, the test cannot run.
func download(t testing.TB, what, stdin, name string, args ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), Deadline(javaPatience))
	defer cancel()
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Stdin = strings.NewReader(stdin)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Logf("%s: %v\n%s", cmd, err, out)
		CannotRun(t, what+" could not be fetched; run the tests again with a network (TESTFLAGS=-v shows the error)")
	}
}
