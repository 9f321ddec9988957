package kafka

import (
	"crypto/tls"
	"errors"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/config"
	"lockstep/internal/test/simnet"
)

// listener accepts connections, sends reply after the first byte of each, and keeps them open.
func listener(t *testing.T, reply string) []string {
	t.Helper()
	l, err := simnet.Listen(t.Context(), "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			wg.Go(func() {
				defer conn.Close()
				_, _ = conn.Read(make([]byte, 1))
				_, _ = io.WriteString(conn, reply)
				_, _ = io.Copy(io.Discard, conn)
			})
		}
	})
	t.Cleanup(func() { _ = l.Close(); wg.Wait() })
	return []string{l.Addr().String()}
}

// failingLogin is a broker that responds to a login with an error code, as Kafka does. kfake closes the connection instead.
func failingLogin(t *testing.T, code *kerr.Error) []string {
	t.Helper()
	fake := newFake(t, kfake.NumBrokers(1), kfake.EnableSASL(), kfake.Superuser("PLAIN", "pat", "secret"))
	fake.ControlKey(int16(kmsg.SASLAuthenticate), func(r kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resp := r.ResponseKind().(*kmsg.SASLAuthenticateResponse)
		resp.ErrorCode, resp.ErrorMessage = code.Code, new("the broker's reason")
		return resp, nil, true
	})
	return fake.ListenAddrs()
}

// controllerPort is the listener of a KRaft controller. As Kafka 4.3 does, it offers the quorum's requests and neither Produce
// nor Metadata, and closes the connection at a request that it has not offered.
func controllerPort(t *testing.T, opts ...kfake.Opt) []string {
	t.Helper()
	fake := newFake(t, append(opts, kfake.NumBrokers(1))...)
	fake.Control(func(r kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		switch resp := r.ResponseKind().(type) {
		case *kmsg.ApiVersionsResponse:
			for key, version := range map[kmsg.Key]int16{kmsg.SASLHandshake: 1, kmsg.ApiVersions: 4, kmsg.SASLAuthenticate: 2, kmsg.Vote: 2} {
				resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key.Int16(), MaxVersion: version})
			}
			return resp, nil, true
		case *kmsg.SASLHandshakeResponse, *kmsg.SASLAuthenticateResponse:
			return nil, nil, false
		}
		return nil, errors.New("disabled api"), true
	})
	return fake.ListenAddrs()
}

func TestConnectError_NamesTheCauseAndTheKey(t *testing.T) {
	t.Parallel()
	ca := newAuthority(t)
	trust := &config.TLS{CAFile: write(t, t.TempDir(), "ca.pem", append([]byte("\ufeff"), ca.pem()...))}
	mutual := ca.server("b", true)
	mutual.ClientAuth, mutual.ClientCAs = tls.RequireAndVerifyClientCert, ca.pool()
	brokers := func(opts ...kfake.Opt) []string {
		return newFake(t, append(opts, kfake.NumBrokers(1))...).ListenAddrs()
	}
	secure, alerting, silent := brokers(kfake.TLS(ca.server("b", true))), listener(t, "\x15\x03\x03\x00\x02\x02\x50"), listener(t, "")
	withSASL := brokers(kfake.EnableSASL(), kfake.Superuser("PLAIN", "pat", "secret"))
	controller := controllerPort(t)
	login := func(password string) *config.SASL {
		return &config.SASL{Mechanism: "plain", Username: "pat", Password: config.NewSecret(password)}
	}
	for name, c := range map[string]struct {
		cfg  config.Cluster
		says []string
	}{
		"TLS port that closes":       {config.Cluster{Brokers: secure}, []string{secure[0], "requires TLS", "add clusters.dc.tls"}},
		"TLS port that alerts":       {config.Cluster{Brokers: alerting}, []string{alerting[0] + " requires TLS", "add clusters.dc.tls"}},
		"plaintext port":             {config.Cluster{Brokers: listener(t, "HTTP/1.1 400\r\n"), TLS: trust}, []string{"plaintext port", "remove clusters.dc.tls"}},
		"plaintext port that closes": {config.Cluster{Brokers: []string{closing(t, nil, respondToPlaintext)}, TLS: trust}, []string{"plaintext port", "remove clusters.dc.tls"}},
		"unknown CA":                 {config.Cluster{Brokers: secure, TLS: &config.TLS{}}, []string{secure[0], "not trusted", "clusters.dc.tls.ca_file"}},
		"another name":               {config.Cluster{Brokers: brokers(kfake.TLS(ca.server("b", false))), TLS: trust}, []string{"clusters.dc.tls.server_name"}},
		"no client certificate":      {config.Cluster{Brokers: brokers(kfake.TLS(mutual)), TLS: trust}, []string{"clusters.dc.tls.cert_file"}},
		"no SASL":                    {config.Cluster{Brokers: withSASL}, []string{"requires SASL", "add clusters.dc.sasl"}},
		"closed during login":        {config.Cluster{Brokers: withSASL, SASL: login("$hunter2")}, []string{`user "pat" with PLAIN`, "write env:NAME"}},
		"wrong password": {config.Cluster{Brokers: failingLogin(t, kerr.SaslAuthenticationFailed), SASL: login("hunter2 ")},
			[]string{`user "pat" with PLAIN`, "the broker's reason", "clusters.dc.sasl.username, password", "ends with a blank"}},
		"wrong mechanism":   {config.Cluster{Brokers: failingLogin(t, kerr.UnsupportedSaslMechanism), SASL: login("hunter2")}, []string{"set clusters.dc.sasl.mechanism"}},
		"port without SASL": {config.Cluster{Brokers: failingLogin(t, kerr.IllegalSaslState), SASL: login("hunter2")}, []string{"remove clusters.dc.sasl"}},
		"controller":        {config.Cluster{Brokers: controller}, []string{controller[0] + " is a KRaft controller", "set clusters.dc.brokers"}},
		"controller with SASL": {config.Cluster{Brokers: controllerPort(t, kfake.EnableSASL(), kfake.Superuser("PLAIN", "pat", "secret")), SASL: login("secret")},
			[]string{"is a KRaft controller"}},
		"silent": {config.Cluster{Brokers: silent}, []string{"no response from " + silent[0]}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c.cfg.Name = "dc"
			cluster := dialConfig(t, c.cfg, Options{Timeout: 5 * time.Second})
			_, metadata := cluster.ID(testContext(t))
			_, coordinators := cluster.Coordinators(testContext(t), []string{"g"})
			for _, err := range []error{metadata, coordinators["g"]} {
				if _, ok := errors.AsType[*ConnectError](err); !ok || strings.Contains(err.Error(), "hunter2") {
					t.Fatalf("error %v", err)
				}
				for _, want := range c.says {
					if !strings.Contains(err.Error(), want) {
						t.Errorf("no %q in: %v", want, err)
					}
				}
			}
		})
	}
}

