package format

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"strconv"
	"sync"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"

	"lockstep/internal/rules/mask"
)

// jsonReader reads one document.
type jsonReader struct {
	dec   jsontext.Decoder
	buf   bytes.Buffer
	name  []byte
	data  []byte
	start int // of the JSON text in data
}

var (
	jsonReaders = sync.Pool{New: func() any { return new(jsonReader) }}
	// Repeated names are masked each time. Strings that were cut inside a character are common.
	jsonOptions = []jsontext.Options{jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)}
)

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

func openJSON(data []byte, start int) *jsonReader {
	r := jsonReaders.Get().(*jsonReader)
	r.data, r.start = data, start
	r.buf = *bytes.NewBuffer(data[r.start:]) // the decoder reads a Buffer's bytes in place
	r.dec.Reset(&r.buf, jsonOptions...)
	return r
}

// close checks that nothing follows the value, and replaces the decoder's errors, which quote the document.
func (r *jsonReader) close(err error) error {
	if err == nil {
		if _, end := r.dec.ReadToken(); !errors.Is(end, io.EOF) {
			err = mask.Unreadablef("it has more after the end of its JSON value")
		}
	} else if !mask.IsUnreadable(err) {
		err = mask.Unreadablef("it is not valid JSON after byte %d", r.offset())
	}
	r.buf = bytes.Buffer{}
	r.dec.Reset(&r.buf)
	r.data = nil
	jsonReaders.Put(r)
	return err
}

// offset returns the end of the last token in data.
func (r *jsonReader) offset() int { return r.start + int(r.dec.InputOffset()) }

// enter reads the start of an object or list.
func (r *jsonReader) enter() error {
	if r.dec.StackDepth() >= mask.MaxDepth {
		return mask.Unreadablef("it is nested more than %d levels deep", mask.MaxDepth)
	}
	_, err := r.dec.ReadToken()
	return err
}

func (r *jsonReader) leave() error {
	_, err := r.dec.ReadToken()
	return err
}

// readName returns a member's name without escapes, valid until the next call.
func (r *jsonReader) readName() ([]byte, error) {
	raw, err := r.dec.ReadValue()
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(raw, func(c byte) bool { return c == '\\' || c >= utf8.RuneSelf }) {
		return raw[1 : len(raw)-1], nil
	}
	if !utf8.Valid(raw) { // a lenient reader might take it for the name of a masked field
		return nil, mask.Unreadablef("the name before byte %d is not UTF-8", r.offset())
	}
	return r.unquote(raw), nil
}

// unquote returns a string's content, valid until the next call.
func (r *jsonReader) unquote(raw []byte) []byte {
	if bytes.IndexByte(raw, '\\') < 0 {
		return raw[1 : len(raw)-1]
	}
	r.name, _ = jsontext.AppendUnquote(r.name[:0], raw) // the decoder has checked all but the encoding; bad characters become U+FFFD
	return r.name
}

// decodeJSON decodes the document that starts at data[start].
func decodeJSON(data []byte, start int, only mask.Fields) (any, error) {
	r := openJSON(data, start)
	v, err := r.decode(only)
	return v, r.close(err)
}

func (r *jsonReader) decode(only mask.Fields) (any, error) {
	switch r.dec.PeekKind() {
	case '{':
		return r.decodeObject(only)
	case '[':
		return r.decodeList(only)
	}
	raw, err := r.dec.ReadValue()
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
	if err := r.enter(); err != nil {
		return nil, err
	}
	object := map[string]any{}
	for r.dec.PeekKind() != '}' {
		name, err := r.readName()
		if err != nil {
			return nil, err
		}
		if below, ok := only[string(name)]; ok || only == nil {
			key := string(name)
			object[key], err = r.decode(below)
		} else {
			_, err = r.dec.ReadValue()
		}
		if err != nil {
			return nil, err
		}
	}
	return object, r.leave()
}

func (r *jsonReader) decodeList(only mask.Fields) (any, error) {
	if err := r.enter(); err != nil {
		return nil, err
	}
	list := []any{}
	for r.dec.PeekKind() != ']' {
		v, err := r.decode(only)
		if err != nil {
			return nil, err
		}
		list = append(list, v)
	}
	return list, r.leave()
}
