package command

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"

	"lockstep/api"
	"lockstep/config"
	"lockstep/internal/app/apitls"
	"lockstep/internal/app/apitoken"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/input"
	"lockstep/internal/base/waiting"
)

// tokenFileVariable stands in for --token-file, so that the commands that Lockstep prints as remedies work as they are.
const tokenFileVariable = "LOCKSTEP_TOKEN_FILE"

// called is the service that a command has last made a client of.
type called struct {
	svc           *api.Client
	server, token string
}

// configuredClient returns a client of the service that runs with these settings.
func (e *Env) configuredClient(ctx context.Context, c config.Contact) (*api.Client, error) {
	if c.TLS == nil {
		return e.client(ctx, "http://"+c.Address(), apitls.Trust{}, c)
	}
	host, _, _ := net.SplitHostPort(c.Listen)
	if host != "localhost" {
		host, _, _ = net.SplitHostPort(c.Address())
	}
	return e.client(ctx, "https://"+c.Address(), apitls.Trust{CertFile: c.TLS.CertFile, Host: host}, c)
}

// client returns a client of server that uses --ca-file and --token-file. Without a token file, it sends the token of the
// configured service if server is that service.
func (e *Env) client(ctx context.Context, server string, trust apitls.Trust, configured config.Contact) (*api.Client, error) {
	trust.CAFile = e.CAFile
	hc, err := trust.Client()
	if err != nil {
		return nil, ui.Usage(fmt.Errorf("--ca-file: %w", input.Explain(e.CAFile, err)))
	}
	hc.Transport = trackedTransport{hc.Transport}
	svc, err := api.NewClient(server, hc)
	if err != nil {
		return nil, ui.Usage(fmt.Errorf("--server: %w", err))
	}
	file, from := e.TokenFile, "--token-file"
	if file == "" {
		file, from = os.Getenv(tokenFileVariable), tokenFileVariable
	}
	if file == "" {
		e.called = withOwnToken(svc, server, configured)
		return e.called.svc, nil
	}
	if e.token == "" {
		wait := waiting.BeginUnlimited(ctx, "the file of "+from)
		e.token, err = input.Await(ctx, func() (string, error) { return readToken(file) })
		wait.End(ctx)
	}
	if err == nil {
		svc, err = svc.WithToken(e.token)
	}
	if err != nil {
		return nil, ui.Usage(fmt.Errorf("%s: %w", from, input.Explain(file, err)))
	}
	e.called = called{svc, server, e.token}
	return svc, nil
}

// withOwnToken adds the token of the data directory if it can. Reading needs none, and ExplainRefusal helps with the rest.
func withOwnToken(svc *api.Client, server string, c config.Contact) called {
	if u, err := url.Parse(server); err == nil && c.DataDir != "" && u.Host == c.Address() && len(c.TokenList()) == 0 {
		token := apitoken.For(c.DataDir, u.Host)
		if signed, err := svc.WithToken(token); err == nil {
			return called{signed, server, token}
		}
	}
	return called{svc: svc, server: server}
}

func readToken(file string) (string, error) {
	data, err := input.ReadFile(file, input.MaxSecret)
	if err != nil {
		return "", err
	}
	text, err := input.Text(data)
	if err != nil {
		return "", fmt.Errorf("%q: %w", file, err)
	}
	if text = input.Trim(text); text == "" {
		return "", fmt.Errorf("%q is empty", file)
	}
	return text, nil
}

// denied reports whether a service is there, but this command may not use it or does not trust it.
func denied(err error) bool {
	if e, ok := errors.AsType[*api.Error](err); ok {
		return e.Code == api.CodeUnauthorized || e.Code == api.CodeForbidden || e.Code == api.CodeRateLimited
	}
	return errors.Is(err, apitls.ErrHandshake) || errors.Is(err, api.ErrNeedsTLS)
}
