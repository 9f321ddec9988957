package kafkatest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"testing"
)

// Ports are drawn from below the range that the kernel gives to outgoing connections, so a stopped broker finds its
// port free when it starts again.
const (
	portMin = 20000
	portMax = 32000
)

// port is a loopback port that no other test process takes while it is held, with or without a listener.
type port struct {
	number int
	free   func()
}

func (p port) addr() string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(p.number)) }

// takePort reserves a free port by a file lock, which the kernel gives up when this process dies.
func takePort() (port, error) {
	dir, err := portLocks()
	if err != nil {
		return port{}, fmt.Errorf("make folder of port locks: %w", err)
	}
	for range 500 {
		n := portMin + rand.IntN(portMax-portMin)
		free, ok := tryLockFile(filepath.Join(dir, strconv.Itoa(n)))
		if !ok {
			continue
		}
		if canBind(n) {
			return port{number: n, free: free}, nil
		}
		free()
	}
	return port{}, errors.New("find free port: 500 tries failed")
}

// portLocks returns the directory of the locks. A user who may not write to it, because another one has made it, gets a second one.
func portLocks() (string, error) {
	dir := filepath.Join(os.TempDir(), "lockstep-test-ports")
	if os.MkdirAll(dir, 0o777) == nil && isWritable(dir) {
		return dir, nil
	}
	dir += "-" + strconv.Itoa(os.Getuid())
	return dir, os.MkdirAll(dir, 0o700)
}

// Address returns an unused loopback address (host:port) that is reserved until the test ends, so that a restarted process
// finds it free.
func Address(t testing.TB) string {
	t.Helper()
	p, err := takePort()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.free)
	return p.addr()
}

// takePorts reserves n ports, or none.
func takePorts(n int) ([]port, error) {
	var ps []port
	for range n {
		p, err := takePort()
		if err != nil {
			freePorts(ps)
			return nil, err
		}
		ps = append(ps, p)
	}
	return ps, nil
}

func freePorts(ps []port) {
	for _, p := range ps {
		p.free()
	}
}
