package cluster

import (
	"io"
	"maps"
	"net"
	"sync"
	"testing"
)

// network is the way between a ring's nodes: a proxy for each pair and direction, which the test can cut.
type network struct {
	t       *testing.T
	proxies map[[2]string]*proxy // by from and to
}

// newNetwork puts a network between the nodes of a ring.
func newNetwork(r *ring) *network {
	w := &network{t: r.t, proxies: map[[2]string]*proxy{}}
	for _, from := range r.ids() {
		for _, to := range r.ids() {
			if from != to {
				w.proxies[[2]string{from, to}] = newProxy(r.t, func() string { return r.address(to) })
			}
		}
	}
	r.change = func(o *Options) {
		o.Peers = maps.Clone(o.Peers)
		for id := range o.Peers {
			if p := w.proxies[[2]string{o.Member.ID, id}]; p != nil {
				o.Peers[id] = p.ln.Addr().String()
			}
		}
	}
	return w
}

// cut ends all connections between these nodes and all others, or joins them again.
func (w *network) cut(off bool, ids ...string) {
	for pair, p := range w.proxies {
		for _, id := range ids {
			if pair[0] == id || pair[1] == id {
				p.cut(off)
			}
		}
	}
}

// record copies all bytes of later connections to out.
func (w *network) record(out io.Writer) {
	for _, p := range w.proxies {
		p.mu.Lock()
		p.copyTo = out
		p.mu.Unlock()
	}
}

// proxy passes connections on.
type proxy struct {
	ln net.Listener
	to func() string

	mu     sync.Mutex // guards the fields below
	off    bool
	copyTo io.Writer
	conns  map[net.Conn]bool
}

func newProxy(t *testing.T, to func() string) *proxy {
	t.Helper()
	ln, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &proxy{ln: ln, to: to, copyTo: io.Discard, conns: map[net.Conn]bool{}}
	var tasks sync.WaitGroup
	tasks.Go(func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			tasks.Go(func() { p.pass(conn) })
		}
	})
	t.Cleanup(func() {
		_ = ln.Close()
		p.cut(true)
		tasks.Wait()
	})
	return p
}

// keep notes a connection, or closes it when the way is cut.
func (p *proxy) keep(conn net.Conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.off {
		_ = conn.Close()
		return false
	}
	p.conns[conn] = true
	return true
}

func (p *proxy) drop(conn net.Conn) {
	_ = conn.Close()
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.conns, conn)
}

func (p *proxy) pass(in net.Conn) {
	if !p.keep(in) {
		return
	}
	defer p.drop(in)
	out, err := net.Dial("tcp", p.to())
	if err != nil || !p.keep(out) {
		return
	}
	defer p.drop(out)
	p.mu.Lock()
	copyTo := p.copyTo
	p.mu.Unlock()
	done := make(chan struct{}, 2)
	for _, way := range [][2]net.Conn{{in, out}, {out, in}} {
		go func() {
			_, _ = io.Copy(way[0], io.TeeReader(way[1], copyTo))
			done <- struct{}{}
		}()
	}
	<-done
	_, _ = in.Close(), out.Close()
	<-done
}

func (p *proxy) cut(off bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.off = off
	for conn := range p.conns {
		if off {
			_ = conn.Close()
		}
	}
}
