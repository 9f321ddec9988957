package format

import (
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"lockstep/internal/rules/mask"
)

// linkPacked gives the schema's Any, if it has one, all messages of the schema and of its imports. One that does not link stays unknown.
func (l *protoLinker) linkPacked() {
	anyType := l.linked[".google.protobuf.Any"]
	if anyType == nil {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(l.messages)) {
		before := len(l.order)
		if _, err := l.link(name); err != nil {
			for _, broken := range l.order[before:] {
				delete(l.linked, broken)
			}
			l.order = l.order[:before]
		}
	}
	anyType.packed, anyType.outline.Packed = map[string]*protoMessage{}, map[string]*mask.Outline{}
	for name, t := range l.linked {
		if !t.mapEntry {
			anyType.packed[name[1:]], anyType.outline.Packed[name[1:]] = t, &t.outline
		}
	}
}

// PackedType returns the full name of the message that an Any's type_url stands for.
func PackedType(url string) string { return url[strings.LastIndexByte(url, '/')+1:] }

// unpacked returns an Any's type_url, and its value as a field of that type. That has no field if the type is unknown, or does not fit.
func (r *protoReader) unpacked(t *protoMessage, data []byte, depth int) (url, value wireField, _ error) {
	list, err := r.fields(t, data, depth)
	for _, w := range list {
		switch {
		case w.field == nil:
		case w.number == 1:
			url = w
		default:
			value = w
		}
	}
	value.number, value.typ, value.field = 2, protowire.BytesType, nil
	if packed := t.packed[PackedType(string(url.bytes))]; packed != nil && r.checkMessage(packed, value.bytes, depth+1) == nil {
		value.field = &protoField{number: value.number, kind: protoreflect.MessageKind, message: packed}
	}
	return url, value, err
}

// maskAny is MaskContent for an Any.
func (p *protoMasker) maskAny(w wireField, n *mask.Node, depth int) (c Content, err error) {
	if !n.Inspects() {
		c.Node, err = p.masker.Single(n, mask.Encoded)
		return c, err
	}
	url, value, err := p.unpacked(w.field.message, w.bytes, depth)
	if err != nil || len(w.bytes) == 0 {
		return c, err
	}
	var inside *mask.Node
	if value.field != nil {
		inside = p.masker.Open(n, mask.InAny)
	}
	if inside == nil {
		c.Node, err = p.masker.Single(n, mask.Encoded)
		return c, err
	}
	outer := p.out
	p.out = nil
	p.appendField(url)
	afterURL := len(p.out)
	p.masker.Depth++
	err = p.maskField(value, inside, depth+1)
	p.masker.Depth--
	c.Masked, p.out = p.out, outer
	if value.raw == nil && len(c.Masked) == afterURL+protowire.SizeTag(2)+protowire.SizeBytes(0) { // an absent value stays so
		c.Masked = c.Masked[:afterURL]
	}
	return c, err
}

// decodePacked adds an Any's message to its decoded fields.
func (r *protoReader) decodePacked(t *protoMessage, data []byte, object map[string]any, depth int) error {
	_, value, err := r.unpacked(t, data, depth)
	if err == nil && value.field != nil {
		object[AnyContent], err = r.decodeMessage(value.field.message, value.bytes, nil, depth+1)
	}
	return err
}
