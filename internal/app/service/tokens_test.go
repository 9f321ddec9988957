package service

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"lockstep/api"
	"lockstep/config"
)

const annToken, bobToken, nextToken = "planted-token-of-ann", "planted-token-of-bob", "planted-token-next"

// watchedTokens are the tokens of a watched file.
type watchedTokens struct {
	*watched
	tokens *tokens
}

func newWatchedTokens(t *testing.T, text string) watchedTokens {
	t.Helper()
	w := newWatched(t, config.Source{}, text)
	ts := &tokens{log: w.log, cfg: w.set.First}
	w.local = ts.apply
	return watchedTokens{w, ts}
}

// accepts fails the test unless exactly these of the three tokens are accepted.
func (w watchedTokens) accepts(want ...string) {
	w.t.Helper()
	var got []string
	for _, token := range []string{annToken, bobToken, nextToken} {
		r, response := httptest.NewRequest(http.MethodGet, "http://127.0.0.1/api/v1/whoami", nil), httptest.NewRecorder()
		r.Header.Set("Authorization", "Bearer "+token)
		api.NewHandler(nil, api.Options{Tokens: w.tokens.current}).ServeHTTP(response, r)
		if response.Code == http.StatusOK {
			got = append(got, token)
		}
	}
	if fmt.Sprint(got) != fmt.Sprint(want) || strings.Contains(w.out.String(), "planted") {
		w.t.Errorf("accepts %v, want %v; logged:\n%s", got, want, &w.out)
	}
}

func withTokens(more string, tokens ...string) string {
	for i, token := range tokens {
		tokens[i] = fmt.Sprintf("{name: t%d, role: admin, token: %q}", i, token)
	}
	return with(reloadBase, fmt.Sprintf("api: {tokens: [%s]%s}", strings.Join(tokens, ", "), more))
}

//lockstep:race
func TestTokens_FileRotatesAndFailsClosedAlone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "token")
		store := func(text string) {
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			<-time.After(tokensCached)
		}
		store(annToken + "\n")
		w := newWatchedTokens(t, withTokens("", "file:"+file, bobToken))
		w.accepts(annToken, bobToken)
		store("\ufeff" + nextToken + " \r\n")
		w.accepts(bobToken, nextToken)
		for _, revoked := range []string{"", "short"} {
			store(revoked)
			w.accepts(bobToken)
		}
		if n := strings.Count(w.out.String(), "level=WARN"); n != 1 {
			t.Errorf("%d warnings:\n%s", n, &w.out)
		}
		store(bobToken)
		w.accepts()
		store("")
		if set, err := LoadSettings(w.set.source); err != nil || len(set.First.Warnings) != 1 {
			t.Errorf("a restart with one revoked token: %v", err)
		}
	})
}

//lockstep:race
func TestTokens_ApplyWithoutTheOtherNodes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWatchedTokens(t, withTokens("", annToken))
		w.agreed = func(map[string]string) bool { return false }
		w.write(withTokens("", bobToken))
		w.polls(2)
		w.puts()
		w.accepts(bobToken)

		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		go w.tokens.watch(ctx, w.set) // the reloader does not run before there is a quorum
		w.write(withTokens("", nextToken))
		<-time.After(2 * pollEvery)
		synctest.Wait()
		w.accepts(nextToken)
	})
}

func TestTokens_ReloadNeverOpensAPublicListener(t *testing.T) {
	t.Parallel()
	const public = `, listen: "0.0.0.0:1", tls: {cert_file: tokens.go, key_file: tokens.go}` // is only validated
	w := newWatchedTokens(t, withTokens(public, annToken))
	for _, text := range []string{withTokens(public), reloadBase} {
		w.write(text)
		w.polls(2)
		w.accepts(annToken)
	}
	if pending := fmt.Sprint(w.Status().Pending); !strings.Contains(pending, "api.tokens") || strings.Contains(pending, "planted") {
		t.Errorf("pending: %s", pending)
	}
}

func TestTokens_OwnTokenIsValidOnlyWithoutConfiguredOnes(t *testing.T) {
	t.Parallel()
	w := newWatchedTokens(t, reloadBase)
	w.tokens.file = filepath.Join(t.TempDir(), "api.token")
	if err := os.WriteFile(w.tokens.file, []byte(bobToken), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := w.tokens.current(); got.Required || len(got.Valid) != 1 {
		t.Errorf("without api.tokens: %+v", got)
	}
	w.write(withTokens("", annToken))
	w.polls(2)
	w.accepts(annToken)
}

// A restore may run beside a service, in the same working directory.
func TestNewCopy_LeavesTheDataDirectoryAlone(t *testing.T) {
	t.Parallel()
	cfg, err := config.Load(config.Source{Text: []byte(reloadBase)})
	if err != nil {
		t.Fatal(err)
	}
	cfg.Node.DataDir = t.TempDir()
	if _, err := NewCopy(cfg, slog.New(slog.DiscardHandler)); err != nil {
		t.Fatal(err)
	}
	if files, err := os.ReadDir(cfg.Node.DataDir); err != nil || len(files) > 0 {
		t.Errorf("it has %v: %v", files, err)
	}
}
