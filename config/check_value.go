package config

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"lockstep/internal/base/input"
	"lockstep/internal/base/properties"
)

// maxName keeps "lockstep.<link>.state" and the transactional id well below Kafka's limits.
const maxName = 100

// maxSeparator keeps the names of MirrorMaker 2's topics below Kafka's limit, with the longest names of clusters.
const maxSeparator = 20

// quote quotes a configured value for a message, and truncates a long one.
func quote(text string) string {
	const longest = 80
	if r := []rune(text); len(r) > longest {
		text = string(r[:longest]) + "…"
	}
	return strconv.Quote(text)
}

func hasControl(text string) bool { return strings.ContainsFunc(text, unicode.IsControl) }

// legal reports whether every character is allowed in a Kafka topic name.
func legal(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return !legalRune(r) })
}

func legalRune(r rune) bool {
	return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '.' || r == '_' || r == '-'
}

// legalTopic reports whether Kafka accepts the name for a topic.
func legalTopic(name string) bool {
	return name != "" && name != "." && name != ".." && len(name) <= MaxTopicName && legal(name)
}

// checkName checks the name of a node, cluster or link. These become part of topic names, ids or metric labels.
func checkName(text string) string {
	switch {
	case !legal(text):
		return quote(text) + " has characters that a name cannot have"
	case len(text) > maxName:
		return fmt.Sprintf("%s has %d characters", quote(text), len(text))
	}
	return ""
}

// checkSeparator checks mirrormaker.separator, which becomes part of topic names.
func checkSeparator(text string) string {
	switch {
	case !legal(text):
		return quote(text) + " has characters that a topic name cannot have"
	case len(text) > maxSeparator:
		return fmt.Sprintf("%s has %d characters", quote(text), len(text))
	}
	return ""
}

func checkPlain(text string) string {
	if strings.ContainsFunc(text, unicode.IsSpace) {
		return quote(text) + " has spaces"
	}
	return ""
}

const loginInAddress = "has user:password@ before a host, and is not shown: give only host:port here, and the login under the cluster's sasl"

// hasLogin reports whether an address has a user in it. A list is judged as a whole, since a comma in the password splits the entry.
func hasLogin(text string) bool { return strings.Contains(text, "@") }

// splitAddress takes host:port apart. wrong is "" when both have the right form.
func splitAddress(text string) (host string, port int, wrong string) {
	host, service, err := net.SplitHostPort(text)
	if err != nil {
		if bad, ok := errors.AsType[*net.AddrError](err); ok {
			return "", 0, fmt.Sprintf("%s is not host:port (%s)", quote(text), bad.Err)
		}
		return "", 0, quote(text) + " is not host:port"
	}
	n, err := strconv.ParseUint(service, 10, 16)
	if err != nil {
		return "", 0, fmt.Sprintf("%s has the port %s, which is not a number up to 65535", quote(text), quote(service))
	}
	if host != "" && checkHost(host) != "" {
		return "", 0, fmt.Sprintf("%s has the host %s, which is neither a name nor an address", quote(text), quote(host))
	}
	return host, int(n), ""
}

func checkHost(text string) string {
	if _, err := netip.ParseAddr(text); err != nil && !legal(text) {
		return quote(text) + " is neither a host name nor an address"
	}
	return ""
}

func checkBroker(text string) string {
	_, text = properties.CutListener(text)
	host, port, wrong := splitAddress(text)
	switch {
	case wrong != "":
		return wrong
	case host == "":
		return quote(text) + " has no host"
	case port == 0:
		return quote(text) + " has port 0"
	}
	return ""
}

func checkListen(text string) string {
	_, _, wrong := splitAddress(text)
	return wrong
}

// checkPattern compiles a pattern. A wildcard of the shell is the usual mistake, so the message says how to write it.
func checkPattern(text string) string {
	err := input.CheckPattern(text)
	if err == nil {
		return ""
	}
	wrong := quote(text) + " is not an RE2 pattern"
	if bad, ok := errors.AsType[*syntax.Error](err); ok {
		wrong += ": " + bad.Code.String()
		if bad.Code == syntax.ErrMissingRepeatArgument {
			wrong += "; for any characters write .* and not *"
		}
	}
	return wrong
}

func checkInclude(text string) string {
	if wrong := checkPattern(text); wrong != "" {
		return wrong
	}
	name, _ := literalName(text)
	if slices.Contains(brokerTopics, name) || slices.Contains(brokerTopics, text) {
		return quote(text) + " belongs to the brokers and is never copied"
	}
	return ""
}

// checkRename requires exactly one {topic}, which guarantees that different source topics get different target names.
func checkRename(text string) string {
	rest := strings.Replace(text, topicVariable, "", 1)
	switch {
	case rest == text:
		return quote(text) + " has no {topic}"
	case strings.Contains(rest, topicVariable):
		return quote(text) + " has more than one {topic}"
	case !legal(rest):
		return quote(text) + " has characters that a topic name cannot have"
	case len(rest) >= MaxTopicName:
		return quote(text) + " is too long for a topic name"
	case reserved(text):
		return quote(text) + " produces names that are reserved for internal topics"
	}
	return ""
}

// checkGroupRename demands exactly one {group}, as checkRename does for topics. Group names may hold any character.
func checkGroupRename(text string) string {
	rest := strings.Replace(text, groupVariable, "", 1)
	switch {
	case rest == text:
		return quote(text) + " has no {group}"
	case strings.Contains(rest, groupVariable):
		return quote(text) + " has more than one {group}"
	case strings.HasPrefix(text, ownGroups):
		return quote(text) + " produces names that are reserved for lockstep itself"
	}
	return ""
}

// checkSecret checks only the syntax. Its messages never contain the text, which may be the secret itself.
func checkSecret(text string) string {
	name, fromEnv := strings.CutPrefix(text, "env:")
	path, fromFile := strings.CutPrefix(text, "file:")
	switch {
	case text == Redacted:
		return "is the placeholder that stands for a secret in printed configurations"
	case strings.HasPrefix(text, "${") && strings.HasSuffix(text, "}"):
		return "has the form ${NAME}, and Lockstep does not substitute variables: write env:NAME"
	case fromEnv && !regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`).MatchString(name):
		return "has env: without the name of an environment variable after it"
	case fromFile && path == "":
		return "has file: without a path after it"
	}
	return ""
}
