package format

import (
	"bytes"
	"encoding/base64"
	"regexp"
	"strings"
	"unicode/utf8"

	"lockstep/internal/rules/mask"
)

// document is JSON that a string or bytes hold, in any format.
type document struct {
	kind     mask.Document // 0 if there is none
	text     []byte
	encoding *base64.Encoding
}

// documentIn returns the document that content is.
func documentIn(content []byte) document {
	switch first := byteAt(content, 0); {
	case classes[first]&startsJSON != 0 && isDocument(content, 0):
		return document{kind: mask.InJSON, text: content}
	case len(content) < 4 || classes[first]&startsJSONInBase64 == 0:
		return document{}
	}
	var start [3]byte
	if _, err := base64.StdEncoding.Decode(start[:], content[:4]); err != nil || classes[start[0]]&startsJSON == 0 {
		return document{}
	}
	encoding := encodingOf(content)
	text, err := encoding.AppendDecode(nil, content)
	if err != nil || !isDocument(text, 0) {
		return document{}
	}
	return document{mask.InBase64, text, encoding}
}

// encodingOf guesses the alphabet and the padding. Text without padding is usually meant for URLs.
func encodingOf(content []byte) *base64.Encoding {
	length := len(content) - bytes.Count(content, []byte("\n")) - bytes.Count(content, []byte("\r"))
	switch padded := length%4 == 0; {
	case padded && bytes.ContainsAny(content, "-_"):
		return base64.URLEncoding
	case padded:
		return base64.StdEncoding
	case bytes.ContainsAny(content, "+/"):
		return base64.RawStdEncoding
	}
	return base64.RawURLEncoding
}

// isDocument reports whether text is a JSON object or list that masks can read, or one that was encoded as a string again.
func isDocument(text []byte, depth int) bool {
	start := skipSpace(text, len(text)-len(bytes.TrimPrefix(text, []byte(byteOrderMark))))
	first := byteAt(text, start)
	if first != '{' && first != '[' && first != '"' || depth > mask.MaxDocuments {
		return false
	}
	end, ok := scanValue(text, start, maxScanDepth-mask.MaxDepth)
	if !ok || skipSpace(text, end) < len(text) || !utf8.Valid(text) {
		return false
	}
	var x JSONIndex
	return first != '"' || isDocument(x.unquote(text[start:end]), depth+1)
}

// mask returns the document's content with the masks applied, or nil if they change nothing.
func (d document) mask(n *mask.Node, m *mask.Masker) ([]byte, error) {
	in := Input{Data: d.text, Index: borrowIndex()}
	defer in.Index.release()
	m.Depth++
	out, err := jsonDocument{start: jsonStart(d.text), end: len(d.text)}.mask(&in, n, m)
	m.Depth--
	switch {
	case err != nil, bytes.Equal(out, d.text):
		return nil, err
	case d.encoding != nil:
		return d.encoding.AppendEncode(nil, out), nil
	}
	return out, nil
}

// AnyContent is the name under which Decode adds the message in an Any, if Input.Unpack is set and the schema knows its type.
var AnyContent = mask.InAny.String()

// Open returns the decoded content of a decoded value that is a document. The kind is 0 for other values.
func Open(decoded any) (_ mask.Document, content any) {
	var d document
	switch v := decoded.(type) {
	case string:
		d = documentIn([]byte(v))
	case []byte:
		d = documentIn(v)
	case map[string]any:
		if content, ok := v[AnyContent]; ok && v["type_url"] != nil {
			return mask.InAny, content
		}
	}
	if d.kind != 0 {
		content, _ = decodeJSON(d.text, jsonStart(d.text), nil) // isDocument has checked it
	}
	return d.kind, content
}

// brokenDocument matches the start of JSON that cannot be read, of its relatives, and of XML.
var brokenDocument = regexp.MustCompile(`^\s*("?(\{\s*\\*["']|\[\s*\\*["'{[])|<\?xml|<[A-Za-z][\w:.-]*(\s[^<>]*)?>[^<]*<)`)

