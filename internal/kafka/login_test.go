package kafka

import (
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/config"
	"lockstep/internal/test/kafkatest"
)

// saslBroker is a broker with one mechanism, whose messages go to check. An error of check rejects the login.
func saslBroker(t *testing.T, mechanism string, check func(message []byte) (response []byte, err error)) []string {
	t.Helper()
	fake := newFake(t, kfake.NumBrokers(1))
	fake.ControlKey(int16(kmsg.SASLHandshake), func(r kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resp := r.ResponseKind().(*kmsg.SASLHandshakeResponse)
		resp.SupportedMechanisms = []string{mechanism}
		if r.(*kmsg.SASLHandshakeRequest).Mechanism != mechanism {
			resp.ErrorCode = kerr.UnsupportedSaslMechanism.Code
		}
		return resp, nil, true
	})
	fake.ControlKey(int16(kmsg.SASLAuthenticate), func(r kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resp := r.ResponseKind().(*kmsg.SASLAuthenticateResponse)
		var err error
		resp.SASLAuthBytes, err = check(r.(*kmsg.SASLAuthenticateRequest).SASLAuthBytes)
		if err != nil {
			resp.ErrorCode, resp.ErrorMessage = kerr.SaslAuthenticationFailed.Code, new(err.Error())
		}
		return resp, nil, true
	})
	return fake.ListenAddrs()
}

// logIn opens a new connection.
func logIn(t *testing.T, c *Cluster) error {
	t.Helper()
	cl, err := c.NewClient("test")
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	return cl.Ping(testContext(t))
}

// failsSaying checks the error and the log of a login that must fail.
func failsSaying(t *testing.T, cfg config.Cluster, says ...string) {
	t.Helper()
	log := &lockedBuffer{}
	err := ping(t, cfg, Options{Timeout: 15 * time.Second, Logger: slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug}))})
	checkNotAuthorized(t, err)
	for _, want := range append(says, "cluster "+cfg.Name) {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("no %q in: %v", want, err)
		}
	}
	if text := err.Error() + log.String(); strings.Contains(text, "hunter2") || strings.Contains(text, kafkatest.TokenStart) {
		t.Errorf("a secret shows in: %s", text)
	}
}

func clientCredentials(server *kafkatest.TokenServer) *config.SASL {
	return &config.SASL{
		Mechanism: "oauthbearer", TokenURL: server.URL, TokenCAFile: server.CAFile, Scopes: []string{kafkatest.TokenScope},
		ClientID: kafkatest.TokenClientID, ClientSecret: config.NewSecret(kafkatest.TokenClientSecret),
	}
}

// tokenBroker accepts any token but the revoked one.
type tokenBroker struct {
	mu            sync.Mutex
	last, revoked string
	untaken       []string
}

func (b *tokenBroker) check(message []byte) ([]byte, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.last = string(message)
	b.untaken = append(b.untaken, b.last)
	if b.last == b.revoked {
		return nil, io.ErrNoProgress
	}
	return nil, nil
}

// takeMessages returns those since the last call. A closed client's login may arrive among those of the next one.
func (b *tokenBroker) takeMessages() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	taken := strings.Join(b.untaken, "\n")
	b.untaken = nil
	return taken
}

func (b *tokenBroker) lastMessage() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.last
}

