package preview

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"lockstep/config"
	"lockstep/internal/app/cli/preview/fields"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/rules/mask"
)

const guessNotice = "This is a guess from recent records, and can miss personal data. Review every allowed field."

// suggestion is the output of rules suggest. Without --values, the only record content in it are the constants of enums.
type suggestion struct {
	Schema int               `json:"schema"`
	Link   string            `json:"link"`
	Notice string            `json:"notice"`
	Needs  []string          `json:"needs"` // lines that the link lacks
	Topics []topicSuggestion `json:"topics"`
	Rules  []suggestedRule   `json:"rules"`
}

type topicSuggestion struct {
	Topic  string            `json:"topic"`
	Read   int               `json:"read"`
	Rule   *int              `json:"rule,omitempty"` // position in Rules
	Fields []*suggestedField `json:"fields"`
	Notes  []string          `json:"notes,omitempty"`
	Error  string            `json:"error,omitempty"`

	format, keyFormat string
	noRule            string // why not, although there are values
	found             []*fields.Field
	inherited         suggestedRule // its masks and its choice of records
}

type suggestedField struct {
	clearField
	Action string   `json:"action"`        // allowed, or a mask
	Why    string   `json:"why,omitempty"` // of Action, unless that follows from Personal
	Values []string `json:"values,omitempty"`

	found *fields.Field
	twin  *suggestedField
}

// suggestedRule is a config.Rule without the keys that keep their defaults.
type suggestedRule struct {
	Topics    []string        `json:"topics"`
	Format    string          `json:"format"`
	KeyFormat string          `json:"key_format,omitempty"`
	Strict    bool            `json:"strict"`
	Allow     []string        `json:"allow,omitempty"`
	Mask      []suggestedMask `json:"mask,omitempty"`
	recordChoice

	doubted []*suggestedField // removed or masked, although nothing personal was found
	origin  string            // of a rule that the link already has
}

type suggestedMask struct {
	Field    string `json:"field"`
	With     string `json:"with"`
	Optional bool   `json:"optional"`
	Unit     string `json:"unit,omitempty"`
	Value    string `json:"value,omitempty"`
	Days     int    `json:"days,omitempty"`
	// Only inherited masks have these.
	Tag      string  `json:"tag,omitempty"`
	N        int     `json:"n,omitempty"`
	Fraction float64 `json:"fraction,omitempty"`

	why string
}

// config returns the rule for all records.
func (r suggestedRule) config() config.Rule {
	rule := config.Rule{Topics: r.Topics, Format: r.Format, KeyFormat: r.KeyFormat, Strict: r.Strict, Allow: r.Allow}
	for _, m := range r.Mask {
		rule.Mask = append(rule.Mask, config.Mask{Field: m.Field, Tag: m.Tag, With: m.With, Optional: m.Optional,
			Unit: m.Unit, Value: m.Value, Days: m.Days, N: m.N, Fraction: m.Fraction})
	}
	return rule
}

func (f *suggestedField) root() string { return fields.Root(f.Path) }

// entry returns the line of allow for the field. Without a shape, the line allows any plain single value.
func (f *suggestedField) entry() string {
	if f.found.Shape == 0 {
		return f.Path
	}
	return f.Path + " as " + f.found.Shape.String()
}

func (f *suggestedField) mask() suggestedMask {
	m := suggestedMask{Field: f.Path, With: f.Action, Optional: true}
	switch mask.Kind(f.Action) {
	case mask.Date:
		m.Unit = f.found.Unit()
	case mask.Constant:
		m.Value = f.found.Constant
		if f.found.Type() == "string" && !mask.IsNumber(m.Value) {
			m.why = "from the sample; any other value of its enum will do"
		}
	case mask.KeepForm:
		m.Field, m.Days = f.found.MaskPath(), f.found.Days()
	}
	if len(f.Personal) == 0 {
		m.why = f.Why
	}
	return m
}

// replaced reports whether the field gets another value.
func (f *suggestedField) replaced() bool { return f.Action != allowed && f.Action != removed }

// set changes the action of the field and its twin.
func (f *suggestedField) set(action, why string) {
	f.Action, f.Why = action, why
	if f.twin != nil {
		f.twin.Action, f.twin.Why = action, why
	}
}

func (t *topicSuggestion) note(text string) {
	if !slices.Contains(t.Notes, text) {
		t.Notes = append(t.Notes, text)
	}
}

func (t *topicSuggestion) fail(err error) {
	if err != nil {
		t.Error = err.Error()
	}
}

func (s suggestion) failure() error {
	var failed []string
	for _, t := range s.Topics {
		if t.Error != "" {
			failed = append(failed, t.Topic)
		}
	}
	switch {
	case len(failed) > 0:
		return fmt.Errorf("no working rule was found for %s; the output says why", phrase.List(failed))
	case len(s.Topics) == 0:
		return errors.New("no topic is selected: check the link's topics.include and topics.exclude, and --topics")
	case len(s.Rules) == 0:
		return errors.New("no selected topic has a record with a value that a rule can read, so there is no rule to suggest")
	}
	return nil
}