// respondToPlaintext returns a response with the request's correlation id, and nothing for a TLS handshake. Kafka takes that for
// too large a request, while kfake waits for the rest.
func respondToPlaintext(request []byte) []byte {
	const handshake = 22
	if len(request) < 12 || request[0] == handshake {
		return nil
	}
	return append([]byte{0, 0, 0, 4}, request[8:12]...)
}

// closing is a listener that closes each connection after its reply to the first bytes. It terminates TLS if cfg is set.
func closing(t *testing.T, cfg *tls.Config, reply func(request []byte) []byte) string {
	t.Helper()
	l, err := simnet.Listen(t.Context(), "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if cfg != nil {
		l = tls.NewListener(l, cfg)
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			wg.Go(func() {
				request := make([]byte, 1<<16)
				n, _ := conn.Read(request)
				_, _ = conn.Write(reply(request[:n]))
				_ = conn.Close()
			})
		}
	})
	t.Cleanup(func() { _ = l.Close(); wg.Wait() })
	return l.Addr().String()
}

func TestDeadBrokerBehindAProxy_BlamesNeitherTLSNorSASL(t *testing.T) {
	t.Parallel()
	ca := newAuthority(t)
	trust := &config.TLS{CAFile: write(t, t.TempDir(), "ca.pem", ca.pem())}
	for name, c := range map[string]struct {
		client *config.TLS
		proxy  *tls.Config
	}{
		"plaintext":           {},
		"TLS to the broker":   {trust, nil},
		"TLS ends at a proxy": {trust, ca.server("b", true)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			addr := closing(t, c.proxy, func([]byte) []byte { return nil })
			cluster := dialConfig(t, config.Cluster{Name: "dc", Brokers: []string{addr}, TLS: c.client}, Options{Timeout: 5 * time.Second})
			_, explained := cluster.ID(testContext(t))
			_, bare := offersOf(testContext(t), cluster.probe.SeedBrokers()[0]) // as lanes and syncs get it
			for _, err := range []error{explained, bare} {
				if err == nil || !strings.Contains(err.Error(), addr+" closed the connection") || !Transient(err) {
					t.Fatalf("error %v", err)
				}
				if text := strings.ToUpper(err.Error()); strings.Contains(text, "TLS") || strings.Contains(text, "SASL") {
					t.Errorf("error %v", err)
				}
			}
		})
	}
}

//lockstep:race
func TestUnreachable_NamesTheBroker(t *testing.T) {
	t.Parallel()
	cut := newCutter()
	c := dialFake(t, newFake(t, kfake.NumBrokers(3)), Options{Dialer: cut.dial})
	meta, err := c.Metadata(testContext(t))
	if err != nil {
		t.Fatal(err)
	}
	cut.setRefused(meta.Brokers[1], true)
	cut.cut(meta.Brokers[1])
	if errs := c.Unreachable(testContext(t), meta); len(errs) != 1 || !strings.Contains(errs[0].Error(), "broker 1 at "+meta.Brokers[1]) {
		t.Errorf("errors %v", errs)
	}
}
