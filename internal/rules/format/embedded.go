package format

import (
	"bytes"
	"regexp"
	"unicode/utf8"

	"lockstep/internal/rules/mask"
)

// MaskEmbedded applies the masks with ** to each JSON object in a text that is no document itself and would be copied, such as a
// log line. A text with an object that they cannot read is masked as a whole. Lists are not sought, since ** finds the objects in them anyway.
func MaskEmbedded(text []byte, n *mask.Node, m *mask.Masker) (c Content, err error) {
	inside, copied := n.Embedded(), 0
	if inside == nil || bytes.IndexByte(text, '{') < 0 {
		return c, nil
	}
	var out []byte
	var end int
	var broken brokenObjects
	for start := nextObject(text, 0); start >= 0; start = nextObject(text, end) {
		broken.scan(text[end:start])
		var valid bool
		end, valid = scanValue(text, start, maxScanDepth-mask.MaxDepth) // the search resumes at an error, so that it stays linear
		if !valid || m.Depth >= mask.MaxDocuments || !utf8.Valid(text[start:end]) {
			broken.found = true
			continue
		}
		masked, err := document{kind: mask.InJSON, text: text[start:end]}.mask(inside, m)
		if err != nil {
			return c, err
		}
		if masked != nil {
			out = append(append(out, text[copied:start]...), masked...)
			copied = end
		}
	}
	broken.scan(text[end:])
	if broken.found {
		c.Node, err = m.Unsearched(n)
	}
	if c.Node != nil || err != nil || out == nil {
		return c, err
	}
	m.Revised = true
	return Content{Masked: append(out, text[copied:]...)}, nil
}

// nextObject returns the place of the first brace from text[from] on that a quoted name and a colon follow, or -1.
func nextObject(text []byte, from int) int {
	for {
		i := bytes.IndexByte(text[from:], '{')
		if i < 0 {
			return -1
		}
		from += i + 1
		if end, ok := scanString(text, skipSpace(text, from)); ok && byteAt(text, skipSpace(text, end)) == ':' {
			return from - 1
		}
	}
}

// unquotedMember matches the start of an object as JavaScript, YAML and Java's toString write it.
var unquotedMember = regexp.MustCompile(`\{\s*[\pL_$][\pL\pN_$.-]*\s*[:=]`)

// brokenObjects finds objects in the text around those that were read: with unquoted names, or with a quote and a colon inside braces,
// as after a comment, in single or escaped quotes, or in a quoted mail.
type brokenObjects struct {
	depth  int
	quoted bool // the last byte that is no space was a quote
	found  bool
}

func (b *brokenObjects) scan(text []byte) {
	b.found = b.found || unquotedMember.Match(text)
	for _, c := range text {
		switch c {
		case ' ', '\t', '\r', '\n':
			continue
		case '{':
			b.depth++
		case '}':
			b.depth = max(b.depth-1, 0)
		case ':':
			b.found = b.found || b.quoted && b.depth > 0
		}
		b.quoted = c == '"' || c == '\''
	}
}
