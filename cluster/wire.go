package cluster

import (
	"bufio"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"lockstep/internal/base/loglimit"
	"lockstep/internal/base/pause"
)

// purpose selects the protocol of a connection between two members.
type purpose string

const (
	forRaft purpose = "raft"
	forRPC  purpose = "rpc"
)

// greeting is the client's first line on every connection, after any TLS handshake. With it the server detects an address that
// now leads to another node, and a client of another cluster. Cluster is "" while the client has none.
type greeting struct {
	V       int     `json:"v"`
	Purpose purpose `json:"purpose"`
	From    string  `json:"from"`
	To      string  `json:"to"`
	Cluster string  `json:"cluster,omitempty"`
}

// greetingResponse accepts the connection, unless Refused gives a reason.
type greetingResponse struct {
	Refused string `json:"refused,omitempty"`
}

const (
	wireVersion = 1
	// maxGreeting limits the bytes that are read from an unknown client.
	maxGreeting = 4 << 10
	// handshakeTimeout covers the TLS handshake and the greeting.
	handshakeTimeout = 5 * time.Second
	// tlsHandshake is the first byte that a TLS client sends.
	tlsHandshake = 0x16
)

// wire is a member's peer port, which Raft and RPCs share. It authenticates each incoming connection and passes it to the
// listener for its purpose. It also dials other members.
type wire struct {
	id       string
	address  func(id string) (string, error) // resolves another member's id
	cluster  func() string                   // returns this member's cluster id, or ""
	isMember func(id string) bool            // reports whether a node may connect
	tls      credentials                     // nil: connections are plain
	log      *slog.Logger

	ln       net.Listener
	refusals loglimit.Limiter[string] // limits the warnings about rejected connections, by host and node
	refused  atomic.Pointer[refusal]  // the latest
	raft     *queuedListener
	rpc      *queuedListener
	tasks    sync.WaitGroup

	dialCtx     context.Context // cancelled by stopDialing, to end Raft's attempts to connect
	stopDialing context.CancelFunc
}

// open binds the port. Connections are accepted only by run.
func (w *wire) open(ctx context.Context, listen string) error {
	var lc net.ListenConfig
	ln, err := lc.Listen(ctx, "tcp", listen)
	if err != nil {
		return fmt.Errorf("listen for other members: cluster.listen: %w", err)
	}
	w.dialCtx, w.stopDialing = context.WithCancel(context.WithoutCancel(ctx))
	w.ln = ln
	w.raft = newQueuedListener(ln.Addr())
	w.rpc = newQueuedListener(ln.Addr())
	return nil
}

// run accepts connections until ctx ends. The port is free when it returns.
func (w *wire) run(ctx context.Context) {
	defer w.tasks.Wait()
	w.tasks.Go(func() {
		<-ctx.Done()
		_ = w.ln.Close()
	})
	for {
		conn, err := w.ln.Accept()
		if ctx.Err() != nil {
			if err == nil {
				_ = conn.Close()
			}
			return
		}
		if err != nil {
			w.log.Warn("cannot accept a connection from another member", "error", err)
			pause.For(ctx, 100*time.Millisecond) // "too many open files" is temporary
			continue
		}
		w.tasks.Go(func() { w.serve(ctx, conn) })
	}
}

// serve runs the handshake of an incoming connection, and passes it to the Raft or RPC listener.
func (w *wire) serve(ctx context.Context, conn net.Conn) {
	greeted, g, err := w.acceptGreeting(ctx, conn)
	if err != nil {
		host, _, _ := net.SplitHostPort(conn.RemoteAddr().String())
		if ctx.Err() == nil && w.refusals.First(host+" "+g.From, time.Now(), logRepeatEvery) {
			w.log.Warn("a connection was refused", "from", conn.RemoteAddr().String(), "error", err)
		}
		_ = conn.Close()
		return
	}
	to := w.rpc
	if g.Purpose == forRaft {
		to = w.raft
	}
	to.push(ctx, greeted)
}

// acceptGreeting runs the server's side of the handshake: TLS if configured, then the greeting.
func (w *wire) acceptGreeting(ctx context.Context, conn net.Conn) (net.Conn, greeting, error) {
	_ = conn.SetDeadline(time.Now().Add(handshakeTimeout))
	var cert *x509.Certificate
	if w.tls != nil {
		secure, err := acceptTLS(ctx, conn, w.tls)
		if err != nil {
			return nil, greeting{}, err
		}
		conn = secure
		cert = secure.ConnectionState().PeerCertificates[0]
	}
	in := bufio.NewReaderSize(conn, maxGreeting)
	if first, err := in.Peek(1); err == nil && first[0] == tlsHandshake {
		_ = writeLine(conn, greetingResponse{Refused: "no TLS"}) // the peer sees that this is not TLS
		return nil, greeting{}, errors.New("the peer has cluster.secret or cluster.tls, but this node has neither")
	}
	var g greeting
	if err := readLine(in, &g); err != nil {
		return nil, g, fmt.Errorf("read greeting: %w", err)
	}
	why := w.refusalReason(g, cert)
	if err := writeLine(conn, greetingResponse{Refused: why}); err != nil {
		return nil, g, fmt.Errorf("respond to greeting: %w", err)
	}
	if why != "" {
		return nil, g, errors.New(why)
	}
	return &greetedConn{Conn: conn, in: in}, g, conn.SetDeadline(time.Time{})
}

