package cluster

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"lockstep/internal/base/input"
)

// TLS names the files for mutual TLS between members. They are read for every connection, so a rotation needs no restart.
type TLS struct {
	CAFile, CertFile, KeyFile string
}

// credentials configure the TLS of each connection between members.
type credentials interface {
	key() string           // the configuration key, for messages
	check(id string) error // fails if this node, id, cannot use the credentials
	server() (*tls.Config, error)
	client(id string) (*tls.Config, error) // id is the node being dialled
	// validFor checks that a client's verified certificate belongs to id, the node that the client claims to be.
	validFor(cert *x509.Certificate, id string) error
}

// newCredentials returns the configured credentials after checking them, or nil if connections are plaintext.
func newCredentials(o Options) (credentials, error) {
	var c credentials
	switch {
	case o.TLS != nil && o.Secrets != nil:
		return nil, errors.New("cluster.secret and cluster.tls exclude each other")
	case o.TLS != nil:
		c = &memberTLS{*o.TLS}
	case o.Secrets != nil:
		c = &secretTLS{read: o.Secrets}
	default:
		return nil, nil
	}
	return c, c.check(o.Member.ID)
}

// acceptTLS runs the server's side of the handshake.
func acceptTLS(ctx context.Context, conn net.Conn, c credentials) (*tls.Conn, error) {
	cfg, err := c.server()
	if err != nil {
		return nil, err
	}
	secure := tls.Server(conn, cfg)
	err = secure.HandshakeContext(ctx)
	if isPlain(err) {
		_ = writeLine(conn, greetingResponse{Refused: "it has " + c.key() + ", and this node has neither cluster.secret nor cluster.tls"}) // for the peer's log
		return nil, plainPeer(c)
	}
	if err != nil {
		return nil, fmt.Errorf("TLS with %s: %w", c.key(), err)
	}
	return secure, nil
}

// connectTLS runs the client's side of the handshake with the node of that id.
func connectTLS(ctx context.Context, conn net.Conn, c credentials, id string) (net.Conn, error) {
	cfg, err := c.client(id)
	if err != nil {
		return nil, err
	}
	secure := tls.Client(conn, cfg)
	err = secure.HandshakeContext(ctx)
	switch {
	case err == nil:
		return secure, nil
	case isPlain(err):
		return nil, &refusedError{plainPeer(c).Error()}
	case isAlert(err):
		return nil, &refusedError{fmt.Sprintf("its %s differs from this node's, or it has none; its log says which (%v)", c.key(), err)}
	}
	return nil, fmt.Errorf("TLS with %s: %w", c.key(), err)
}

// isPlain reports whether a handshake failed because the peer's first bytes were not TLS.
func isPlain(err error) bool {
	header, ok := errors.AsType[tls.RecordHeaderError](err)
	return ok && header.Conn != nil
}

// isAlert reports whether the peer rejected a handshake. crypto/tls has no type for that.
func isAlert(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "remote error"
}

func plainPeer(c credentials) error {
	return fmt.Errorf("this node has %s, but the peer has neither cluster.secret nor cluster.tls", c.key())
}

// memberTLS is mutual TLS with certificates of one CA, which have the member's id as DNS name.
type memberTLS struct{ files TLS }

func (t *memberTLS) key() string { return "cluster.tls" }

// check loads the files, and verifies that the certificate is valid for this member.
func (t *memberTLS) check(id string) error {
	cert, roots, err := t.load()
	if err != nil {
		return err
	}
	leaf, err := x509.ParseCertificate(cert.Certificate[0])
	if err != nil {
		return fmt.Errorf("cluster.tls.cert_file %s: %w", t.files.CertFile, err)
	}
	if err := verify(leaf, nil, roots, id); err != nil {
		return fmt.Errorf("cluster.tls.cert_file %s is not valid for node %s: %w", t.files.CertFile, id, err)
	}
	return nil
}

func (t *memberTLS) load() (tls.Certificate, *x509.CertPool, error) {
	cert, err := input.LoadKeyPair(t.files.CertFile, t.files.KeyFile, tls.X509KeyPair)
	if err != nil {
		return cert, nil, fmt.Errorf("cluster.tls.cert_file and key_file: %w", err)
	}
	pem, err := input.ReadPEM(t.files.CAFile)
	if err != nil {
		return cert, nil, fmt.Errorf("cluster.tls.ca_file: %w", err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pem) {
		return cert, nil, fmt.Errorf("cluster.tls.ca_file: %s holds no certificate", t.files.CAFile)
	}
	return cert, roots, nil
}

func (t *memberTLS) server() (*tls.Config, error) {
	cert, roots, err := t.load()
	if err != nil {
		return nil, err
	}
	return &tls.Config{Certificates: []tls.Certificate{cert}, ClientCAs: roots, ClientAuth: tls.RequireAndVerifyClientCert, MinVersion: tls.VersionTLS13,
		GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			if offersSecret(hello) {
				return nil, errors.New("this node has cluster.tls, but the peer has cluster.secret")
			}
			return nil, nil
		}}, nil
}

func (t *memberTLS) client(id string) (*tls.Config, error) {
	cert, roots, err := t.load()
	if err != nil {
		return nil, err
	}
	return &tls.Config{Certificates: []tls.Certificate{cert}, RootCAs: roots, ServerName: id, MinVersion: tls.VersionTLS13}, nil
}

func (t *memberTLS) validFor(cert *x509.Certificate, id string) error {
	switch {
	case len(cert.DNSNames) == 0:
		return errors.New("the certificate names no node: it needs the node's id as DNS name")
	case !slices.Contains(cert.DNSNames, id):
		return fmt.Errorf("a certificate for %s is not valid for node %s", cert.DNSNames, id)
	}
	return nil
}

func verify(leaf *x509.Certificate, intermediates *x509.CertPool, roots *x509.CertPool, id string) error {
	_, err := leaf.Verify(x509.VerifyOptions{DNSName: id, Roots: roots, Intermediates: intermediates, CurrentTime: time.Now(),
		KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
	return err
}
