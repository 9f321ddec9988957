package api

import (
	"net"
	"net/http"
	"slices"
	"sync"
)

// maxConnections bounds the connections of one listener. Each holds a file descriptor that the copying may need.
const maxConnections = 1024

// connections keeps a server within a number of connections. It closes an existing one for a new one, so that a client that
// holds many cannot lock out health checks or other clients.
type connections struct {
	limit int

	mu           sync.Mutex // guards the fields below
	idle, active []net.Conn // without and with a request in progress, the longest in that state first
}

// changed is an http.Server's ConnState.
func (c *connections) changed(conn net.Conn, state http.ConnState) {
	if victim := c.track(conn, state); victim != nil {
		if tls, ok := victim.(interface{ NetConn() net.Conn }); ok {
			victim = tls.NetConn() // closing TLS writes an alert, which may block
		}
		_ = victim.Close()
	}
}

// track returns the connection to close, if any: the longest idle one, else the newest request, since long requests are failovers.
func (c *connections) track(conn net.Conn, state http.ConnState) (victim net.Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if state == http.StateNew {
		switch {
		case len(c.idle)+len(c.active) < c.limit:
		case len(c.idle) > 0:
			victim = c.idle[0]
		default:
			victim = c.active[len(c.active)-1]
		}
		c.removeLocked(victim)
	} else if !c.removeLocked(conn) {
		return nil // it was a victim
	}
	switch state {
	case http.StateNew, http.StateIdle:
		c.idle = append(c.idle, conn)
	case http.StateActive:
		c.active = append(c.active, conn)
	}
	return victim
}

func (c *connections) removeLocked(conn net.Conn) (found bool) {
	for _, list := range []*[]net.Conn{&c.idle, &c.active} {
		if i := slices.Index(*list, conn); i >= 0 {
			*list = slices.Delete(*list, i, i+1)
			return true
		}
	}
	return false
}
