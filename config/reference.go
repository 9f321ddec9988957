package config

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

const referenceHead = `# Every key of lockstep's configuration, with its default. The values of required keys are examples.
#
# Each key is taken from the defaults, this file, the environment and the flags; the later one wins. Variables are
# called LOCKSTEP_ and the key, with two underscores between levels. <NAME> is a cluster's name in any case, with _ for
# a dot or hyphen; <N> is a link's or archive's number from 0, or its name in the file written likewise. A list in a variable is
# "a,b" or, when an entry has a comma, ["a","b"].
#
# Sizes are numbers of bytes, or numbers with KiB, MiB, GiB, TiB (powers of 1024) or kB, MB, GB, TB (powers of 1000).
# Durations have units: 500ms, 2s, 5m, 1h30m, 30d.
# Patterns are RE2 and match whole names. A relative path counts from the current directory, or else from this file.
#
# A running service reloads a changed file within seconds, and on SIGHUP at once. A file with errors changes nothing.
# "Reload" says what a changed key means for what runs; lanes that it does not concern are not disturbed.
#
# Never copied unless named literally in topics.include: __.*, lockstep\..*, and what MirrorMaker 2 keeps for itself:
# mm2-offset-syncs.*internal, mm2-(configs|offsets|status)\..*\.internal, .*\.checkpoints\.internal, heartbeats.
# The brokers' own topics, such as __consumer_offsets, are never copied.
`

// WriteReference writes every key as a YAML file with comments: help, what is allowed, unit, default, variable and
// flag. Optional sections are commented out. The file loads as it is.
func WriteReference(w io.Writer) error {
	r := &reference{}
	r.b.WriteString(referenceHead)
	for _, n := range keyTree().children {
		r.b.WriteByte('\n')
		r.node(n, "", "")
	}
	if _, err := w.Write(r.b.Bytes()); err != nil {
		return fmt.Errorf("write reference: %w", err)
	}
	return nil
}

type reference struct{ b bytes.Buffer }

// node writes one key and what is below it. dash is "- " for the first key of a list's entry, and off begins the
// lines of what is commented out.
func (r *reference) node(n *node, indent, off string) {
	if n.Optional || n.innerList() || n.Path == "archives" {
		off = "# "
	}
	if n.segment == "[]" {
		r.entry(n, indent, off)
		return
	}
	r.comment(n, indent, off)
	name := n.segment
	if name == "*" {
		name = n.Example
	}
	if n.leaf() {
		r.line(indent, off, name+": "+n.shown())
		return
	}
	r.line(indent, off, name+":")
	for _, c := range n.children {
		r.node(c, indent+"  ", off)
	}
	if n.Type == TypeMap {
		r.line(indent+"  ", off, `backup: {brokers: ["10.1.0.1:9092"]}`)
	}
}

// entry writes the entry of a list: its first key carries the dash.
func (r *reference) entry(n *node, indent, off string) {
	for i, c := range n.children {
		if i > 0 {
			r.node(c, indent+"  ", off)
			continue
		}
		r.comment(c, indent, off)
		r.line(indent, off, "- "+c.segment+": "+c.shown())
	}
}

func (r *reference) line(indent, off, text string) { fmt.Fprintf(&r.b, "%s%s%s\n", indent, off, text) }

// comment writes the help and the facts of a key. Inside of what is commented out it is a comment all the same.
func (r *reference) comment(n *node, indent, off string) {
	for _, l := range append([]string{n.Help, n.Advice}, n.facts()...) {
		if l != "" {
			fmt.Fprintf(&r.b, "%s%s# %s\n", indent, off, l)
		}
	}
}

// facts returns what the reference says about a key besides its help.
func (n *node) facts() []string {
	if n.container() {
		return nil
	}
	origin := n.defaultText() + ". Variable: " + variableName(n.path()) + "."
	if n.hasFlag() {
		origin += " Flag: --" + n.Path + "."
	}
	return []string{"Allowed: " + n.allowed() + ".", origin, "Reload: " + n.Reload.Words() + "."}
}

