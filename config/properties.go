package config

import (
	"errors"
	"slices"
	"strings"

	"github.com/knadh/koanf/providers/confmap"

	"lockstep/internal/base/input"
	"lockstep/internal/base/properties"
	"lockstep/internal/base/xslices"
)

// secretNumber is an index into loader.secrets. A layer holds it in place of a properties file's secret, since a string would
// be searched for env: and file:.
type secretNumber int

// alternatives lists, per row, sets of keys that exclude each other. If the configuration uses one set, the row's other sets
// in a properties file are ignored.
var alternatives = [][][]string{
	{{"tls.ca_file"}, {"tls.ca_pem"}, {"tls.truststore_file"}},
	{{"tls.cert_file"}, {"tls.cert_pem"}, {"tls.keystore_file"}},
	{{"tls.key_file"}, {"tls.key_pem"}, {"tls.keystore_file"}},
	{{"sasl.token_ca_file"}, {"sasl.token_ca_pem"}},
	{{"sasl.token_cert_pem", "sasl.token_key_pem"}, {"sasl.token_keystore_file"}},
	{{"sasl.assertion_key_file"}, {"sasl.assertion_key_pem"}},
	{{"sasl.client_secret"}, {"sasl.assertion"}, append(inSASL(signingKeys), "sasl.assertion_key_file", "sasl.assertion_key_pem")},
	{{"sasl.token"}, inSASL(tokenServerKeys)},
}

func inSASL(keys []string) (paths []string) {
	for _, key := range keys {
		paths = append(paths, "sasl."+key)
	}
	return paths
}

// passwordOwners says which file a password opens. A properties file's password is ignored if its file is replaced by another kind.
var passwordOwners = map[string]string{
	"tls.truststore_password": "tls.truststore_file", "tls.keystore_password": "tls.keystore_file", "sasl.token_keystore_password": "sasl.token_keystore_file",
}

// readProperties adds the settings of each cluster's properties file. All other layers take precedence.
func (l *loader) readProperties() {
	l.sources = map[string][]string{}
	for _, name := range l.clusters {
		at := path{"clusters", name}
		if file := l.given.String(at.add("properties").key()); file != "" && l.ok(at.add("properties")) {
			l.readPropertiesOf(at, file)
		}
	}
}

func (l *loader) readPropertiesOf(cluster path, file string) {
	f, err := properties.Read(file)
	if err != nil {
		at := cluster.add("properties")
		fault := Fault{Place: l.place(at, l.whole()), What: quote(file) + " cannot be read: " + input.Cause(err).Error()}
		if bad, ok := errors.AsType[*input.LineError](err); ok {
			fault = Fault{Place: Place{File: file, Line: bad.Line}, What: bad.Problem}
		}
		l.fault(fault, at)
		l.bad[cluster.key()] = true // whatever else is missing may be in the file
		return
	}
	overrides := properties.Overrides{
		TLS: l.has(cluster.add("tls")), SASL: l.has(cluster.add("sasl")), Mechanism: l.given.String(cluster.add("sasl", "mechanism").key()),
		Beside: []string{l.source.File, file},
	}
	settings, read := properties.Client(f, overrides, l.lookup)
	l.sources[cluster[1]] = append([]string{file}, read...)
	if !slices.ContainsFunc(f, func(e properties.Entry) bool { return isClientKey(e.Key) }) {
		at := cluster.add("properties")
		l.fault(Fault{Place: l.place(at, l.whole()), What: quote(file) + " has no bootstrap.servers, security.protocol, ssl.* or sasl.* key",
			Allowed: "the properties of one client, without a prefix before the keys"}, at)
		l.bad[cluster.key()] = true
		return
	}
	l.warnOfPrefixes(cluster, file, properties.Prefixed(f, overrides))
	settings = slices.DeleteFunc(settings, func(s properties.Setting) bool { return l.overridden(cluster, s.Key) })
	values, refused := layer{}, false
	for _, s := range settings {
		place := Place{File: file, Line: s.Line}
		if s.Err != nil {
			l.fault(Fault{Place: place, What: s.Origin + " " + s.Err.Error()}, cluster.add("properties"))
			refused = true
			continue
		}
		if s.Warning != "" {
			l.warnings = append(l.warnings, Fault{Place: place, Key: cluster.add("properties").String(), What: s.Origin + " " + s.Warning})
		}
		l.addSetting(values, cluster, s, place)
	}
	l.load(confmap.Provider(values, delim))
	if refused {
		l.bad[cluster.key()] = true
	}
}

