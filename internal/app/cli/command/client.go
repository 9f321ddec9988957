package command

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"

	"lockstep/api"
	"lockstep/config"
	"lockstep/internal/app/apitls"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/input"
	"lockstep/internal/base/waiting"
)

// tokenFileVariable stands in for --token-file, so that the commands that Lockstep prints as remedies work as they are.
const tokenFileVariable = "LOCKSTEP_TOKEN_FILE"

// configuredClient returns a client of the service that runs with these settings.
func (e *Env) configuredClient(ctx context.Context, a config.API) (*api.Client, error) {
	if a.TLS == nil {
		return e.client(ctx, "http://"+a.Listen, apitls.Trust{})
	}
	host, port, _ := net.SplitHostPort(a.Listen)
	if ip, _ := netip.ParseAddr(host); host == "" || ip.IsUnspecified() {
		host = "127.0.0.1" // a listener on every IPv6 address takes IPv4 too
	}
	return e.client(ctx, "https://"+net.JoinHostPort(host, port), apitls.Trust{CertFile: a.TLS.CertFile, Host: host})
}

// client returns a client of server that uses --ca-file and --token-file.
func (e *Env) client(ctx context.Context, server string, trust apitls.Trust) (*api.Client, error) {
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
		return svc, nil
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
	return svc, nil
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