// looksEncoded reports whether a text that is no document hides its content: it is broken JSON, XML or base64.
func looksEncoded(text []byte) bool {
	switch first := byteAt(text, skipSpace(text, 0)); {
	case first == '{', first == '[', first == '<', first == '"':
		return brokenDocument.Match(text)
	case len(text) < minBase64:
		return false
	case bytes.HasPrefix(text, []byte("data:")), bytes.HasPrefix(text, []byte(`\x`)), bytes.HasPrefix(text, []byte("eyJ")) && bytes.Count(text, []byte(".")) > 1:
		return true // a data URL, PostgreSQL's bytes in hex, or a JWT
	}
	run := 0
	for run < len(text) && classes[text[run]]&inBase64 != 0 {
		run++
	}
	switch padding := text[run:]; {
	case run < minBase64:
		return false
	case len(text)%4 == 0 && (string(padding) == "=" || string(padding) == "=="), bytes.HasPrefix(text, []byte("H4sI")): // gzip
		return true
	case run == len(text) && run > maxID:
		return len(bytes.Trim(text, "0123456789abcdefABCDEF")) > 0
	}
	var decoded [maxID]byte
	size, err := base64.StdEncoding.Decode(decoded[:], text[:min(run, maxID)/4*4])
	return err == nil && holdsText(decoded[:size])
}

// Lengths of base64, and of the decoded text that distinguishes it from a random id. Less than one id in a million is taken
// for base64.
const (
	minBase64 = 12
	maxID     = 128
	minText   = 13
)

// holdsText reports whether some bytes in a row are those of words, addresses or JSON.
func holdsText(data []byte) bool {
	run, lower := 0, 0
	for _, c := range data {
		class := int(classes[c])
		run = (run + 1) * (class & inText) // without a branch, which random bytes would mispredict
		lower = (lower + class&lowerCase/lowerCase) * (class & inText)
		if run >= minText && (3*lower >= 2*minText || bytes.HasPrefix(data, []byte(`{"`))) {
			return true
		}
	}
	return false
}

// The classes of a byte.
const (
	inText = 1 << iota
	lowerCase
	inBase64
	startsJSON
	startsJSONInBase64
)

var classes = func() (all [256]uint8) {
	const lower = "abcdefghijklmnopqrstuvwxyz"
	alphabet := lower + strings.ToUpper(lower) + "0123456789+/-_"
	for class, members := range map[uint8]string{
		inText: alphabet + ` @.":,{`, lowerCase: lower, inBase64: alphabet, startsJSON: "{[\" \t\r\n" + byteOrderMark[:1], startsJSONInBase64: "eWICD7",
	} {
		for _, c := range []byte(members) {
			all[c] |= class
		}
	}
	return all
}()

// ShapeOfText returns mask.String, or mask.Encoded if the text hides its content.
func ShapeOfText(text []byte) mask.Shape { return documentIn(text).shapeOf(text) }

// shapeOf is ShapeOfText for the text in which d was sought.
func (d document) shapeOf(text []byte) mask.Shape {
	if d.kind != 0 || looksEncoded(text) {
		return mask.Encoded
	}
	return mask.String
}

// Content says what a rule does to a string or to bytes. With neither field set, they are copied.
type Content struct {
	Masked []byte     // replaces them, since they hold a document that changed
	Node   *mask.Node // masks them as a whole
}

// MaskContent is the step of every format's walk at a string or at bytes. declared is the shape of their type, unless that is
// mask.String.
func MaskContent(text []byte, declared mask.Shape, n *mask.Node, m *mask.Masker) (c Content, err error) {
	isText := false
	switch {
	case !n.Inspects(), declared == mask.Number:
	case mask.IsPlaceholder(text), n.Opens() && (len(text) == 0 || string(text) == "null"):
		return c, nil
	case len(text) == 0:
		declared = mask.Single
	default:
		d := documentIn(text)
		if inside := m.Open(n, d.kind); inside != nil {
			c.Masked, err = d.mask(inside, m)
			return c, err
		}
		if declared == mask.String {
			declared, isText = d.shapeOf(text), d.kind == 0
		}
	}
	c.Node, err = m.Single(n, declared)
	if isText && c.Node == nil && err == nil {
		return MaskEmbedded(text, n, m)
	}
	return c, err
}
