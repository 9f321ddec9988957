package kafkatest

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"sync"
	"testing"
)

// Main runs the package's tests, stops the shared clusters and exits. A package that uses Shared has
//
//	func TestMain(m *testing.M) { kafkatest.Main(m) }
func Main(m *testing.M) { os.Exit(M{m}.Run()) }

// M is a test main that stops the shared clusters at its end; it fits goleak.VerifyTestMain(kafkatest.M{m}).
type M struct{ *testing.M }

// Run runs the tests and returns the exit code.
func (m M) Run() int {
	shared.open()
	code := m.M.Run()
	shared.closeAll(code != 0)
	return code
}

// shared is the one package-level state here: starting a cluster costs seconds, so the tests of one package share
// them, and Go offers TestMain no other way to hand something to tests.
var shared = &holder{}

type holder struct {
	// mu guards the fields below; it is not held while a cluster starts.
	mu       sync.Mutex
	inMain   bool
	clusters map[string]func() (*Cluster, error)
}

func (h *holder) open() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.inMain = true
	h.clusters = map[string]func() (*Cluster, error){}
}

// get returns the cluster with this name, version and size; the first caller starts it and the others wait.
func (h *holder) get(name, version string, nodes int) (*Cluster, error) {
	h.mu.Lock()
	if !h.inMain {
		h.mu.Unlock()
		return nil, errors.New("the package needs: func TestMain(m *testing.M) { kafkatest.Main(m) }")
	}
	key := sharedKey(name, version, nodes)
	start, ok := h.clusters[key]
	if !ok {
		start = sync.OnceValues(func() (*Cluster, error) {
			if c, err := borrow(key); c != nil || err != nil {
				return c, err
			}
			return launch(SharedOptions(version, nodes))
		})
		h.clusters[key] = start
	}
	h.mu.Unlock()
	return start()
}

// The names of the shared clusters.
const first, second = "first", "second"

func sharedKey(name, version string, nodes int) string {
	return name + "/" + version + "/" + strconv.Itoa(nodes)
}

func (h *holder) closeAll(failed bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, start := range h.clusters {
		if c, err := start(); err == nil {
			c.close()
			c.removeUnless(failed)
		}
	}
	h.inMain, h.clusters = false, nil
}

// SharedOptions are those of a cluster that many tests use and none disrupts. No test waits for a broker's session to expire,
// so its timeout is long: a broker that is fenced for a stall of the machine would change every leader under all these tests.
func SharedOptions(version string, nodes int) Options {
	return Options{Version: version, Nodes: nodes, Authorizer: true, Properties: map[string]string{"broker.session.timeout.ms": "60000"}}
}

// Shared returns a cluster that all tests of the package share, and under a Loan those of other packages too. It has plain text, and
// an authorizer that allows its clients everything. Tests use topics and groups of their own (Topic), and leave the brokers alone:
// a test that kills, stops or reconfigures one uses Start.
func Shared(t testing.TB, version string, nodes int) *Cluster {
	t.Helper()
	return sharedAs(t, first, version, nodes)
}

func sharedAs(t testing.TB, name, version string, nodes int) *Cluster {
	t.Helper()
	Require(t)
	c, err := shared.get(name, version, nodes)
	if err != nil {
		failUnlessUnfetched(t, fmt.Errorf("start shared Kafka %s: %w", version, err))
	}
	t.Cleanup(func() { c.printLogs(t) })
	return c
}

// EachVersion runs fn as a parallel subtest, named after the version, against a shared single node of Kafka4, and of
// Kafka3 too when long tests are enabled.
func EachVersion(t *testing.T, fn func(t *testing.T, c *Cluster)) {
	t.Helper()
	ForVersions(t, func(t *testing.T, version string) { fn(t, Shared(t, version, 1)) })
}

// EachPair is EachVersion with a second shared cluster as the target, which always runs Kafka4.
func EachPair(t *testing.T, fn func(t *testing.T, src, dst *Cluster)) {
	t.Helper()
	EachVersion(t, func(t *testing.T, src *Cluster) { fn(t, src, sharedAs(t, second, Kafka4, 1)) })
}

// ForVersions is EachVersion for a test that starts its own cluster.
func ForVersions(t *testing.T, fn func(t *testing.T, version string)) {
	t.Helper()
	versions := []string{Kafka4}
	if longTestsEnabled() {
		versions = Versions()
	}
	for _, v := range versions {
		t.Run(v, func(t *testing.T) {
			t.Parallel()
			fn(t, v)
		})
	}
}
