package config

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"reflect"
	"strings"
)

// API is the HTTP interface.
type API struct {
	Listen string  `yaml:"listen" json:"listen"` // host:port
	TLS    *APITLS `yaml:"tls,omitempty" json:"tls,omitempty"`
	// Tokens is a pointer so that API can be compared. TokenList reads it.
	Tokens *[]APIToken `yaml:"tokens,omitempty" json:"tokens,omitempty"`
}

// APITLS is the certificate of the API.
type APITLS struct {
	CertFile string `yaml:"cert_file" json:"cert_file"`
	KeyFile  string `yaml:"key_file" json:"key_file"`
}

// APIToken is a bearer token of the API.
type APIToken struct {
	Name  string `yaml:"name" json:"name"`
	Role  string `yaml:"role" json:"role"` // viewer, operator, admin
	Token Secret `yaml:"token" json:"token"`
}

// minToken is the least length of a token.
const minToken = 16

// Address returns the host and port at which a command on the service's machine reaches the API.
func (a API) Address() string {
	host, port, _ := net.SplitHostPort(a.Listen)
	// A listener on every IPv6 address takes IPv4 too. One on localhost takes only IPv4, and another user may listen on ::1.
	if ip, _ := netip.ParseAddr(host); host == "" || host == "localhost" || ip.IsUnspecified() {
		host = "127.0.0.1"
	}
	return net.JoinHostPort(host, port)
}

// TokenList returns the configured tokens.
func (a API) TokenList() []APIToken {
	if a.Tokens == nil {
		return nil
	}
	return *a.Tokens
}

// Reveal returns the token's current value. Its errors never contain it.
func (t APIToken) Reveal() (string, error) {
	text, err := t.Token.Reveal()
	if err != nil {
		return "", err
	}
	text = strings.TrimSpace(text)
	switch {
	case len(text) < minToken:
		return "", badToken(fmt.Sprintf("has fewer than %d characters", minToken))
	case strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' }):
		return "", badToken("has a space or a character that is not printable ASCII")
	}
	return text, nil
}

// badToken is the error about a token that can be read but not used.
type badToken string

func (b badToken) Error() string { return "the token " + string(b) }

func (t APIToken) equal(o APIToken) bool {
	return t.Name == o.Name && t.Role == o.Role && t.Token.Equal(o.Token)
}

func apiKeys() []Key {
	return []Key{
		{Path: "api", Reload: ReloadRestart, Type: TypeSection,
			Help: "The HTTP API and the console; commands such as lockstep status use the API too."},
		{Path: "api.listen", Type: TypeText, Default: "127.0.0.1:7480", check: checkListen, addresses: true,
			Allowed: "host:port; port 0 takes a free one",
			Help:    "Address on which the API and the console listen.",
			Advice:  "Change it to reach them from other machines; any address but loopback needs api.tls and api.tokens."},
		{Path: "api.tls", Type: TypeSection, Optional: true,
			Help:   "Serves the API and the console over HTTPS.",
			Advice: "Add it if api.listen is not a loopback address; lockstep keygen creates a certificate."},
		{Path: "api.tls.cert_file", Type: TypeText, Required: true, Example: "/etc/lockstep/api.pem", Allowed: "a PEM file",
			Help:   "Certificate that the API presents, reloaded when the file changes.",
			Advice: "It must name the host that browsers and commands connect to."},
		{Path: "api.tls.key_file", Type: TypeText, Required: true, Example: "/etc/lockstep/api.key", Allowed: "a PEM file",
			Help:   "Private key of the API's certificate.",
			Advice: "To renew the certificate, replace both files."},
		{Path: "api.tokens", Reload: ReloadLive, Type: TypeSeq, Allowed: "a list of name, role and token",
			Help:   "Bearer tokens that the API accepts; without any, loopback may read, and a change needs the token that the service creates in node.data_dir.",
			Advice: "Add one for each person or program, so that the audit log names them."},
		{Path: "api.tokens[]", Type: TypeSection,
			Help: "One token, with its name and role."},
		{Path: "api.tokens[].name", Type: TypeText, Required: true, Example: "oncall", Allowed: namesAllowed, check: checkName,
			Help:   "Name under which the audit log records what this token does.",
			Advice: "Use the name of the person or program that holds it."},
		{Path: "api.tokens[].role", Type: TypeEnum, Required: true, Example: "operator", Values: []string{"viewer", "operator", "admin"},
			Help:   "What the token allows: viewer reads, operator also pauses, retries and syncs, and admin also fails over and rebuilds.",
			Advice: "Choose the lowest role that is enough."},
		{Path: "api.tokens[].token", Type: TypeSecret, Required: true, Example: "env:ONCALL_TOKEN",
			Allowed: "env:NAME, file:PATH (reloaded when it changes), or the token itself",
			Help:    "Value that requests send as a bearer token, of at least 16 characters.",
			Advice:  "With file:PATH, you can replace it or revoke it (empty the file) without a restart."},
	}
}

func (l *loader) checkAPI() {
	a, at := l.config.API, path{"api"}
	if !l.source.Client {
		if a.TLS != nil {
			section{l, at.add("tls"), reflect.ValueOf(*a.TLS)}.readable()
		}
		l.checkTokens()
	}
	var lacks []string
	if a.TLS == nil && l.ok(at.add("tls")) {
		lacks = append(lacks, "api.tls")
	}
	if l.entries(at.add("tokens")) == 0 && l.ok(at.add("tokens")) {
		lacks = append(lacks, "api.tokens")
	}
	if listen := at.add("listen"); len(lacks) > 0 && l.ok(listen) && !isLoopback(a.Listen) {
		l.fault(Fault{Place: l.place(listen, l.whole()), What: quote(a.Listen) + " can be reached from other machines, so it needs " + strings.Join(lacks, " and "),
			Allowed: "without them, a loopback host (127.0.0.1, [::1], localhost)"}, listen)
	}
}

// checkTokens rejects tokens that are weak or ambiguous. One that cannot be read is only a warning while another can: to
// empty its file revokes it, which must not keep the service from starting.
func (l *loader) checkTokens() {
	tokens := l.config.API.TokenList()
	names, values := map[string]int{}, map[string]int{}
	var unreadable []Fault
	for i, t := range tokens {
		s := section{l, path{"api", "tokens", index(i)}, reflect.ValueOf(t)}
		if first, taken := names[t.Name]; taken && t.Name != "" {
			s.fault("name", fmt.Sprintf("%s is the name of api.tokens[%d] too", quote(t.Name), first))
		}
		names[t.Name] = i
		if s.require("token"); !s.set("token") {
			continue
		}
		value, err := t.Reveal()
		first, taken := values[value]
		switch bad, isBad := errors.AsType[badToken](err); {
		case isBad:
			s.fault("token", string(bad))
		case err != nil:
			unreadable = append(unreadable, Fault{Place: s.place("token"), Key: s.at.add("token").String(), What: err.Error()})
		case taken:
			s.fault("token", fmt.Sprintf("is the token of api.tokens[%d] too", first))
		default:
			values[value] = i
		}
	}
	for _, f := range unreadable {
		if len(unreadable) == len(tokens) {
			l.report(f)
			continue
		}
		f.What += "; this token is rejected until it can be read"
		l.config.Warnings = append(l.config.Warnings, f)
	}
}

// isLoopback reports whether only this machine can reach an address. A name other than localhost could lead anywhere.
func isLoopback(address string) bool {
	host, _, _ := splitAddress(address)
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && ip.IsLoopback()
}
