package keystore

import (
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"

	"lockstep/internal/base/input"
)

// Pair returns a PEM certificate chain with its PEM key, which key.Password decrypts if it is encrypted.
func Pair(cert, key Source) (tls.Certificate, error) {
	certData, _, err := cert.read()
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("read %s: %w", cert, err)
	}
	keyData, password, err := key.read()
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("read %s: %w", key, err)
	}
	if s, err := open(certData, password); err != nil || s != nil && len(s.keys) > 0 {
		return tls.Certificate{}, fmt.Errorf("read %s: it is a Java keystore or PKCS #12: give it as keystore_file, with keystore_password", cert)
	}
	pair, err := parsePair(certData, keyData, password)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("load %s with %s: %w", cert, key, err)
	}
	return pair, nil
}

// Certificate returns the first certificate of a PEM source.
func Certificate(src Source) (*x509.Certificate, error) {
	data, _, err := src.read()
	if err == nil {
		data, err = input.PEM("it", data)
	}
	for err == nil {
		var block *pem.Block
		if block, data = pem.Decode(data); block == nil {
			err = errors.New("it holds no PEM certificate")
		} else if block.Type == "CERTIFICATE" {
			var cert *x509.Certificate
			if cert, err = x509.ParseCertificate(block.Bytes); err == nil {
				return cert, nil
			}
		}
	}
	return nil, fmt.Errorf("read %s: %w", src, err)
}

// PrivateKey returns the first private key of a PEM source, which src.Password decrypts if it is encrypted.
func PrivateKey(src Source) (crypto.PrivateKey, error) {
	data, password, err := src.read()
	if err == nil {
		data, err = input.PEM("it", data)
	}
	if err == nil {
		data, err = plainKey(data, password)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", src, err)
	}
	block, _ := pem.Decode(data) // plainKey has encoded it
	if key, err := x509.ParsePKCS8PrivateKey(block.Bytes); err == nil {
		return key, nil
	}
	if key, err := x509.ParsePKCS1PrivateKey(block.Bytes); err == nil {
		return key, nil
	}
	if key, err := x509.ParseECPrivateKey(block.Bytes); err == nil {
		return key, nil
	}
	return nil, fmt.Errorf("read %s: the private key is damaged, or is not in PKCS #8, PKCS #1 or SEC 1 form", src)
}

func parsePair(cert, key []byte, password string) (tls.Certificate, error) {
	cert, err := input.PEM("the certificate's text", cert)
	if err == nil {
		key, err = input.PEM("the key's text", key)
	}
	if err == nil {
		key, err = plainKey(key, password)
	}
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

// plainKey returns the first private key of a PEM text, decrypted.
func plainKey(text []byte, password string) ([]byte, error) {
	for {
		block, rest := pem.Decode(text)
		switch {
		case block == nil:
			return nil, errors.New("there is no PEM private key")
		case block.Type == "ENCRYPTED PRIVATE KEY":
			der, err := decryptPKCS8(block.Bytes, password)
			return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), err
		case !strings.HasSuffix(block.Type, "PRIVATE KEY"):
			text = rest
			continue
		case block.Headers["DEK-Info"] != "":
			//nolint:staticcheck // deprecated as weak, but it is what openssl -traditional and its older versions write
			der, err := x509.DecryptPEMBlock(block, []byte(password))
			if err != nil && !errors.Is(err, x509.IncorrectPasswordError) {
				return nil, fmt.Errorf("decrypt the private key: %w", err)
			}
			if err != nil || !isDER(der) {
				return nil, errKeyPassword
			}
			block = &pem.Block{Type: block.Type, Bytes: der}
		}
		return pem.EncodeToMemory(block), nil
	}
}
