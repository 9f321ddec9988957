package kafka

import (
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"math/big"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"lockstep/config"
	"lockstep/internal/test/kafkatest"
)

// tokenEndpoint returns a cluster whose token server grants a request if describe returns want for it, and else quotes the description.
func tokenEndpoint(t *testing.T, settings *tls.Config, login config.SASL, want string, describe func(*http.Request) string) config.Cluster {
	t.Helper()
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "" || r.PostFormValue("client_secret") != "" {
			t.Error("the request has a password")
		}
		w.Header().Set("Content-Type", "application/json")
		if got := describe(r); got != want {
			w.WriteHeader(http.StatusUnauthorized)
			fmt.Fprintf(w, `{"error": "invalid_client", "error_description": %q}`, got)
			return
		}
		fmt.Fprintf(w, `{"access_token": %q}`, kafkatest.Token("pat", "", time.Hour))
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.TLS = settings
	if settings == nil {
		server.Start()
	} else {
		server.StartTLS()
	}
	t.Cleanup(server.Close)
	login.Mechanism, login.TokenURL = "oauthbearer", server.URL
	return config.Cluster{Name: "dc", Brokers: saslBroker(t, "OAUTHBEARER", (&tokenBroker{}).check), SASL: &login}
}

// describeAssertion verifies a JWT, and returns its header and claims.
func describeAssertion(text string, rsaKey *rsa.PublicKey, ecKey *ecdsa.PublicKey) string {
	var parts [][]byte
	for part := range strings.SplitSeq(text, ".") {
		decoded, _ := base64.RawURLEncoding.DecodeString(part)
		parts = append(parts, decoded)
	}
	var claims struct {
		Iss, Sub, Aud, Jti string
		Iat, Nbf, Exp      int64
	}
	if len(parts) != 3 || len(parts[2]) < 64 || json.Unmarshal(parts[1], &claims) != nil || claims.Jti == "" || time.Since(time.Unix(claims.Iat, 0)).Abs() > time.Minute {
		return "malformed"
	}
	digest, signature := sha256.Sum256([]byte(text[:strings.LastIndex(text, ".")])), parts[2]
	if rsa.VerifyPKCS1v15(rsaKey, crypto.SHA256, digest[:], signature) != nil &&
		!ecdsa.Verify(ecKey, digest[:], new(big.Int).SetBytes(signature[:32]), new(big.Int).SetBytes(signature[32:])) {
		return "wrong signature of " + text
	}
	return fmt.Sprintf("%s %s %s %s %d %d", parts[0], claims.Iss, claims.Sub, claims.Aud, claims.Nbf-claims.Iat, claims.Exp-claims.Iat)
}

