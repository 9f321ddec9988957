package properties

import (
	"regexp"
	"slices"
	"strings"
)

var listenerName = regexp.MustCompile(`^([\w+-]+)://`)

// CutListener splits a broker's address such as PLAINTEXT://host:9092. Java's clients accept any name there, and ignore it.
func CutListener(broker string) (name, address string) {
	if match := listenerName.FindStringSubmatch(broker); match != nil {
		return match[1], broker[len(match[0]):]
	}
	return "", broker
}

// ListenerMismatch returns a predicate about the first broker whose listener name speaks of TLS or SASL that the connection
// does not have; "" if there is none.
func ListenerMismatch(brokers []string, tls, sasl bool) string {
	for _, broker := range brokers {
		name, _ := CutListener(broker)
		if missing := lacks(name, tls, sasl); missing != "" {
			return "has an address that starts with " + name + "://, but the cluster has " + missing
		}
	}
	return ""
}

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
