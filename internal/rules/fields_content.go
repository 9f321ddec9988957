package rules

import (
	"lockstep/internal/rules/format"
	"lockstep/internal/rules/mask"
)

// single lists a value that has no fields of its own. Of a document that is not replaced as a whole, it lists the content.
func (l *lister) single(at place, o *mask.Outline, v any) {
	at.Shape = l.shapeOf(o.Type, v)
	if o.Compound {
		at.Shape = o.Shape() &^ mask.Object
	}
	if text, _ := v.(string); mask.IsPlaceholder(text) {
		v, at.Shape = nil, 0
	}
	if at.node.Opens() && (v == nil || v == "" || v == "null") { // these values mean that there is no document
		return
	}
	kind, content := format.Open(v)
	var declared *mask.Outline
	if object, ok := v.(map[string]any); ok && o.Packed != nil {
		url, _ := object["type_url"].(string)
		declared, v = o.Packed[format.PackedType(url)], object["value"]
	}
	inside := l.masker.Open(at.node, kind)
	if inside == nil {
		n := at.node
		at.node = l.resolve(at, v)
		if text, ok := v.(string); ok && kind == 0 && at.node == nil {
			v, at.node = l.arriving(text, n)
		}
	}
	if kind == 0 || inside == nil && at.node != nil || l.masker.Depth == mask.MaxDocuments {
		l.add(at, v)
		return
	}
	at.Path, at.node, at.Declared, at.Shape = at.Path+kind.String(), inside, declared != nil, 0
	l.masker.Depth++
	l.walk(at, declared, content)
	l.masker.Depth--
}

// arriving returns a text that is allowed, with the JSON objects in it masked, and the node that masks it as a whole, if any.
func (l *lister) arriving(text string, n *mask.Node) (string, *mask.Node) {
	c, _ := format.MaskEmbedded([]byte(text), n, l.masker) // with an error, the record is not copied
	if c.Masked != nil {
		return string(c.Masked), nil
	}
	return text, c.Node
}

// resolve returns the node that masks a single value as a whole, or nil if it stays.
func (l *lister) resolve(at place, v any) *mask.Node {
	shape := at.Shape
	switch b, isBytes := v.([]byte); {
	case v == nil:
		return at.node
	case v == "", isBytes && len(b) == 0:
		shape = mask.Single
	}
	n, _ := l.masker.Single(at.node, shape) // with an error, the record is not copied
	return n
}

// shapeOf returns the shape that the part's format gives a decoded value of a declared type, which may be "".
func (l *lister) shapeOf(declared string, decoded any) mask.Shape {
	_, isJSON := l.format.(*format.JSON)
	_, isText := l.format.(format.Text)
	switch v := decoded.(type) {
	case nil:
		return shapesOfType(declared)
	case string:
		shape := mask.String
		if isJSON {
			shape = format.ShapeOfJSONString(declared)
		} else if isText && l.masker.Depth == 0 {
			shape = format.ShapeOfData([]byte(v))
		}
		if shape == mask.String && (isJSON || declared != "enum") {
			return format.ShapeOfText([]byte(v))
		}
		return shape
	case []byte:
		if isText {
			return format.ShapeOfData(v)
		}
		return mask.Encoded
	case bool:
		return mask.Boolean
	}
	if declared == "enum" && !isJSON { // a number that Protobuf's schema has no name for
		return mask.String
	}
	return mask.Number
}

// shapesOfType returns the shapes that a declared type has in any format.
func shapesOfType(declared string) mask.Shape {
	switch declared {
	case "":
		return 0
	case "integer", "number", "decimal", "year":
		return mask.Number
	case "boolean":
		return mask.Boolean
	case "bytes", "bits":
		return mask.Encoded
	case "date", "time", "timestamp", "enum":
		return mask.String | mask.Number
	}
	return mask.String
}
