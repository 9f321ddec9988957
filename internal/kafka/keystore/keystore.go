// Package keystore reads trusted certificates and client certificates in the formats that Kafka clients have them in: PEM with
// plain or encrypted keys, JKS and PKCS12. The content decides the format, since keytool writes PKCS12 into files named .jks.
//
// It has its own decoders because the Go libraries reject stores that Java opens: a trust store made by openssl, a JKS trust
// store without its password, a key with a password of its own, and a store with several keys. It only reads, and keeps nothing.
package keystore

import (
	"bytes"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"lockstep/config"
	"lockstep/internal/base/input"
)

var (
	errStorePassword = errors.New("the store's password is wrong or missing, or the file is damaged")
	errKeyPassword   = errors.New("the private key is encrypted, and key_password is wrong or missing")
)

// Source is a file, or the equivalent content given in the configuration.
type Source struct {
	Key      string // the configuration key without _file or _pem
	File     string
	PEM      config.Secret
	Password config.Secret // of a store
}

// IsSet reports whether there is anything to read.
func (s Source) IsSet() bool { return s.File != "" || s.PEM.IsSet() }

// String names the source for messages.
func (s Source) String() string {
	if s.PEM.IsSet() {
		return s.Key + "_pem"
	}
	return s.Key + "_file " + strconv.Quote(s.File)
}

func (s Source) read() (data []byte, password string, err error) {
	if s.PEM.IsSet() {
		data, err = s.PEM.RevealBytes()
	} else {
		data, err = input.ReadRegular(s.File, input.MaxPEM)
	}
	if err != nil {
		return nil, "", input.Cause(err)
	}
	password, err = reveal(s.Password)
	return data, password, err
}

func reveal(s config.Secret) (string, error) {
	if !s.IsSet() {
		return "", nil
	}
	return s.Reveal()
}

// store is the content of a JKS or PKCS12 file.
type store struct {
	own    [][]byte // certificates that belong to keys, in DER
	others [][]byte
	keys   []func(password string) (pkcs8 []byte, err error)
}

// open decodes a store. It returns nil if data is not in a binary store format.
func open(data []byte, password string) (*store, error) {
	switch {
	case bytes.HasPrefix(data, []byte("\xfe\xed\xfe\xed")):
		return openJKS(data, password)
	case bytes.HasPrefix(data, []byte("\xce\xce\xce\xce")):
		return nil, errors.New("it is a JCEKS store: convert it with keytool -importkeystore -deststoretype PKCS12")
	case len(data) > 1 && data[0] == 0x30 && data[1] >= 0x80: // a long ASN.1 sequence, which no text starts with
		if _, err := x509.ParseCertificate(data); err == nil {
			return &store{others: [][]byte{data}}, nil
		}
		return openPKCS12(data, password)
	}
	return nil, nil
}

// certificates skips those that Go cannot parse, as Go does in PEM bundles: Java's cacerts has such roots.
func (s *store) certificates() (certs []*x509.Certificate) {
	for _, der := range slices.Concat(s.own, s.others) {
		if cert, err := x509.ParseCertificate(der); err == nil {
			certs = append(certs, cert)
		}
	}
	return certs
}

// Roots returns all certificates of a source.
func Roots(src Source) (*x509.CertPool, error) {
	data, password, err := src.read()
	var pool *x509.CertPool
	if err == nil {
		pool, err = parseRoots(data, password)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", src, err)
	}
	return pool, nil
}

func parseRoots(data []byte, password string) (*x509.CertPool, error) {
	s, err := open(data, password)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if s != nil {
		certs := s.certificates()
		for _, cert := range certs {
			pool.AddCert(cert)
		}
		if len(certs) == 0 {
			return nil, errors.New("it holds no certificate")
		}
		return pool, nil
	}
	text, err := input.PEM("it", data)
	if err == nil && !pool.AppendCertsFromPEM(text) {
		err = errors.New("it holds no PEM certificate")
	}
	return pool, err
}

// Identities returns each private key of a key store with its chain of certificates.
func Identities(src Source, keyPassword config.Secret) ([]tls.Certificate, error) {
	data, password, err := src.read()
	ofKeys := password
	if err == nil && keyPassword.IsSet() {
		ofKeys, err = keyPassword.Reveal()
	}
	var pairs []tls.Certificate
	if err == nil {
		pairs, err = parseIdentities(data, password, ofKeys)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", src, err)
	}
	return pairs, nil
}

func parseIdentities(data []byte, password, keyPassword string) ([]tls.Certificate, error) {
	s, err := open(data, password)
	switch {
	case err != nil:
		return nil, err
	case s == nil:
		pair, err := parsePair(data, data, keyPassword)
		return []tls.Certificate{pair}, err
	case len(s.keys) == 0:
		return nil, errors.New("it holds no private key; a store of CAs belongs in truststore_file")
	}
	certs := s.certificates()
	var pairs []tls.Certificate
	for _, decrypt := range s.keys {
		der, err := decrypt(keyPassword)
		if errors.Is(err, errKeyPassword) && keyPassword != password { // keytool ignores -keypass for PKCS12
			der, err = decrypt(password)
		}
		if err != nil {
			return nil, err
		}
		pair, err := withChain(der, certs)
		if err != nil {
			return nil, err
		}
		pairs = append(pairs, pair)
	}
	return pairs, nil
}

// withChain finds the first certificate of a key, and follows its issuers.
func withChain(pkcs8 []byte, certs []*x509.Certificate) (tls.Certificate, error) {
	key, err := x509.ParsePKCS8PrivateKey(pkcs8)
	signer, ok := key.(crypto.Signer)
	if err != nil || !ok {
		return tls.Certificate{}, errors.New("its private key is not RSA, ECDSA or Ed25519: make one with keytool -genkeypair -keyalg RSA")
	}
	i := slices.IndexFunc(certs, func(c *x509.Certificate) bool {
		public, ok := c.PublicKey.(interface{ Equal(crypto.PublicKey) bool })
		return ok && public.Equal(signer.Public())
	})
	if i < 0 {
		return tls.Certificate{}, errors.New("it holds no certificate for its private key")
	}
	pair := tls.Certificate{PrivateKey: key, Leaf: certs[i]}
	for rest := slices.Clone(certs); i >= 0; {
		cert := rest[i]
		pair.Certificate = append(pair.Certificate, cert.Raw)
		rest = slices.DeleteFunc(rest, cert.Equal)
		i = slices.IndexFunc(rest, func(issuer *x509.Certificate) bool {
			return !bytes.Equal(cert.RawIssuer, cert.RawSubject) && bytes.Equal(cert.RawIssuer, issuer.RawSubject) &&
				(cert.AuthorityKeyId == nil || issuer.SubjectKeyId == nil || bytes.Equal(cert.AuthorityKeyId, issuer.SubjectKeyId))
		})
	}
	return pair, nil
}
