package properties

import (
	"slices"
	"strings"
)

// securityOf reports whether the name of a protocol or of a listener, such as SASL_SSL or kafka+ssl, speaks of TLS and of SASL.
func securityOf(name string) (tls, sasl bool) {
	words := strings.FieldsFunc(strings.ToUpper(name), func(r rune) bool { return strings.ContainsRune("_+-", r) })
	return slices.ContainsFunc(words, func(w string) bool { return w == "SSL" || w == "TLS" || w == "HTTPS" }), slices.Contains(words, "SASL")
}

// lacks says what such a name speaks of and a connection does not have; "" if nothing.
func lacks(name string, tls, sasl bool) string {
	var missing []string
	wantsTLS, wantsSASL := securityOf(name)
	if wantsTLS && !tls {
		missing = append(missing, "no tls")
	}
	if wantsSASL && !sasl {
		missing = append(missing, "no sasl")
	}
	return strings.Join(missing, " and ")
}
