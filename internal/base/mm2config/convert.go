// Package mm2config reads a configuration of MirrorMaker 2 and returns the clusters and links that do the same, with a note on
// each of its keys.
//
// A reader for each format (properties, Strimzi's resources, connector JSON) produces the connectors that MirrorMaker 2 would run,
// with Kafka Connect's keys. The connectors between two clusters are a flow, and each flow becomes a link.
//
// A file that MirrorMaker 2 runs has the same effect here, with a warning where that is probably not what its author meant. A key is
// refused if MirrorMaker 2 would fail, if it is misspelt, or if Lockstep would copy other data or use other names. No note quotes
// the value of a security key or of an unknown key.
package mm2config

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"lockstep/internal/base/input"
	"lockstep/internal/base/properties"
)

// Limits of the input, for all files together.
const (
	MaxFiles    = 100
	maxKeys     = 10_000
	maxClusters = 100
	maxFlows    = 100
)

// SecretsVariable names the directory that holds a subdirectory for each Kubernetes Secret, in place of DefaultSecrets.
const (
	SecretsVariable = "LOCKSTEP_SECRETS_DIR"
	DefaultSecrets  = "/etc/lockstep/secrets"
)

// FailbackVariable adds an idle reverse link to each link when it is true. That is not the default, because a reverse link needs
// write access to the source, which MirrorMaker 2's user may lack.
const FailbackVariable = "LOCKSTEP_MM2_FAILBACK"

// File is one input file.
type File struct {
	Name string
	Data []byte
}

// Place is a line of an input file.
type Place struct {
	File string
	Line int
}

func (p Place) String() string { return fmt.Sprintf("%s:%d", p.File, p.Line) }

// Verdict is the outcome of converting a key.
type Verdict string

// The verdicts.
const (
	Mapped   Verdict = "mapped"
	NoEffect Verdict = "no effect here"
	Warning  Verdict = "warning"
	Refused  Verdict = "refused"
)

// Note is a verdict on a key of the input. A key has one note or more.
type Note struct {
	Place
	Key     string // "" for the file, or for a key that may be part of a secret
	Verdict Verdict
	Text    string
}

// Setting is a key of a cluster or of a link.
type Setting struct {
	Place
	Key     string   // such as topics.include
	Value   string   // of a single value; for a secret, env:NAME or file:PATH
	List    []string // not nil for a list
	Comment string
	// Secret is set if the input has no reference that Lockstep can express. It returns the secret, and Value names a variable
	// that is to hold it. The error is a predicate.
	Secret func() (string, error)
}

// Section is a cluster or a link.
type Section struct {
	Place
	Name     string
	Settings []Setting
}

// Result is a converted configuration. It must not be run if a note is Refused.
type Result struct {
	Clusters, Links []Section
	Notes           []Note

	reverse   []Section // the links that FailbackVariable would add
	providers []*properties.Providers
	read      []string // by other providers
}

// Files returns the files that config providers have read so far.
func (r *Result) Files() []string {
	files := slices.Clone(r.read)
	for _, p := range r.providers {
		files = append(files, p.Files()...)
	}
	return files
}

// Convert reads the files as one configuration. It reads the files and variables that config providers name, except for secrets.
func Convert(files []File, lookupEnv func(string) (string, bool)) *Result {
	c := &converter{lookupEnv: lookupEnv, variables: map[string]bool{}}
	for _, f := range files {
		c.files = append(c.files, f.Name)
		c.read(f)
	}
	if len(c.entries) > maxKeys {
		last := c.entries[maxKeys].Place
		return &Result{Notes: []Note{{Place: last, Verdict: Refused, Text: fmt.Sprintf("there are more than the limit of %d keys", maxKeys)}}}
	}
	c.links()
	for _, e := range c.entries {
		e.checkComment()
		c.explain(e)
	}
	fails := len(c.result.Links) == 0
	for _, e := range c.entries {
		e.checkForeign(fails)
		c.result.Notes = append(c.result.Notes, e.report()...)
	}
	if len(c.result.Links) == 0 && !slices.ContainsFunc(c.result.Notes, func(n Note) bool { return n.Verdict == Refused }) {
		c.result.Notes = append(c.result.Notes, c.noFlow())
	}
	return &c.result
}

type converter struct {
	lookupEnv  func(string) (string, bool)
	files      []string // read so far
	entries    []*entry
	connectors []*connector
	variables  map[string]bool // names given to inline secrets
	unknown    int             // keys for which the nearest one was searched
	idleSpec   Place           // of a resource without a source connector
	result     Result
}

