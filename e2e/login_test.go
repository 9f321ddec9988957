package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"lockstep/internal/test/kafkatest"
)

// Sessions last 3 s and tokens 8 s, on both clusters. The source is configured by a client.properties with JKS stores and a token
// server; the target has a token file. A broker closes a connection that has not logged in again in time.
func TestLogin_SessionsAndTokensExpireUnderTraffic(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	const lifetime = 8 * time.Second
	cs := kafkatest.StartAll(t,
		kafkatest.Options{Security: kafkatest.Security{MutualTLS: true, SASL: "OAUTHBEARER"}, Properties: kafkatest.OAuthProperties(3 * time.Second)},
		kafkatest.Options{Security: kafkatest.Security{SASL: "OAUTHBEARER"}, Properties: kafkatest.OAuthProperties(3 * time.Second), Proxied: true})
	src, dst := cs[0], cs[1]
	dst.Proxy(1).Delay(20 * time.Millisecond) // so that produce requests are in flight when a session ends
	server, stores, dir := kafkatest.NewTokenServer(t, lifetime), src.Certs().Keytool(t, "JKS"), t.TempDir()
	properties, tokenFile := filepath.Join(dir, "client.properties"), filepath.Join(dir, "token")
	replaceFile(t, properties, fmt.Sprintf(`security.protocol=SASL_SSL
ssl.truststore.location=%s
ssl.keystore.location=%s
ssl.keystore.password=%s
ssl.key.password=%s
sasl.mechanism=OAUTHBEARER
sasl.login.callback.handler.class=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler
sasl.oauthbearer.token.endpoint.url=%s
sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required \
  clientId="%s" clientSecret="%s" scope="%s" \
  ssl.truststore.location="%s" ssl.truststore.type="PEM";
`, stores.Truststore, stores.Keystore, stores.StorePassword, stores.KeyPassword, server.URL,
		kafkatest.TokenClientID, kafkatest.TokenClientSecret, kafkatest.TokenScope, server.CAFile))
	renewTokenFile(t, tokenFile, lifetime)

	topics := []string{ // for plain, transactional and keyed traffic
		kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: 3}), kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: 2}), kafkatest.Topic(t, src),
	}
	cfg := linkBetween(src, dst, topics)
	cfg.primaryMore = fmt.Sprintf(", properties: %q", properties)
	cfg.backupMore = fmt.Sprintf(", sasl: {mechanism: oauthbearer, token: %q}", "file:"+tokenFile)
	s := newService(t, cfg)
	s.repeats = 50 // each client reports the outage
	validated := s.command("validate", "--verbose").want(t, 0)
	x := startTraffic(t, src, topics, seeded(t)).dense()
	s.start()
	was := s.opened(src, topics...)
	tokens := func(more int64) {
		t.Helper()
		want := server.Issued() + more
		kafkatest.Eventually(t, 2*time.Minute, func() (bool, string) { return server.Issued() >= want, fmt.Sprint(server.Issued(), " tokens") })
	}
	tokens(4)
	x.paused(func() {
		s.equal(src, dst, topics...)
		s.undisturbed(src, was, false, topics...)
		dense(t, src, dst, topics[0])
	})

	t.Log("the token server is down for longer than a token lasts")
	server.Down(true)
	kafkatest.Eventually(t, time.Minute, func() (bool, string) {
		return strings.Contains(s.now().log(), `the login of client \"lockstep\" with OAUTHBEARER failed (the token server`), tail(s.now().log(), 10)
	})
	server.Down(false)
	tokens(2)
	x.end()
	s.equal(src, dst, topics...)

	output := fmt.Sprint(validated, s.command("config", "show").want(t, 0), s.command("status", "--verbose").want(t, 0), s.metrics())
	s.stop()
	if output += s.now().log(); strings.Contains(output, "hunter2") || strings.Contains(output, kafkatest.TokenStart) {
		t.Errorf("a secret shows in:\n%s", output)
	}
}

func replaceFile(t *testing.T, file, text string) {
	t.Helper()
	if err := errors.Join(os.WriteFile(file+".new", []byte(text), 0o600), os.Rename(file+".new", file)); err != nil {
		t.Error(err)
	}
}

// renewTokenFile writes a token now, and a new one whenever half its lifetime has passed, as the kubelet does.
func renewTokenFile(t *testing.T, file string, lifetime time.Duration) {
	t.Helper()
	renew := func() { replaceFile(t, file, kafkatest.Token("lockstep", kafkatest.TokenScope, lifetime)+"\n") }
	renew()
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	t.Cleanup(func() { cancel(); wg.Wait() })
	wg.Go(func() {
		for rest(ctx, lifetime/2); ctx.Err() == nil; rest(ctx, lifetime/2) {
			renew()
		}
	})
}
