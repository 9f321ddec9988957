package format

import (
	"bytes"
	"iter"
	"sync"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"

	"lockstep/internal/rules/mask"
)

// maxIndexed bounds an index at 3 MiB. In a document with more values, each object or list that a rule enters is scanned again.
const maxIndexed = 1 << 17

// JSONIndex says where the values of one valid document are. One pass over its bytes makes it, and the sample, the filter and the
// masks then find their fields there. The zero value is empty. Its errors are all *mask.Unreadable.
type JSONIndex struct {
	jsonScanner
	data []byte
	root JSONValue
	text []byte // the result of unquote
}

// JSONValue is a place in a JSONIndex.
type JSONValue struct {
	name   span // of bytes, with the quotes; empty outside of an object
	text   span // of bytes
	inside span // of the index's values
}

// span has 32 bits, like the length of a record.
type span struct{ from, to int32 }

var indexes = sync.Pool{New: func() any { return new(JSONIndex) }}

// borrowIndex returns an empty index, which the caller releases.
func borrowIndex() *JSONIndex { return indexes.Get().(*JSONIndex) }

func (x *JSONIndex) release() {
	x.Reset()
	indexes.Put(x)
}

// Reset empties the index. It recognises its document by the address, so call this before those bytes are overwritten.
func (x *JSONIndex) Reset() { x.data = nil }

// Read returns the value that a key or value in JSON holds.
func (x *JSONIndex) Read(data []byte) (*JSONValue, error) {
	return x.read(data, jsonStart(data), len(data))
}

// read returns the value in data[start:end]. It replaces the index unless that has the value.
func (x *JSONIndex) read(data []byte, start, end int) (*JSONValue, error) {
	text := data[:end]
	start = skipSpace(text, start)
	v, ok := x.find(data, start)
	if !ok || int(v.text.to) > end {
		x.Reset()
		x.jsonScanner = jsonScanner{values: x.values[:0], room: maxIndexed}
		to, ok := x.value(text, start, 0)
		if !ok {
			return nil, mask.Unreadablef("it is not valid JSON after byte %d", to)
		}
		x.root = JSONValue{text: span{int32(start), int32(to)}, inside: span{0, int32(len(x.values))}}
		x.data = data
		v = &x.root
	}
	if skipSpace(text, int(v.text.to)) < end {
		return nil, mask.Unreadablef("it has more after the end of its JSON value")
	}
	return v, nil
}

// find returns the indexed value that starts at data[start], if it is the root or a member of it, as an envelope's payload is.
func (x *JSONIndex) find(data []byte, start int) (*JSONValue, bool) {
	if len(data) == 0 || len(data) != len(x.data) || &data[0] != &x.data[0] {
		return nil, false
	}
	if int(x.root.text.from) == start {
		return &x.root, true
	}
	if x.Kind(&x.root) == '{' {
		for v := range x.Members(&x.root) {
			if int(v.text.from) == start {
				return v, true
			}
		}
	}
	return nil, false
}

// Irregular reports whether the document has a part that is an error to read: a name that is not UTF-8, or nesting beyond mask.MaxDepth.
func (x *JSONIndex) Irregular() bool { return x.irregular }

func (x *JSONIndex) complete() bool { return len(x.values) < maxIndexed }

// Kind returns the first byte of a value.
func (x *JSONIndex) Kind(v *JSONValue) byte { return x.data[v.text.from] }

// Text returns a value as it is written.
func (x *JSONIndex) Text(v *JSONValue) jsontext.Value { return x.data[v.text.from:v.text.to] }

// Content returns what a string holds. It is valid until the index is used again.
func (x *JSONIndex) Content(v *JSONValue) []byte { return x.unquote(x.Text(v)) }

// Members yields what an object or a list holds. Each is valid until the next.
func (x *JSONIndex) Members(of *JSONValue) iter.Seq[*JSONValue] {
	return func(yield func(*JSONValue) bool) {
		var v *JSONValue
		for i := of.inside.from; ; i = v.inside.to {
			switch {
			case !x.complete():
				v = x.scanMember(of, v)
			case i < of.inside.to:
				v = &x.values[i]
			default:
				return
			}
			if v == nil || !yield(v) {
				return
			}
		}
	}
}

// Member returns an object's member. Of repeated names the last counts.
func (x *JSONIndex) Member(of JSONValue, name string) (member JSONValue, found bool) {
	for v := range x.Members(&of) {
		if (x.escapes || int(v.name.to-v.name.from) == len(name)+2) && string(x.Name(v)) == name {
			member, found = *v, true
		}
	}
	return member, found
}

// Element returns a list's element.
func (x *JSONIndex) Element(of JSONValue, index int64) (JSONValue, bool) {
	for v := range x.Members(&of) {
		if index == 0 {
			return *v, true
		}
		index--
	}
	return JSONValue{}, false
}

// scanMember overwrites v with the member after it. For a nil v it returns the first.
func (x *JSONIndex) scanMember(of, v *JSONValue) *JSONValue {
	if v == nil {
		v = &JSONValue{text: span{to: of.text.from}}
	}
	i := skipSpace(x.data, x.afterToken(int(v.text.to)))
	if i >= int(of.text.to)-1 {
		return nil
	}
	if x.Kind(of) == '{' {
		end, _ := scanString(x.data, i)
		v.name = span{int32(i), int32(end)}
		i = skipSpace(x.data, x.afterToken(end))
	}
	end, _ := scanValue(x.data, i, 0)
	v.text = span{int32(i), int32(end)}
	return v
}

// afterToken returns the end of the comma, colon or bracket that is next from data[i] on.
func (x *JSONIndex) afterToken(i int) int { return skipSpace(x.data, i) + 1 }

// Name returns the name of an object's member without escapes. It is valid until the index is used again.
func (x *JSONIndex) Name(v *JSONValue) []byte {
	if x.escapes {
		return x.unquote(x.data[v.name.from:v.name.to])
	}
	return x.plainName(v)
}

// plainName is Name in a document without escapes.
func (x *JSONIndex) plainName(v *JSONValue) []byte { return x.data[v.name.from+1 : v.name.to-1] }

// checkedName is Name, and rejects one that a lenient reader might take for the name of a masked field.
func (x *JSONIndex) checkedName(v *JSONValue) ([]byte, error) {
	if x.irregular && !utf8.Valid(x.data[v.name.from:v.name.to]) {
		return nil, mask.Unreadablef("the name before byte %d is not UTF-8", v.name.to)
	}
	return x.Name(v), nil
}

// unquote returns a string's content, valid until the next call.
func (x *JSONIndex) unquote(raw []byte) []byte {
	if bytes.IndexByte(raw, '\\') < 0 {
		return raw[1 : len(raw)-1]
	}
	x.text, _ = jsontext.AppendUnquote(x.text[:0], raw) // all but the encoding is checked; bad characters become U+FFFD
	return x.text
}
