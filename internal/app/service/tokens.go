package service

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"lockstep/api"
	"lockstep/config"
	"lockstep/internal/app/apitoken"
	"lockstep/internal/base/input"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/xslices"
)

// tokensCached is how long the values of tokens are used before their files are read again.
const tokensCached = time.Second

// tokens are the API's tokens on this node.
type tokens struct {
	log *slog.Logger
	// The token that the service has created, which is valid only while the configuration has none.
	file, owner string

	mu      sync.Mutex
	cfg     *config.Config
	cached  api.Tokens
	readAt  time.Time
	invalid map[string]bool // by name
}

func newTokens(cfg *config.Config, log *slog.Logger) *tokens {
	return &tokens{log: log, cfg: cfg, file: apitoken.File(input.Absolute(cfg.Node.DataDir)), owner: apitoken.Owner()}
}

// renewToken replaces the token in the data directory, which the caller must have locked. Copying does not depend on it.
func renewToken(cfg *config.Config, log *slog.Logger) {
	if err := apitoken.Create(cfg.Node.DataDir, cfg.API.Address()); err != nil {
		log.Warn("without api.tokens, the API accepts no changes until the next start", "error", err)
	}
}

// current returns the tokens that are valid now. One that cannot be read, or has the value of another, is not.
func (t *tokens) current() api.Tokens {
	t.mu.Lock()
	defer t.mu.Unlock()
	list := t.cfg.API.TokenList()
	if len(list) == 0 {
		return t.own()
	}
	if time.Since(t.readAt) < tokensCached {
		return t.cached
	}
	values, errs, uses := make([]string, len(list)), make([]error, len(list)), map[string]int{}
	for i, token := range list {
		values[i], errs[i] = token.Reveal()
		uses[values[i]]++
	}
	next, invalid := api.Tokens{Required: true}, map[string]bool{}
	for i, token := range list {
		err := errs[i]
		if err == nil && uses[values[i]] > 1 {
			err = errors.New("another token has the same value")
		}
		switch was := t.invalid[token.Name]; {
		case err != nil && !was:
			t.log.Warn("an API token is rejected from now on", "token", token.Name, "error", err)
		case err == nil && was:
			t.log.Info("an API token is accepted again", "token", token.Name)
		}
		if invalid[token.Name] = err != nil; err == nil {
			next.Valid = append(next.Valid, api.NewToken(api.Caller{Name: token.Name, Role: api.Role(token.Role)}, values[i]))
		}
	}
	t.cached = next
	t.invalid = invalid
	t.readAt = time.Now()
	return next
}

// own returns the token of the data directory. It has no name, so a change is stored with the user that the command names.
func (t *tokens) own() api.Tokens {
	own := api.Tokens{File: t.file, Owner: t.owner}
	if secret, err := apitoken.Read(t.file); err == nil { // deleting the file revokes it
		own.Valid = []api.Token{api.NewToken(api.Caller{Role: api.RoleAdmin}, secret)}
	}
	return own
}

// apply takes the tokens of a configuration that was loaded again.
func (t *tokens) apply(loaded *config.Config) {
	t.mu.Lock()
	defer t.mu.Unlock()
	next := config.InForce(t.cfg, loaded)
	if slices.ContainsFunc(config.Diff(t.cfg, next), func(c config.Change) bool { return c.Key == "api.tokens" }) {
		names := xslices.Map(next.API.TokenList(), func(token config.APIToken) string { return token.Name + ":" + token.Role })
		t.log.Info("API tokens changed", "tokens", names)
	}
	t.cfg, t.readAt = next, time.Time{}
}

// watch applies the tokens of a changed file until ctx ends. It does not depend on the reloader, which waits for a quorum
// before it starts, and for links while it applies a change.
func (t *tokens) watch(ctx context.Context, set *Settings) {
	last, applied := set.content.hash, set.content.hash
	for pause.For(ctx, pollEvery) {
		seen := set.readFile()
		steady := seen.hash == last // not half written
		if last = seen.hash; !steady || seen.hash == applied || seen.err != nil {
			continue
		}
		source := set.source
		source.Text, source.Running = seen.text, set.First
		if loaded, err := config.Load(source); err == nil { // the reloader reports errors
			t.apply(loaded)
			applied = seen.hash
		}
	}
}
