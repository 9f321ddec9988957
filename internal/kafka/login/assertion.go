package login

import (
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/google/uuid"

	"lockstep/config"
	"lockstep/internal/base/input"
	"lockstep/internal/kafka/keystore"
)

// The defaults of Kafka's client.
const (
	assertionLifetime   = 5 * time.Minute
	assertionBackdating = time.Minute
)

// unsignedJWT has the form of Kafka's template files.
type unsignedJWT struct {
	Header  jwtFields `json:"header"`
	Payload jwtFields `json:"payload"`
}

type jwtFields map[string]json.RawMessage

// setField leaves out a zero value.
func setField[T string | int64](f jwtFields, name string, value T) {
	var zero T
	if value != zero {
		f[name], _ = json.Marshal(value) // texts and numbers always encode
	}
}

// assertion returns a signed JWT for one request to the token server (RFC 7523), or "" if none is configured.
func assertion(cfg config.SASL) (string, error) {
	if cfg.Assertion.IsSet() {
		return readAssertion(cfg.Assertion)
	}
	source := keystore.Source{Key: "assertion_key", File: cfg.AssertionKeyFile, PEM: cfg.AssertionKeyPEM, Password: cfg.AssertionKeyPassword}
	if !source.IsSet() {
		return "", nil
	}
	key, err := keystore.PrivateKey(source)
	if err != nil {
		return "", &Error{Cause: err.Error(), Keys: "assertion_key_file and assertion_key_password"}
	}
	template, err := readTemplate(cfg.AssertionTemplateFile)
	if err != nil {
		return "", &Error{Cause: fmt.Sprintf("read %s: %v", cfg.AssertionTemplateFile, err), Keys: "assertion_template_file"}
	}
	signed, err := newAssertion(cfg, template).sign(key)
	if err != nil {
		return "", &Error{Cause: "sign the assertion: " + err.Error(), Keys: "assertion_key_file"}
	}
	return signed, nil
}

func readAssertion(secret config.Secret) (string, error) {
	text, err := secret.Reveal()
	if err != nil {
		return "", &Error{Cause: "read the assertion: " + err.Error(), Keys: "assertion"}
	}
	t, err := parseToken(text)
	if err != nil || !strings.Contains(t.text, ".") || strings.HasPrefix(t.text, "/") {
		return "", &Error{Cause: "the assertion is not a JWT alone; a file is named as file:PATH", Keys: "assertion"}
	}
	return t.text, nil
}

func readTemplate(file string) (template unsignedJWT, err error) {
	if file == "" {
		return unsignedJWT{}, nil
	}
	data, err := input.ReadRegular(file, input.MaxSecret)
	if err != nil {
		return unsignedJWT{}, input.Cause(err)
	}
	text, err := input.Text(data)
	if err != nil {
		return unsignedJWT{}, err
	}
	err = json.Unmarshal([]byte(text), &template)
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return unsignedJWT{}, fmt.Errorf("line %d is not valid JSON", input.LineAt(text, max(0, int(syntax.Offset)-1)))
	}
	if err != nil || template.Header == nil && template.Payload == nil {
		return unsignedJWT{}, errors.New(`want JSON of the form {"header": {...}, "payload": {...}}`)
	}
	return template, nil
}

// newAssertion lets the template override the configuration, but not the times or the id, as Kafka's client does.
func newAssertion(cfg config.SASL, template unsignedJWT) unsignedJWT {
	t, now := unsignedJWT{jwtFields{}, jwtFields{}}, time.Now()
	setField(t.Header, "typ", "JWT")
	setField(t.Header, "kid", cfg.AssertionKeyID)
	setField(t.Payload, "iss", cmp.Or(cfg.AssertionIssuer, cfg.ClientID))
	setField(t.Payload, "sub", cmp.Or(cfg.AssertionSubject, cfg.ClientID))
	setField(t.Payload, "aud", cmp.Or(cfg.AssertionAudience, cfg.TokenURL))
	maps.Copy(t.Header, template.Header)
	maps.Copy(t.Payload, template.Payload)
	setField(t.Payload, "jti", uuid.NewString())
	setField(t.Payload, "iat", now.Unix())
	setField(t.Payload, "nbf", now.Add(-assertionBackdating).Unix())
	setField(t.Payload, "exp", now.Add(cmp.Or(time.Duration(cfg.AssertionLifetime), assertionLifetime)).Unix())
	return t
}

func (t unsignedJWT) sign(key crypto.PrivateKey) (string, error) {
	algorithm, sign := signerOf(key)
	if sign == nil {
		return "", errors.New("the key must be RSA (for RS256) or ECDSA on P-256 (for ES256)")
	}
	setField(t.Header, "alg", algorithm)
	header, headerErr := json.Marshal(t.Header)
	payload, payloadErr := json.Marshal(t.Payload)
	if err := errors.Join(headerErr, payloadErr); err != nil {
		return "", err
	}
	encode := base64.RawURLEncoding.EncodeToString
	text := encode(header) + "." + encode(payload)
	digest := sha256.Sum256([]byte(text))
	signature, err := sign(digest[:])
	return text + "." + encode(signature), err
}

// signerOf returns nil for a key that is not supported.
func signerOf(key crypto.PrivateKey) (algorithm string, sign func(digest []byte) ([]byte, error)) {
	if k, ok := key.(*rsa.PrivateKey); ok {
		return "RS256", func(digest []byte) ([]byte, error) { return rsa.SignPKCS1v15(nil, k, crypto.SHA256, digest) }
	}
	k, ok := key.(*ecdsa.PrivateKey)
	if !ok || k.Curve != elliptic.P256() {
		return "", nil
	}
	return "ES256", func(digest []byte) ([]byte, error) {
		r, s, err := ecdsa.Sign(rand.Reader, k, digest)
		if err != nil {
			return nil, err
		}
		return append(r.FillBytes(make([]byte, 32)), s.FillBytes(make([]byte, 32))...), nil
	}
}
