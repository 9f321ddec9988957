// Package simnet is the network of tests on simulated time. In a testing/synctest bubble, the clock stands still while a goroutine
// waits for a socket, so connections there are in memory. Outside a bubble, Listen and Dial use TCP.
//
// All bubbles of a process share one table of ports, and every host name leads to it.
package simnet

import (
	"context"
	"net"
	"net/http"
	"os"
	"strconv"
	"sync"
	"syscall"
	"time"
)

// Active reports whether the caller is in a bubble, whose clock starts in the year 2000.
func Active() bool { return time.Now().Year() < 2020 }

// Listen opens a host:port. Port 0 takes a free one.
func Listen(ctx context.Context, addr string) (net.Listener, error) {
	if !Active() {
		return new(net.ListenConfig).Listen(ctx, "tcp", addr)
	}
	port, err := portOf(addr)
	if err != nil {
		return nil, &net.OpError{Op: "listen", Net: "tcp", Err: err}
	}
	l := &listener{addr: loopback(port), waiting: make(chan net.Conn, backlog), closed: make(chan struct{})}
	if !ports.bind(l) {
		return nil, &net.OpError{Op: "listen", Net: "tcp", Addr: l.addr, Err: os.NewSyscallError("bind", syscall.EADDRINUSE)}
	}
	return l, nil
}

// Dial connects to a host:port.
func Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	if !Active() {
		return new(net.Dialer).DialContext(ctx, network, addr)
	}
	port, err := portOf(addr)
	if err == nil {
		err = ctx.Err()
	}
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	conn := ports.connect(port)
	if conn == nil {
		return nil, &net.OpError{Op: "dial", Net: network, Addr: loopback(port), Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	}
	return conn, nil
}

// Tick lets a millisecond pass in a bubble. Work takes no time there, so two commands would otherwise store the same time, and
// their order would be lost. Helpers call it before each command.
func Tick() {
	if Active() {
		<-time.After(time.Millisecond)
	}
}

// HTTPClient returns a client that calls Tick and Dial for each request. It keeps no connection, which only one bubble could use.
func HTTPClient() *http.Client {
	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		Tick()
		return Dial(ctx, network, addr)
	}
	return &http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
}

func portOf(addr string) (int, error) {
	_, port, err := net.SplitHostPort(addr)
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(port)
}

func loopback(port int) *net.TCPAddr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port} }

const (
	backlog = 1024
	// Free ports are above those of kafkatest.Address, and are taken in turn so that a closed one stays closed.
	firstFreePort = 32768
	freePorts     = 65536 - firstFreePort
)

var ports = &portTable{listeners: map[int]*listener{}}

type portTable struct {
	mu        sync.Mutex // guards the fields below
	listeners map[int]*listener
	taken     int // free ports, by listeners
	dialed    int // connections
}

// bind reports whether the listener's port was free.
func (t *portTable) bind(l *listener) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if l.addr.Port == 0 {
		l.addr.Port = firstFreePort + t.taken%freePorts
		t.taken++
	}
	if t.listeners[l.addr.Port] != nil {
		return false
	}
	t.listeners[l.addr.Port] = l
	return true
}

// unbind reports whether the listener was open.
func (t *portTable) unbind(l *listener) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.listeners[l.addr.Port] != l {
		return false
	}
	delete(t.listeners, l.addr.Port)
	return true
}

// connect returns nil if the port has no listener, or its backlog is full.
func (t *portTable) connect(port int) net.Conn {
	t.mu.Lock()
	defer t.mu.Unlock()
	l := t.listeners[port]
	if l == nil || len(l.waiting) == backlog {
		return nil
	}
	t.dialed++
	client, server := newConnPair(loopback(firstFreePort+t.dialed%freePorts), l.addr)
	l.waiting <- server
	return client
}

type listener struct {
	addr    *net.TCPAddr
	waiting chan net.Conn
	closed  chan struct{}
}

func (l *listener) Addr() net.Addr { return l.addr }

func (l *listener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.waiting:
		return conn, nil
	case <-l.closed:
		return nil, &net.OpError{Op: "accept", Net: "tcp", Addr: l.addr, Err: net.ErrClosed}
	}
}

func (l *listener) Close() error {
	if !ports.unbind(l) {
		return net.ErrClosed
	}
	close(l.closed)
	for {
		select {
		case conn := <-l.waiting:
			_ = conn.Close()
		default:
			return nil
		}
	}
}
