package login

import (
	"context"
	"crypto/tls"
	"net/http"
	"net/url"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"lockstep/config"
	"lockstep/internal/kafka/keystore"
)

const (
	// unknownLifetime is assumed for a token that neither is a JWT nor comes with expires_in.
	unknownLifetime = 5 * time.Minute
	maxHeaderBytes  = 64 << 10 // the library reads at most 1 MiB of a body

	certificateKeys = "token_cert_pem and token_key_pem, or token_keystore_file"
)

// fetchToken requests a token. Secrets, keys and certificates are read each time.
func fetchToken(ctx context.Context, cfg config.SASL) (none lease[token], err error) {
	signed, err := assertion(cfg)
	if err != nil {
		return none, err
	}
	grant, err := tokenRequest(cfg, signed)
	if err != nil {
		return none, err
	}
	client, err := tokenClient(cfg)
	if err != nil {
		return none, err
	}
	got, err := grant.Token(context.WithValue(ctx, oauth2.HTTPClient, client))
	if err != nil {
		return none, tokenError(err, cfg, tokenServer(cfg.TokenURL, http.ProxyFromEnvironment), grant.ClientSecret, signed)
	}
	t, err := parseToken(got.AccessToken)
	if err != nil {
		return none, &Error{Cause: "the token of " + cfg.TokenURL + " cannot be used: " + err.Error(), Keys: "token_url"}
	}
	expires := got.Expiry
	if t.expires.After(time.Now()) && (expires.IsZero() || t.expires.Before(expires)) { // a past time means that the clocks differ
		expires = t.expires
	}
	if expires.IsZero() {
		expires = time.Now().Add(unknownLifetime)
	}
	return expiring(t, expires), nil
}

// tokenRequest returns a grant of RFC 6749, or of RFC 7523 if there is a signed assertion.
func tokenRequest(cfg config.SASL, signed string) (grant *clientcredentials.Config, err error) {
	form := url.Values{}
	grant = &clientcredentials.Config{TokenURL: cfg.TokenURL, ClientID: cfg.ClientID, Scopes: cfg.Scopes, EndpointParams: form}
	if !cfg.ClientSecret.IsSet() {
		grant.AuthStyle = oauth2.AuthStyleInParams // else the library first tries an empty password, which uses up the assertion
	} else {
		grant.ClientSecret, err = cfg.ClientSecret.Reveal()
		if err != nil {
			return nil, &Error{Cause: err.Error(), Keys: "client_secret"}
		}
	}
	if cfg.Audience != "" {
		form.Set("audience", cfg.Audience)
	}
	switch {
	case cfg.GrantType == config.GrantJWTBearer:
		form.Set("grant_type", "urn:ietf:params:oauth:grant-type:jwt-bearer")
		form.Set("assertion", signed)
	case signed != "":
		form.Set("client_assertion_type", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer")
		form.Set("client_assertion", signed)
	}
	return grant, nil
}

// tokenClient follows no redirect, since that would take the secret to another server.
func tokenClient(cfg config.SASL) (*http.Client, error) {
	certificates, err := tokenCertificates(cfg)
	if err != nil {
		return nil, &Error{Cause: err.Error(), Keys: certificateKeys + ", and their passwords"}
	}
	settings := &tls.Config{MinVersion: tls.VersionTLS12, Certificates: certificates}
	if cas := (keystore.Source{Key: "token_ca", File: cfg.TokenCAFile, PEM: cfg.TokenCAPEM, Password: cfg.TokenCAPassword}); cas.IsSet() {
		settings.RootCAs, err = keystore.Roots(cas)
		if err != nil {
			return nil, &Error{Cause: err.Error(), Keys: "token_ca_file"}
		}
	}
	return &http.Client{
		Transport:     &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: settings, DisableKeepAlives: true, MaxResponseHeaderBytes: maxHeaderBytes},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}, nil
}

// tokenCertificates returns the client certificates for the token server (RFC 8705).
func tokenCertificates(cfg config.SASL) ([]tls.Certificate, error) {
	switch {
	case cfg.TokenKeystoreFile != "":
		return keystore.Identities(keystore.Source{Key: "token_keystore", File: cfg.TokenKeystoreFile, Password: cfg.TokenKeystorePassword}, cfg.TokenKeyPassword)
	case cfg.TokenCertPEM.IsSet():
		pair, err := keystore.Pair(keystore.Source{Key: "token_cert", PEM: cfg.TokenCertPEM},
			keystore.Source{Key: "token_key", PEM: cfg.TokenKeyPEM, Password: cfg.TokenKeyPassword})
		return []tls.Certificate{pair}, err
	}
	return nil, nil
}
