package format

import (
	"bytes"

	"github.com/go-json-experiment/json/jsontext"

	"lockstep/internal/rules/mask"
)

// jsonMasker builds the masked copy of one document.
type jsonMasker struct {
	*JSONIndex
	masker *mask.Masker
	buffer *Buffer
	out    []byte
	copied int // data up to here is in out, or was left out
	depth  int
	scale  int // of the last VariableScaleDecimal
	doubts doubts
}

// jsonMember is a value's place in its document.
type jsonMember struct {
	typ      *jsonType // nil if no schema describes it
	node     *mask.Node
	optional bool // it can be left out
	omit     bool // it is left out, whatever it holds
}

func (w *jsonMasker) maskDocument(data []byte, d jsonDocument, root jsonMember) ([]byte, error) {
	v, err := w.read(data, d.start, d.end)
	if err != nil {
		return data, err
	}
	w.doubts.watching = d.schema != nil && d.schema.branches
	if _, err = w.maskValue(v, root); err != nil || w.out == nil {
		return data, err
	}
	out := w.buffer.keep(append(w.out, data[w.copied:]...))
	if w.doubts.needValidation(w.JSONIndex) {
		err = d.schema.validate(data[d.start:], out[d.start:])
	}
	return out, err
}

// cut leaves data[from:to] out of the copy.
func (w *jsonMasker) cut(from, to int) {
	if w.out == nil {
		w.out = w.buffer.empty(len(w.data) + 128)
	}
	w.out = append(w.out, w.data[w.copied:max(from, w.copied)]...)
	w.copied = to
}

// maskValue masks a value, or reports that the caller is to leave it out.
func (w *jsonMasker) maskValue(v *JSONValue, at jsonMember) (omit bool, err error) {
	t := at.typ
	if !w.masker.Touches(at.node) {
		at.node = nil
	}
	omit = at.omit || at.optional && at.node.Removes()
	if omit || at.node == nil && (t == nil || !t.nests()) {
		return omit, nil
	}
	kind := w.Kind(v)
	if (kind == '{' || kind == '[') && w.replaceWhole(v, at) {
		return false, nil
	}
	switch kind {
	case '{':
		at.node = w.masker.Container(at.node, t.outlined().Shape())
	case '[':
		at.node = w.masker.Container(at.node, mask.List)
	default:
		return w.replace(v, at)
	}
	if at.omitsStray() || t.replacedBy(at.node.Mask(), jsontext.Kind(kind)) {
		return w.replace(v, at)
	}
	if w.depth >= mask.MaxDepth {
		return false, errTooDeep
	}
	before := w.copied
	w.depth++
	w.doubts.enter(t)
	err = w.maskContainer(v, t, at.node)
	w.doubts.leave(t, w.copied != before)
	w.depth--
	return false, err
}

// replaceWhole replaces an object or a list that keeps its form as a whole, and reports whether it is one.
func (w *jsonMasker) replaceWhole(v *JSONValue, at jsonMember) bool {
	if k := at.node.Mask(); k == nil || k.Kind != mask.KeepForm {
		return false
	}
	masked := w.masker.Whole(at.node, string(w.Text(v)), at.typ != nil)
	if masked == "" {
		return false
	}
	w.cut(int(v.text.from), int(v.text.to))
	w.out = append(w.out, masked...)
	if at.typ != nil && !at.typ.inEnvelope {
		w.doubts.rejected = w.doubts.rejected || !at.typ.validates([]byte(masked))
		w.doubts.unproven = true
	}
	return true
}

func (at jsonMember) omitsStray() bool { return at.optional && at.node.Stray() && at.node.Removes() }

// replace is maskValue for a value that is masked as a whole, or that holds a document.
func (w *jsonMasker) replace(v *JSONValue, at jsonMember) (omit bool, _ error) {
	raw := w.Text(v)
	if raw[0] == 'n' {
		return false, nil
	}
	t := at.typ
	c, err := w.content(raw, at)
	at.node = c.Node
	if c.Node == nil && c.Masked == nil || at.omitsStray() {
		w.doubts.unproven = w.doubts.unproven || at.omitsStray() // an earlier member of the same name may count in its place
		return at.omitsStray(), err
	}
	w.cut(int(v.text.from), int(v.text.to))
	start := len(w.out)
	switch {
	case c.Masked != nil:
		w.out = appendQuoted(w.out, c.Masked)
	case t == nil || t.nullable && c.Node.Removes():
		err = w.appendMasked(c.Node, raw)
	default:
		err = w.appendTyped(t, c.Node, raw)
	}
	if err == nil && t != nil && !t.inEnvelope {
		w.doubts.replaced(t, raw, w.out[start:], c.Node != nil && c.Node.Mask().Kind == mask.Constant)
	}
	return false, err
}

