package mask

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Shape is a set of the forms that a value can have. Null has none, and fits everywhere.
type Shape uint8

// The shapes.
const (
	String Shape = 1 << iota
	Number
	Boolean
	Encoded // bytes, or a string that holds a document or other content which is not plain text
	Object  // also a map
	List

	Plain    = String | Number | Boolean
	Single   = Plain | Encoded
	AnyShape = Single | Object | List
)

// shapeNames are the names of the first shapes.
var shapeNames = []string{"string", "number", "boolean", "encoded"}

// String returns what follows "as" in an entry of allow.
func (s Shape) String() string {
	if s == AnyShape {
		return "any"
	}
	var names []string
	for i, name := range shapeNames {
		if s&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, " or ")
}

// shapeSuffix does not match inside a quoted name, which a bracket follows.
var shapeSuffix = regexp.MustCompile(`\s+as(\s[^\]]*)?$`)

// ParseAllowed reads an entry of allow: a path, which "as" and shapes may follow.
func ParseAllowed(text string) (Path, error) {
	suffix := shapeSuffix.FindString(text)
	p, err := ParsePath(strings.TrimSuffix(text, suffix))
	if err != nil || suffix == "" {
		return p, err
	}
	names := strings.Join(strings.Fields(suffix)[1:], " ")
	for name := range strings.SplitSeq(names, " or ") {
		switch i := slices.Index(shapeNames, name); {
		case names == "any":
			p.shapes = AnyShape
		case i < 0:
			return Path{}, fmt.Errorf(`%q is no shape; after "as", write %s, several of them with "or", or any`, name, strings.Join(shapeNames, ", "))
		default:
			p.shapes |= 1 << i
		}
	}
	return p, nil
}

// Document is a way in which a single value can hold fields.
type Document int

// The documents. The zero value is none.
const (
	InJSON   Document = iota + 1 // JSON text in a string or in bytes
	InBase64                     // JSON text in base64
	InAny                        // a message in Protobuf's Any
)

// MaxDocuments is how many documents may lie inside each other.
const MaxDocuments = 4

var documentSteps = [...]string{InJSON: "[json]", InBase64: "[base64]", InAny: "[any]"}

// String returns the step of a path that leads into the document.
func (d Document) String() string { return documentSteps[d] }

// DocumentAt returns the document whose step text starts with, or 0.
func DocumentAt(text string) Document {
	return Document(1 + slices.IndexFunc(documentSteps[1:], func(s string) bool { return strings.HasPrefix(text, s) }))
}

// IsIdentifier reports whether a name is written as programs name fields, unlike an email address or an id.
func IsIdentifier[T string | []byte](name T) bool {
	const maxLength, maxDigits = 64, 4
	digits := 0 // in a row
	for i := range len(name) {
		switch c := name[i]; {
		case '0' <= c && c <= '9' && i > 0 && digits < maxDigits:
			digits++
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', c == '_', c == '$':
			digits = 0
		default:
			return false
		}
	}
	return len(name) > 0 && len(name) <= maxLength
}
