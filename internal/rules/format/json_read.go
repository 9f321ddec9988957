package format

import (
	"bytes"
	"strconv"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"

	"lockstep/internal/rules/mask"
)

// jsonReader reads one document. Its errors are all *mask.Unreadable.
type jsonReader struct {
	data  []byte
	at    int // the end of what was read
	depth int
	text  []byte // the result of unquote
}

const byteOrderMark = "\xef\xbb\xbf"

// jsonStart returns where the JSON text starts in data.
func jsonStart(data []byte) int {
	if _, framed := SchemaID(data); framed {
		return FrameBytes
	}
	return len(data) - len(bytes.TrimPrefix(data, []byte(byteOrderMark)))
}

// LooksLikeJSON reports whether data starts as a JSON object, list or string does, or has Confluent's framing.
func LooksLikeJSON(data []byte) bool {
	if _, framed := SchemaID(data); framed {
		return true
	}
	text := bytes.TrimLeft(data[jsonStart(data):], " \t\r\n")
	return len(text) > 0 && bytes.IndexByte([]byte(`{["`), text[0]) >= 0
}

// end checks that nothing follows the value, unless there is an error already.
func (r *jsonReader) end(err error) error {
	if err == nil && skipSpace(r.data, r.at) < len(r.data) {
		return mask.Unreadablef("it has more after the end of its JSON value")
	}
	return err
}

func (r *jsonReader) invalid() error {
	return mask.Unreadablef("it is not valid JSON after byte %d", r.at)
}

// peek returns the first byte of the next token.
func (r *jsonReader) peek() byte { return byteAt(r.data, skipSpace(r.data, r.at)) }

// skip reads c if it is the next token.
func (r *jsonReader) skip(c byte) bool {
	i := skipSpace(r.data, r.at)
	if byteAt(r.data, i) != c {
		return false
	}
	r.at = i + 1
	return true
}

// readValue returns the text of the next value.
func (r *jsonReader) readValue() (jsontext.Value, error) {
	start := skipSpace(r.data, r.at)
	end, ok := scanValue(r.data, start, r.depth)
	if r.at = end; !ok {
		return nil, r.invalid()
	}
	return r.data[start:end], nil
}

// enter reads the start of an object or list, which peek has found.
func (r *jsonReader) enter() error {
	if r.depth++; r.depth > mask.MaxDepth {
		return mask.Unreadablef("it is nested more than %d levels deep", mask.MaxDepth)
	}
	r.at = skipSpace(r.data, r.at) + 1
	return nil
}

// more reads what follows the first n members of an object or list, and reports whether it has another.
func (r *jsonReader) more(opening byte, n int) (bool, error) {
	switch {
	case n > 0 && r.skip(','):
		return true, nil
	case r.skip(closing(opening)):
		r.depth--
		return false, nil
	case n > 0:
		return false, r.invalid()
	}
	return true, nil
}

// readName returns a member's name without escapes, valid until the next call. It reads the colon too.
func (r *jsonReader) readName() ([]byte, error) {
	start := skipSpace(r.data, r.at)
	end, ok := scanString(r.data, start)
	if r.at = end; !ok || !r.skip(':') {
		return nil, r.invalid()
	}
	raw := r.data[start:end]
	if isPlain(raw) {
		return raw[1 : len(raw)-1], nil
	}
	if !utf8.Valid(raw) { // a lenient reader might take it for the name of a masked field
		return nil, mask.Unreadablef("the name before byte %d is not UTF-8", end)
	}
	return r.unquote(raw), nil
}

// isPlain reports whether a string is ASCII without escapes.
func isPlain(raw []byte) bool {
	for _, c := range raw {
		if c == '\\' || c >= utf8.RuneSelf {
			return false
		}
	}
	return true
}

// unquote returns a string's content, valid until the next call.
func (r *jsonReader) unquote(raw []byte) []byte {
	if bytes.IndexByte(raw, '\\') < 0 {
		return raw[1 : len(raw)-1]
	}
	r.text, _ = jsontext.AppendUnquote(r.text[:0], raw) // all but the encoding is checked; bad characters become U+FFFD
	return r.text
}

// decodeJSON decodes the document that starts at data[start].
func decodeJSON(data []byte, start int, only mask.Fields) (any, error) {
	r := jsonReader{data: data, at: start}
	v, err := r.decode(only)
	return v, r.end(err)
}

func (r *jsonReader) decode(only mask.Fields) (any, error) {
	switch r.peek() {
	case '{':
		return r.decodeObject(only)
	case '[':
		return r.decodeList(only)
	}
	raw, err := r.readValue()
	if err != nil {
		return nil, err
	}
	switch raw.Kind() {
	case '"':
		return string(r.unquote(raw)), nil
	case '0':
		return decodeNumber(string(raw)), nil
	case 'n':
		return nil, nil
	}
	return raw.Kind() == 't', nil
}

func decodeNumber(text string) any {
	if v, err := strconv.ParseInt(text, 10, 64); err == nil {
		return v
	}
	if v, err := strconv.ParseUint(text, 10, 64); err == nil {
		return v
	}
	v, _ := strconv.ParseFloat(text, 64) // out of range gives infinity
	return v
}

func (r *jsonReader) decodeObject(only mask.Fields) (any, error) {
	object := map[string]any{}
	err := r.enter()
	for n := 0; err == nil; n++ {
		if more, err := r.more('{', n); !more {
			return object, err
		}
		var name []byte
		if name, err = r.readName(); err != nil {
			break
		}
		if below, ok := only[string(name)]; ok || only == nil {
			key := string(name)
			object[key], err = r.decode(below)
		} else {
			_, err = r.readValue()
		}
	}
	return nil, err
}

func (r *jsonReader) decodeList(only mask.Fields) (any, error) {
	list := make([]any, 0, 4)
	err := r.enter()
	for n := 0; err == nil; n++ {
		if more, err := r.more('[', n); !more {
			return list, err
		}
		var v any
		if only.HasElement(n) {
			v, err = r.decode(only)
		} else {
			_, err = r.readValue()
		}
		list = append(list, v)
	}
	return nil, err
}
