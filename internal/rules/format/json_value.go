package format

import (
	"encoding/base64"
	"strconv"

	"github.com/go-json-experiment/json/jsontext"

	"lockstep/internal/rules/mask"
)

// appendMasked appends the replacement of a value without a schema. A constant keeps the value's type if it can be read as one of
// that type.
func (w *jsonMasker) appendMasked(n *mask.Node, raw jsontext.Value) error {
	k, kind := n.Mask(), raw.Kind()
	switch {
	case k.Kind == mask.Remove:
		w.out = append(w.out, "null"...)
	case k.Kind == mask.Constant && kind != '"' && sameType(jsontext.Value(k.Value), kind):
		w.out = append(w.out, k.Value...)
	case k.Kind == mask.Constant:
		w.out = appendQuoted(w.out, k.Value)
	case kind == '"':
		w.appendMaskedText(n, w.unquote(raw))
	case kind == '0':
		var err error
		w.out, err = w.masker.AppendNumber(w.out, n, raw)
		return err
	default:
		b, err := w.masker.Bool(n)
		w.out = strconv.AppendBool(w.out, b)
		return err
	}
	return nil
}

func (w *jsonMasker) appendMaskedText(n *mask.Node, text []byte) {
	masked := w.masker.TextBytes(n, text)
	if plainEnd(masked, 0) == len(masked) { // as a hash is
		w.out = append(append(append(w.out, '"'), masked...), '"')
	} else {
		w.out = appendQuoted(w.out, masked)
	}
}

func appendQuoted[T string | []byte](out []byte, text T) []byte {
	out, _ = jsontext.AppendQuote(out, text) // bad characters become U+FFFD
	return out
}

func sameType(v jsontext.Value, kind jsontext.Kind) bool {
	isBool := func(k jsontext.Kind) bool { return k == 't' || k == 'f' }
	return (v.Kind() == kind || isBool(v.Kind()) && isBool(kind)) && v.IsValid()
}

// appendTyped appends a replacement of the same type. Remove gives the type's zero.
func (w *jsonMasker) appendTyped(t *jsonType, n *mask.Node, raw jsontext.Value) (err error) {
	var s string
	switch k, kind := n.Mask(), raw.Kind(); {
	case k.Kind != mask.Constant && t.limits != nil && t.limits.first != nil:
		_, err = w.masker.Symbol(n, nil)
		w.out = append(w.out, t.limits.first...)
	case kind == '"' && t.limits == nil && t.text == nil && t.connectType != "bytes":
		w.appendMaskedText(n, w.unquote(raw))
	case kind == '"':
		s, err = t.maskString(string(w.unquote(raw)), w.scale, n, w.masker)
		w.out = appendQuoted(w.out, s)
	case kind == '0' && (k.Kind != mask.Constant || t.connectType != ""):
		if t.logical == logicalUnit {
			w.scale, _ = strconv.Atoi(string(raw))
		}
		s, err = t.maskNumber(string(raw), n, w.masker)
		w.out = append(w.out, s...)
	case k.Kind == mask.Remove:
		w.out = append(w.out, "false"...)
	case k.Kind == mask.Constant && t.inEnvelope && !t.holdsText(k.Value):
		err = n.Misfit("of type " + t.connectType)
	default:
		err = w.appendMasked(n, raw)
	}
	return err
}

func (t *jsonType) maskString(s string, scale int, n *mask.Node, m *mask.Masker) (string, error) {
	if m.KeepsPlaceholder(n, s) {
		return s, nil
	}
	if t.connectType == "bytes" {
		return t.maskBase64(s, scale, n, m)
	}
	if n.Mask().Kind.Realistic() && t.limits != nil && s != "" {
		if masked, ok := t.realisticText(s, n, m); ok {
			return masked, nil
		}
		n = n.AsHash()
	}
	masked, err := t.text.mask(s, n, m)
	if err != nil || t.limits == nil || n.Mask().Kind == mask.Constant {
		return masked, err
	}
	return t.limits.fitText(masked, n, m)
}

func (t *jsonType) maskBase64(s string, scale int, n *mask.Node, m *mask.Masker) (string, error) {
	b, err := base64.StdEncoding.DecodeString(s)
	switch {
	case err != nil:
		return "", mask.Unreadablef("mask %s covers a field of type bytes that holds no base64", n.Mask().Path)
	case t.logical == logicalDecimal || t.logical == logicalUnscaled:
		b, err = t.withScale(scale, n).mask(b, 0, n, m)
	case t.logical == logicalOpaque:
		b, err = t.maskOpaque(n, m)
	case n.Mask().Kind.Realistic():
		b = m.Bytes(n, b)
	default:
		if masked := m.Text(n, s); isBase64(masked) { // as without a schema
			return masked, nil
		}
		b = m.Bytes(n, b)
	}
	return base64.StdEncoding.EncodeToString(b), err
}

func isBase64(s string) bool {
	_, err := base64.StdEncoding.DecodeString(s)
	return err == nil
}

func (t *jsonType) maskNumber(number string, n *mask.Node, m *mask.Masker) (masked string, err error) {
	if n.Mask().Kind.Realistic() {
		if masked, ok := t.realisticNumber(number, n, m); ok {
			return masked, nil
		}
		n = n.AsHash()
	}
	v, notInteger := strconv.ParseInt(number, 10, 64)
	switch k := n.Mask(); {
	case t.logical == logicalDecimal:
		masked, err = t.decimal.maskText(number, n, m)
	case t.width() > 0 && notInteger == nil:
		v, err = t.maskInteger(v, max(32, t.width()), n, m)
		masked = strconv.FormatInt(v, 10)
	case k.Kind == mask.Remove:
		masked = "0"
	case k.Kind != mask.Constant:
		masked, err = m.Number(n, number)
	case sameType(jsontext.Value(k.Value), '0'):
		masked = k.Value
	default:
		err = n.Misfit("a number")
	}
	if err != nil || t.limits == nil || n.Mask().Kind == mask.Constant {
		return masked, err
	}
	return t.limits.fitNumber(masked, n, m)
}
