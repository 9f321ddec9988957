package kafka

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka/login"
)

// ConnectError is a failure to connect or to log in to a cluster, with its likely cause.
type ConnectError struct {
	Cause  string // names the broker or the user
	Remedy string // names the configuration key; "" where the network or the broker is at fault
	Err    error  // the client library's
}

// Error implements error.
func (e *ConnectError) Error() string {
	if e.Remedy == "" {
		return fmt.Sprintf("%s: %v", e.Cause, e.Err)
	}
	return e.Cause + ": " + e.Remedy
}

// Rejected reports whether the cause is the TLS handshake or the login. A closed connection may also be a proxy whose broker is down.
func (e *ConnectError) Rejected() bool {
	closed, ok := errors.AsType[*closedError](e.Err)
	return e.Remedy != "" && (!isClosed(e.Err) || ok && closed.wrongProtocol)
}

// Unwrap returns the client library's error.
func (e *ConnectError) Unwrap() error { return e.Err }

// connections records why connections to a cluster's brokers fail. The client library retries until a deadline, and then often
// returns only that the deadline has passed.
type connections struct {
	worked     atomic.Bool            // the cluster has responded with this configuration
	controller atomic.Pointer[string] // a configured address at which a KRaft controller listens

	mu      sync.Mutex       // guards the fields below
	failed  map[string]error // by address, until a connection succeeds
	pending map[string]pendingDials
}

// pendingDials are the attempts to connect to one address that have not ended.
type pendingDials struct {
	n     int
	since time.Time // of the first one, or of the latest connection that succeeded
}

func newConnections() *connections {
	return &connections{failed: map[string]error{}, pending: map[string]pendingDials{}}
}

func (c *connections) dialing(addr string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.pending[addr]
	p.n++
	if p.n == 1 {
		p.since = time.Now()
	}
	c.pending[addr] = p
}

// OnBrokerConnect implements kgo.HookBrokerConnect. err includes failures of the login.
func (c *connections) OnBrokerConnect(meta kgo.BrokerMetadata, took time.Duration, _ net.Conn, err error) {
	addr := net.JoinHostPort(meta.Host, fmt.Sprint(meta.Port))
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.pending[addr]
	switch {
	case err == nil:
		p.since = time.Now()
		delete(c.failed, addr)
	case !isTimeout(err) && !errors.Is(err, context.Canceled):
		c.failed[addr] = err
	// A dial also ends early when another broker has served its request, or has used up the request's time.
	case c.failed[addr] == nil && (took >= silentAfter || isTimeout(err) && took >= hedgeAfter):
		c.failed[addr] = errNoAnswer
	}
	p.n = max(0, p.n-1)
	c.pending[addr] = p
}

// failures returns why connections fail, by address. An attempt that has been pending for patience counts as errNoAnswer.
func (c *connections) failures(patience time.Duration) map[string]error {
	c.mu.Lock()
	defer c.mu.Unlock()
	failed := maps.Clone(c.failed)
	for addr, p := range c.pending {
		if p.n > 0 && failed[addr] == nil && time.Since(p.since) >= patience {
			failed[addr] = errNoAnswer
		}
	}
	return failed
}

func isTimeout(err error) bool {
	netErr, ok := errors.AsType[net.Error](err)
	return ok && netErr.Timeout() || errors.Is(err, errNoAnswer) || errors.Is(err, context.DeadlineExceeded)
}

func isClosed(err error) bool {
	_, unanswered := errors.AsType[*closedError](err)
	return unanswered || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET)
}

// explain wraps the error of a request in a *ConnectError if the cause is the connection or the login. A request that timed out
// after such a failure wraps that failure too, so that Classify agrees with the message.
func (c *Cluster) explain(err error) error {
	if err == nil || errors.Is(err, context.Canceled) {
		return err
	}
	if cause, remedy := c.diagnose(err); cause != "" {
		return &ConnectError{cause, remedy, err}
	}
	if !isTimeout(err) {
		return err
	}
	failed := c.connections.failures(0)
	addrs := slices.Sorted(maps.Keys(failed))
	for _, addr := range addrs {
		if cause, remedy := c.diagnose(failed[addr]); cause != "" {
			return &ConnectError{cause, remedy, fmt.Errorf("%w: %w", err, failed[addr])}
		}
	}
	if len(addrs) == 0 { // the connections are open
		addrs = c.cfg.Brokers
	}
	const most = 5
	return &ConnectError{Cause: "no response from " + strings.Join(addrs[:min(len(addrs), most)], ", "), Err: err}
}

// onlyControllers reports whether the configured addresses that respond are all those of KRaft controllers, and notes one for
// diagnose. err is that of a metadata request. A controller closes the connection at it, as a broker does that requires SASL, so
// only the requests that they offer tell them apart.
func (c *Cluster) onlyControllers(ctx context.Context, err error) bool {
	if c.connections.worked.Load() || !isClosed(err) && !isTimeout(err) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, BrokerPatience)
	defer cancel()
	var controller *string
	failed := c.connections.failures(0)
	for i, seed := range c.probe.SeedBrokers() {
		if failed[c.cfg.Brokers[i]] != nil {
			continue
		}
		offers, err := offersOf(ctx, seed)
		if _, isBroker := offers[kmsg.Metadata.Int16()]; isBroker {
			return false
		}
		if _, votes := offers[kmsg.Vote.Int16()]; err == nil && votes {
			controller = &c.cfg.Brokers[i]
		}
	}
	c.connections.controller.Store(controller)
	return controller != nil
}

// diagnose returns the cause of an error that a change of the configuration would fix, and that change; else "".
func (c *Cluster) diagnose(err error) (cause, remedy string) {
	if cause, remedy = c.diagnoseConnection(err); cause != "" && c.cfg.Properties != "" {
		remedy += " (keys that the configuration lacks come from " + c.cfg.Properties + ")"
	}
	return cause, remedy
}

