package login

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"golang.org/x/oauth2"

	"lockstep/config"
)

// tokenServer names a token server in errors, with the address of the proxy that leads to it.
func tokenServer(tokenURL string, proxy func(*http.Request) (*url.URL, error)) string {
	server := "the token server " + tokenURL
	if u, err := url.Parse(tokenURL); err == nil {
		if via, _ := proxy(&http.Request{URL: u}); via != nil { // the request reports an error
			return server + " (through the proxy " + via.Host + ")"
		}
	}
	return server
}

// tokenError shows no body of a response, which may hold a token or repeat the request.
func tokenError(err error, cfg config.SASL, server, secret, signed string) error {
	if rejected, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		status := rejected.Response.StatusCode
		e := &Error{Cause: fmt.Sprintf("%s responded with HTTP %d", server, status), Keys: "token_url, and the token server"}
		if reason := strings.TrimSpace(rejected.ErrorCode + " " + rejected.ErrorDescription); reason != "" {
			e.Cause += fmt.Sprintf(", %.200q", redact(reason, cfg.ClientID, secret, signed))
		}
		switch {
		case rejected.ErrorCode == "invalid_scope":
			e.Keys = "scopes"
		case status == http.StatusBadRequest || status == http.StatusUnauthorized || status == http.StatusForbidden:
			e.Keys = credentialKeys(cfg, signed)
		}
		return e
	}
	if untrusted, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return &Error{Cause: fmt.Sprintf("the certificate of %s is not trusted: %v", server, untrusted.Err), Keys: "token_ca_file"}
	}
	if alert, ok := errors.AsType[*net.OpError](err); ok && alert.Op == "remote error" {
		return &Error{Cause: fmt.Sprintf("%s rejected the TLS connection: %v", server, alert.Err), Keys: certificateKeys}
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return &Error{Cause: fmt.Sprintf("%s did not respond within %s", server, fetchTimeout), Keys: "token_url, and the token server"}
	}
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return &Error{Cause: fmt.Sprintf("%s is not reachable: %v", server, failed.Err), Keys: "token_url, and the token server"}
	}
	return &Error{Cause: server + " sent no JSON with an access_token within the limits of time and size", Keys: "token_url"}
}

// redact removes the credentials of a request from a text. An assertion is removed by its parts, which a server may quote singly.
func redact(text, clientID, secret, signed string) string {
	basic := base64.StdEncoding.EncodeToString([]byte(url.QueryEscape(clientID) + ":" + url.QueryEscape(secret)))
	for _, form := range append([]string{signed, basic, url.QueryEscape(secret), secret}, strings.Split(signed, ".")...) {
		if form != "" {
			text = strings.ReplaceAll(text, form, config.Redacted)
		}
	}
	return text
}

// credentialKeys says what to check after the token server has rejected the client.
func credentialKeys(cfg config.SASL, signed string) string {
	switch t, _ := parseToken(signed); {
	case !t.expires.IsZero() && time.Now().After(t.expires):
		return "assertion, which expired at " + t.expires.UTC().Format(time.RFC3339)
	case cfg.Assertion.IsSet():
		return "client_id, assertion, grant_type and scopes"
	case signed != "":
		return "client_id, assertion_key_file, assertion_key_id, assertion_audience and grant_type, and this machine's clock"
	case !cfg.ClientSecret.IsSet():
		return "client_id, " + certificateKeys
	}
	return "client_id, client_secret, scopes and audience"
}