// warnOfPrefixes warns of keys that are ignored for their prefix. That is no fault, since the cluster may work without them.
func (l *loader) warnOfPrefixes(cluster path, file string, ignored []properties.Entry) {
	if len(ignored) == 0 {
		return
	}
	keys := xslices.Map(ignored, func(e properties.Entry) string { return e.Key })
	l.warnings = append(l.warnings, Fault{Place: Place{File: file, Line: ignored[0].Line}, Key: cluster.add("properties").String(),
		What: "ignored because of the prefix: " + strings.Join(keys, ", ") + "; remove the prefix from the keys that Lockstep should connect with"})
}

// checkJAAS reports a missing login in the terms of the properties file that names the mechanism.
func (s section) checkJAAS() {
	named := s.place("mechanism")
	inProperties := named.File != "" && (s.l.source.MM2 || named.File != s.l.fileName())
	if !inProperties || !s.absent("username") || !s.absent("password") {
		return
	}
	module := "scram.ScramLoginModule"
	if field(s.values, "mechanism").String() == "plain" {
		module = "plain.PlainLoginModule"
	}
	s.l.fault(Fault{Place: named, What: "sasl.mechanism needs a login, and the file has none: add sasl.jaas.config=org.apache.kafka.common.security." +
		module + ` required username="USER" password="PASSWORD";`}, s.at)
}

func isClientKey(key string) bool {
	return key == "bootstrap.servers" || key == "security.protocol" || strings.HasPrefix(key, "ssl.") || strings.HasPrefix(key, "sasl.")
}

// overridden reports whether the configuration gives a key of a cluster itself, or an alternative to it.
func (l *loader) overridden(cluster path, key string) bool {
	key = strings.TrimSuffix(key, properties.InFile)
	given := func(key string) bool {
		at := cluster.add(strings.Split(key, ".")...)
		return l.has(at) || l.bad[at.key()]
	}
	return key != "" && (given(key) || l.replaced(cluster, key) || l.replaced(cluster, passwordOwners[key]))
}

// replaced reports whether the configuration gives a value to an alternative of a key.
func (l *loader) replaced(cluster path, key string) bool {
	hasValue := func(key string) bool {
		text, _ := l.given.Get(cluster.add(strings.Split(key, ".")...).key()).(string)
		return text != ""
	}
	for _, sides := range alternatives {
		own := slices.IndexFunc(sides, func(side []string) bool { return slices.Contains(side, key) })
		for i, side := range sides {
			if own >= 0 && i != own && slices.ContainsFunc(side, hasValue) {
				return true
			}
		}
	}
	return false
}

// addSetting checks a setting as if it were in the configuration file, and adds it to values.
func (l *loader) addSetting(values layer, cluster path, s properties.Setting, place Place) {
	secret := literalSecret(s.Value)
	if key, ok := strings.CutSuffix(s.Key, properties.InFile); ok {
		s.Key, secret = key, newSecret("file:"+l.locate(s.Value, place), l.lookup)
	}
	at := cluster.add(strings.Split(s.Key, ".")...)
	switch n := l.schema.at(at); {
	case n.container():
		l.note(at, place)
	case n.Type == TypeSecret:
		l.note(at, place)
		values[at.key()], l.secrets = secretNumber(len(l.secrets)), append(l.secrets, secret)
	case n.addresses && slices.ContainsFunc(s.List, hasLogin):
		l.fault(Fault{Place: place, What: loginInAddress, Allowed: n.allowed()}, at)
	case n.Type == TypeList:
		l.note(at, place)
		values[at.key()] = s.List
		for i, entry := range s.List {
			l.entry(n, at, i, entry, place)
		}
	default:
		if v, ok := l.value(n, at, s.Value, place); ok {
			values[at.key()] = v
		}
	}
}
