package login

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"lockstep/config"
	"lockstep/internal/base/input"
)

// token is a bearer token. Subject and expiry are known only of a JWT, and are not verified: that is the broker's job.
type token struct {
	text    string
	subject string
	expires time.Time
}

func parseToken(text string) (token, error) {
	t := token{text: strings.TrimPrefix(input.Trim(text), "Bearer ")}
	if strings.HasPrefix(t.text, "{") || strings.ContainsFunc(t.text, func(r rune) bool { return r <= ' ' || r > '~' || r == '"' }) {
		return token{}, errors.New("it has blanks, quotes or JSON in it, and must be the access token alone")
	}
	parts := strings.Split(t.text, ".")
	if len(parts) != 3 {
		return t, nil
	}
	var claims struct {
		Sub string
		Exp float64
	}
	payload, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(parts[1], "="))
	if err != nil || json.Unmarshal(payload, &claims) != nil {
		return t, nil
	}
	t.subject = claims.Sub
	if claims.Exp > 0 && claims.Exp < 1e11 {
		t.expires = time.UnixMilli(int64(claims.Exp * 1000))
	}
	return t, nil
}

// bearer is OAUTHBEARER.
type bearer struct {
	cfg    config.SASL
	server *renewer[token]       // unused with cfg.Token
	sent   atomic.Pointer[token] // at the last login
}

func newBearer(cfg config.SASL, log *slog.Logger) *bearer {
	b := &bearer{cfg: cfg, server: &renewer[token]{log: log, fetch: func(ctx context.Context) (lease[token], error) { return fetchToken(ctx, cfg) }}}
	b.sent.Store(&token{})
	return b
}

func (b *bearer) Mechanism() sasl.Mechanism {
	extensions := map[string]string{}
	for _, e := range b.cfg.Extensions {
		name, value, _ := strings.Cut(e, "=")
		extensions[name] = value
	}
	return oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
		t, err := b.token(ctx)
		if err != nil {
			return oauth.Auth{}, err
		}
		b.sent.Store(&t)
		return oauth.Auth{Token: t.text, Extensions: extensions}, nil
	})
}

func (b *bearer) token(ctx context.Context) (t token, err error) {
	if !b.cfg.Token.IsSet() {
		return b.server.get(ctx)
	}
	text, err := b.cfg.Token.Reveal()
	if err == nil {
		t, err = parseToken(text)
	}
	if err == nil {
		return t, nil
	}
	if last := b.sent.Load(); time.Now().Before(last.expires) { // the file is being replaced
		return *last, nil
	}
	return token{}, &Error{Cause: "read the token: " + err.Error(), Keys: "token"}
}

func (b *bearer) Who() string {
	switch subject := b.sent.Load().subject; {
	case b.cfg.ClientID != "":
		return fmt.Sprintf("client %q", b.cfg.ClientID)
	case subject != "":
		return fmt.Sprintf("user %q", subject)
	}
	return "the token's user"
}

func (b *bearer) Principal() (string, error) {
	if name := cmp.Or(b.sent.Load().subject, b.cfg.ClientID); name != "" {
		return name, nil
	}
	return "", errors.New("the token does not name its user")
}

func (b *bearer) Remedy(key string) string {
	if expires := b.sent.Load().expires; !expires.IsZero() && time.Now().After(expires) {
		when := "the token expired at " + expires.UTC().Format(time.RFC3339)
		if b.cfg.Token.IsSet() {
			return when + ": renew what " + key + ".token names"
		}
		return when + ": check the clocks of this machine and of the token server"
	}
	keys := ".scopes, audience and extensions"
	if b.cfg.Token.IsSet() {
		keys = ".token and extensions"
	}
	return "the broker probably expects another issuer, audience or scope: check " + key + keys
}

func (b *bearer) Rejected() {
	if !b.cfg.Token.IsSet() {
		b.server.rejected()
	}
}

func (b *bearer) Close() { b.server.close() }
