package kafka

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"lockstep/config"
	"lockstep/internal/base/network"
	"lockstep/internal/kafka/login"
)

// dialTimeout bounds a dial including its TLS handshake. Produce and fetch loops have no deadline of their own.
const dialTimeout = 10 * time.Second

// auth opens connections as the configuration says. Certificate files and secrets are read again for every
// connection, so that they can be renewed while the service runs.
type auth struct {
	cfg   config.Cluster
	tcp   func(ctx context.Context, network, addr string) (net.Conn, error)
	login login.Login // nil without SASL; shared by all clients of the cluster
}

func newAuth(cfg config.Cluster, dialer func(context.Context, string, string) (net.Conn, error), log *slog.Logger) (a *auth, err error) {
	if cfg.DialArchive != nil {
		dialer = func(context.Context, string, string) (net.Conn, error) { return cfg.DialArchive() }
	} else if dialer == nil {
		dialer = network.Dialer((&net.Dialer{KeepAlive: 15 * time.Second}).DialContext)
	}
	a = &auth{cfg: cfg, tcp: dialer}
	if cfg.TLS != nil {
		if _, err := tlsConfig(*cfg.TLS, "localhost:9092"); err != nil {
			return nil, err
		}
	}
	if cfg.SASL != nil {
		a.login, err = login.New(cfg, log)
	}
	return a, err
}

// dial opens one connection, with TLS where it is configured.
func (a *auth) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, dialTimeout, errNoAnswer)
	defer cancel()
	conn, err := a.tcp(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	if a.cfg.TLS == nil {
		return &plainConn{Conn: conn, addr: addr}, nil
	}
	tc, err := a.handshake(ctx, conn, addr)
	if err != nil {
		_ = conn.Close()
		return nil, &handshakeError{addr, err}
	}
	return tc, nil
}

func (a *auth) handshake(ctx context.Context, conn net.Conn, addr string) (net.Conn, error) {
	cfg, err := tlsConfig(*a.cfg.TLS, addr)
	if err != nil {
		return nil, err
	}
	tc := tls.Client(conn, cfg)
	if err := tc.HandshakeContext(ctx); err != nil {
		return nil, err
	}
	return tc, nil
}

// plainConn is a connection without TLS that reports how a TLS listener rejects it. The client library would take a TLS alert
// for the size of a response of 352 MB, and wait for the rest.
type plainConn struct {
	net.Conn
	addr      string
	responded atomic.Bool
}

// Read implements net.Conn.
func (c *plainConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.responded.Load() {
		return n, err
	}
	const alert, majorVersion = 21, 3 // the first bytes of a TLS record
	switch {
	case n >= 2 && p[0] == alert && p[1] == majorVersion:
		return 0, &rejectedError{addr: c.addr, tlsAlert: true, err: io.EOF}
	case n == 0 && isClosed(err):
		return 0, &rejectedError{addr: c.addr, err: err}
	}
	c.responded.Store(n > 0)
	return n, err
}

// rejectedError says that a broker closed a connection without TLS before its first response.
type rejectedError struct {
	addr     string
	tlsAlert bool
	err      error
}

func (e *rejectedError) Error() string {
	return fmt.Sprintf("%s closed the connection before its first response: %v", e.addr, e.err)
}

func (e *rejectedError) Unwrap() error { return e.err }

// handshakeError says that the TLS handshake with a broker failed.
type handshakeError struct {
	addr string
	err  error
}

func (e *handshakeError) Error() string {
	return fmt.Sprintf("tls handshake with %s: %v", e.addr, e.err)
}

func (e *handshakeError) Unwrap() error { return e.err }

// certError says that a certificate or key file cannot be used just now.
type certError struct{ error }

func (e *certError) Unwrap() error { return e.error }
