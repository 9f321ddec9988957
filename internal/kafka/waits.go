package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/internal/base/waiting"
)

// silentAfter is how long a broker may take before it is named as the cause of a wait.
const silentAfter = time.Second

// waits connects a cluster to the tracker of a command. It watches the connections too, because the client library sends
// some requests without the caller's context, and callers send others through Admin.
type waits struct {
	tracker atomic.Pointer[waiting.Tracker] // of the latest call that had one

	mu    sync.Mutex // guards conns
	conns map[*watchedConn]struct{}
}

func newWaits() *waits {
	return &waits{conns: make(map[*watchedConn]struct{})}
}

// trackerOf returns the tracker of ctx, and remembers it for the connections.
func (w *waits) trackerOf(ctx context.Context) *waiting.Tracker {
	t := waiting.From(ctx)
	if t != nil {
		w.tracker.Store(t)
	}
	return t
}

// beginWait starts a wait for the cluster.
func (c *Cluster) beginWait(t *waiting.Tracker) *waiting.Wait {
	if t == nil {
		return nil
	}
	return t.Begin("cluster "+c.Name(), func(context.Context) string { return c.Unresponsive() })
}

// dialWatched opens a connection for a client. Roles that poll are not watched: a broker delays their responses on request.
func (c *Cluster) dialWatched(ctx context.Context, role, network, addr string) (net.Conn, error) {
	defer c.beginWait(c.waits.trackerOf(ctx)).End(ctx)
	conn, err := c.dialUnlessFenced(ctx, network, addr)
	if err != nil || c.waits.tracker.Load() == nil || slices.Contains([]string{"fetch", "state-follow", "drill", "probe"}, role) {
		return conn, err
	}
	watched := &watchedConn{Conn: conn, cluster: c, addr: addr, late: lateResponse(role)}
	c.waits.mu.Lock()
	defer c.waits.mu.Unlock()
	c.waits.conns[watched] = struct{}{}
	return watched, nil
}

var (
	errUnacknowledged = errors.New("has not acknowledged a write; it may be waiting for a replica")
	errOffsetsHeld    = errors.New("has not completed a request for committed offsets; it may be waiting for a replica")
	errForwarded      = errors.New("has not completed an admin request; it may be waiting for the active controller")
)

// lateResponse returns what a late response means for a client's role. For some, a healthy broker waits for another node.
func lateResponse(role string) error {
	switch role {
	case "produce", "state", "tail", "pending":
		return errUnacknowledged
	case offsetsRole:
		return errOffsetsHeld
	case controllerRole:
		return errForwarded
	}
	return errNoAnswer
}

// watchedConn counts each Read as a wait. The client library reads only while a response is outstanding.
type watchedConn struct {
	net.Conn
	cluster *Cluster
	addr    string
	late    error                     // see lateResponse
	reading atomic.Pointer[time.Time] // since when; nil between reads
}

// largeRead is the size from which a response may take long merely to arrive.
const largeRead = 256 << 10

// Read implements net.Conn.
func (c *watchedConn) Read(p []byte) (int, error) {
	if wait := c.cluster.beginWait(c.cluster.waits.tracker.Load()); wait != nil {
		defer wait.End(context.Background())
		c.reading.Store(new(time.Now()))
		defer c.reading.Store(nil)
	}
	n, err := c.Conn.Read(p)
	if n > 0 && len(p) >= largeRead {
		c.cluster.waits.tracker.Load().Receiving()
	}
	return n, err
}

// Close implements net.Conn.
func (c *watchedConn) Close() error {
	w := c.cluster.waits
	w.mu.Lock()
	delete(w.conns, c)
	w.mu.Unlock()
	return c.Conn.Close()
}

// Unresponsive names the brokers that cannot be connected to or owe a response, with their addresses; "" if there are none.
// It sends no request.
func (c *Cluster) Unresponsive() string {
	failed, waitsForOthers := c.connections.failures(silentAfter), map[string]error{}
	c.waits.mu.Lock()
	defer c.waits.mu.Unlock()
	for conn := range c.waits.conns {
		if since := conn.reading.Load(); since == nil || time.Since(*since) < silentAfter || failed[conn.addr] != nil {
			continue
		}
		if errors.Is(conn.late, errNoAnswer) {
			failed[conn.addr] = conn.late
		} else {
			waitsForOthers[conn.addr] = conn.late
		}
	}
	describe := c.connectionProblem
	if len(failed) == 0 { // otherwise those brokers explain the rest
		failed, describe = waitsForOthers, func(broker string, late error) string { return broker + " " + late.Error() }
	}
	const most = 3
	var out []string
	for _, addr := range slices.Sorted(maps.Keys(failed)) {
		if len(out) == most {
			return fmt.Sprintf("%s; %d more brokers fail", strings.Join(out, "; "), len(failed)-most)
		}
		out = append(out, describe(c.brokerAt(addr), failed[addr]))
	}
	return strings.Join(out, "; ")
}

// brokerAt names the broker at an address, with its id if metadata has listed it.
func (c *Cluster) brokerAt(addr string) string {
	c.roster.mu.Lock()
	defer c.roster.mu.Unlock()
	for id, m := range c.roster.brokers {
		if m.address == addr {
			return fmt.Sprintf("broker %d at %s", id, addr)
		}
	}
	return "the broker at " + addr
}

func (c *Cluster) connectionProblem(broker string, err error) string {
	if cause, remedy := c.diagnose(err); cause != "" {
		return fmt.Sprintf("%s: %s (%s)", broker, cause, remedy)
	}
	if isTimeout(err) {
		return broker + " does not respond"
	}
	if isClosed(err) {
		return broker + " closes new connections at once"
	}
	if call, ok := errors.AsType[*os.SyscallError](err); ok {
		err = call.Err // without the address again
	}
	return fmt.Sprintf("%s is unreachable (%v)", broker, err)
}
