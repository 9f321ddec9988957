package properties

import (
	"regexp"
	"slices"
	"strings"
)

// prefixedKey matches a connection key of one client in a file of Kafka Connect or Kafka Streams. It has the form of a Kafka key,
// so it may be shown.
var prefixedKey = regexp.MustCompile(`^(?:[a-z]+\.)?(?:consumer|producer|admin)\.(?:override\.)?(bootstrap\.servers|security\.protocol|(?:ssl|sasl)\.[a-z0-9.]+)$`)

// Prefixed returns the connection keys that Client ignores because of a prefix such as "consumer.", and that neither the file
// without a prefix nor the overrides make up for.
func Prefixed(f File, o Overrides) (ignored []Entry) {
	for _, e := range f {
		match := prefixedKey.FindStringSubmatch(e.Key)
		if match != nil && e.Value != "" && !replaced(f, o, match[1], e.Value) && !slices.ContainsFunc(ignored, func(x Entry) bool { return x.Key == e.Key }) {
			ignored = append(ignored, e)
		}
	}
	return ignored
}

// replaced reports whether the connection has what a key with this value is for.
func replaced(f File, o Overrides, key, value string) bool {
	plain, given := f.Lookup(key)
	if key == "security.protocol" {
		tls, sasl := securityOf(plain.Value)
		return lacks(value, tls || o.TLS, sasl || o.SASL) == ""
	}
	return given || o.TLS && strings.HasPrefix(key, "ssl.") || o.SASL && strings.HasPrefix(key, "sasl.")
}
