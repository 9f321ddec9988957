package preview

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"lockstep/config"
	"lockstep/internal/app/cli/preview/fields"
	"lockstep/internal/base/xslices"
	"lockstep/internal/rules/mask"
)

// recordChoice holds the keys with which a rule chooses records.
type recordChoice struct {
	Keep     string   `json:"keep,omitempty"`
	Sample   float64  `json:"sample,omitempty"`
	SampleBy []string `json:"sample_by,omitempty"`
	Start    string   `json:"start,omitempty"`
	StopAt   string   `json:"stop_at,omitempty"`
	OnError  string   `json:"on_error,omitempty"`
}

// inherited returns the filters and masks of a rule.
func inherited(r config.Rule) suggestedRule {
	out := suggestedRule{recordChoice: recordChoice{Keep: r.Keep, SampleBy: r.SampleBy, Start: r.Start, StopAt: r.StopAt}}
	if r.Sample < 1 || len(r.SampleBy) > 0 {
		out.Sample = r.Sample
	}
	if r.OnError == "drop" {
		out.OnError = r.OnError
	}
	out.Mask = xslices.Map(r.Mask, func(m config.Mask) suggestedMask {
		return suggestedMask{Field: m.Field, Tag: m.Tag, With: m.With, Optional: m.Optional, Unit: m.Unit, Value: m.Value, Days: m.Days, N: m.N, Fraction: m.Fraction}
	})
	return out
}

// replacesRules reports whether a link has open rules. The suggestion then replaces only those, and must not copy more than they did.
func replacesRules(link config.Link) bool { return slices.ContainsFunc(link.Rules, link.IsOpen) }

// hasOpenRule reports whether a topic's rule is open.
func hasOpenRule(link config.Link, topic string) bool {
	r, found := link.RuleFor(topic)
	return found && link.IsOpen(r)
}

// retainedRules returns those of a link's rules that must follow the suggested ones, made strict. Without one, unmasked would copy
// its later topics in clear.
func retainedRules(link config.Link, suggested []suggestedRule) (out []suggestedRule) {
	covered := xslices.Set(suggested, func(r suggestedRule) string { return r.Topics[0] })
	replaces := replacesRules(link)
	for i, r := range link.Rules {
		open := link.IsOpen(r)
		needed := replaces && !open || len(link.Unmasked) > 0
		patterns := xslices.Filter(r.Topics, func(pattern string) bool { return !covered[pattern] })
		if !needed || len(patterns) == 0 {
			continue
		}
		kept := inherited(r)
		kept.Topics, kept.Format, kept.KeyFormat, kept.Strict, kept.Allow = patterns, r.Format, r.KeyFormat, r.NamesFields() || open, r.Allow
		if open && !r.NamesFields() { // a strict rule must name a field
			kept.Mask = []suggestedMask{{Field: mask.RootKey, With: hashed}}
		}
		kept.origin = fmt.Sprintf("From rules[%d], for its other topics and later ones.", i)
		out = append(out, kept.withAllow())
	}
	return out
}

// inherit takes over the topic's rule if that is open: it keeps the filters and masks, and decides only about the fields that the rule
// leaves in clear.
func (t *topicSuggestion) inherit(link config.Link) error {
	if !hasOpenRule(link, t.Topic) {
		return nil
	}
	r, _ := link.RuleFor(t.Topic)
	t.note(fmt.Sprintf("this keeps the filters and masks of rules[%d], and lists only the fields that it leaves in clear", link.RuleIndex(t.Topic)))
	t.inherited = inherited(r)
	tree, err := pathTree(r.Explicit())
	t.found = xslices.Filter(t.found, func(f *fields.Field) bool {
		tagged := slices.ContainsFunc(r.Mask, func(m config.Mask) bool { return f.HasTag(m.Tag) })
		return !tagged && nodeAt(tree, f.Path).Mask() == nil
	})
	return err
}

// freeMasks returns how many masks the rule can have beside the inherited ones.
func (t *topicSuggestion) freeMasks() int { return maxMasks - len(t.inherited.Mask) }

// withInherited returns the inherited masks, and those of the suggested ones that overlap none of them.
func (t *topicSuggestion) withInherited(suggested []suggestedMask) []suggestedMask {
	return slices.Concat(t.inherited.Mask, xslices.Filter(suggested, func(m suggestedMask) bool {
		p, _ := mask.ParsePath(m.Field)
		return !slices.ContainsFunc(t.inherited.Mask, func(o suggestedMask) bool {
			other, err := mask.ParsePath(o.Field)
			return err == nil && other.Overlaps(p) // a tag has no path
		})
	}))
}

func (c recordChoice) write(w io.Writer) {
	for _, line := range [][2]string{{"keep", c.Keep}, {"start", c.Start}, {"stop_at", c.StopAt}, {"on_error", c.OnError}} {
		if line[1] != "" {
			fmt.Fprintf(w, "    %s: %s\n", line[0], quoted(line[1]))
		}
	}
	if c.Sample > 0 {
		fmt.Fprintf(w, "    sample: %s\n", decimal(c.Sample))
	}
	if len(c.SampleBy) > 0 {
		fmt.Fprintf(w, "    sample_by: [%s]\n", strings.Join(xslices.Map(c.SampleBy, quoted), ", "))
	}
}
