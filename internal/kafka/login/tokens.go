package login

import (
	"context"
	"log/slog"

	"lockstep/config"
)

// Tokens are the bearer tokens for an HTTP service. They are renewed when they are used, so there is nothing to close.
type Tokens struct{ server renewer[token] }

// NewTokens returns the Tokens of cfg's token server. It sends no request.
func NewTokens(cfg config.SASL) *Tokens {
	return &Tokens{renewer[token]{onUse: true, log: slog.New(slog.DiscardHandler),
		fetch: func(ctx context.Context) (lease[token], error) { return fetchToken(ctx, cfg) }}}
}

// Get returns a valid token. Its errors about credentials are of type *Error.
func (t *Tokens) Get(ctx context.Context) (string, error) {
	got, err := t.server.get(ctx)
	return got.text, err
}

// Rejected records that the service rejected a token, so that the token is renewed early.
func (t *Tokens) Rejected() { t.server.rejected() }