func (c *Cluster) diagnoseConnection(err error) (cause, remedy string) {
	key := "clusters." + c.cfg.Name
	if addr := c.connections.controller.Load(); addr != nil && !c.connections.worked.Load() {
		return *addr + " is a KRaft controller's listener, which serves no clients", "set " + key + ".brokers to addresses from the brokers' advertised.listeners"
	}
	// Brokers that shut down close connections too, so that is a sign of a wrong protocol only while nothing has worked.
	closed := isClosed(err) && !c.connections.worked.Load()
	if failed, ok := errors.AsType[*handshakeError](err); ok {
		return diagnoseTLS(failed, key)
	}
	if rejected, ok := errors.AsType[*closedError](err); ok {
		switch {
		case !rejected.wrongProtocol:
			return "", ""
		case c.cfg.TLS == nil:
			return "broker " + rejected.addr + " requires TLS", "add " + key + ".tls (tls: {} trusts the system's CAs), or use a plaintext port"
		}
		return plaintextPort(rejected.addr, key)
	}
	if alert, ok := errors.AsType[*net.OpError](err); ok && alert.Op == "remote error" { // TLS 1.3 reports it after the handshake
		return fmt.Sprintf("the broker rejected the TLS connection (%v)", alert.Err), clientCertRemedy(key)
	}
	if c.cfg.SASL != nil {
		return c.diagnoseLogin(err, key, closed)
	}
	if closed {
		return "the broker closed the connection after the first request, so it probably requires SASL",
			"add " + key + ".sasl with mechanism, username and password"
	}
	return "", ""
}

func clientCertRemedy(key string) string {
	return "set " + key + ".tls.cert_file and key_file, or keystore_file, to a client certificate that the broker trusts"
}

func diagnoseTLS(e *handshakeError, key string) (cause, remedy string) {
	if wrong, ok := errors.AsType[*tls.CertificateVerificationError](e); ok {
		cause = fmt.Sprintf("the certificate of broker %s is not trusted (%v)", e.addr, wrong.Err)
		if _, ok := errors.AsType[x509.HostnameError](e); ok {
			return cause, "use one of the certificate's names in " + key + ".brokers, or set " + key + ".tls.server_name or skip_hostname_verification"
		}
		if invalid, ok := errors.AsType[x509.CertificateInvalidError](e); ok && invalid.Reason == x509.Expired {
			return cause, "renew it or the CA in " + key + ".tls.ca_file, and check this machine's clock"
		}
		return cause, "set " + key + ".tls.ca_file or truststore_file to the CA that signed it"
	}
	if alert, ok := errors.AsType[*net.OpError](e); ok && alert.Op == "remote error" {
		return fmt.Sprintf("broker %s rejected the TLS handshake (%v)", e.addr, alert.Err), clientCertRemedy(key)
	}
	if _, notTLS := errors.AsType[tls.RecordHeaderError](e); notTLS {
		return plaintextPort(e.addr, key)
	}
	return "", ""
}

func plaintextPort(addr, key string) (cause, remedy string) {
	return "broker " + addr + " responded without TLS, so this is a plaintext port", "remove " + key + ".tls, or use a TLS port"
}

func (c *Cluster) diagnoseLogin(err error, key string, closed bool) (cause, remedy string) {
	key += ".sasl"
	attempt := fmt.Sprintf("the login of %s with %s", c.auth.login.Who(), c.auth.login.Mechanism().Name())
	if failed, ok := errors.AsType[*login.Error](err); ok {
		return fmt.Sprintf("%s failed (%v)", attempt, failed), cmp.Or(failed.Remedy, "check "+key+"."+failed.Keys)
	}
	switch {
	case errors.Is(err, kerr.UnsupportedSaslMechanism):
		return attempt + " failed (UNSUPPORTED_SASL_MECHANISM)", "set " + key + ".mechanism to one of the listener's sasl.enabled.mechanisms"
	case errors.Is(err, kerr.IllegalSaslState) && c.connections.worked.Load():
		// Brokers reject a second login on a connection within a second, which only a session that is about to end needs.
		return attempt + " could not be repeated (ILLEGAL_SASL_STATE), so its session is about to expire",
			"renew the credentials of " + key + " earlier, or raise the broker's connections.max.reauth.ms"
	case errors.Is(err, kerr.IllegalSaslState):
		return attempt + " failed (ILLEGAL_SASL_STATE), so this port does not use SASL", "remove " + key + ", or use a SASL port"
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		return fmt.Sprintf("%s failed (%v)", attempt, brokerReason(err)), c.auth.login.Remedy(key)
	case closed:
		return "the broker closed the connection during " + attempt, c.auth.login.Remedy(key)
	}
	return "", ""
}

// failedLogins has rejected credentials renewed, and logs why logins fail on a cluster that has worked: the produce and fetch loops
// see only the broker's error code.
type failedLogins struct {
	c   *Cluster
	log *logAdapter
}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (f *failedLogins) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	_, noCredentials := errors.AsType[*login.Error](err)
	rejected := errors.Is(err, kerr.SaslAuthenticationFailed)
	if (rejected || noCredentials) && f.c.connections.worked.Load() {
		f.log.Log(kgo.LogLevelError, "login failed", "error", f.c.explain(err))
	}
	if rejected {
		f.c.auth.login.Rejected()
	}
}

// brokerReason returns the innermost error that wraps a broker's error code: it has the broker's own message.
func brokerReason(err error) error {
	for {
		inner := errors.Unwrap(err)
		if _, isCode := inner.(*kerr.Error); inner == nil || isCode { //nolint:errorlint // one level at a time
			return err
		}
		err = inner
	}
}
