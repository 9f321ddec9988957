package kafkatest

import (
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"
)

// The one client that a TokenServer knows, and the scope that OAuthProperties requires.
const (
	TokenClientID     = "lockstep"
	TokenClientSecret = "client+hunter2/="
	TokenScope        = "kafka"
	TokenSubject      = "service-account-lockstep"
)

// TokenServer is an OAuth token endpoint with HTTPS and a CA of its own.
type TokenServer struct {
	URL, CAFile string

	lifetime      time.Duration
	down          atomic.Bool
	issued, tried atomic.Int64
}

// NewTokenServer starts a server whose tokens have that lifetime. It stops with the test.
func NewTokenServer(t testing.TB, lifetime time.Duration) *TokenServer {
	t.Helper()
	s := &TokenServer{lifetime: lifetime, CAFile: filepath.Join(t.TempDir(), "token-ca.pem")}
	server := httptest.NewUnstartedServer(http.HandlerFunc(s.serve))
	server.Config.ErrorLog = log.New(io.Discard, "", 0) // tests fail handshakes on purpose
	server.StartTLS()
	t.Cleanup(server.Close)
	s.URL = server.URL + "/token"
	if err := os.WriteFile(s.CAFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	return s
}

// Down makes the server respond with 503.
func (s *TokenServer) Down(on bool) { s.down.Store(on) }

// Issued returns the number of tokens so far.
func (s *TokenServer) Issued() int64 { return s.issued.Load() }

// Requests returns the number of requests so far, failed ones included.
func (s *TokenServer) Requests() int64 { return s.tried.Load() }

func (s *TokenServer) serve(w http.ResponseWriter, r *http.Request) {
	s.tried.Add(1)
	id, secret, basic := r.BasicAuth()
	if secret, _ = url.QueryUnescape(secret); !basic {
		id, secret = r.PostFormValue("client_id"), r.PostFormValue("client_secret")
	}
	w.Header().Set("Content-Type", "application/json")
	switch {
	case s.down.Load():
		w.WriteHeader(http.StatusServiceUnavailable)
	case r.PostFormValue("grant_type") != "client_credentials" || id != TokenClientID || secret != TokenClientSecret:
		w.WriteHeader(http.StatusUnauthorized)
		fmt.Fprintf(w, `{"error": "invalid_client", "error_description": %q}`, "wrong secret "+secret) // as careless servers do
	default:
		s.issued.Add(1)
		fmt.Fprintf(w, `{"access_token": %q, "token_type": "Bearer", "expires_in": %d}`,
			Token(TokenSubject, r.PostFormValue("scope"), s.lifetime), int(s.lifetime.Seconds()))
	}
}

// TokenStart is how each token begins, for searching output.
const TokenStart = "eyJhbGciOiJub25lIn0." // {"alg":"none"}

// Token returns an unsigned JWT for a broker with OAuthProperties. A negative lifetime makes one that has expired.
func Token(subject, scope string, lifetime time.Duration) string {
	expires := time.Now().Add(lifetime)
	claims, _ := json.Marshal(map[string]any{ // texts and numbers always encode
		"sub": subject, "scope": scope, "iat": expires.Add(-lifetime.Abs() - time.Second).Unix(), "exp": float64(expires.UnixMilli()) / 1000,
	})
	return TokenStart + base64.RawURLEncoding.EncodeToString(claims) + "."
}

// OAuthProperties are the Options.Properties for Security.SASL "OAUTHBEARER". The broker checks subject, scope and expiry of a token,
// and closes a connection that has not logged in again when the token or the session expires.
func OAuthProperties(session time.Duration) map[string]string {
	return map[string]string{
		"connections.max.reauth.ms": fmt.Sprint(session.Milliseconds()),
		"listener.name.client.oauthbearer.sasl.jaas.config": "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required " +
			`unsecuredLoginStringClaim_sub="broker" unsecuredValidatorRequiredScope="` + TokenScope + `";`,
	}
}
