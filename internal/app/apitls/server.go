// Package apitls is the TLS of the HTTP API: the service's certificate, and what commands trust.
package apitls

import (
	"crypto/tls"
	"log/slog"
	"net"
	"slices"
	"sync"

	"lockstep/internal/base/input"
)

// Certificate is a certificate and its key. Their files are read for each connection, so that they rotate without a restart.
type Certificate struct {
	certFile, keyFile string
	log               *slog.Logger

	mu      sync.Mutex
	pair    *tls.Certificate // the last good one
	pem     []byte           // that pair was parsed from
	failing bool
}

// Load reads a certificate and its key for the first time. Only its listener uses log.
func Load(certFile, keyFile string, log *slog.Logger) (*Certificate, error) {
	c := &Certificate{certFile: certFile, keyFile: keyFile, log: log}
	if _, err := c.read(); err != nil {
		return nil, err
	}
	return c, nil
}

// Listener returns a listener that accepts TLS 1.2 or later on l.
func (c *Certificate) Listener(l net.Listener) net.Listener {
	return tls.NewListener(l, &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: c.current})
}

func (c *Certificate) read() (changed bool, err error) {
	return input.LoadKeyPair(c.certFile, c.keyFile, func(cert, key []byte) (bool, error) {
		pem := slices.Concat(cert, key)
		if slices.Equal(pem, c.pem) {
			return false, nil
		}
		pair, err := tls.X509KeyPair(cert, key)
		if err != nil {
			return false, err
		}
		c.pair, c.pem = &pair, pem
		return true, nil
	})
}

func (c *Certificate) current(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	changed, err := c.read()
	switch {
	case err != nil && !c.failing:
		c.log.Warn("the files of api.tls cannot be used; the previous certificate stays active", "error", err)
	case changed:
		c.log.Info("loaded a new certificate for the API", "file", c.certFile)
	}
	c.failing = err != nil
	return c.pair, nil
}