//lockstep:race
func TestOAuth_ConnectionsShareATokenUntilItIsRejected(t *testing.T) {
	t.Parallel()
	server, broker, log := kafkatest.NewTokenServer(t, time.Hour), &tokenBroker{}, &lockedBuffer{}
	cfg := config.Cluster{Name: "dc", Brokers: saslBroker(t, "OAUTHBEARER", broker.check), SASL: clientCredentials(server)}
	cfg.SASL.Extensions = []string{"logicalCluster=lkc-1"}
	c := dialConfig(t, cfg, Options{Logger: slog.New(slog.NewTextHandler(log, nil))})
	if _, err := c.ID(testContext(t)); err != nil {
		t.Fatal(err)
	}
	server.Down(true)
	for range 10 {
		if err := logIn(t, c); err != nil {
			t.Fatal(err)
		}
	}
	first := broker.lastMessage()
	if !strings.HasPrefix(first, "n,,\x01auth=Bearer "+kafkatest.TokenStart) || !strings.HasSuffix(first, ".\x01logicalCluster=lkc-1\x01\x01") || server.Requests() != 1 {
		t.Errorf("%d requests for a token, and the broker got %q", server.Requests(), first)
	}
	if who, err := c.Principal(); who != "User:"+kafkatest.TokenSubject || err != nil {
		t.Errorf("Principal = %q, %v", who, err)
	}

	server.Down(false)
	broker.mu.Lock()
	broker.revoked = first
	broker.mu.Unlock()
	checkNotAuthorized(t, logIn(t, c))
	kafkatest.Eventually(t, time.Minute, func() (bool, string) { err := logIn(t, c); return err == nil, fmt.Sprint(err) })
	if text := log.String(); !strings.Contains(text, `the login of client \"lockstep\" with OAUTHBEARER failed`) || strings.Contains(text, kafkatest.TokenStart) {
		t.Errorf("log of a rejected login:\n%s", text)
	}
}

//lockstep:race
func TestOAuth_TokenFileIsReadForEachLogin(t *testing.T) {
	t.Parallel()
	broker, dir := &tokenBroker{}, t.TempDir()
	file := write(t, dir, "token", nil)
	cfg := config.Cluster{Name: "dc", Brokers: saslBroker(t, "OAUTHBEARER", broker.check), SASL: &config.SASL{Mechanism: "oauthbearer", Token: config.NewSecret("file:" + file)}}
	failsSaying(t, cfg, "OAUTHBEARER", file, "is empty", "clusters.dc.sasl.token")
	c := dialConfig(t, cfg, Options{})
	first, second := kafkatest.Token("a", "", time.Hour), kafkatest.Token("b", "", time.Hour)
	for _, step := range []struct{ content, sent string }{{first + "\r\n", first}, {"", first}, {second, second}} {
		write(t, dir, "token", []byte(step.content))
		err := logIn(t, c)
		if got := broker.takeMessages(); err != nil || !strings.Contains(got, step.sent+"\x01") {
			t.Errorf("with %q in the file: %v, and the broker got %q", step.content, err, got)
		}
	}
}

//lockstep:race
func TestOAuth_FailureNamesTheCauseAndNoSecret(t *testing.T) {
	t.Parallel()
	server, brokers := kafkatest.NewTokenServer(t, time.Hour), saslBroker(t, "OAUTHBEARER", (&tokenBroker{}).check)
	serving := func(h http.HandlerFunc) func(*config.SASL) {
		other := kafkatest.ServeHTTP(t, h)
		return func(s *config.SASL) { s.TokenURL = other.URL }
	}
	closed := "http://" + kafkatest.Address(t)
	for want, change := range map[string]func(*config.SASL){
		`HTTP 401, "invalid_client wrong secret [redacted]"): check clusters.dc.sasl.client_id, client_secret`: func(s *config.SASL) {
			s.ClientSecret = config.NewSecret("other+hunter2")
		},
		"clusters.dc.sasl.token_ca_file": func(s *config.SASL) { s.TokenCAFile = "" },
		"is not reachable":               func(s *config.SASL) { s.TokenURL = closed },
		"HTTP 307": serving(func(w http.ResponseWriter, r *http.Request) {
			http.Redirect(w, r, server.URL, http.StatusTemporaryRedirect)
		}),
		"HTTP 500": serving(func(w http.ResponseWriter, r *http.Request) {
			w.WriteHeader(http.StatusInternalServerError)
			_, _ = io.Copy(w, r.Body)
		}),
		"sent no JSON with an access_token": serving(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			for _, err := io.WriteString(w, `{"access_token":"`); err == nil; {
				_, err = io.WriteString(w, strings.Repeat("hunter2", 1000))
			}
		}),
	} {
		cfg := config.Cluster{Name: "dc", Brokers: brokers, SASL: clientCredentials(server)}
		change(cfg.SASL)
		failsSaying(t, cfg, `the login of client "lockstep" with OAUTHBEARER failed`, want)
	}
	if server.Issued() != 0 {
		t.Error("a token was issued")
	}
}