func (w *jsonMasker) content(raw jsontext.Value, at jsonMember) (c Content, err error) {
	shape := mask.Boolean
	switch raw.Kind() {
	case '"':
		if shape = ShapeOfJSONString(at.typ.outlined().Type); at.node.Inspects() {
			return MaskContent(w.unquote(raw), shape, at.node, w.masker)
		}
	case '0':
		shape = mask.Number
	}
	c.Node, err = w.masker.Single(at.node, shape)
	return c, err
}

// ShapeOfJSONString returns the declared shape of a JSON string, given the Type of its outline.
func ShapeOfJSONString(declared string) mask.Shape {
	switch declared {
	case "decimal":
		return mask.Number
	case "bytes", "bits":
		return mask.Encoded
	}
	return mask.String
}

// maskContainer masks what an object or list holds. A removed member goes with the comma before it, or after it if it is the first.
func (w *jsonMasker) maskContainer(container *JSONValue, t *jsonType, n *mask.Node) (err error) {
	first := int(container.text.from) + 1
	previous, kept, isList := first, 0, w.Kind(container) == '['
	byName := !isList && t == nil && n.Other() == nil && !w.escapes && !w.irregular // most members of such an object need no closer look
	for v := range w.Members(container) {
		if previous > first && kept == 0 {
			w.cut(previous, w.afterToken(previous))
		}
		if byName && !mayName(n, w.plainName(v)) {
			kept++
			previous = int(v.text.to)
			continue
		}
		var member jsonMember
		if isList {
			member = t.element(n.Element(), kept)
		} else if member, err = w.member(v, t, n); err != nil {
			return err
		}
		omit, err := w.maskValue(v, member)
		switch {
		case err != nil:
			return err
		case omit:
			w.cut(previous, int(v.text.to))
			w.doubts.omitted(t, member.typ, w.Text(v))
		default:
			kept++
		}
		previous = int(v.text.to)
	}
	return nil
}

func mayName(n *mask.Node, name []byte) bool {
	return n.MayName(name) || string(name) == cloudEventData
}

// member finds the place of an object's member by its name, and masks the name if that is data.
func (w *jsonMasker) member(v *JSONValue, t *jsonType, n *mask.Node) (m jsonMember, err error) {
	name, err := w.checkedName(v)
	if err != nil {
		return m, err
	}
	if t != nil {
		if f := t.fields[string(name)]; f != nil {
			m.typ, m.optional = f.typ, !f.required
			m.node, err = w.masker.Field(n, &f.Label)
			if err != nil {
				return m, err
			}
			return m, w.checkCloudEvent(name, n, m.node)
		}
	}
	if m, err = w.undeclaredMember(t, n, name); err != nil {
		return m, err
	}
	if m.node == n.Unnamed() && m.node.HidesName(name) && !m.omit {
		w.cut(len(bytes.TrimRight(w.data[:v.name.from], " \t\r\n")), w.afterToken(int(v.name.to)))
		w.appendMaskedText(m.node, name)
		w.out = append(w.out, ':')
		w.doubts.unproven = true
	}
	return m, w.checkCloudEvent(name, n, m.node)
}

// undeclaredMember is for a member that is none of its schema's fields.
func (w *jsonMasker) undeclaredMember(t *jsonType, n *mask.Node, name []byte) (m jsonMember, err error) {
	m.node, m.optional = n.FieldBytes(name), true
	if t == nil {
		if w.masker.Depth > 0 && byteAt(name, 0) == '$' {
			m.typ = extendedJSON[string(name)]
		}
		return m, nil
	}
	var declared bool
	m.typ, declared = t.other(name)
	m.omit = !declared && m.node.OmitsUndeclared()
	if m.omit && w.masker.Distinct {
		err = errUndeclaredInKey
	}
	return m, err
}

const cloudEventData = "data_base64"

// checkCloudEvent rejects a member that holds what the masks of its sibling were meant for.
func (w *jsonMasker) checkCloudEvent(name []byte, parent, n *mask.Node) error {
	if string(name) == cloudEventData && n.Mask() == nil && !n.Selected() && !n.Opens() && parent.MasksByName("data") && bytes.Contains(w.data, []byte(`"specversion"`)) {
		return mask.Unreadablef("it is a CloudEvent whose data is in data_base64, which the masks of data do not reach; mask that field too, or its content with [base64]")
	}
	return nil
}
