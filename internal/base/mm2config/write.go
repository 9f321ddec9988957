package mm2config

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"lockstep/internal/base/xslices"
)

// stopKey keeps the YAML of a refused configuration from being run by mistake, since it is no key of Lockstep's.
const stopKey = "remove_this_line_after_resolving_the_refusals"

// YAML returns the configuration, after a comment for each note. It has no secrets.
func (r *Result) YAML() string {
	var b strings.Builder
	b.WriteString("# Imported from MirrorMaker 2. What became of each key, by line:\n")
	file := ""
	byPlace := func(a, b Note) int { return cmp.Or(cmp.Compare(a.File, b.File), a.Line-b.Line) }
	for _, n := range slices.SortedStableFunc(slices.Values(r.Notes), byPlace) {
		if n.File != file {
			file = n.File
			fmt.Fprintf(&b, "#\n# %s\n", oneLine(file))
		}
		text := string(n.Verdict) + ": " + n.Text
		if n.Verdict == Mapped {
			text = "mapped to " + n.Text
		}
		if n.Key != "" {
			text = n.Key + ": " + text
		}
		fmt.Fprintf(&b, "# %4d  %s\n", n.Line, oneLine(text))
	}
	if slices.ContainsFunc(r.Notes, func(n Note) bool { return n.Verdict == Refused }) {
		fmt.Fprintf(&b, "\n%s: true\n", stopKey)
	}
	if len(r.Links) == 0 {
		return b.String()
	}
	b.WriteString("\nclusters:\n")
	for _, s := range r.Clusters {
		fmt.Fprintf(&b, "  %s:\n", scalar(s.Name))
		writeSettings(&b, s.Settings)
	}
	b.WriteString("\nlinks:\n" + linksYAML(r.Links))
	if len(r.reverse) > 0 {
		b.WriteString("\n# A failback needs a reverse link. It is idle until then, but has a state topic on the original source.\n" +
			"# To add it, remove the first # of each line below.\n")
	}
	for line := range strings.Lines(linksYAML(r.reverse)) {
		b.WriteString("#" + line)
	}
	return b.String()
}

func linksYAML(links []Section) string {
	var b strings.Builder
	for _, s := range links {
		fmt.Fprintf(&b, "  - name: %s  # names the link's state topic: do not change it\n", scalar(s.Name))
		writeSettings(&b, s.Settings)
	}
	return b.String()
}

// writeSettings writes keys of one or two levels, each section where its first key is.
func writeSettings(b *strings.Builder, settings []Setting) {
	done := map[string]bool{}
	for _, s := range settings {
		section, _, _ := strings.Cut(s.Key, ".")
		if done[section] {
			continue
		}
		done[section] = true
		inside := slices.DeleteFunc(slices.Clone(settings), func(o Setting) bool { return !strings.HasPrefix(o.Key, section+".") })
		if len(inside) == 0 {
			writeSetting(b, "    "+s.Key, s)
			continue
		}
		fmt.Fprintf(b, "    %s:\n", section)
		for _, o := range inside {
			writeSetting(b, "      "+o.Key[len(section)+1:], o)
		}
	}
}

func writeSetting(b *strings.Builder, key string, s Setting) {
	value := scalar(s.Value)
	if s.List != nil {
		value = "[" + strings.Join(xslices.Map(s.List, scalar), ", ") + "]"
	} else if s.Key == "tls" || s.Key == "sasl" {
		value = "{}"
	}
	if s.Comment != "" {
		value += "  # " + oneLine(s.Comment)
	}
	fmt.Fprintf(b, "%s: %s\n", key, value)
}

var plainScalar = regexp.MustCompile(`^-?[A-Za-z0-9][\w.-]*$`)

func unprintable(r rune) bool { return !unicode.IsPrint(r) }

func scalar(text string) string {
	switch {
	case plainScalar.MatchString(text) && !strings.EqualFold(text, "null"):
		return text
	case strings.ContainsFunc(text, unprintable):
		return strconv.QuoteToASCII(text)
	}
	return "'" + strings.ReplaceAll(text, "'", "''") + "'"
}

// oneLine keeps text of the input from ending a comment.
func oneLine(text string) string {
	if strings.ContainsFunc(text, unprintable) {
		return strconv.QuoteToASCII(text)
	}
	return strings.ToValidUTF8(text, "?")
}