//lockstep:race
func TestAuth_ChainWithoutHostName(t *testing.T) {
	t.Parallel()
	ca := newAuthority(t)
	settings := ca.server("elsewhere.test", false)
	settings.MaxVersion = tls.VersionTLS12
	brokers := newFake(t, kfake.NumBrokers(1), kfake.TLS(settings)).ListenAddrs()
	cluster := func(trusted *authority, version string) config.Cluster {
		return config.Cluster{Name: "dc", Brokers: brokers, TLS: &config.TLS{CAPEM: config.NewSecret(string(trusted.pem())), SkipHostnameVerification: true, MinVersion: version}}
	}
	if err := ping(t, cluster(ca, ""), Options{}); err != nil {
		t.Error(err)
	}
	failsSaying(t, cluster(newAuthority(t), ""), "is not trusted")
	failsSaying(t, cluster(ca, "1.3"), "protocol version")
}

// One broker requires both a client certificate and a token.
func TestReal_StoresAndTokens(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	kc := kafkatest.Start(t, kafkatest.Options{
		Security:   kafkatest.Security{MutualTLS: true, SASL: "OAUTHBEARER"},
		Properties: kafkatest.OAuthProperties(time.Hour),
	})
	server := kafkatest.NewTokenServer(t, time.Hour)
	cfg := config.Cluster{Name: "dc", Brokers: kc.Brokers(), SASL: clientCredentials(server)}
	for _, storeType := range []string{"JKS", "PKCS12"} {
		s := kc.Certs().Keytool(t, storeType)
		cfg.TLS = &config.TLS{
			TruststoreFile: s.Truststore, TruststorePassword: config.NewSecret(s.StorePassword),
			KeystoreFile: s.Keystore, KeystorePassword: config.NewSecret(s.StorePassword), KeyPassword: config.NewSecret(s.KeyPassword),
		}
		c := dialConfig(t, cfg, Options{Timeout: time.Minute})
		if id, err := c.ID(testContext(t)); id != kc.ID() || err != nil {
			t.Fatalf("%s: cluster id %q, %v", storeType, id, err)
		}
		if who, err := subject(*cfg.TLS); who != "CN=client" || err != nil {
			t.Errorf("%s: subject %q, %v", storeType, who, err)
		}
		content, err := os.ReadFile(s.Keystore)
		if err != nil {
			t.Fatal(err)
		}
		write(t, "", s.Keystore, content[:len(content)/2])
		checkNotAuthorized(t, logIn(t, c))
		write(t, "", s.Keystore, content)
		if err := logIn(t, c); err != nil {
			t.Errorf("%s, after the store was written again: %v", storeType, err)
		}
	}

	cfg.SASL.Scopes = []string{"other"}
	failsSaying(t, cfg, `client "lockstep" with OAUTHBEARER`, "insufficient_scope", "clusters.dc.sasl.scopes")
	cfg.SASL = &config.SASL{Mechanism: "oauthbearer", Token: config.NewSecret(kafkatest.Token("pat", kafkatest.TokenScope, -time.Hour))}
	failsSaying(t, cfg, `user "pat" with OAUTHBEARER`, "the token expired at", "clusters.dc.sasl.token")
	cfg.SASL, cfg.TLS.KeystoreFile = clientCredentials(server), ""
	if err := ping(t, cfg, Options{}); err == nil {
		t.Error("the broker does not require a client certificate")
	}
}
