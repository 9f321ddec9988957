package cluster

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"
)

// busyListener has a connection ready when the node stops, as when another member asks for a vote just then.
type busyListener struct {
	net.Listener
	stop   func()
	closed atomic.Bool
}

func (l *busyListener) Accept() (net.Conn, error) {
	l.stop()
	return nil, errors.New("interrupted")
}

func (l *busyListener) Close() error {
	l.closed.Store(true)
	return nil
}

func TestWire_PortIsFreeWhenRunReturns(t *testing.T) {
	t.Parallel()
	for range 100 {
		ctx, stop := context.WithCancel(t.Context())
		ln := &busyListener{stop: stop}
		(&wire{ln: ln, log: slog.New(slog.DiscardHandler)}).run(ctx)
		if !ln.closed.Load() {
			t.Fatal("the listener is still open")
		}
	}
}
