package config

import (
	"reflect"
	"slices"
	"strings"
)

// The keys of sasl that belong together.
var (
	passwordKeys     = []string{"username", "password"}
	kerberosKeys     = []string{"principal", "keytab_file", "service_name", "krb5_conf_file"}
	assertionSources = []string{"assertion", "assertion_key_file", "assertion_key_pem"}
	signingKeys      = []string{"assertion_key_password", "assertion_key_id", "assertion_issuer", "assertion_subject", "assertion_audience",
		"assertion_lifetime", "assertion_template_file"}
	tokenServerKeys = slices.Concat(
		[]string{"token_url", "client_id", "client_secret", "scopes", "audience", "token_ca_file", "token_ca_password", "token_ca_pem", "grant_type"},
		assertionSources, signingKeys, []string{"token_cert_pem", "token_key_pem", "token_keystore_file", "token_keystore_password", "token_key_password"})
	roleKeys = []string{"role_arn", "role_session_name", "external_id", "sts_region"}
)

func (l *loader) checkCluster(c Cluster) {
	at := path{"clusters", c.Name}
	if c.TLS != nil {
		l.checkTLS(at.add("tls"), *c.TLS)
	}
	if c.SASL != nil {
		l.checkSASL(at.add("sasl"), *c.SASL)
	}
	if c.SchemaRegistry != nil {
		l.checkRegistry(at.add("schema_registry"), *c.SchemaRegistry)
	}
}

func (l *loader) checkTLS(at path, t TLS) {
	s := section{l, at, reflect.ValueOf(t)}
	s.readable()
	s.atMostOne("ca_file", "ca_pem", "truststore_file")
	s.atMostOne("cert_file", "cert_pem", "keystore_file")
	s.atMostOne("key_file", "key_pem", "keystore_file")
	if s.set("keystore_file") {
		return
	}
	for _, pair := range [][2]string{{"cert", "key"}, {"key", "cert"}} {
		have, lack := pair[0], pair[1]
		for _, form := range []string{"_file", "_pem"} {
			if s.set(have+form) && s.absent(lack+"_file") && s.absent(lack+"_pem") {
				l.fault(Fault{Place: s.place(have + form), What: "is missing, although " + have + form + " is set", Allowed: "both or none"}, at.add(lack+form))
			}
		}
	}
}

func (l *loader) checkSASL(at path, sasl SASL) {
	s := section{l, at, reflect.ValueOf(sasl)}
	switch {
	case sasl.Mechanism == MechanismMSKIAM:
		s.only("mechanism aws-msk-iam", append([]string{"region", "profile"}, roleKeys...))
		if s.set("external_id") || s.set("sts_region") {
			s.require("role_arn")
		}
	case sasl.Mechanism == MechanismGSSAPI:
		s.only("mechanism gssapi", kerberosKeys)
		s.require("principal", "keytab_file")
	case sasl.Mechanism == MechanismOAuthBearer && s.set("token"):
		s.only("mechanism oauthbearer and a token", []string{"token", "extensions"})
	case sasl.Mechanism == MechanismOAuthBearer:
		s.only("mechanism oauthbearer", append([]string{"extensions"}, tokenServerKeys...))
		if slices.ContainsFunc(tokenServerKeys, s.set) {
			s.checkTokenRequest(sasl)
		} else if s.absent("token") && s.absent("token_url") {
			l.fault(Fault{Place: s.place("mechanism"), What: "has no token", Allowed: "token, or token_url with client_id and client_secret"}, at)
		}
	case sasl.Mechanism != "":
		s.only("mechanism "+sasl.Mechanism, passwordKeys)
		s.checkJAAS()
		s.require(passwordKeys...)
	case l.has(at.add("username")) || l.has(at.add("password")): // the mechanism is missing or misspelt
		s.require(passwordKeys...)
	}
	s.readable()
}

// checkTokenRequest requires one way to authenticate to the token server. A client certificate may also accompany another way.
func (s section) checkTokenRequest(sasl SASL) {
	s.atMostOne("token_ca_file", "token_ca_pem")
	s.require("token_url")
	s.atMostOne(assertionSources...)
	s.atMostOne("token_cert_pem", "token_keystore_file")
	s.atMostOne("token_key_pem", "token_keystore_file")
	hasPair := s.set("token_cert_pem") || s.set("token_key_pem")
	if hasPair && !s.set("token_keystore_file") {
		s.require("token_cert_pem", "token_key_pem")
	}
	if sasl.GrantType != GrantJWTBearer {
		s.atMostOne(append([]string{"client_secret"}, assertionSources...)...)
	}
	switch {
	case s.set("assertion"):
		for _, key := range signingKeys {
			s.atMostOne("assertion", key)
		}
	case s.set("assertion_key_file") || s.set("assertion_key_pem"):
		if !s.set("assertion_issuer") && !s.set("assertion_template_file") {
			s.require("client_id")
		}
	case sasl.GrantType == GrantJWTBearer || slices.ContainsFunc(signingKeys, s.set):
		s.require("assertion_key_file")
	case hasPair || s.set("token_keystore_file"):
		s.require("client_id")
	default:
		s.require("client_id", "client_secret")
	}
}

// section checks the keys of a decoded section against each other. Keys that have a fault already get no second one.
type section struct {
	l      *loader
	at     path
	values reflect.Value
}

func (s section) place(key string) Place { return s.l.place(s.at.add(key), s.l.whole()) }

func (s section) fault(key, what string) {
	p := s.at.add(key)
	if s.l.ok(p) {
		s.l.fault(Fault{Place: s.place(key), What: what, Allowed: s.l.schema.at(p).allowed()}, p)
	}
}

func (s section) set(key string) bool {
	v := field(s.values, key)
	return !v.IsZero() && (v.Kind() != reflect.Slice || v.Len() > 0)
}

// absent reports whether a key has neither a value nor a fault.
func (s section) absent(key string) bool { return !s.set(key) && s.l.ok(s.at.add(key)) }

func (s section) require(keys ...string) {
	for _, key := range keys {
		switch {
		case s.set(key):
		case s.l.has(s.at.add(key)):
			s.fault(key, "is empty")
		default:
			s.fault(key, "is missing")
		}
	}
}

// only refuses every key but the mechanism and these.
func (s section) only(with string, keys []string) {
	for _, key := range s.l.schema.at(s.at).names() {
		if p := s.at.add(key); key != "mechanism" && s.set(key) && !slices.Contains(keys, key) && s.l.ok(p) {
			s.l.fault(Fault{Place: s.place(key), What: "has no effect with " + with, Allowed: strings.Join(keys, ", ")}, p)
		}
	}
}

func (s section) atMostOne(keys ...string) {
	set := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return !s.set(key) })
	if len(set) > 1 && s.l.ok(s.at.add(set[1])) {
		s.l.fault(Fault{Place: s.place(set[1]), What: "is set together with " + set[0], Allowed: "one of " + strings.Join(keys, ", ")}, s.at.add(set[1]))
	}
}

// readable makes sure that the files and secrets are there.
func (s section) readable() {
	for _, key := range s.l.schema.at(s.at).names() {
		if s.l.importing || !s.set(key) || !s.l.ok(s.at.add(key)) {
			continue
		}
		var err error
		switch value := field(s.values, key).Interface().(type) {
		case string:
			if strings.HasSuffix(key, "_file") {
				s.l.checkFile(s.at.add(key), value)
			}
		case Secret:
			if strings.HasSuffix(key, "_pem") {
				_, err = value.RevealBytes()
			} else {
				_, err = value.Reveal()
			}
		}
		if err != nil {
			s.fault(key, err.Error())
		}
	}
}
