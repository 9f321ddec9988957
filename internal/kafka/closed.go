package kafka

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/config"
)

const (
	// otherProtocolPatience is short, since the error of a closed connection waits for it.
	otherProtocolPatience = time.Second
	// otherProtocolEvery is how long an address that has not responded to the other protocol is not tried again.
	otherProtocolEvery = time.Minute
)

// closedError says that a connection was closed before its first response. A listener does that at the wrong protocol, and so
// does a proxy whose broker is down. It is a net.Error, and does not wrap io.EOF, for which the client library would blame TLS.
type closedError struct {
	addr string
	// wrongProtocol says that the listener has responded with TLS if the configuration has none, or the reverse.
	wrongProtocol bool
	err           error // nil after io.EOF
}

func (e *closedError) Error() string {
	return "broker " + e.addr + " closed the connection before its first response"
}

func (e *closedError) Unwrap() error   { return e.err }
func (e *closedError) Timeout() bool   { return false }
func (e *closedError) Temporary() bool { return false }

// closed returns the closedError for a connection that ended with err. Until a broker has responded, it tries the other protocol.
func (a *auth) closed(ctx context.Context, addr string, err error) error {
	if errors.Is(err, io.EOF) {
		err = nil
	}
	closed := &closedError{addr: addr, err: err}
	triedAt, tried := a.unresponsive.Load(addr)
	if a.responded.Load() || tried && time.Since(triedAt.(time.Time)) < otherProtocolEvery {
		return closed
	}
	closed.wrongProtocol = a.respondsOtherwise(ctx, addr)
	if !closed.wrongProtocol && ctx.Err() == nil {
		a.unresponsive.Store(addr, time.Now())
	}
	return closed
}

// respondsOtherwise reports whether a listener responds to the protocol that is not configured. It sends no credentials.
func (a *auth) respondsOtherwise(ctx context.Context, addr string) bool {
	ctx, cancel := context.WithTimeout(ctx, otherProtocolPatience)
	defer cancel()
	conn, err := a.tcp(ctx, "tcp", addr)
	if err != nil {
		return false
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() }) // which ends a read that waits
	if a.cfg.TLS == nil {
		_, err := handshake(ctx, config.TLS{}, conn, addr)
		return err == nil || isSecurityErr(err)
	}
	const correlationID = 1
	var head [8]byte // the size and the correlation id
	if _, err := conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, kmsg.NewPtrApiVersionsRequest(), correlationID)); err != nil {
		return false
	}
	_, err = io.ReadFull(conn, head[:])
	return err == nil && binary.BigEndian.Uint32(head[4:]) == correlationID
}

// brokerConn is a connection that reports how it was rejected before its first response.
type brokerConn struct {
	net.Conn
	auth      *auth
	addr      string
	responded atomic.Bool
}

// Read implements net.Conn.
func (c *brokerConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.responded.Load() {
		return n, err
	}
	const alert, majorVersion = 21, 3 // the first bytes of a TLS record
	switch _, secure := c.Conn.(*tls.Conn); {
	case !secure && n >= 2 && p[0] == alert && p[1] == majorVersion:
		// The client library would take it for the size of a response of 352 MB, and wait for the rest.
		return 0, &closedError{addr: c.addr, wrongProtocol: true}
	case n == 0 && isClosed(err):
		return 0, c.auth.closed(context.Background(), c.addr, err)
	case n > 0:
		c.responded.Store(true)
		c.auth.responded.Store(true)
	}
	return n, err
}