// write prints YAML, in which all but the rules is a comment.
func (s suggestion) write(out io.Writer) error {
	w := bufio.NewWriter(out)
	comment(w, s.Notice)
	comment(w, "Put the rules under link "+s.Link+", then run: lockstep rules test "+s.Link)
	comment(w, "A field that is neither allowed nor masked is removed, and so is a value of another shape; in the key they are hashed.")
	for _, line := range s.Needs {
		comment(w, "The link also needs "+line)
	}
	for _, t := range s.Topics {
		if err := t.write(w); err != nil {
			return err
		}
	}
	if len(s.Rules) == 0 {
		fmt.Fprintln(w, "\nrules: []")
	} else {
		fmt.Fprintln(w, "\nrules:")
	}
	for _, r := range s.Rules {
		r.write(w)
	}
	return w.Flush()
}

func comment(w io.Writer, text string) { fmt.Fprintf(w, "# %s\n", ui.Printable(text)) }

func (t topicSuggestion) write(w io.Writer) error {
	fmt.Fprintln(w)
	comment(w, t.Topic+": "+phrase.GroupedCount(t.Read, "record")+" read")
	table := &ui.Table{Head: []string{"FIELD", "TYPE", "LOOKS PERSONAL", "RULE"}}
	for _, f := range t.Fields {
		row := append(f.cells(), strings.TrimSuffix(f.Action+": "+f.Why, ": "))
		if len(f.Values) > 0 {
			table.Head, row = append(table.Head[:len(row)], "VALUES"), append(row, fmt.Sprintf("%.40q", f.Values))
		}
		table.Add(row...)
	}
	err := writeIndented(w, "#   ", table)
	if t.Error != "" {
		comment(w, "  error: "+t.Error)
	} else if t.Rule == nil {
		comment(w, "  no rule, because "+cmp.Or(t.noRule, "no record has a value")+"; a topic without a rule is not copied, unless unmasked names it")
	}
	for _, note := range t.Notes {
		comment(w, "  note: "+note)
	}
	return err
}

func (r suggestedRule) write(w io.Writer) {
	if r.origin != "" {
		fmt.Fprintf(w, "  # %s\n", r.origin)
	}
	fmt.Fprintf(w, "  - topics: [%s]\n    strict: %t\n    format: %s\n", strings.Join(xslices.Map(r.Topics, quoted), ", "), r.Strict, r.Format)
	if r.KeyFormat != "" {
		fmt.Fprintf(w, "    key_format: %s\n", r.KeyFormat)
	}
	r.recordChoice.write(w)
	if len(r.Allow) > 0 {
		fmt.Fprintln(w, "    allow:")
	}
	if slices.ContainsFunc(r.Mask, func(m suggestedMask) bool { return slices.Contains(r.Allow, m.Field) }) {
		fmt.Fprintln(w, "      # Its mask still applies.")
	}
	for _, path := range r.Allow {
		fmt.Fprintf(w, "      - %s\n", quoted(path))
	}
	if len(r.doubted) > 0 {
		fmt.Fprintln(w, "      # These are removed or masked. Allow those that can say nothing about a person, and delete their masks:")
	}
	for _, f := range r.doubted {
		fmt.Fprintf(w, "      # - %s  # %s\n", quoted(f.entry()), f.Why)
	}
	if len(r.Mask) > 0 {
		fmt.Fprintln(w, "    mask:")
	}
	for _, m := range r.Mask {
		fmt.Fprintf(w, "      - {%s, optional: %t}%s\n", m.keys(), m.Optional, strings.TrimSuffix("  # "+m.why, "  # "))
	}
}

// exact reports whether the mask has a path without **.
func (m suggestedMask) exact() bool {
	p, err := mask.ParsePath(m.Field)
	return err == nil && !p.AnyDepth()
}

// keys returns the mask in YAML, without optional.
func (m suggestedMask) keys() string {
	keys := []string{"field: " + quoted(m.Field), "with: " + m.With}
	if m.Tag != "" {
		keys[0] = "tag: " + quoted(m.Tag)
	}
	for _, k := range []struct {
		text string
		set  bool
	}{
		{"unit: " + m.Unit, m.Unit != ""}, {"value: " + quoted(m.Value), m.With == string(mask.Constant)}, {fmt.Sprint("days: ", m.Days), m.Days != 0},
		{fmt.Sprint("n: ", m.N), m.N != 0}, {"fraction: " + decimal(m.Fraction), m.Fraction != 0},
	} {
		if k.set {
			keys = append(keys, k.text)
		}
	}
	return strings.Join(keys, ", ")
}

func decimal(f float64) string { return strconv.FormatFloat(f, 'f', -1, 64) }

var plainPath = regexp.MustCompile(`^(key|value|headers)[\w.-]*( [a-z]+)*$`)

// quoted returns text as a YAML string.
func quoted(text string) string {
	switch {
	case plainPath.MatchString(text):
		return text
	case ui.Printable(text) != text:
		return strconv.Quote(text)
	}
	return "'" + strings.ReplaceAll(text, "'", "''") + "'"
}
