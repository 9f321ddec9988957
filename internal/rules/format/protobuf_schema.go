package format

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"lockstep/internal/rules/mask"

	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// protoMessage is a compiled message type. A file is one without fields.
type protoMessage struct {
	fields   []*protoField
	byNumber map[protowire.Number]*protoField
	nested   []*protoMessage          // as message indexes count them
	packed   map[string]*protoMessage // of an Any: what it may hold, by full name
	mapEntry bool
	shape    protoShape
	outline  mask.Outline
}

type protoField struct {
	mask.Label // with the JSON name or an extension's full name
	number     protowire.Number
	kind       protoreflect.Kind
	repeated   bool
	required   bool
	implicit   bool // absent means zero
	editions   bool // a message may be written as a group
	oneof      int  // counted from 1
	slot       int  // its index in the message, or that of the first field of its oneof
	message    *protoMessage
	symbols    []string // of an enum
	numbers    []int32  // of the symbols
	bounds     *bounds
	numeric    bool // a string that holds a number
}

// protoLinker resolves the names of types in parsed files. The registry accepts and returns schemas that protoc rejects, such as
// explicit map entries, and custom options do not affect the encoding; so nothing else is checked. Full names start with a dot.
type protoLinker struct {
	messages   map[string]protoDeclaration[*descriptorpb.DescriptorProto]
	enums      map[string]*descriptorpb.EnumDescriptorProto
	extensions map[string]protoDeclaration[*descriptorpb.FieldDescriptorProto]
	extending  []string // the keys of extensions, in a fixed order
	linked     map[string]*protoMessage
	order      []string // the keys of linked, as they were added
	tags       tagger
}

type protoDeclaration[T any] struct {
	proto T
	scope string
	file  *descriptorpb.FileDescriptorProto
}

func compileProtobuf(s *Schema) (*protoMessage, error) {
	l := &protoLinker{
		messages: map[string]protoDeclaration[*descriptorpb.DescriptorProto]{}, enums: map[string]*descriptorpb.EnumDescriptorProto{},
		extensions: map[string]protoDeclaration[*descriptorpb.FieldDescriptorProto]{}, linked: map[string]*protoMessage{}, tags: newTagger(s),
	}
	var sources []Reference
	for _, text := range protoBuiltIn { // first, so that a reference replaces them
		sources = append(sources, Reference{Schema: &Schema{Text: text}})
	}
	var file *descriptorpb.FileDescriptorProto
	var scope string
	for _, source := range append(sources, withReferences(s)...) {
		var err error
		if file, err = parseProtobuf(source); err != nil {
			return nil, err
		}
		scope = strings.TrimSuffix("."+file.GetPackage(), ".")
		l.declare(file, scope, &descriptorpb.DescriptorProto{NestedType: file.MessageType, EnumType: file.EnumType, Extension: file.Extension})
	}
	root := &protoMessage{}
	if err := l.linkNested(root, scope, &descriptorpb.DescriptorProto{NestedType: file.MessageType}); err != nil {
		return nil, err
	}
	l.linkPacked()
	for _, t := range l.linked {
		t.buildOutline()
	}
	return root, nil
}

func parseProtobuf(source Reference) (_ *descriptorpb.FileDescriptorProto, err error) {
	name := cmp.Or(source.Name, "schema")
	defer func() {
		if recover() != nil { // the parser panics while it locates some errors, such as an escape that is not UTF-8
			err = fmt.Errorf("%s has a syntax error", name)
		}
	}()
	handler := reporter.NewHandler(nil)
	tree, err := parser.Parse(name, strings.NewReader(source.Schema.Text), handler)
	if err != nil {
		return nil, err
	}
	parsed, err := parser.ResultFromAST(tree, false, handler)
	if err != nil {
		return nil, err
	}
	return parsed.FileDescriptorProto(), nil
}

func (l *protoLinker) declare(file *descriptorpb.FileDescriptorProto, scope string, in *descriptorpb.DescriptorProto) {
	for _, m := range in.NestedType {
		name := scope + "." + m.GetName()
		l.messages[name] = protoDeclaration[*descriptorpb.DescriptorProto]{m, scope, file}
		l.declare(file, name, m)
	}
	for _, e := range in.EnumType {
		l.enums[scope+"."+e.GetName()] = e
	}
	for _, f := range in.Extension {
		name := scope + "." + f.GetName()
		if _, known := l.extensions[name]; !known {
			l.extending = append(l.extending, name)
		}
		l.extensions[name] = protoDeclaration[*descriptorpb.FieldDescriptorProto]{f, scope, file}
	}
}

// resolve returns the full name of a type, looking from the innermost scope outwards, or "".
func (l *protoLinker) resolve(scope, name string) string {
	if absolute, ok := strings.CutPrefix(name, "."); ok {
		scope, name = "", absolute
	}
	for {
		full := scope + "." + name
		if _, ok := l.messages[full]; ok || l.enums[full] != nil {
			return full
		}
		if scope == "" {
			return ""
		}
		scope = scope[:strings.LastIndexByte(scope, '.')]
	}
}

// linkNested lists the messages that the schema's text declares with the word message, which is how Confluent's deserializer
// counts them. The parser adds others for maps and groups.
func (l *protoLinker) linkNested(t *protoMessage, scope string, in *descriptorpb.DescriptorProto) error {
	for _, m := range in.NestedType {
		isGroup := func(f *descriptorpb.FieldDescriptorProto) bool {
			return f.GetType() == descriptorpb.FieldDescriptorProto_TYPE_GROUP && f.GetTypeName() == m.GetName()
		}
		if m.GetOptions().GetMapEntry() || slices.ContainsFunc(in.Field, isGroup) {
			continue
		}
		nested, err := l.link(scope + "." + m.GetName())
		if err != nil {
			return err
		}
		t.nested = append(t.nested, nested)
	}
	return nil
}