var (
	// startsAsJSON and hasYAMLSection tell the formats apart. A properties file may have colons too, but no key without a value
	// above an indented one.
	startsAsJSON   = regexp.MustCompile(`\A(\s*(//|#|/\*).*\n)*\s*(\{|\[\s*[\[{\]])`)
	hasYAMLSection = regexp.MustCompile(`(?m)^[\s-]*"?(apiVersion|kind)"?:\s|^\w+:\s*\{|^\w+:[ \t]*\n[ \t-]+[\w.]+:`)
	hasClusters    = regexp.MustCompile(`(?m)^clusters[ \t]*=`)
	// ofMirrorMaker matches the kind of the resource, the class of a connector, or the key of a flow, outside of comments.
	ofMirrorMaker = regexp.MustCompile(`(?m)^[^#\n]*(\bkind"?:\s*["']?KafkaMirrorMaker2|\bclass"?:\s*["']?[\w.]*Mirror\w+Connector)|^[\w.-]+->[\w.-]+\.enabled\b`)
)

// Recognize reports whether a text is evidently a configuration of MirrorMaker 2.
func Recognize(text string) bool { return ofMirrorMaker.MatchString(text) }

func (c *converter) read(f File) {
	text, _ := input.Text(f.Data) // a properties file may be in ISO 8859-1, and its reader reports other errors
	if text == "" {
		text = string(f.Data)
	}
	var err error
	switch {
	case input.Trim(text) == "":
		err = errors.New("is empty")
	case strings.HasPrefix(input.Trim(text), "```"):
		err = errors.New("starts with a Markdown code fence: remove the lines with ```")
	case startsAsJSON.MatchString(text):
		err = c.readDocuments(f, parseJSON)
	case hasYAMLSection.MatchString(text) && !hasClusters.MatchString(text):
		err = c.readDocuments(f, parseYAML)
	default:
		err = c.readProperties(f)
	}
	if errors.Is(err, errNotMirrorMaker) {
		err = whatElse(text)
	}
	if bad, ok := errors.AsType[*input.LineError](err); ok {
		c.add(Place{f.Name, bad.Line}, "", "").refuse("%s", bad.Problem)
	} else if err != nil {
		c.add(Place{f.Name, 1}, "", "").refuse("%v", err)
	}
}

// entry is a key of the input.
type entry struct {
	Place
	name, value string
	written     string // the lines of a properties file
	field       string // the key in a YAML or JSON file
	quoted      bool   // that key is in quotes, so it is not the rest of a secret

	// An entry that no flow uses is explained by its scope, and by key, which is its name after prefix.
	scope       scope
	prefix, key string
	aliases     []string // of its properties file

	mapped []string // keys of Lockstep
	notes  []Note
}

func (c *converter) add(at Place, name, value string) *entry {
	e := &entry{Place: at, name: name, value: value, key: name}
	c.entries = append(c.entries, e)
	return e
}

// mapTo, like the other verdicts, does nothing on a nil entry, which is a key that was not given.
func (e *entry) mapTo(key string) {
	if e != nil && !slices.Contains(e.mapped, key) {
		e.mapped = append(e.mapped, key)
	}
}

func (e *entry) note(v Verdict, format string, args ...any) {
	if e == nil {
		return
	}
	if n := (Note{Place: e.Place, Verdict: v, Text: fmt.Sprintf(format, args...)}); !slices.Contains(e.notes, n) {
		e.notes = append(e.notes, n)
	}
}

func (e *entry) ignore(format string, args ...any) { e.note(NoEffect, format, args...) }
func (e *entry) warn(format string, args ...any)   { e.note(Warning, format, args...) }
func (e *entry) refuse(format string, args ...any) { e.note(Refused, format, args...) }

func (e *entry) has(v Verdict) bool {
	return e != nil && slices.ContainsFunc(e.notes, func(n Note) bool { return n.Verdict == v })
}

// where names an entry in the note of another.
func (e *entry) where() string { return fmt.Sprintf("%s (%s)", e.name, e.Place) }

// report returns the notes of an entry. Refusals hide the other notes, and a key that one flow uses has an effect.
func (e *entry) report() (notes []Note) {
	if len(e.mapped) > 0 && !e.has(Refused) {
		notes = append(notes, Note{Place: e.Place, Key: e.name, Verdict: Mapped, Text: strings.Join(e.mapped, ", ")})
	}
	for _, n := range e.notes {
		n.Key = e.name
		if n.Verdict == Refused || !e.has(Refused) && (n.Verdict == Warning || len(notes) == 0 && !e.has(Warning)) {
			notes = append(notes, n)
		}
	}
	return notes
}

var trailingComment = regexp.MustCompile(`\s[#!]|\s//`)

const commentRemedy = "has a comment after its value, which Java reads as part of the value: put the comment on a line of its own"

// checkComment warns of a comment after a value that Lockstep does not use.
func (e *entry) checkComment() {
	if e.written != "" && len(e.mapped)+len(e.notes) == 0 && !isSecurityKey(e.key) && e.scope != unscoped && knows(e.key) && trailingComment.MatchString(e.value) {
		e.warn(commentRemedy)
	}
}
