package kafka

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"

	"lockstep/config"
	"lockstep/internal/kafka/keystore"
)

// tlsConfig returns the TLS settings for one connection, with the certificate files as they are now.
func tlsConfig(t config.TLS, addr string) (*tls.Config, error) {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, fmt.Errorf("read broker address %q: %w", addr, err)
	}
	cfg := &tls.Config{
		MinVersion: tls.VersionTLS12,
		ServerName: cmp.Or(t.ServerName, host),
		// An operator asked for it in so many words; config's documentation says what it gives up.
		InsecureSkipVerify: t.InsecureSkipVerify,
	}
	if t.MinVersion == "1.3" {
		cfg.MinVersion = tls.VersionTLS13
	}
	if cas := caSource(t); cas.IsSet() {
		cfg.RootCAs, err = keystore.Roots(cas)
		if err != nil {
			return nil, &certError{err}
		}
	}
	cfg.Certificates, err = clientCertificates(t)
	if err != nil {
		return nil, &certError{err}
	}
	if t.SkipHostnameVerification && !t.InsecureSkipVerify {
		cfg.InsecureSkipVerify = true // crypto/tls checks chain and name together or not at all
		cfg.VerifyConnection = func(s tls.ConnectionState) error { return verifyChain(s.PeerCertificates, cfg.RootCAs) }
	}
	return cfg, nil
}

func caSource(t config.TLS) keystore.Source {
	if t.TruststoreFile != "" {
		return keystore.Source{Key: "truststore", File: t.TruststoreFile, Password: t.TruststorePassword}
	}
	return keystore.Source{Key: "ca", File: t.CAFile, PEM: t.CAPEM, Password: t.TruststorePassword}
}

func certSource(t config.TLS) keystore.Source {
	return keystore.Source{Key: "cert", File: t.CertFile, PEM: t.CertPEM}
}

func clientCertificates(t config.TLS) ([]tls.Certificate, error) {
	if t.KeystoreFile != "" {
		return keystore.Identities(keystore.Source{Key: "keystore", File: t.KeystoreFile, Password: t.KeystorePassword}, t.KeyPassword)
	}
	cert, key := certSource(t), keystore.Source{Key: "key", File: t.KeyFile, PEM: t.KeyPEM, Password: t.KeyPassword}
	if !cert.IsSet() && !key.IsSet() {
		return nil, nil
	}
	pair, err := keystore.Pair(cert, key)
	return []tls.Certificate{pair}, err
}

// verifyChain checks a server's certificates as crypto/tls does, but for the host name. nil roots are the system's.
func verifyChain(certs []*x509.Certificate, roots *x509.CertPool) error {
	if len(certs) == 0 {
		return errors.New("the broker sent no certificate")
	}
	opts := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
	for _, cert := range certs[1:] {
		opts.Intermediates.AddCert(cert)
	}
	if _, err := certs[0].Verify(opts); err != nil {
		return &tls.CertificateVerificationError{UnverifiedCertificates: certs, Err: err}
	}
	return nil
}
