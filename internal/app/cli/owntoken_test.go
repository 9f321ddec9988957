package cli

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/simnet"
)

const needsToken = "needs the service's token"

// withOwnToken runs a test with a copying node that has no api.tokens.
func withOwnToken(t *testing.T, test func(t *testing.T, p *servicetest.Node, token string)) {
	t.Helper()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := withOrders(t, ordersLinks)
		p.Run(ordersLinks)
		p.Await("dr:orders/0 copying")
		token := strings.TrimSpace(clitest.ReadFile(t, p.TokenFile()))
		test(t, p, token)
		if strings.Contains(p.Log(), token) {
			t.Error("the log has the token")
		}
	})
}

func TestOwnToken_ChangeNeedsItAndTheRefusalPrintsTheCommand(t *testing.T) {
	t.Parallel()
	withOwnToken(t, func(t *testing.T, p *servicetest.Node, token string) {
		for path, body := range map[string]string{"orders": `{"kind":"pause"}`, "failover": `{"force":true}`} {
			resp, err := simnet.HTTPClient().Post("http://"+p.Listen+"/api/v1/links/dr/"+path, "application/json", strings.NewReader(body))
			if err != nil || resp.Body.Close() != nil || resp.StatusCode != http.StatusForbidden {
				t.Fatalf("POST %s without a token: %+v, %v", path, resp, err)
			}
		}
		stale := clitest.TempFile(t, "token", "a-token-of-an-earlier-start")
		for _, flags := range []string{"", " --token-file " + stale} {
			r := lockstep(t).With("--server", "http://"+p.Listen, "--width", "40")
			r.Line(ui.ExitOK, "status"+flags)
			for _, line := range []string{"links pause dr --yes", "links resume dr --yes", "console"} {
				refusal := r.Line(ui.ExitFailed, line+flags)
				_, works, _ := strings.Cut(refusal.Stderr, "Run:\n"+ui.CommandIndent+"lockstep ")
				if strings.Contains(refusal.Text(), token) || strings.Count(works, "\n") != 1 {
					t.Fatal(refusal.Text())
				}
				lockstep(t).Line(ui.ExitOK, works)
			}
		}
	})
}

func TestOwnToken_CommandsFindItThroughTheConfiguration(t *testing.T) {
	t.Parallel()
	withOwnToken(t, func(t *testing.T, p *servicetest.Node, token string) {
		r := lockstep(t).For(p)
		r.Line(ui.ExitOK, "links pause dr --yes")
		r.Await(time.Minute, "links show dr -o json", func(o clitest.Output) bool { return strings.Contains(o.Stdout, standby.Operator()) })
		r.Line(ui.ExitOK, "links resume dr --yes --server http://"+p.Listen)
		r.Line(ui.ExitOK, "console", "http://"+p.Listen+"/#token="+token)
		for name, content := range supportBundle(t, "-c", p.File) {
			if strings.Contains(content, token) {
				t.Errorf("%s of a support bundle has the token", name)
			}
		}
		clitest.Edit(t, p.File, "api: {", "misspelt: 1\napi: {")
		r.Line(ui.ExitOK, "links pause dr --yes")
	})
}

func TestOwnToken_GoesOnlyToItsService(t *testing.T) {
	t.Parallel()
	withOwnToken(t, func(t *testing.T, p *servicetest.Node, _ string) {
		other := kafkatest.ServeHTTP(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Authorization") != "" {
				t.Errorf("another server got a token with %s", r.URL)
			}
			if strings.HasSuffix(r.URL.Path, "/whoami") {
				fmt.Fprintf(w, `{"schema":1,"role":"viewer","token_file":%q}`, p.File)
				return
			}
			http.Error(w, `{"schema":1,"error":{"code":"forbidden","message":"from the other"}}`, http.StatusForbidden)
		})).URL
		r := lockstep(t).For(p)
		if out := r.Line(ui.ExitFailed, "links pause dr --yes --server "+other, "from the other"); strings.Contains(out.Text(), "--token-file") {
			t.Errorf("another server had a file asked for: %s", out.Text())
		}
		clitest.Edit(t, p.File, p.Listen, strings.TrimPrefix(other, "http://")) // it would apply at the next start
		r.Line(ui.ExitFailed, "links pause dr --yes", "from the other")
	})
}

func TestOwnToken_IsRevokedByARestartAndWithItsFile(t *testing.T) {
	t.Parallel()
	withOwnToken(t, func(t *testing.T, p *servicetest.Node, token string) {
		p.Stop()
		if err := os.Chmod(p.TokenFile(), 0o644); err != nil {
			t.Fatal(err)
		}
		p.Run(ordersLinks)
		p.Await("dr:orders/0 copying")
		if info, err := os.Stat(p.TokenFile()); err != nil || info.Mode() != 0o600 {
			t.Errorf("the token's file: %v, %v", info, err)
		}
		r := lockstep(t).For(p)
		r.Line(ui.ExitFailed, "links pause dr --yes --token-file "+clitest.TempFile(t, "old", token), needsToken)

		kept := filepath.Join(t.TempDir(), "kept")
		if err := os.Rename(p.TokenFile(), kept); err != nil {
			t.Fatal(err)
		}
		r.Line(ui.ExitFailed, "links pause dr --yes --token-file "+kept, needsToken, "restart the service")
		r.Line(ui.ExitOK, "status")
		r.Line(ui.ExitOK, "failover run dr --yes") // it uses its own Kafka login
	})
}

func TestRun_PrintsTheSignInLinkOnlyAtATerminal(t *testing.T) {
	t.Parallel()
	for _, screen := range []bool{false, true} {
		kafkatest.Simulate(t, func(t *testing.T) {
			p := withOrders(t, ordersLinks)
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			run := func(e *command.Env, args []string) int { e.Screen = screen; return RunContext(ctx, e, args) }
			out := clitest.New(t, run).For(p).Want(ui.ExitOK, "run").Text()
			token := strings.TrimSpace(clitest.ReadFile(t, p.TokenFile()))
			if n := strings.Count(out, token); n > 1 || (n == 1) != screen || screen && !strings.Contains(out, "/#token="+token+"\n") {
				t.Errorf("at a terminal: %v:\n%s", screen, out)
			}
		})
	}
}
