package format

import (
	"cmp"

	"google.golang.org/protobuf/reflect/protoreflect"

	"lockstep/internal/rules/mask"
)

var avroTypeNames = map[avroKind]string{
	avroBoolean: "boolean", avroInt: "integer", avroLong: "integer", avroFloat: "number", avroDouble: "number",
	avroBytes: "bytes", avroFixed: "bytes", avroString: "string", avroEnum: "enum",
}

// buildOutline sets the outlines of a type and of those in it, and adds the metadata's tags to their fields.
func (t *avroType) buildOutline(tags tagger) *mask.Outline {
	if t.outline != nil {
		return t.outline
	}
	o := &mask.Outline{Type: cmp.Or(t.name, avroTypeNames[t.kind]), Compound: t.kind == avroRecord && t.name != ""}
	t.outline = o
	for i := range t.fields {
		f := &t.fields[i]
		f.Part = o.Compound
		f.Tags = append(f.Tags, tags.of(t.fullName+"."+f.Names[0])...)
		o.Fields = append(o.Fields, mask.OutlineField{Label: f.Label, Outline: f.typ.buildOutline(tags)})
	}
	for _, branch := range t.branches {
		o.Branches = append(o.Branches, branch.buildOutline(tags))
	}
	switch t.kind {
	case avroArray:
		o.Items = t.items.buildOutline(tags)
	case avroMap:
		o.Values = t.items.buildOutline(tags)
	}
	return o
}

// buildOutline needs all messages linked.
func (t *protoMessage) buildOutline() {
	o := &t.outline
	o.Type = map[protoShape]string{shapeAny: "bytes", shapeDecimal: "decimal", shapeTimestamp: "timestamp", shapeDate: "date"}[t.shape]
	o.Compound = o.Type != ""
	for _, f := range t.fields {
		switch t.shape {
		case shapeAny, shapeDecimal:
		case shapeValue:
			o.Open = true
		case shapeWrapper:
			o.Branches = append(o.Branches, f.outline())
		default:
			f.Part = o.Compound
			o.Fields = append(o.Fields, mask.OutlineField{Label: f.Label, Outline: f.outline()})
		}
	}
}

var protoTypeNames = map[protoreflect.Kind]string{
	protoreflect.BoolKind: "boolean", protoreflect.EnumKind: "enum", protoreflect.FloatKind: "number", protoreflect.DoubleKind: "number",
	protoreflect.StringKind: "string", protoreflect.BytesKind: "bytes",
}

func (f *protoField) outline() *mask.Outline {
	o := &mask.Outline{Type: cmp.Or(protoTypeNames[f.kind], "integer")}
	if f.message != nil {
		o = &f.message.outline
	}
	switch {
	case f.isMap():
		return &mask.Outline{Values: f.message.byNumber[2].outline()}
	case f.repeated:
		return &mask.Outline{Items: o}
	}
	return o
}
