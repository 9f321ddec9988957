package kafkatest

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/internal/test/simnet"
)

// Proxy forwards TCP connections on loopback to one broker and can inject network faults. Its methods are safe for concurrent
// use; Close stops it and waits for its goroutines.
type Proxy struct {
	listener net.Listener
	wg       sync.WaitGroup
	quit     chan struct{}

	// mu guards the fields below.
	mu       sync.Mutex
	upstream string
	conns    map[net.Conn]struct{}
	refuse   bool
	closed   bool

	delay   atomic.Int64 // nanoseconds per chunk and direction
	rate    atomic.Int64 // bytes per second, connection and direction; 0: unlimited
	swallow atomic.Bool
	mute    atomic.Bool  // responses are discarded
	deaf    atomic.Bool  // requests are discarded
	muted   atomic.Int64 // response bytes discarded by Mute
	budget  atomic.Int64 // response bytes until the next cut; negative: no cut planned
	hit     atomic.Int64 // cuts made by CutAfter
}

// NewProxy starts a proxy in front of the broker at upstream ("host:port"), closed by t.Cleanup.
func NewProxy(t testing.TB, upstream string) *Proxy {
	t.Helper()
	p, err := newProxyAt(Address(t), upstream) // after Close, no other test's server gets its port
	if err != nil {
		t.Fatalf("start proxy: %v", err)
	}
	t.Cleanup(p.Close)
	return p
}

func newProxy(upstream string) (*Proxy, error) { return newProxyAt("127.0.0.1:0", upstream) }

func newProxyAt(address, upstream string) (*Proxy, error) {
	l, err := simnet.Listen(context.Background(), address)
	if err != nil {
		return nil, err
	}
	p := &Proxy{listener: l, upstream: upstream, quit: make(chan struct{}), conns: map[net.Conn]struct{}{}}
	p.budget.Store(-1)
	p.wg.Go(p.accept)
	return p, nil
}

// Addr returns where clients connect to.
func (p *Proxy) Addr() string { return p.listener.Addr().String() }

// Cut closes all connections now; new ones are still accepted.
func (p *Proxy) Cut() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cut()
}

// cut is Cut with mu held.
func (p *Proxy) cut() {
	for c := range p.conns {
		c.Close()
	}
}

// CutOne closes one connection, chosen at random; it does nothing when there is none.
func (p *Proxy) CutOne() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for c := range p.conns { // in random order
		c.Close()
		return
	}
}

// CutAfter lets n more bytes of responses through, over all connections, then closes them all in the middle of the
// response. Requests still reach the broker until then.
func (p *Proxy) CutAfter(n int64) { p.budget.Store(n) }

// Cuts returns how many times CutAfter has closed the connections.
func (p *Proxy) Cuts() int64 { return p.hit.Load() }

// Delay holds each chunk of bytes back for d in either direction; 0 ends it.
func (p *Proxy) Delay(d time.Duration) { p.delay.Store(int64(d)) }

// Rate lets so many bytes per second through each connection in either direction; 0 ends it.
func (p *Proxy) Rate(bytesPerSecond int64) { p.rate.Store(bytesPerSecond) }

// Mute discards all responses while requests still reach the broker. Turning it off cuts the connections.
func (p *Proxy) Mute(on bool) {
	if on {
		p.muted.Store(0)
	}
	p.lose(&p.mute, on)
}

// Deafen discards all requests while responses still reach the client. Turning it off cuts the connections. Together with Mute
// on the connections that the other end opened, it simulates a one-way network partition.
func (p *Proxy) Deafen(on bool) { p.lose(&p.deaf, on) }

// lose turns a loss of bytes on or off. Turning it off cuts the connections before any byte passes again: bytes still in
// transit were sent during the loss, and the stream is corrupt without them.
func (p *Proxy) lose(loss *atomic.Bool, on bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if loss.Load() && !on {
		p.cut()
	}
	loss.Store(on)
}

