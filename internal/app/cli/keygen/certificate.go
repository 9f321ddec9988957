package keygen

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"time"

	"lockstep/internal/app/ui"
	"lockstep/internal/base/input"
)

const (
	// validity is the longest that Apple's systems accept for a server's certificate.
	validity = 825 * 24 * time.Hour
	// backdating lets a client whose clock is behind accept a new certificate.
	backdating = 24 * time.Hour
	// expiryNotice is how long before its end a kept certificate is warned about.
	expiryNotice = 30 * 24 * time.Hour
)

func checkHosts(hosts []string) error {
	name := regexp.MustCompile(`^(\*\.)?[\w-]{1,63}(\.[\w-]{1,63})*$`)
	for _, h := range hosts {
		if net.ParseIP(h) == nil && (len(h) > 253 || !name.MatchString(h)) {
			return fmt.Errorf("--host %q: give an ASCII host name or an IP address, without scheme or port", h)
		}
	}
	return nil
}

// certificate creates the key and the certificate if they are missing. A new certificate is for the existing key, so a
// running service never reads a pair that does not match.
func (d directory) certificate(hosts []string) error {
	if d.exists(certFile) && !d.exists(keyFile) {
		return fmt.Errorf("%s exists without %s: restore the key, or delete the certificate too", d.file(certFile), keyFile)
	}
	if err := d.create(keyFile, 0o600, newKey); err != nil {
		return err
	}
	hosts = slices.Concat([]string{"localhost", "127.0.0.1", "::1"}, hosts)
	if err := d.create(certFile, 0o644, func() ([]byte, error) { return d.newCertificate(hosts) }); err != nil {
		return err
	}
	if err := d.checkCertificate(hosts); err != nil {
		ui.Printf(d.notes, "warning: %v; to replace it, delete it and run keygen again\n", err)
	}
	return nil
}

// newKey uses P-256, because browsers do not accept Ed25519.
func newKey() ([]byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), err
}

// newCertificate is no CA: a client that trusts it trusts its key for these hosts only.
func (d directory) newCertificate(hosts []string) ([]byte, error) {
	der, err := d.readPEM(keyFile)
	if err != nil {
		return nil, err
	}
	parsed, _ := x509.ParsePKCS8PrivateKey(der)
	key, ok := parsed.(crypto.Signer)
	if !ok {
		return nil, fmt.Errorf("%s is not a PKCS #8 private key: delete it to get a new one", d.file(keyFile))
	}
	start := time.Now().Add(-backdating)
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "Lockstep API"}, NotBefore: start, NotAfter: start.Add(validity - time.Second),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}, BasicConstraintsValid: true}
	for _, h := range hosts {
		if ip := net.ParseIP(h); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, strings.ToLower(h))
		}
	}
	der, err = x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), err
}

// checkCertificate returns what keeps clients from accepting the certificate, now or soon.
func (d directory) checkCertificate(hosts []string) error {
	der, err := d.readPEM(certFile)
	if err != nil {
		return err
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		return fmt.Errorf("%s: %w", d.file(certFile), err)
	}
	if time.Until(cert.NotAfter) < expiryNotice {
		return fmt.Errorf("%s is valid only until %s", d.file(certFile), cert.NotAfter.Format(time.DateOnly))
	}
	for _, h := range hosts {
		if cert.VerifyHostname(h) != nil {
			return fmt.Errorf("%s is not valid for %s", d.file(certFile), h)
		}
	}
	return nil
}

// readPEM returns the first block of a file.
func (d directory) readPEM(name string) ([]byte, error) {
	data, err := input.ReadPEM(d.file(name))
	if err != nil {
		return nil, err
	}
	block, _ := pem.Decode(data)
	if block == nil {
		return nil, fmt.Errorf("%s is not a PEM file", d.file(name))
	}
	return block.Bytes, nil
}