func (l *protoLinker) link(name string) (*protoMessage, error) {
	if t, ok := l.linked[name]; ok {
		return t, nil
	}
	m := l.messages[name]
	t := &protoMessage{byNumber: map[protowire.Number]*protoField{}, shape: shapeOf(name)}
	l.linked[name], l.order = t, append(l.order, name)
	taken := map[string]bool{}
	for _, d := range l.fieldsOf(name) {
		f, err := l.linkField(d)
		if err != nil {
			return nil, fmt.Errorf("field %s.%s: %w", name[1:], d.proto.GetName(), err)
		}
		if t.byNumber[f.number] != nil {
			return nil, fmt.Errorf("message %s has two fields with number %d", name[1:], f.number)
		}
		if taken[f.Names[0]] { // an extension
			f.Names = f.Names[1:]
		}
		f.bounds, f.numeric = boundsOf(name, f.Names[0]), name == ".google.type.Decimal"
		t.fields, t.byNumber[f.number], taken[f.Names[0]] = append(t.fields, f), f, true
	}
	for i, f := range t.fields {
		f.slot = i
		if i > 0 && f.oneof > 0 && f.oneof == t.fields[i-1].oneof {
			f.slot = t.fields[i-1].slot
		}
		f.Names = withoutTaken(f.Names, taken)
	}
	t.mapEntry = m.proto.GetOptions().GetMapEntry() || option(m.proto.GetOptions().GetUninterpretedOption(), "map_entry") == "true"
	if t.mapEntry && (len(t.fields) != 2 || t.byNumber[1] == nil || t.byNumber[2] == nil || t.byNumber[1].message != nil ||
		t.byNumber[1].repeated || t.byNumber[2].repeated || t.fields[1].slot == 0) {
		return nil, fmt.Errorf("message %s is not a valid map entry", name[1:])
	}
	return t, l.linkNested(t, name, m.proto)
}

// fieldsOf returns a message's fields, and then its extensions.
func (l *protoLinker) fieldsOf(name string) (fields []protoDeclaration[*descriptorpb.FieldDescriptorProto]) {
	m := l.messages[name]
	for _, f := range m.proto.Field {
		fields = append(fields, protoDeclaration[*descriptorpb.FieldDescriptorProto]{f, name, m.file})
	}
	for _, extension := range l.extending {
		if e := l.extensions[extension]; l.resolve(e.scope, e.proto.GetExtendee()) == name {
			fields = append(fields, e)
		}
	}
	return fields
}

func (l *protoLinker) linkField(d protoDeclaration[*descriptorpb.FieldDescriptorProto]) (f *protoField, err error) {
	p, options := d.proto, d.proto.GetOptions().GetUninterpretedOption()
	presence := cmp.Or(option(options, "features.field_presence"), option(d.file.GetOptions().GetUninterpretedOption(), "features.field_presence"))
	f = &protoField{
		Label:  mask.Label{Names: []string{p.GetName(), cmp.Or(option(options, "json_name"), p.GetJsonName())}},
		number: protowire.Number(p.GetNumber()),
		kind:   protoreflect.Kind(p.GetType()), repeated: p.GetLabel() == descriptorpb.FieldDescriptorProto_LABEL_REPEATED,
		required: p.GetLabel() == descriptorpb.FieldDescriptorProto_LABEL_REQUIRED || presence == "LEGACY_REQUIRED",
		editions: d.file.GetSyntax() == "editions",
	}
	fullName := (d.scope + "." + p.GetName())[1:]
	f.Tags = append(protoTags(options), l.tags.of(fullName)...)
	if p.Extendee != nil {
		f.Names[1] = fullName
	}
	if p.OneofIndex != nil {
		f.oneof = int(p.GetOneofIndex()) + 1
	}
	if p.TypeName != nil {
		err = l.linkType(f, d.scope, p.GetTypeName())
	}
	f.implicit = (d.file.GetSyntax() == "proto3" || presence == "IMPLICIT") &&
		!f.repeated && f.message == nil && f.oneof == 0 && p.Extendee == nil && !p.GetProto3Optional()
	return f, err
}

func (l *protoLinker) linkType(f *protoField, scope, name string) (err error) {
	full := l.resolve(scope, name)
	if _, ok := l.messages[full]; ok {
		if f.kind != protoreflect.GroupKind {
			f.kind = protoreflect.MessageKind
		}
		f.message, err = l.link(full)
		return err
	}
	f.kind = protoreflect.EnumKind
	for _, v := range l.enums[full].GetValue() {
		f.symbols, f.numbers = append(f.symbols, v.GetName()), append(f.numbers, v.GetNumber())
	}
	if len(f.symbols) == 0 {
		return fmt.Errorf("type %s is not defined", name)
	}
	return nil
}

// option returns the value of a standard option, if it is a word or a string.
func option(options []*descriptorpb.UninterpretedOption, name string) string {
	for _, o := range options {
		var parts []string
		for _, part := range o.Name {
			parts = append(parts, part.GetNamePart())
		}
		if strings.Join(parts, ".") == name && !o.Name[0].GetIsExtension() {
			return cmp.Or(o.GetIdentifierValue(), string(o.StringValue))
		}
	}
	return ""
}
