// Package login holds the SASL credentials of one cluster, and gives the client library the mechanism that uses them. Passwords
// and token files are read for each login. Tokens from a token server, Kerberos tickets and AWS credentials are shared by all
// connections, and renewed in the background until Close.
//
// No error of this package contains a secret.
package login

import (
	"context"
	"fmt"
	"log/slog"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"lockstep/config"
	"lockstep/internal/base/input"
)

// Login is one way to log in to one cluster. It is safe for concurrent use.
type Login interface {
	// Mechanism returns the SASL mechanism for the client library. Its errors about credentials are of type *Error.
	Mechanism() sasl.Mechanism
	// Who names the user for messages, such as `user "pat"`.
	Who() string
	// Principal returns the name that brokers probably know the user by, without "User:".
	Principal() (string, error)
	// Remedy says what to check after a broker rejected the login. key is the configuration key of the sasl section.
	Remedy(key string) string
	// Rejected records that a broker rejected the login, so that stored credentials are renewed early.
	Rejected()
	// Close stops renewals and waits for them.
	Close()
}

// Error says that there are no credentials to log in with. It does not wrap its cause: the client library and the callers would
// take a token server's network error for one of a broker.
type Error struct {
	Cause  string
	Keys   string // the keys of the sasl section to check
	Remedy string // in place of Keys, if no key is at fault
}

func (e *Error) Error() string { return e.Cause }

// New returns the login of a cluster that has a sasl section. It opens no connection.
func New(c config.Cluster, log *slog.Logger) (Login, error) {
	switch mechanism := strings.ToLower(c.SASL.Mechanism); mechanism {
	case "plain", "scram-sha-256", "scram-sha-512":
		return &password{mechanism, c.SASL.Username, c.SASL.Password}, nil
	case config.MechanismOAuthBearer:
		return newBearer(*c.SASL, log), nil
	case config.MechanismGSSAPI:
		return newGSSAPI(*c.SASL, log), nil
	case config.MechanismMSKIAM:
		return newIAM(*c.SASL, c.Brokers, log), nil
	}
	return nil, fmt.Errorf("use sasl mechanism %q: want plain, scram-sha-256, scram-sha-512, gssapi, oauthbearer or aws-msk-iam", c.SASL.Mechanism)
}

// password is PLAIN or SCRAM.
type password struct {
	mechanism, user string
	secret          config.Secret
}

func (p *password) Mechanism() sasl.Mechanism {
	withSCRAM := func(context.Context) (scram.Auth, error) {
		pass, err := p.read()
		return scram.Auth{User: p.user, Pass: pass}, err
	}
	switch p.mechanism {
	case "scram-sha-256":
		return scram.Sha256(withSCRAM)
	case "scram-sha-512":
		return scram.Sha512(withSCRAM)
	}
	return plain.Plain(func(context.Context) (plain.Auth, error) {
		pass, err := p.read()
		return plain.Auth{User: p.user, Pass: pass}, err
	})
}

func (p *password) read() (string, error) {
	pass, err := p.secret.Reveal()
	if err != nil {
		return "", &Error{Cause: fmt.Sprintf("read sasl password of user %q: %v", p.user, err), Keys: "password"}
	}
	return pass, nil
}

func (p *password) Who() string { return fmt.Sprintf("user %q", p.user) }

func (p *password) Principal() (string, error) { return p.user, nil }

func (p *password) Remedy(key string) string {
	remedy := "check " + key + ".username, password and mechanism"
	switch pass, err := p.read(); { // forms that a password has when it was copied wrongly
	case err != nil:
	case input.Trim(pass) != pass:
		remedy += "; the password starts or ends with a blank"
	case strings.HasPrefix(pass, "$"):
		remedy += "; Lockstep does not substitute $NAME, write env:NAME"
	case strings.IndexAny(pass, `"'“‘`) == 0:
		remedy += "; quotes around the password count as part of it"
	}
	return remedy
}

func (p *password) Rejected() {}

func (p *password) Close() {}