// Muted returns how many bytes of responses the latest Mute has discarded.
func (p *Proxy) Muted() int64 { return p.muted.Load() }

// Drop makes the proxy swallow all bytes while connections stay open, as a dead network does. Bytes swallowed are
// lost, so connections are cut when it ends.
func (p *Proxy) Drop(on bool) { p.lose(&p.swallow, on) }

// Refuse closes new connections at once, and the present ones now; false takes new ones again.
func (p *Proxy) Refuse(on bool) {
	p.mu.Lock()
	p.refuse = on
	p.mu.Unlock()
	if on {
		p.Cut()
	}
}

// Lead redirects new connections to another upstream ("host:port"), as a DNS change does, and cuts the open ones.
func (p *Proxy) Lead(upstream string) {
	p.mu.Lock()
	p.upstream = upstream
	p.mu.Unlock()
	p.Cut()
}

// Upstream returns the address that new connections go to.
func (p *Proxy) Upstream() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.upstream
}

// Close ends the proxy and all its connections.
func (p *Proxy) Close() {
	p.mu.Lock()
	if p.closed {
		p.mu.Unlock()
		return
	}
	p.closed = true
	p.mu.Unlock()
	close(p.quit)
	p.listener.Close()
	p.Cut()
	p.wg.Wait()
}

func (p *Proxy) accept() {
	for {
		c, err := p.listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err == nil {
			p.wg.Go(func() { p.serve(c) })
		}
	}
}

// serve joins one client connection with one to the broker until either side ends.
func (p *Proxy) serve(client net.Conn) {
	defer client.Close()
	if !p.track(client) {
		return
	}
	defer p.untrack(client)
	broker, err := simnet.Dial(context.Background(), "tcp", p.Upstream())
	if err != nil {
		return
	}
	defer broker.Close()
	if !p.track(broker) {
		return
	}
	defer p.untrack(broker)
	requests := make(chan struct{})
	go func() {
		defer close(requests)
		p.copy(broker, client, false)
		broker.Close() // ends the other direction
	}()
	p.copy(client, broker, true)
	client.Close()
	<-requests
}

// track registers a connection for Cut; false if the proxy is closed or refuses connections.
func (p *Proxy) track(c net.Conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || p.refuse {
		return false
	}
	p.conns[c] = struct{}{}
	return true
}

func (p *Proxy) untrack(c net.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.conns, c)
}

// copy forwards bytes from src to dst and applies the faults. answers is true for the direction from broker to client.
func (p *Proxy) copy(dst, src net.Conn, answers bool) {
	buf := make([]byte, 32<<10)
	for {
		n, err := src.Read(buf)
		if err != nil || !p.wait(n) {
			return
		}
		if answers && p.mute.Load() {
			p.muted.Add(int64(n))
			continue
		}
		if p.swallow.Load() || !answers && p.deaf.Load() {
			continue
		}
		allowed, cut := int64(n), false
		if answers {
			allowed, cut = spend(&p.budget, allowed)
		}
		if _, err := dst.Write(buf[:allowed]); err != nil {
			return
		}
		if cut {
			p.hit.Add(1)
			p.Cut()
			return
		}
	}
}

// wait holds a chunk of n bytes back; false when the proxy was closed meanwhile.
func (p *Proxy) wait(n int) bool {
	d := time.Duration(p.delay.Load())
	if rate := p.rate.Load(); rate > 0 {
		d += time.Duration(n) * time.Second / time.Duration(rate)
	}
	if d == 0 {
		return true
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-p.quit:
		return false
	}
}

// spend takes n bytes from the budget and returns how many may pass and whether the cut is due.
func spend(budget *atomic.Int64, n int64) (allowed int64, cut bool) {
	for {
		left := budget.Load()
		if left < 0 {
			return n, false
		}
		if n < left {
			if budget.CompareAndSwap(left, left-n) {
				return n, false
			}
		} else if budget.CompareAndSwap(left, -1) {
			return left, true
		}
	}
}
