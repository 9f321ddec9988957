package simnet

import (
	"bytes"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

const (
	// bufferBytes is how much a peer may leave unread before a write waits, like a socket's buffers.
	bufferBytes = 4 << 20
	// Simulated time moves only while every goroutine waits, so two ends that respond to each other at once would stop it for
	// good. A connection therefore pauses for busyPause after so many writes in one instant.
	writesPerInstant = 200
	busyPause        = 50 * time.Millisecond
)

// conn is one end of a connection. Unlike net.Pipe, it buffers writes and fails with the errors of TCP.
type conn struct {
	local, remote net.Addr
	peer          *conn

	// changed is shared with the peer. Its lock guards the fields below at both ends.
	changed         *sync.Cond
	unread          bytes.Buffer
	closed          bool
	readBy, writeBy time.Time
	instant         time.Time // of the last write
	writes          int       // in that instant
}

func newConnPair(from, to net.Addr) (client, server *conn) {
	changed := sync.NewCond(new(sync.Mutex))
	client = &conn{local: from, remote: to, changed: changed}
	server = &conn{local: to, remote: from, changed: changed, peer: client}
	client.peer = server
	return client, server
}

func (c *conn) Read(b []byte) (int, error) {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()
	for {
		switch {
		case c.closed:
			return 0, c.failure("read", net.ErrClosed)
		case hasPassed(c.readBy):
			return 0, c.failure("read", os.ErrDeadlineExceeded)
		case c.unread.Len() > 0:
			c.changed.Broadcast()
			return c.unread.Read(b)
		case c.peer.closed:
			return 0, io.EOF
		}
		c.wait(c.readBy)
	}
}

func (c *conn) Write(b []byte) (int, error) {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()
	c.pauseIfBusy()
	for {
		switch {
		case c.closed:
			return 0, c.failure("write", net.ErrClosed)
		case hasPassed(c.writeBy):
			return 0, c.failure("write", os.ErrDeadlineExceeded)
		case c.peer.closed:
			return 0, c.failure("write", os.NewSyscallError("write", syscall.EPIPE))
		case c.peer.unread.Len() < bufferBytes:
			c.changed.Broadcast()
			return c.peer.unread.Write(b)
		}
		c.wait(c.writeBy)
	}
}

func (c *conn) pauseIfBusy() {
	if now := time.Now(); !now.Equal(c.instant) {
		c.instant, c.writes = now, 0
	}
	c.writes++
	for end := c.instant.Add(busyPause); c.writes > writesPerInstant && !c.closed && !hasPassed(end); {
		c.wait(end)
	}
}

// wait releases the lock until either end changes, or until the deadline if there is one.
func (c *conn) wait(deadline time.Time) {
	if !deadline.IsZero() {
		defer time.AfterFunc(time.Until(deadline), func() { c.change(func() {}) }).Stop()
	}
	c.changed.Wait()
}

// change runs f under the lock, and wakes the calls that wait.
func (c *conn) change(f func()) {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()
	f()
	c.changed.Broadcast()
}

func hasPassed(deadline time.Time) bool { return !deadline.IsZero() && !time.Now().Before(deadline) }

func (c *conn) failure(op string, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Source: c.local, Addr: c.remote, Err: err}
}

func (c *conn) Close() error {
	c.change(func() { c.closed = true })
	return nil
}

func (c *conn) SetDeadline(t time.Time) error {
	c.change(func() { c.readBy, c.writeBy = t, t })
	return nil
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.change(func() { c.readBy = t })
	return nil
}

func (c *conn) SetWriteDeadline(t time.Time) error {
	c.change(func() { c.writeBy = t })
	return nil
}

func (c *conn) LocalAddr() net.Addr  { return c.local }
func (c *conn) RemoteAddr() net.Addr { return c.remote }
