package kafkatest

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"lockstep/internal/test/simnet"
)

// Distance describes a long network path. Unlike Proxy.Delay it keeps reading while earlier bytes are delayed, so it
// adds latency without limiting bandwidth.
type Distance struct {
	RoundTrip time.Duration
	// MaxInFlight limits the bytes read per round trip in each direction of each connection, as a fixed TCP window
	// does. 0 is no limit.
	MaxInFlight int
}

const (
	slabSize     = 256 << 10 // consecutive reads share a buffer of this size
	minReadSize  = 16 << 10  // more than a jumbo frame, so that a packet is never cut
	maxQueuedOps = 4096      // reads waiting for delivery, per direction
)

// delayedRead is the data of one Read.
type delayedRead struct {
	data    []byte
	due     time.Time
	release *[slabSize]byte // set on the last read of a slab
}

// Carry copies one direction from src to dst, half a round trip late, until src ends or ctx is cancelled. Each Read
// becomes one Write, so it also carries packets. Cancelling ctx does not interrupt a blocked Read or Write: close src
// and dst too. After a failed Write, src is closed.
func (d Distance) Carry(ctx context.Context, dst io.Writer, src io.ReadCloser) {
	slabs := sync.Pool{New: func() any { return new([slabSize]byte) }}
	queue := make(chan delayedRead, maxQueuedOps)
	go func() {
		defer close(queue)
		d.read(ctx, src, queue, &slabs)
	}()
	for r := range queue {
		if !waitUntil(ctx, r.due) {
			continue
		}
		if _, err := dst.Write(r.data); err != nil {
			src.Close()
		}
		if r.release != nil {
			slabs.Put(r.release)
		}
	}
}

func (d Distance) read(ctx context.Context, src io.Reader, queue chan<- delayedRead, slabs *sync.Pool) {
	window := sendWindow{free: d.MaxInFlight}
	slab, used := slabs.Get().(*[slabSize]byte), 0
	for {
		buf := slab[used:]
		if d.MaxInFlight > 0 {
			if !window.open(ctx) {
				return
			}
			buf = buf[:min(len(buf), window.free)]
		}
		n, err := src.Read(buf)
		if n > 0 {
			now := time.Now()
			if d.MaxInFlight > 0 {
				window.take(n, now.Add(d.RoundTrip))
			}
			r := delayedRead{data: buf[:n], due: now.Add(d.RoundTrip / 2)}
			if used += n; slabSize-used < minReadSize {
				r.release, slab, used = slab, slabs.Get().(*[slabSize]byte), 0
			}
			queue <- r
		}
		if err != nil {
			return
		}
	}
}

// sendWindow counts the bytes that a TCP sender would still be waiting to have acknowledged.
type sendWindow struct {
	free    int
	unacked []unackedBytes
}

type unackedBytes struct {
	n     int
	acked time.Time
}

func (w *sendWindow) take(n int, acked time.Time) {
	w.free -= n
	w.unacked = append(w.unacked, unackedBytes{n, acked})
}

// open waits until at least one byte is free. It returns false when ctx is cancelled first.
func (w *sendWindow) open(ctx context.Context) bool {
	if w.free == 0 && !waitUntil(ctx, w.unacked[0].acked) {
		return false
	}
	for now := time.Now(); len(w.unacked) > 0 && !w.unacked[0].acked.After(now); w.unacked = w.unacked[1:] {
		w.free += w.unacked[0].n
	}
	return true
}

// waitUntil returns false when ctx is cancelled before the time comes.
func waitUntil(ctx context.Context, at time.Time) bool {
	if d := time.Until(at); d > 0 {
		timer := time.NewTimer(d)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-ctx.Done():
		}
	}
	return ctx.Err() == nil
}

// NewDistanceProxy starts a loopback proxy that puts upstream ("host:port") at a distance, and returns the proxy's
// address. t.Cleanup stops it.
func NewDistanceProxy(t testing.TB, upstream string, d Distance) string {
	t.Helper()
	l, err := simnet.Listen(t.Context(), "127.0.0.1:0")
	if err != nil {
		t.Fatalf("start proxy: %v", err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			client, err := l.Accept()
			if errors.Is(err, net.ErrClosed) {
				return
			}
			if err == nil {
				wg.Go(func() { d.serve(ctx, client, upstream) })
			}
		}
	})
	t.Cleanup(func() { cancel(); l.Close(); wg.Wait() })
	return l.Addr().String()
}

// serve forwards one connection until either side closes it. The TCP handshake costs one round trip.
func (d Distance) serve(ctx context.Context, client net.Conn, upstream string) {
	defer client.Close()
	if !waitUntil(ctx, time.Now().Add(d.RoundTrip)) {
		return
	}
	server, err := simnet.Dial(ctx, "tcp", upstream)
	if err != nil {
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() { d.Carry(ctx, server, client); cancel() })
	wg.Go(func() { d.Carry(ctx, client, server); cancel() })
	<-ctx.Done()
	client.Close()
	server.Close()
	wg.Wait()
}
