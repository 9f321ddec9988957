package format

import (
	"bytes"

	"github.com/go-json-experiment/json/jsontext"

	"lockstep/internal/rules/mask"
)

// jsonMasker reads one document, and builds its masked copy.
type jsonMasker struct {
	jsonReader
	masker *mask.Masker
	out    []byte
	copied int  // data up to here is in out, or was left out
	scale  int  // of the last VariableScaleDecimal
	unsure bool // only validation can show that the copy satisfies its JSON Schema
}

// jsonMember is a value's place in its document.
type jsonMember struct {
	typ      *jsonType // nil if no schema describes it
	node     *mask.Node
	optional bool // it can be left out
	omit     bool // it is left out, whatever it holds
}

// cut leaves data[from:to] out of the copy.
func (w *jsonMasker) cut(from, to int) {
	if w.out == nil {
		w.out = make([]byte, 0, len(w.data)+128)
	}
	w.out = append(w.out, w.data[w.copied:max(from, w.copied)]...)
	w.copied = to
}

// maskValue reads the next value. It masks it, or reports that the caller is to leave it out.
func (w *jsonMasker) maskValue(at jsonMember) (omit bool, err error) {
	t := at.typ
	if !w.masker.Touches(at.node) {
		at.node = nil
	}
	omit = at.omit || at.optional && at.node.Removes()
	if omit || at.node == nil && (t == nil || !t.nests() || !w.masker.DeclaredOnly) {
		_, err = w.readValue()
		return omit, err
	}
	kind, before := w.peek(), w.copied
	switch kind {
	case '{':
		at.node = w.masker.Container(at.node, t.outlined().Shape())
	case '[':
		at.node = w.masker.Container(at.node, mask.List)
	default:
		return w.replace(at)
	}
	if at.omitsStray() || t.replacedBy(at.node.Mask(), jsontext.Kind(kind)) {
		return w.replace(at)
	}
	err = w.maskContainer(t, at.node, kind)
	w.unsure = w.unsure || t != nil && t.limits != nil && w.copied != before
	return false, err
}

func (at jsonMember) omitsStray() bool { return at.optional && at.node.Stray() && at.node.Removes() }

// replace is maskValue for a value that is masked as a whole, or that holds a document.
func (w *jsonMasker) replace(at jsonMember) (omit bool, _ error) {
	raw, err := w.readValue()
	if err != nil || raw[0] == 'n' {
		return false, err
	}
	t := at.typ
	c, err := w.content(raw, at)
	at.node = c.Node
	if c.Node == nil && c.Masked == nil || at.omitsStray() {
		return at.omitsStray(), err
	}
	w.cut(w.at-len(raw), w.at)
	start := len(w.out)
	switch {
	case c.Masked != nil:
		w.appendText(string(c.Masked))
	case t == nil || t.nullable && c.Node.Removes():
		return false, w.appendMasked(c.Node, raw)
	default:
		err = w.appendTyped(t, c.Node, raw)
	}
	if err == nil && t != nil && !t.inEnvelope && (t.limits != nil || c.Node != nil && c.Node.Mask().Kind == mask.Constant) {
		w.unsure = w.unsure || !t.accepts(w.out[start:])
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
func (w *jsonMasker) maskContainer(t *jsonType, n *mask.Node, kind byte) error {
	err := w.enter()
	for read, kept := 0, 0; err == nil; read++ {
		previous := w.at
		if more, err := w.more(kind, read); !more {
			return err
		}
		if read > 0 && kept == 0 {
			w.cut(previous, w.at)
		}
		var member jsonMember
		if kind == '[' {
			member = t.element(n.Element(), kept)
		} else if member, err = w.readMember(t, n); err != nil {
			break
		}
		var omit bool
		if omit, err = w.maskValue(member); omit {
			w.cut(previous, w.at)
		} else {
			kept++
		}
	}
	return err
}

// readMember reads the name of an object's member.
func (w *jsonMasker) readMember(t *jsonType, n *mask.Node) (m jsonMember, err error) {
	start := w.at
	name, err := w.readName()
	if err != nil {
		return m, err
	}
	if t != nil {
		if f := t.fields[string(name)]; f != nil {
			m.typ, m.optional = f.typ, !f.required
			if m.node, err = w.masker.Field(n, &f.Label); err != nil {
				return m, err
			}
			return m, w.checkCloudEvent(name, n, m.node)
		}
	}
	if m, err = w.undeclaredMember(t, n, name); err != nil {
		return m, err
	}
	if m.node == n.Unnamed() && m.node.HidesName(name) && !m.omit {
		w.cut(start, w.at)
		w.appendText(w.masker.Text(m.node, string(name)))
		w.out = append(w.out, ':')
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
	m.omit = !declared && w.masker.Omits(m.node)
	if m.omit && w.masker.Distinct {
		err = errUndeclaredInKey
	}
	return m, err
}

// checkCloudEvent rejects a member that holds what the masks of its sibling were meant for.
func (w *jsonMasker) checkCloudEvent(name []byte, parent, n *mask.Node) error {
	if string(name) == "data_base64" && n.Mask() == nil && !n.Selected() && !n.Opens() && parent.MasksByName("data") && bytes.Contains(w.data, []byte(`"specversion"`)) {
		return mask.Unreadablef("it is a CloudEvent whose data is in data_base64, which the masks of data do not reach; mask that field too, or its content with [base64]")
	}
	return nil
}
