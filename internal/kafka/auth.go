package kafka

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"sync"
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

	responded    atomic.Bool // a broker has, so the configuration has the right protocol
	unresponsive sync.Map    // by address, the time.Time at which it did not respond to the other protocol either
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
		return &brokerConn{Conn: conn, auth: a, addr: addr}, nil
	}
	tc, err := handshake(ctx, *a.cfg.TLS, conn, addr)
	if err == nil {
		return &brokerConn{Conn: tc, auth: a, addr: addr}, nil
	}
	_ = conn.Close()
	if isClosed(err) {
		return nil, a.closed(ctx, addr, err)
	}
	return nil, &handshakeError{addr, err}
}

func handshake(ctx context.Context, t config.TLS, conn net.Conn, addr string) (net.Conn, error) {
	cfg, err := tlsConfig(t, addr)
	if err != nil {
		return nil, err
	}
	tc := tls.Client(conn, cfg)
	if err := tc.HandshakeContext(ctx); err != nil {
		return nil, err
	}
	return tc, nil
}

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
