package format

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/internal/rules/mask"
)

type avroKind int

const (
	avroNull avroKind = iota
	avroBoolean
	avroInt
	avroLong
	avroFloat
	avroDouble
	avroBytes
	avroString
	avroEnum
	avroFixed
	avroUnion
	avroRecord
	avroArray
	avroMap
)

// avroPrimitives are the names of the first kinds.
var avroPrimitives = []string{"null", "boolean", "int", "long", "float", "double", "bytes", "string"}

// avroType is a compiled schema. Recursive types point to themselves.
type avroType struct {
	kind     avroKind
	fullName string      // record, enum, fixed
	fields   []avroField // record
	items    *avroType   // array, map
	branches []*avroType // union
	symbols  []string    // enum
	size     int         // fixed
	logicalType

	outline *mask.Outline
}

type avroField struct {
	mask.Label // with the aliases
	typ        *avroType
}

// avroNames are the named types so far, by their full names.
type avroNames map[string]*avroType

func compileAvro(s *Schema) (t *avroType, err error) {
	names := avroNames{}
	for _, r := range withReferences(s) {
		var schema any
		dec := json.NewDecoder(strings.NewReader(r.Schema.Text))
		dec.UseNumber()
		if err = dec.Decode(&schema); err == nil {
			t, err = names.parse(schema, "")
		}
		if err != nil && r.Name != "" {
			err = fmt.Errorf("reference %s: %w", r.Name, err)
		}
		if err != nil {
			return nil, err
		}
	}
	t.buildOutline(newTagger(s))
	return t, nil
}

func (names avroNames) parse(schema any, namespace string) (*avroType, error) {
	switch s := schema.(type) {
	case string:
		return names.lookUp(s, namespace)
	case map[string]any:
		return names.parseObject(s, namespace)
	case []any:
		union := &avroType{kind: avroUnion}
		for _, branch := range s {
			t, err := names.parse(branch, namespace)
			if err != nil {
				return nil, err
			}
			if t.kind == avroUnion {
				return nil, errors.New("a union contains a union")
			}
			union.branches = append(union.branches, t)
		}
		return union, nil
	}
	return nil, errors.New("a type is missing, or is not a name, an object or a list")
}

func (names avroNames) lookUp(name, namespace string) (*avroType, error) {
	if i := slices.Index(avroPrimitives, name); i >= 0 {
		return &avroType{kind: avroKind(i)}, nil
	}
	if t, ok := names[namespace+"."+name]; ok && !strings.Contains(name, ".") {
		return t, nil
	}
	if t, ok := names[strings.TrimPrefix(name, ".")]; ok {
		return t, nil
	}
	return nil, fmt.Errorf("type %q is not defined", name)
}

func (names avroNames) parseObject(s map[string]any, namespace string) (t *avroType, err error) {
	t = &avroType{}
	switch name, _ := s["type"].(string); name {
	case "record", "error":
		t.kind = avroRecord
		err = names.parseFields(t, s["fields"], names.define(t, s, namespace))
	case "enum":
		t.kind, t.symbols = avroEnum, texts(s["symbols"])
		names.define(t, s, namespace)
	case "fixed":
		t.kind, t.size = avroFixed, natural(s["size"])
		names.define(t, s, namespace)
		if t.size < 0 {
			err = errors.New("a fixed type has no valid size")
		}
	case "array":
		t.kind = avroArray
		t.items, err = names.parse(s["items"], namespace)
	case "map":
		t.kind = avroMap
		t.items, err = names.parse(s["values"], namespace)
	default:
		if t, err = names.parse(s["type"], namespace); !slices.Contains(avroPrimitives, name) {
			return t, err // a named type keeps its own logical type
		}
	}
	if t.setLogical(s); t.logical == logicalNone && err == nil {
		t.setConnect(s)
	}
	if class, _ := s["java-class"].(string); t.kind == avroString && t.text == nil {
		t.text = javaClasses[class]
	}
	return t, err
}

// define registers a named type, and returns its namespace.
func (names avroNames) define(t *avroType, s map[string]any, namespace string) string {
	name, _ := s["name"].(string)
	if own, ok := s["namespace"].(string); ok {
		namespace = own
	}
	if i := strings.LastIndexByte(name, '.'); i >= 0 {
		namespace, name = name[:i], name[i+1:]
	}
	t.fullName = strings.TrimPrefix(namespace+"."+name, ".")
	names[t.fullName] = t
	return namespace
}

