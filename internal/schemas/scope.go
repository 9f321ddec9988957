package schemas

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"lockstep/config"
	"lockstep/internal/base/input"
	"lockstep/internal/rules"
	"lockstep/internal/rules/format"
)

// scope decides which subjects a link copies, and under which names.
type scope struct {
	link                           config.Link
	include, exclude, keys, values input.Patterns
	used                           map[versionKey]bool // by records; version 0 means all versions of a subject
}

func newScope(link config.Link) (*scope, error) {
	s, cfg := &scope{link: link}, link.Schemas
	for into, texts := range map[*input.Patterns][]string{&s.include: cfg.Include, &s.exclude: cfg.Exclude, &s.keys: cfg.RewriteKeys, &s.values: cfg.RewriteValues} {
		*into = input.CompilePatterns(texts)
		if text, err := into.Invalid(); err != nil {
			return nil, fmt.Errorf("compile the pattern %q of schemas: %w", text, err)
		}
	}
	return s, nil
}

// Rewrites says which parts of a source topic's records get the target's ids.
func (s *scope) Rewrites(topic string) rules.Rewrites {
	name := s.link.PatternName(topic)
	return rules.Rewrites{Key: s.keys.Matches(name), Value: s.values.Matches(name)}
}

// role is what a version of the source means to a link.
type role struct {
	target string // its subject on the target
	topic  string // the copied source topic that its subject is named after, or ""
	wanted bool   // it is copied even if no copied schema refers to it
	// rewritable says that the target may give it another id. rewriteKey is the key of the configuration that allows that.
	rewritable bool
	rewriteKey string
}

func (s *scope) roleOf(v version) role {
	prefix := contextOf(v.Subject)
	r := role{target: v.Subject, rewritable: s.link.Schemas.Rewrites() && prefix == "", rewriteKey: "schemas.rewrite_values"}
	topic, suffix, named := splitSubject(v)
	if !named {
		r.wanted = s.link.Allows().AllSchemas // any record may use it, but staging gets only what it is known to need
	} else if selected, _ := s.link.Selects(topic); selected {
		r.wanted = true
		r.target, r.topic = prefix+s.link.TargetTopic(topic)+"-"+suffix, topic
		switch parts := s.Rewrites(topic); suffix {
		case "key":
			r.rewritable, r.rewriteKey = parts.Key, "schemas.rewrite_keys"
		case "value":
			r.rewritable = parts.Value
		default:
			r.rewritable = parts.Key || parts.Value
		}
	}
	used := s.used[v.versionKey] || s.used[versionKey{Subject: v.Subject}]
	r.wanted = (r.wanted || used || s.include.Matches(v.Subject)) && !s.exclude.Matches(v.Subject)
	return r
}

// splitSubject takes apart a subject of TopicNameStrategy or TopicRecordNameStrategy, without its context.
func splitSubject(v version) (topic, suffix string, ok bool) {
	v.Subject = strings.TrimPrefix(v.Subject, contextOf(v.Subject))
	i := strings.LastIndexByte(v.Subject, '-')
	if i <= 0 {
		return "", "", false
	}
	if suffix := v.Subject[i+1:]; suffix == "key" || suffix == "value" {
		return v.Subject[:i], suffix, true
	}
	for _, name := range recordNames(v.content) {
		if topic, ok := strings.CutSuffix(v.Subject, "-"+name); ok && topic != "" && name != "" {
			return topic, name, true
		}
	}
	return "", "", false
}

// recordNames returns the names that Confluent's serializers may put in a subject for a schema.
func recordNames(c content) []string {
	if c.schemaType() == format.TypeProtobuf {
		return messageNames(c.Schema)
	}
	var primitive string
	if json.Unmarshal([]byte(c.Schema), &primitive) == nil {
		return []string{primitive}
	}
	var s struct{ Name, Namespace, Title, Type string }
	_ = json.Unmarshal([]byte(c.Schema), &s) // a union has no name, and a field of another type stays empty
	switch name, namespace := s.Name, s.Namespace; {
	case c.schemaType() == format.TypeJSON:
		return []string{s.Title}
	case namespace != "" && !strings.Contains(name, "."):
		return []string{namespace + "." + name}
	default:
		return []string{cmp.Or(name, s.Type)}
	}
}

// messageNames returns the full names of the messages in a Protobuf file, which registries return without comments.
func messageNames(schema string) (names []string) {
	words := strings.Fields(strings.NewReplacer("{", " { ", "}", " } ", ";", " ; ").Replace(schema))
	prefixes := []string{""} // one for each open brace
	for i, word := range words {
		prefix := prefixes[len(prefixes)-1]
		switch {
		case word == ";" && i >= 2 && words[i-2] == "package" && len(prefixes) == 1:
			prefixes[0] = words[i-1] + "."
		case word == "{" && i >= 2 && words[i-2] == "message" && len(prefixes) < 100:
			names = append(names, prefix+words[i-1])
			prefixes = append(prefixes, prefix+words[i-1]+".")
		case word == "{":
			prefixes = append(prefixes, prefix)
		case word == "}" && len(prefixes) > 1:
			prefixes = prefixes[:len(prefixes)-1]
		}
	}
	return names
}

// withReferences returns the content with its references pointing to those versions. One that names no context is in the
// schema's own, and stays without, since the GUID depends on its spelling.
func (c content) withReferences(to []versionKey) content {
	c.References = slices.Clone(c.References)
	for i, r := range c.References {
		c.References[i].versionKey = to[i]
		if contextOf(r.Subject) == "" {
			c.References[i].Subject = strings.TrimPrefix(to[i].Subject, contextOf(to[i].Subject))
		}
	}
	return c
}
