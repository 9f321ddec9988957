package apitls

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"

	"lockstep/internal/base/input"
	"lockstep/internal/base/network"
)

// ErrHandshake means that a server listens, but no TLS connection that the client trusts was made.
var ErrHandshake = errors.New("TLS handshake failed")

// Trust says which servers a client accepts.
type Trust struct {
	// CAFile holds the authorities that sign a certificate for the server's name; "" is those of the system.
	CAFile string
	// CertFile, if set, holds a certificate that is accepted too, whatever its names and issuer. It is the service's own,
	// for commands that have its configuration and reach it as Host.
	CertFile, Host string
}

// Client returns an HTTP client. Its TLS errors wrap ErrHandshake and name the flag that helps.
func (t Trust) Client() (*http.Client, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if t.CAFile != "" {
		text, err := input.ReadPEM(t.CAFile)
		if err != nil {
			return nil, err
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("%q holds no certificate", t.CAFile)
		}
	}
	if t.CertFile != "" {
		config.InsecureSkipVerify = true // verify replaces the check
		config.VerifyConnection = func(s tls.ConnectionState) error { return t.verify(s.PeerCertificates, config.RootCAs) }
	}
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.DialContext = network.Dialer(transport.DialContext)
	transport.TLSClientConfig = config
	return &http.Client{Transport: explained{transport}}, nil
}

func (t Trust) verify(chain []*x509.Certificate, roots *x509.CertPool) error {
	text, unreadable := input.ReadPEM(t.CertFile)
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" && bytes.Equal(block.Bytes, chain[0].Raw) {
			return nil
		}
	}
	opts := x509.VerifyOptions{Roots: roots, DNSName: t.Host, Intermediates: x509.NewCertPool()}
	for _, c := range chain[1:] {
		opts.Intermediates.AddCert(c)
	}
	_, err := chain[0].Verify(opts)
	switch {
	case err == nil:
		return nil
	case unreadable != nil:
		err = fmt.Errorf("api.tls.cert_file cannot be read (%w), and %w", unreadable, err)
	default:
		err = fmt.Errorf("it is not the one in api.tls.cert_file, and %w", err)
	}
	return &tls.CertificateVerificationError{UnverifiedCertificates: chain, Err: err}
}

// explained adds remedies to the TLS errors of a transport.
type explained struct{ *http.Transport }

func (e explained) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := e.Transport.RoundTrip(r)
	if err == nil {
		return resp, nil
	}
	if _, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		return nil, fmt.Errorf("%w: the server does not use TLS: give --server http://%s, or restart it if api.tls is new", ErrHandshake, r.URL.Host)
	}
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	if alert, ok := errors.AsType[*net.OpError](err); untrusted || ok && alert.Op == "remote error" {
		return nil, fmt.Errorf("%w: %w; --ca-file takes the CA of the server's certificate, and --server one of its names", ErrHandshake, err)
	}
	return nil, err
}