func (names avroNames) parseFields(t *avroType, fields any, namespace string) error {
	list, ok := fields.([]any)
	if !ok {
		return errors.New("a record has no list of fields")
	}
	taken := map[string]bool{}
	for _, field := range list {
		s, _ := field.(map[string]any)
		name, _ := s["name"].(string)
		typ, err := names.parse(s["type"], namespace)
		if err != nil {
			return fmt.Errorf("field %q: %w", name, err)
		}
		label := mask.Label{Names: append([]string{name}, texts(s["aliases"])...), Tags: texts(s[tagsKeyword])}
		t.fields, taken[name] = append(t.fields, avroField{label, typ}), true
	}
	for i, f := range t.fields {
		t.fields[i].Names = withoutTaken(f.Names, taken)
	}
	return nil
}

// withoutTaken drops those of a field's further names that are the first name of a field.
func withoutTaken(names []string, taken map[string]bool) []string {
	return append(names[:1:1], slices.DeleteFunc(names[1:], func(name string) bool { return taken[name] })...)
}

// setLogical ignores a logical type that is unknown or invalid, as the specification says.
func (t *avroType) setLogical(s map[string]any) {
	name, _ := s["logicalType"].(string)
	base, unit, _ := strings.Cut(strings.TrimPrefix(name, "local-"), "-")
	t.unit = map[string]time.Duration{"millis": time.Millisecond, "micros": time.Microsecond, "nanos": time.Nanosecond}[unit]
	switch {
	case name == "decimal":
		d := decimal{precision: natural(s["precision"]), scale: max(0, natural(s["scale"]))}
		fits := t.kind == avroBytes || t.kind == avroFixed && float64(d.precision) <= float64(8*t.size-1)*math.Log10(2)
		if fits && d.precision > 0 && d.scale <= d.precision {
			t.logical, t.decimal = logicalDecimal, d
		}
	case name == "big-decimal" && t.kind == avroBytes:
		t.logical = logicalBigDecimal
	case name == "uuid" && (t.kind == avroString || t.kind == avroFixed && t.size == 16):
		t.logical = logicalUUID
	case name == "date" && t.kind == avroInt:
		t.logical, t.unit = logicalTimestamp, day
	case base == "timestamp" && t.unit > 0 && t.kind == avroLong:
		t.logical = logicalTimestamp
	case name == "time-millis" && t.kind == avroInt, name == "time-micros" && t.kind == avroLong:
		t.logical = logicalTimeOfDay
	}
	if t.logical != logicalNone {
		t.name = strings.Replace(base, "big", "decimal", 1)
	}
}

// setConnect reads the properties in which Confluent's AvroConverter stores a Connect schema.
func (t *avroType) setConnect(s map[string]any) {
	name, _ := s["connect.name"].(string)
	connectType := map[avroKind]string{avroInt: "int32", avroLong: "int64", avroBytes: "bytes", avroString: "string"}[t.kind]
	if narrow := s["connect.type"]; t.kind == avroInt && (narrow == "int8" || narrow == "int16") {
		connectType = narrow.(string)
	}
	if t.kind != avroRecord {
		t.logicalType = connectLogical(connectType, name, textsByName(s["connect.parameters"]))
		return
	}
	var parts map[string]logicalType
	t.name, parts = connectStruct(cmp.Or(name, t.fullName))
	for _, f := range t.fields {
		for _, branch := range append([]*avroType{f.typ}, f.typ.branches...) {
			if l, ok := parts[f.Names[0]]; ok && (branch.kind == avroInt || branch.kind == avroBytes) {
				branch.logicalType = l
			}
		}
	}
}

// natural returns a JSON number, or -1 if it is not a 32-bit integer.
func natural(v any) int {
	number, _ := v.(json.Number)
	n, err := strconv.ParseInt(string(number), 10, 32)
	if err != nil {
		return -1
	}
	return int(n)
}

func texts(v any) (out []string) {
	list, _ := v.([]any)
	for _, item := range list {
		text, _ := item.(string)
		out = append(out, text)
	}
	return out
}

func textsByName(v any) map[string]string {
	object, _ := v.(map[string]any)
	out := make(map[string]string, len(object))
	for name, value := range object {
		out[name] = fmt.Sprint(value)
	}
	return out
}
