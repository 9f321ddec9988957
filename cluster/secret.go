package cluster

import (
	"crypto/ed25519"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"sync"
	"time"
)

// Nodes of all versions must derive the same key and protocol name from a secret, so these never change.
const (
	secretSalt = "lockstep cluster.secret v1"
	// secretRounds makes guessing slow: a recorded handshake allows testing guesses offline.
	secretRounds   = 600_000
	secretProtocol = "lockstep-secret/"
)

// secretTLS is mutual TLS with a key that both nodes derive from a shared secret. Each accepts only that public key, so
// no name or date of a certificate matters. The client lists its keys by ALPN, and the server selects one that it has too.
type secretTLS struct {
	read func() ([]string, error)

	mu   sync.Mutex           // guards keys
	keys map[string]secretKey // by secret, for those that were read last; cached because deriveKey is slow
}

// secretKey is the key pair and certificate derived from one secret.
type secretKey struct {
	protocol string // names the key in ALPN
	public   ed25519.PublicKey
	cert     tls.Certificate
}

func deriveKey(secret string) (secretKey, error) {
	seed, err := pbkdf2.Key(sha256.New, secret, []byte(secretSalt), secretRounds, ed25519.SeedSize)
	if err != nil {
		return secretKey{}, err
	}
	private := ed25519.NewKeyFromSeed(seed)
	public := private.Public().(ed25519.PublicKey)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotBefore: time.Unix(0, 0), NotAfter: time.Unix(0, 0)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		return secretKey{}, err
	}
	sum := sha256.Sum256(public)
	return secretKey{protocol: fmt.Sprintf("%s%x", secretProtocol, sum[:8]), public: public, cert: tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private}}, nil
}

// load reads the secrets, and returns their keys and protocol names in the same order.
func (t *secretTLS) load() (keys []secretKey, protocols []string, err error) {
	secrets, err := t.read()
	if err != nil {
		return nil, nil, fmt.Errorf("cluster.secret: %w", err)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	current := make(map[string]secretKey, len(secrets))
	for _, secret := range secrets {
		k, ok := t.keys[secret]
		if !ok {
			if k, err = deriveKey(secret); err != nil {
				return nil, nil, fmt.Errorf("cluster.secret: derive the key: %w", err)
			}
		}
		current[secret] = k
		keys = append(keys, k)
		protocols = append(protocols, k.protocol)
	}
	t.keys = current
	return keys, protocols, nil
}

func (t *secretTLS) key() string { return "cluster.secret" }

func (t *secretTLS) check(string) error {
	_, _, err := t.load()
	return err
}

// validFor accepts every id, because all nodes have the same key.
func (t *secretTLS) validFor(*x509.Certificate, string) error { return nil }

func (t *secretTLS) server() (*tls.Config, error) {
	keys, protocols, err := t.load()
	if err != nil {
		return nil, err
	}
	// A client that names no known key is rejected before it is sent a certificate to test guesses against.
	return &tls.Config{MinVersion: tls.VersionTLS13, GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		i := slices.IndexFunc(protocols, func(p string) bool { return slices.Contains(hello.SupportedProtos, p) })
		switch {
		case i < 0 && offersSecret(hello):
			return nil, errors.New("the peer has a different cluster.secret")
		case i < 0:
			return nil, errors.New("this node has cluster.secret, but the peer has cluster.tls or is no node")
		}
		return &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{keys[i].cert}, NextProtos: protocols[i : i+1],
			ClientAuth: tls.RequireAnyClientCert, VerifyConnection: keys[i].verify, SessionTicketsDisabled: true}, nil
	}}, nil
}

func (t *secretTLS) client(string) (*tls.Config, error) {
	keys, protocols, err := t.load()
	if err != nil {
		return nil, err
	}
	var selected secretKey // TLS 1.3 verifies the server before it asks for the client's certificate
	return &tls.Config{MinVersion: tls.VersionTLS13, NextProtos: protocols,
		InsecureSkipVerify: true, // VerifyConnection replaces the check against a CA
		VerifyConnection: func(state tls.ConnectionState) error {
			i := slices.Index(protocols, state.NegotiatedProtocol)
			if i < 0 {
				return errors.New("the peer has cluster.tls or is no node")
			}
			selected = keys[i]
			return selected.verify(state)
		},
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &selected.cert, nil },
	}, nil
}

// verify requires the peer's certificate to hold this key. The handshake proves that the peer has the private key.
func (k secretKey) verify(state tls.ConnectionState) error {
	if len(state.PeerCertificates) == 0 || !k.public.Equal(state.PeerCertificates[0].PublicKey) {
		return errors.New("the peer's key is not derived from cluster.secret")
	}
	return nil
}

// offersSecret reports whether the client has a cluster.secret.
func offersSecret(hello *tls.ClientHelloInfo) bool {
	return slices.ContainsFunc(hello.SupportedProtos, func(p string) bool { return strings.HasPrefix(p, secretProtocol) })
}