func (n *node) defaultText() string {
	switch {
	case n.Required:
		return "Required"
	case n.Default == "":
		return "Default: empty"
	case n.Unit != "" && n.Type != TypeSize:
		return "Default: " + n.Default + " " + n.Unit
	default:
		return "Default: " + n.Default
	}
}

// shown returns the key's default, or its example, as YAML.
func (n *node) shown() string {
	text := cmp.Or(n.Example, n.Default)
	switch {
	case n.Type == TypeList && text == "":
		return "[]"
	case n.Type == TypeList && n.Example == "":
		return listText(text)
	case n.Type == TypeList, n.Type == TypeBool, n.Type == TypeInt, n.Type == TypeFraction, n.Type == TypeSize:
		return text
	case regexp.MustCompile(`^[A-Za-z./][A-Za-z0-9_./-]*$`).MatchString(text):
		return text
	default:
		return strconv.Quote(text)
	}
}

// listText returns the entries of a default as a YAML list.
func listText(text string) string {
	list, _ := parseList(text)
	entries, err := json.Marshal(list)
	if err != nil {
		return text // texts can always be encoded
	}
	return strings.ReplaceAll(string(entries), `","`, `", "`)
}

// markdownLegend explains the tables' columns.
const markdownLegend = `In a key, ` + "`*`" + ` stands for a cluster's name and ` + "`[]`" + ` for an entry of a list.
` + "`lockstep config reference`" + ` adds each key's allowed values, when to set it, and whether a change needs a restart.

- Topics, groups and subjects are selected by lists of RE2 regular expressions. Each must match a whole name: write ` + "`'orders\\..*'`" + ` for every name that starts with orders and a dot.
- A *duration* has a unit: 500ms, 2s, 5m, 1h30m, 30d, 1d12h.
- A *size* is a number of bytes, or has a unit: KiB, MiB, GiB, TiB (powers of 1024) or kB, MB, GB, TB (powers of 1000).
`

// WriteMarkdown writes every key for the documentation, with one table for each section.
func WriteMarkdown(w io.Writer) error {
	b := bytes.NewBufferString(markdownLegend)
	keyTree().walk(func(n *node) {
		if !n.hasHeading() {
			return
		}
		fmt.Fprintf(b, "\n### `%s`\n\n%s\n", n.Path, n.markdownText())
		if !repeatsBrokerKeys(n.Path) {
			b.WriteString("\n| key | default | meaning |\n|---|---|---|\n")
			n.markdownRows(b)
		}
	})
	if _, err := w.Write(b.Bytes()); err != nil {
		return fmt.Errorf("write table of keys: %w", err)
	}
	return nil
}

// hasHeading is true for named sections and lists. The keys of an entry are in the table of its list or map.
func (n *node) hasHeading() bool {
	return n.parent != nil && n.container() && n.segment != "*" && n.segment != "[]"
}

func (n *node) markdownRows(b *bytes.Buffer) {
	for _, c := range n.children {
		switch {
		case c.leaf():
			fmt.Fprintf(b, "| `%s` | %s | %s |\n", c.Path, c.markdownDefault(), c.markdownText())
		case !c.hasHeading():
			c.markdownRows(b)
		}
	}
}

// markdownEscapes keeps the patterns and paths in a description from being read as markup.
var markdownEscapes = strings.NewReplacer(`\`, `\\`, "*", `\*`, "__", `\_\_`, "|", `\|`, "$", `\$`)

func (n *node) markdownText() string {
	if len(n.Values) == 0 {
		return markdownEscapes.Replace(n.Help)
	}
	return markdownEscapes.Replace(n.Help) + " Values: " + strings.Join(n.Values, ", ") + "."
}

func (n *node) markdownDefault() string {
	switch {
	case n.Required:
		return "(required)"
	case n.Default == "":
		return ""
	}
	return "`" + n.Default + "`"
}

// WriteYAML writes the effective configuration. Secrets show as [redacted].
func (c *Config) WriteYAML(w io.Writer) error {
	enc := yaml.NewEncoder(w)
	enc.SetIndent(2)
	if err := enc.Encode(c); err != nil {
		return fmt.Errorf("write configuration: %w", err)
	}
	if err := enc.Close(); err != nil {
		return fmt.Errorf("write configuration: %w", err)
	}
	return nil
}