// refusalReason returns why a client is rejected, or "" to accept it. cert is the client's certificate, or nil without TLS.
func (w *wire) refusalReason(g greeting, cert *x509.Certificate) string {
	ours := w.cluster()
	var invalid error
	if w.tls != nil {
		invalid = w.tls.validFor(cert, g.From)
	}
	switch {
	case g.V != wireVersion:
		return fmt.Sprintf("%s uses version %d of the protocol between members, this node %d", g.From, g.V, wireVersion)
	case g.Purpose != forRaft && g.Purpose != forRPC:
		return fmt.Sprintf("connections for %q are not known", g.Purpose)
	case g.To != w.id:
		return fmt.Sprintf("this is node %s, not %s: check cluster.peers of %s", w.id, g.To, g.From)
	case invalid != nil:
		return invalid.Error()
	case !w.isMember(g.From):
		return fmt.Sprintf("node %s is not in cluster.peers of %s", g.From, w.id)
	case g.Cluster != "" && ours != "" && g.Cluster != ours:
		return fmt.Sprintf("node %s belongs to cluster %s, %s to cluster %s: empty the data directory of the node that is to join the other", g.From, g.Cluster, w.id, ours)
	}
	return ""
}

// dial connects to another member.
func (w *wire) dial(ctx context.Context, id, address string, p purpose) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	var d net.Dialer
	conn, err := d.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	greeted, err := w.sendGreeting(ctx, conn, id, p)
	if err != nil {
		err = fmt.Errorf("node %s at %s: %w", id, address, err)
		if isRefused(err) {
			w.refused.Store(&refusal{err: err, at: time.Now()})
		}
		return nil, errors.Join(err, conn.Close())
	}
	return greeted, nil
}

// refusal is a handshake of this node that a peer rejected.
type refusal struct {
	err error
	at  time.Time
}

// Refusal returns why a peer has rejected this node in the last seconds, or nil. A node without a leader dials its peers more often.
func (n *Node) Refusal() error {
	if r := n.wire.refused.Load(); r != nil && time.Since(r.at) < 2*handshakeTimeout {
		return r.err
	}
	return nil
}

// sendGreeting runs the client's side of the handshake.
func (w *wire) sendGreeting(ctx context.Context, conn net.Conn, id string, p purpose) (net.Conn, error) {
	deadline, _ := ctx.Deadline()
	_ = conn.SetDeadline(deadline)
	if w.tls != nil {
		secure, err := connectTLS(ctx, conn, w.tls, id)
		if err != nil {
			return nil, err
		}
		conn = secure
	}
	if err := writeLine(conn, greeting{V: wireVersion, Purpose: p, From: w.id, To: id, Cluster: w.cluster()}); err != nil {
		return nil, err
	}
	in := bufio.NewReaderSize(conn, maxGreeting)
	var resp greetingResponse
	if err := readLine(in, &resp); err != nil {
		return nil, fmt.Errorf("read its response: %w", err)
	}
	if resp.Refused != "" {
		return nil, &refusedError{resp.Refused}
	}
	return &greetedConn{Conn: conn, in: in}, conn.SetDeadline(time.Time{})
}

// refusedError means that a peer is reachable, but rejected the handshake.
type refusedError struct{ why string }

func (e *refusedError) Error() string { return "refused: " + e.why }

func isRefused(err error) bool { return errors.As(err, new(*refusedError)) }

func readLine(in *bufio.Reader, into any) error {
	line, err := in.ReadSlice('\n')
	if err != nil {
		return err
	}
	return json.Unmarshal(line, into)
}

func writeLine(w io.Writer, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	_, err = w.Write(append(b, '\n'))
	return err
}

// greetedConn reads through the handshake's buffer, which may already hold later bytes.
type greetedConn struct {
	net.Conn
	in *bufio.Reader
}

func (c *greetedConn) Read(b []byte) (int, error) { return c.in.Read(b) }

// queuedListener is a net.Listener for connections that wire has already accepted.
type queuedListener struct {
	addr   net.Addr
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func newQueuedListener(addr net.Addr) *queuedListener {
	return &queuedListener{addr: addr, conns: make(chan net.Conn), closed: make(chan struct{})}
}

func (l *queuedListener) push(ctx context.Context, conn net.Conn) {
	select {
	case l.conns <- conn:
	case <-l.closed:
		_ = conn.Close()
	case <-ctx.Done():
		_ = conn.Close()
	}
}

// Accept implements net.Listener.
func (l *queuedListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l *queuedListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

// Addr implements net.Listener.
func (l *queuedListener) Addr() net.Addr { return l.addr }

// raftLayer adapts wire to raft.StreamLayer.
type raftLayer struct {
	*queuedListener
	w *wire
}

// Dial implements raft.StreamLayer. The address is a member's id; see serverIDs. Dial retries an unreachable member for the
// whole timeout, because Raft doubles its backoff after each failure, and a restarted member would get nothing for seconds.
func (l raftLayer) Dial(id raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	defer context.AfterFunc(l.w.dialCtx, cancel)()
	for {
		address, err := l.w.address(string(id))
		if err != nil {
			return nil, err
		}
		conn, err := l.w.dial(ctx, string(id), address, forRaft)
		if err == nil || isRefused(err) {
			return conn, err
		}
		if !pause.For(ctx, redialEvery) {
			return conn, err
		}
	}
}

// redialEvery is the pause between two attempts to reach a member.
const redialEvery = 100 * time.Millisecond

// serverIDs makes Raft use member ids as addresses. The real addresses then come from cluster.peers, which may change, and not
// from Raft's list of voters.
type serverIDs struct{}

// ServerAddr implements raft.ServerAddressProvider.
func (serverIDs) ServerAddr(id raft.ServerID) (raft.ServerAddress, error) {
	return raft.ServerAddress(id), nil
}
