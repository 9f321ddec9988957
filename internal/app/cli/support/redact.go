package support

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"lockstep/api"
	"lockstep/config"
	"lockstep/failover"
	"lockstep/internal/base/input"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

// Secrets redact themselves. They are never searched for by value: replacing a short password wherever it occurs would reveal it.

// privateKeys are no secrets to the configuration, but often hold a credential or a value from a record.
func privateKeys() []string {
	return []string{"hooks.before_failover", "hooks.after_failover", "clusters.*.sasl.extensions", "clusters.*.sasl.external_id",
		"links[].rules[].keep", "links[].rules[].mask[].value"}
}

// redactConfig returns the effective configuration as YAML. The file itself is not read, since its comments may hold anything.
func redactConfig(cfg *config.Config) ([]byte, error) {
	var root yaml.Node
	if err := root.Encode(cfg); err != nil {
		return nil, fmt.Errorf("encode the configuration: %w", err)
	}
	redactNode(&root, "")
	root.HeadComment = "As read by lockstep support-bundle. The service may run with another file, or with an earlier version."
	return yaml.Marshal(&root)
}

// redactNode redacts the value of a key, which is named as in config.Keys.
func redactNode(n *yaml.Node, key string) {
	switch n.Kind {
	case yaml.MappingNode:
		for pair := range slices.Chunk(n.Content, 2) {
			name := pair[0].Value
			if key == "clusters" {
				name = "*"
			}
			redactNode(pair[1], strings.TrimPrefix(key+"."+name, "."))
		}
	case yaml.SequenceNode:
		for _, entry := range n.Content {
			redactNode(entry, key+"[]")
		}
	default:
		if n.Value != "" && slices.Contains(privateKeys(), strings.TrimSuffix(key, "[]")) {
			n.SetString(config.Redacted)
		} else if strings.Contains(n.Value, "://") {
			n.SetString(redactURL(n.Value))
		} else if input.MayHoldLogin(n.Value) && (key == "snapshots.store" || key == "archives[].url") {
			n.SetString(config.Redacted)
		}
	}
}

// redactURLs redacts every URL in plain text or JSON, where & is \u0026. Errors name the URLs of token servers and proxies.
func redactURLs(text []byte) []byte {
	urls := regexp.MustCompile(`://(?:[^\s"\\]|\\u[0-9a-f]{4})+`)
	return urls.ReplaceAllFunc(text, func(url []byte) []byte { return []byte(redactURL(string(url))) })
}

// redactURL removes the login and the query from a URL, which need not be a valid one.
func redactURL(url string) string {
	scheme, rest, _ := strings.Cut(url, "://")
	login, query := strings.LastIndex(rest, "@"), strings.IndexAny(rest, "?#")
	if query >= 0 && query < login { // a password with ?, or a query with @
		return scheme + "://" + config.Redacted
	}
	if query >= 0 {
		rest = rest[:query+1] + config.Redacted
	}
	if login >= 0 {
		rest = config.Redacted + rest[login:]
	}
	return scheme + "://" + rest
}

// redactLoadError reduces the errors of a configuration to their places.
func redactLoadError(err error) error {
	bad, ok := errors.AsType[*config.Errors](err)
	if !ok {
		return err // none was named, or reading it was interrupted
	}
	places := xslices.Map(bad.Faults, func(f config.Fault) string { return redactFault(f.Place.String() + ": " + f.Key) })
	return fmt.Errorf("it cannot be read or has errors, which lockstep validate prints: %s", strings.Join(places, "; "))
}

// redactFault keeps the place of "place: key: text", and the key if it is a known one. The text may quote the file, and an
// unknown key may be a password that lost its colon.
func redactFault(fault string) string {
	place, rest, _ := strings.Cut(fault, ": ")
	if !regexp.MustCompile(`^(.+:\d+|LOCKSTEP_\w+|--[\w.-]+)$`).MatchString(place) {
		place = "configuration"
	}
	key, _, _ := strings.Cut(rest, ": ")
	key = regexp.MustCompile(`\[\d+\]`).ReplaceAllString(key, "[]")
	key = regexp.MustCompile(`^clusters\.[^.]+`).ReplaceAllString(key, "clusters.*")
	if slices.ContainsFunc(config.Keys(), func(k config.Key) bool { return k.Path == strings.TrimSuffix(key, "[]") }) {
		return place + ": " + key
	}
	return place
}

// redactStatus removes what a status quotes from configuration files, and their hashes, against which passwords could be guessed.
func redactStatus(s api.Status) api.Status {
	c := s.Config
	if c == nil {
		return s
	}
	c.Hash, c.Links = config.Redacted, nil
	for i := range c.Pending {
		c.Pending[i].Old, c.Pending[i].New = config.Redacted, config.Redacted
	}
	if c.Failed != nil {
		c.Failed.Hash = config.Redacted
		for i, fault := range c.Failed.Faults {
			c.Failed.Faults[i] = redactFault(fault)
		}
	}
	return s
}

// redactRuns removes the arguments and the output of hooks.
func redactRuns(runs []model.FailoverRun) []model.FailoverRun {
	for i := range runs {
		steps := slices.Clone(runs[i].Plan.Steps)
		for j := range steps {
			if s := &steps[j]; s.Name == failover.StepBefore || s.Name == failover.StepAfter {
				s.Does, s.Detail = config.Redacted, config.Redacted
			}
		}
		runs[i].Plan.Steps = steps
	}
	return runs
}