//lockstep:race
func TestOAuth_SignsAssertions(t *testing.T) {
	t.Parallel()
	dir, ecKey := t.TempDir(), newKey(t)
	rsaKey, err := rsa.GenerateKey(rand.Reader, 1024)
	if err != nil {
		t.Fatal(err)
	}
	keyFile := func(key *ecdsa.PrivateKey) string {
		der, err := x509.MarshalPKCS8PrivateKey(key)
		if err != nil {
			t.Fatal(err)
		}
		return write(t, t.TempDir(), "key", pemOf("PRIVATE KEY", der))
	}
	describe := func(r *http.Request) string {
		field := cmp.Or(map[string]string{
			"client_credentials urn:ietf:params:oauth:client-assertion-type:jwt-bearer": "client_assertion",
			"urn:ietf:params:oauth:grant-type:jwt-bearer ":                              "assertion",
		}[r.PostFormValue("grant_type")+" "+r.PostFormValue("client_assertion_type")], "none")
		return field + " " + strings.ReplaceAll(describeAssertion(r.PostFormValue(field), &rsaKey.PublicKey, &ecKey.PublicKey), "http://"+r.Host, "URL")
	}
	for want, login := range map[string]config.SASL{
		`client_assertion {"alg":"ES256","kid":"k1","typ":"JWT"} dr dr URL -60 300`: {ClientID: "dr", AssertionKeyFile: keyFile(ecKey), AssertionKeyID: "k1"},
		`assertion {"alg":"RS256","typ":"JWT","x5t":"print"} issuer templated idp -60 30`: {
			GrantType: "jwt-bearer", AssertionKeyPEM: config.NewSecret(string(pemOf("RSA PRIVATE KEY", x509.MarshalPKCS1PrivateKey(rsaKey)))),
			AssertionIssuer: "issuer", AssertionSubject: "subject", AssertionAudience: "idp", AssertionLifetime: config.Duration(30 * time.Second),
			AssertionTemplateFile: write(t, dir, "template", []byte(`{"header": {"x5t": "print", "alg": "none"}, "payload": {"sub": "templated", "exp": 1}}`)),
		},
	} {
		if err := ping(t, tokenEndpoint(t, nil, login, want, describe), Options{}); err != nil {
			t.Errorf("want %s: %v", want, err)
		}
	}
	for says, login := range map[string]config.SASL{
		`wrong signature of [redacted]"): check clusters.dc.sasl.client_id, assertion_key_file`: {AssertionKeyFile: keyFile(newKey(t))},
		"there is no PEM private key":     {AssertionKeyFile: write(t, dir, "cert", newAuthority(t).pem())},
		"line 2 is not valid JSON":        {AssertionKeyFile: keyFile(ecKey), AssertionTemplateFile: write(t, dir, "broken", []byte("{\nhunter2}"))},
		`want JSON of the form {"header"`: {AssertionKeyFile: keyFile(ecKey), AssertionTemplateFile: write(t, dir, "flat", []byte(`{"sub": "a"}`))},
	} {
		failsSaying(t, tokenEndpoint(t, nil, login, "", describe), says)
	}
}

//lockstep:race
func TestOAuth_AssertionFileIsReadForEachToken(t *testing.T) {
	t.Parallel()
	dir, valid := t.TempDir(), kafkatest.Token("pod", "", time.Hour)
	file := write(t, dir, "jwt", []byte(kafkatest.Token("pod", "", -time.Hour)))
	cfg := tokenEndpoint(t, nil, config.SASL{Assertion: config.NewSecret(file)}, valid, func(r *http.Request) string { return r.PostFormValue("client_assertion") })
	failsSaying(t, cfg, "file:PATH")
	cfg.SASL.Assertion = config.NewSecret("file:" + file)
	failsSaying(t, cfg, "clusters.dc.sasl.assertion, which expired at")
	c := dialConfig(t, cfg, Options{})
	checkNotAuthorized(t, logIn(t, c))
	write(t, dir, "jwt", []byte(valid+"\n"))
	kafkatest.Eventually(t, time.Minute, func() (bool, string) { err := logIn(t, c); return err == nil, fmt.Sprint(err) })
}

//lockstep:race
func TestOAuth_ClientCertificate(t *testing.T) {
	t.Parallel()
	ca := newAuthority(t)
	settings := ca.server("idp", true)
	settings.ClientAuth, settings.ClientCAs = tls.RequireAndVerifyClientCert, ca.pool()
	settings.MaxVersion = tls.VersionTLS12 // with 1.3, the alert races with the request
	cfg := tokenEndpoint(t, settings, config.SASL{ClientID: "dr", TokenCAPEM: config.NewSecret(string(ca.pem()))}, "dr client", func(r *http.Request) string {
		return r.PostFormValue("client_id") + " " + r.TLS.PeerCertificates[0].Subject.CommonName
	})
	failsSaying(t, cfg, "rejected the TLS connection", "clusters.dc.sasl.token_cert_pem")
	cert, key := ca.issue("client")
	pair, store := *cfg.SASL, *cfg.SASL
	pair.TokenCertPEM, pair.TokenKeyPEM = config.NewSecret(string(cert)), config.NewSecret(string(key))
	store.TokenKeystoreFile = write(t, t.TempDir(), "store", append(key, cert...))
	for _, cfg.SASL = range []*config.SASL{&pair, &store} {
		if err := ping(t, cfg, Options{}); err != nil {
			t.Error(err)
		}
	}
}
