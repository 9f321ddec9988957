package kafka

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"lockstep/config"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka/keystore"
)

// Principal returns whom the brokers take this cluster's clients for, as Kafka writes it: the SASL user or the subject of the last
// token, else the subject of the TLS certificate, else User:ANONYMOUS. Brokers with a principal builder or mapping rules of their
// own may see it otherwise. The error is that the certificate cannot be read, or that the login has no such name.
func (c *Cluster) Principal() (name string, err error) {
	switch {
	case c.auth.login != nil:
		name, err = c.auth.login.Principal()
	case c.cfg.TLS != nil:
		name, err = subject(*c.cfg.TLS)
	default:
		name = anonymous
	}
	if err != nil {
		return "", err
	}
	return "User:" + name, nil
}

const anonymous = "ANONYMOUS"

// subject returns the name in the client certificate; of the first one, if a store has several.
func subject(t config.TLS) (name string, err error) {
	var cert *x509.Certificate
	switch source := certSource(t); {
	case source.IsSet():
		cert, err = keystore.Certificate(source)
	case t.KeystoreFile != "":
		var pairs []tls.Certificate
		if pairs, err = clientCertificates(t); err == nil {
			cert = pairs[0].Leaf
		}
	default:
		return anonymous, nil
	}
	if err != nil {
		return "", err
	}
	if name, err = distinguishedName(cert.RawSubject); err != nil {
		return "", fmt.Errorf("read the subject of the client certificate: %w", err)
	}
	return name, nil
}

// attribute is one part of a distinguished name, as it is encoded.
type attribute struct {
	Type  asn1.ObjectIdentifier
	Value asn1.RawValue
}

// keywords are the attributes that Java's X500Principal.getName spells out; all others go by their number.
var keywords = map[string]string{
	"2.5.4.3": "CN", "2.5.4.6": "C", "2.5.4.7": "L", "2.5.4.8": "ST", "2.5.4.10": "O", "2.5.4.11": "OU", "2.5.4.9": "STREET",
	"0.9.2342.19200300.100.1.25": "DC", "0.9.2342.19200300.100.1.1": "UID",
}

// distinguishedName writes a name as Java does by RFC 2253, which is what Kafka's brokers compare: the last part first.
func distinguishedName(raw []byte) (string, error) {
	var rdns []asn1.RawValue
	if _, err := asn1.Unmarshal(raw, &rdns); err != nil {
		return "", err
	}
	slices.Reverse(rdns)
	parts := make([]string, 0, len(rdns))
	for _, rdn := range rdns {
		var set []attribute
		if _, err := asn1.UnmarshalWithParams(rdn.FullBytes, &set, "set"); err != nil {
			return "", err
		}
		texts := xslices.Map(set, attribute.text)
		parts = append(parts, strings.Join(texts, "+"))
	}
	return strings.Join(parts, ","), nil
}

func (a attribute) text() string {
	var value string
	keyword, known := keywords[a.Type.String()]
	if _, err := asn1.Unmarshal(a.Value.FullBytes, &value); !known || err != nil {
		return a.Type.String() + "=#" + hex.EncodeToString(a.Value.FullBytes)
	}
	return keyword + "=" + escape(value)
}

// escape marks what would end or change a value. A blank counts at its beginning and its end.
func escape(value string) string {
	inner := strings.Trim(value, " ")
	lead := len(value) - len(strings.TrimLeft(value, " "))
	trail := len(value) - lead - len(inner)
	var b strings.Builder
	b.WriteString(strings.Repeat(`\ `, lead))
	for _, r := range inner {
		if strings.ContainsRune(`,=+<>#;"\`, r) {
			b.WriteByte('\\')
		}
		b.WriteRune(r)
	}
	b.WriteString(strings.Repeat(`\ `, max(0, trail)))
	return b.String()
}
