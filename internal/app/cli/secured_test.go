package cli

import (
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockstep/api"
	"lockstep/internal/app/apitls"
	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/app/ui"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// planningBackend has a plan for every order.
type planningBackend struct{ cannedBackend }

func (planningBackend) Order(_ context.Context, link string, o model.Order) ([]model.OrderStep, error) {
	return []model.OrderStep{{Subject: link, Does: string(o.Kind), CanUndo: true, Done: !o.DryRun}}, nil
}

//lockstep:race
func TestCommands_ReachASecuredService(t *testing.T) {
	t.Parallel()
	const token = "planted-token-of-a-viewer"
	dir := t.TempDir()
	file := func(name, text string) string {
		t.Helper()
		return clitest.WriteFile(t, filepath.Join(dir, name), text)
	}
	ca, certs, err := kafkatest.NodeCerts(dir, "api", "other")
	if err != nil {
		t.Fatal(err)
	}
	cert, err := apitls.Load(certs["api"].CertFile, certs["api"].KeyFile, nil)
	if err != nil {
		t.Fatal(err)
	}
	tokens := api.Tokens{Required: true, Valid: []api.Token{api.NewToken(api.Caller{Name: "ann", Role: api.RoleViewer}, token)}}
	h := api.NewHandler(planningBackend{}, api.Options{Tokens: func() api.Tokens { return tokens }})
	srv, plain := httptest.NewUnstartedServer(h), httptest.NewServer(h)
	srv.Listener, srv.Config.ErrorLog = cert.Listener(srv.Listener), log.New(io.Discard, "", 0)
	srv.Start()
	t.Cleanup(srv.Close)
	t.Cleanup(plain.Close)

	address := srv.Listener.Addr().String()
	_, port, _ := net.SplitHostPort(address)
	configured := func(name, keys string) string {
		return " -c " + file(name, `clusters: {a: {brokers: ["127.0.0.1:1"]}, b: {brokers: ["127.0.0.1:2"]}}
links: [{name: dr, source: a, target: b, topics: {include: [x]}}]
api: {tokens: [{name: ann, role: viewer, token: `+token+`}], `+keys+"}")
	}
	secured := func(listen, cert, key string) string {
		return fmt.Sprintf("listen: %q, tls: {cert_file: %q, key_file: %q}", listen, cert, key)
	}
	own, other := certs["api"], certs["other"]
	good := configured("good.yaml", secured("0.0.0.0:"+port, own.CertFile, own.KeyFile))
	withToken, server := " --token-file "+file("token", "\ufeff"+token+"\r\n"), " --server https://"+address
	for _, c := range []struct {
		line string
		code int
		says string
	}{
		{"ready" + good, ui.ExitOK, "yes"},
		{"status" + good + withToken, ui.ExitOK, "dr"},
		{"status" + server + withToken + " --ca-file " + ca, ui.ExitOK, "dr"},
		{"status --server " + plain.URL + withToken, ui.ExitOK, "dr"},
		{"status" + configured("no-key.yaml", secured(":"+port, own.CertFile, "none.key")) + withToken, ui.ExitOK, "dr"},
		{"status" + configured("typo.yaml", "typo: 1, "+secured(":"+port, own.CertFile, own.KeyFile)) + withToken, ui.ExitOK, "the configuration has 1 error"},
		{"status" + good, ui.ExitFailed, "--token-file"},
		{"gaps" + good, ui.ExitFailed, "--token-file"},
		{"gaps" + good + " --token-file " + file("wrong", "planted-wrong-token"), ui.ExitFailed, "the token is not valid"},
		{"links pause dr --yes" + good + withToken, ui.ExitFailed, "needs operator"},
		{"failover list dr" + server + " --ca-file " + ca, ui.ExitFailed, "--token-file"},
		{"status" + server + withToken, ui.ExitFailed, "--ca-file"},
		{"gaps" + configured("other.yaml", secured(address, other.CertFile, other.KeyFile)) + withToken, ui.ExitFailed, "not the one in api.tls.cert_file"},
		{"gaps" + configured("plain.yaml", "listen: "+address) + withToken, ui.ExitFailed, "accepts only HTTPS"},
		{"gaps" + configured("new.yaml", secured(plain.Listener.Addr().String(), own.CertFile, own.KeyFile)) + withToken, ui.ExitFailed, "does not use TLS"},
		{"status" + good + " --token-file " + file("empty", "\n"), ui.ExitUsage, "--token-file"},
		{"status" + good + " --token-file " + file("two", token+"\n"+token), ui.ExitUsage, "one word"},
		{"status" + good + " --ca-file " + own.KeyFile, ui.ExitUsage, "holds no certificate"},
		{"validate" + configured("mixed.yaml", secured(address, own.CertFile, other.KeyFile)), ui.ExitUsage, "api.tls: "},
		{"config show" + good, ui.ExitOK, "[redacted]"},
	} {
		out, errs, code := lockstep(t).Run(strings.Fields(c.line)...)
		all := out + errs
		if code != c.code || !strings.Contains(all, c.says) || strings.Contains(all, "planted") || strings.Contains(all, "no service answers") {
			t.Errorf("%s: exit code %d, want %d and %q:\n%s", c.line, code, c.code, c.says, all)
		}
	}
}

// Only the service's user can read its keys, and a failover must work from any machine that has the configuration.
func TestFailover_NeedsNoKeyOfTheService(t *testing.T) {
	t.Parallel()
	p := servicetest.Start(t, servicetest.LinkLine("dr", "orders"))
	secured := strings.Replace(clitest.ReadFile(t, p.File), "api: {", `cluster: {listen: "127.0.0.1:1", peers: ["n1=127.0.0.1:1"], secret: "file:none"}
api: {tls: {cert_file: none, key_file: none}, tokens: [{name: ann, role: admin, token: "file:none"}], `, 1)
	file := clitest.TempFile(t, "lockstep.yaml", secured)
	kafkatest.Eventually(t, time.Minute, func() (bool, string) {
		out, errs, _ := lockstep(t).Run("failover", "plan", "dr", "-c", file)
		return strings.Contains(out, "failover of link dr"), out + errs
	})
	_, errs, code := lockstep(t).Run("validate", "-c", file)
	for _, key := range []string{"api.tls.key_file", "api.tokens[0].token", "cluster.secret"} {
		if code != ui.ExitUsage || !strings.Contains(errs, key) {
			t.Errorf("validate exits with %d, and must name %s:\n%s", code, key, errs)
		}
	}
}

func TestCommands_TakeTheTokenFileFromTheEnvironment(t *testing.T) {
	tokens := api.Tokens{Required: true, Valid: []api.Token{api.NewToken(api.Caller{Name: "ann", Role: api.RoleViewer}, "the-token-of-ann")}}
	srv := kafkatest.ServeHTTP(t, api.NewHandler(cannedBackend{}, api.Options{Tokens: func() api.Tokens { return tokens }}))
	file := filepath.Join(t.TempDir(), "token")
	t.Setenv("LOCKSTEP_TOKEN_FILE", file)
	if _, errs, code := lockstep(t).Run("gaps", "--server", srv.URL); code != ui.ExitUsage || !strings.Contains(errs, "LOCKSTEP_TOKEN_FILE: ") {
		t.Errorf("without the file: exit code %d: %s", code, errs)
	}
	clitest.WriteFile(t, file, "the-token-of-ann\n")
	lockstep(t).Want(ui.ExitOK, "gaps", "--server", srv.URL)
}
