package api

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"time"

	"lockstep/internal/base/network"
)

// Time limits of a connection. A client that sends its request slowly, or keeps an idle connection, holds a file
// descriptor that the copying needs.
const (
	readHeaderTimeout = 5 * time.Second
	readTimeout       = 30 * time.Second
	writeTimeout      = 60 * time.Second
	idleTimeout       = 2 * time.Minute
	shutdownGrace     = 5 * time.Second
	maxHeaderBytes    = 64 << 10
)

// ListenLoopback opens addr ("127.0.0.1:7480"; port 0 takes a free one) and refuses an address that other machines
// reach: it is for a handler without TLS or tokens. The caller closes the listener, or hands it to Serve.
func ListenLoopback(ctx context.Context, addr string) (net.Listener, error) {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, fmt.Errorf("listen on %q: want host:port, for example 127.0.0.1:7480: %w", addr, err)
	}
	if !isLoopback(host) {
		return nil, fmt.Errorf("listen on %q: without TLS and tokens only a loopback address is allowed; "+
			"for a scraper on another machine set metrics.listen", addr)
	}
	return Listen(ctx, addr)
}

// Listen opens addr, whatever it is. It is for MonitoringHandler, and for a handler with TLS and tokens.
func Listen(ctx context.Context, addr string) (net.Listener, error) {
	l, err := network.Listen(ctx, addr)
	if err != nil {
		return nil, fmt.Errorf("listen on %q: %w", addr, err)
	}
	return l, nil
}

// Serve serves requests on l until ctx is done, then gives running requests five seconds to finish and returns nil. It closes
// l. If it stops for any other reason, it returns an error.
func Serve(ctx context.Context, l net.Listener, h http.Handler, log *slog.Logger) error {
	srv := &http.Server{
		Handler:           h,
		ReadHeaderTimeout: readHeaderTimeout,
		ReadTimeout:       readTimeout,
		WriteTimeout:      writeTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeaderBytes,
		ConnState:         (&connections{limit: maxConnections}).changed,
		ErrorLog:          slog.NewLogLogger(quietHandshakes{orDiscard(log).Handler()}, slog.LevelWarn),
	}
	served := make(chan error, 1)
	go func() { served <- srv.Serve(l) }()
	select {
	case err := <-served:
		return fmt.Errorf("serve http on %s: %w", l.Addr(), err)
	case <-ctx.Done():
	}
	// ctx is already done, so the grace period needs a context of its own.
	grace, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownGrace)
	defer cancel()
	err := srv.Shutdown(grace)
	if err != nil {
		err = srv.Close()
	}
	if s := <-served; !errors.Is(s, http.ErrServerClosed) {
		err = errors.Join(err, s)
	}
	if err != nil {
		return fmt.Errorf("shut down http on %s: %w", l.Addr(), err)
	}
	return nil
}

// quietHandshakes logs failed TLS handshakes at debug level: every port scan and every TCP health check is one.
type quietHandshakes struct{ slog.Handler }

func (q quietHandshakes) Handle(ctx context.Context, r slog.Record) error {
	if strings.HasPrefix(r.Message, "http: TLS handshake error") {
		r.Level = slog.LevelDebug
	}
	if !q.Enabled(ctx, r.Level) {
		return nil
	}
	return q.Handler.Handle(ctx, r)
}
