package format

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/internal/rules/mask"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

const maxJSONTypes = 50_000

// jsonSchemaCompiler turns a JSON Schema into jsonTypes. A value gets one type for all subschemas that may apply to it.
type jsonSchemaCompiler struct {
	jsonDocuments
	tags     tagger
	types    map[string]*jsonType // by the locations of their subschemas
	built    int
	branches bool // see jsonSchema
}

func compileJSONSchema(s *Schema) (*jsonSchema, error) {
	c := &jsonSchemaCompiler{jsonDocuments: jsonDocuments{withReferences(s), map[string]any{}}, tags: newTagger(s), types: map[string]*jsonType{}}
	validator, err := c.compile()
	if err != nil {
		return nil, errors.New(strings.Join(strings.Fields(err.Error()), " "))
	}
	root := c.build([]*jsonschema.Schema{validator}, "$")
	if c.built > maxJSONTypes {
		return nil, fmt.Errorf("its subschemas combine to more than %d types", maxJSONTypes)
	}
	return &jsonSchema{root: root, outline: root.outlined(), validator: validator, branches: c.branches}, nil
}

// applicable appends the schemas, and all others that they apply to the same value.
func applicable(all []*jsonschema.Schema, schemas ...*jsonschema.Schema) []*jsonschema.Schema {
	for _, s := range schemas {
		if s == nil || slices.Contains(all, s) {
			continue
		}
		all = applicable(append(all, s), slices.Concat([]*jsonschema.Schema{s.Ref, s.RecursiveRef, s.Then, s.Else}, s.AllOf, s.AnyOf, s.OneOf)...)
		if s.DynamicRef != nil {
			all = applicable(all, s.DynamicRef.Ref)
		}
		for _, name := range slices.Sorted(maps.Keys(s.DependentSchemas)) {
			all = applicable(all, s.DependentSchemas[name])
		}
		for _, name := range slices.Sorted(maps.Keys(s.Dependencies)) {
			dependent, _ := s.Dependencies[name].(*jsonschema.Schema)
			all = applicable(all, dependent)
		}
	}
	return all
}

// described leaves out the schemas that say nothing about a value: nil, true, false and {}.
func (c *jsonSchemaCompiler) described(schemas ...*jsonschema.Schema) []*jsonschema.Schema {
	return slices.DeleteFunc(slices.Clone(schemas), func(s *jsonschema.Schema) bool { return s == nil || len(c.keywords(s)) == 0 })
}

// build returns the type of a value with these schemas. path is its full name for the tags in the registry's metadata.
func (c *jsonSchemaCompiler) build(schemas []*jsonschema.Schema, path string) *jsonType {
	all := applicable(nil, c.described(schemas...)...)
	var locations, kinds []string
	for _, s := range all {
		if locations = append(locations, s.Location); s.Types != nil {
			kinds = append(kinds, s.Types.ToStrings()...)
		}
	}
	id := strings.Join(locations, " ")
	if t, ok := c.types[id]; ok || len(all) == 0 || c.built > maxJSONTypes {
		if ok && !slices.Equal(c.described(t.schemas...), c.described(schemas...)) {
			t.facts.contextual = true
		}
		return t
	}
	t := &jsonType{schemas: schemas}
	t.nullable = t.validates([]byte("null"))
	c.types[id] = t
	c.built++
	if len(c.tags) > 0 { // its tags depend on the path, so only the values in it may share it
		defer delete(c.types, id)
	}
	c.buildObject(t, all, path)
	c.buildList(t, all, path)
	c.buildScalar(t, all, kinds)
	c.buildFacts(t, all)
	if t.isMap && slices.Contains(kinds, "object") || t.values != nil || t.patterns != nil {
		t.outline.Values = t.values.outlined()
	}
	if slices.Contains(kinds, "array") && t.outline.Items == nil {
		t.outline.Items = anyValue
	}
	t.outline.Open = len(kinds) == 0 && !t.nests() && t.outline.Type == ""
	return t
}

func (c *jsonSchemaCompiler) buildObject(t *jsonType, all []*jsonschema.Schema, path string) {
	properties, required := map[string][]*jsonschema.Schema{}, map[string]bool{}
	var values []*jsonschema.Schema
	for _, s := range all {
		for name, p := range s.Properties {
			properties[name] = append(properties[name], p)
		}
		for _, name := range s.Required {
			properties[name], required[name] = append(properties[name], nil), true
		}
		for _, re := range slices.SortedFunc(maps.Keys(s.PatternProperties), func(a, b jsonschema.Regexp) int { return cmp.Compare(a.String(), b.String()) }) {
			t.patterns, values = append(t.patterns, re), append(values, s.PatternProperties[re])
		}
		additional, _ := s.AdditionalProperties.(*jsonschema.Schema)
		if others := c.described(additional, s.UnevaluatedProperties); len(others) > 0 {
			t.isMap, values = true, append(values, others...)
		}
	}
	t.isMap = t.isMap || len(properties)+len(t.patterns) == 0
	t.values = c.build(values, path)
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		label := mask.Label{Names: []string{name}, Tags: c.tags.of(path + "." + name)}
		for _, s := range applicable(nil, properties[name]...) {
			label.Tags = append(label.Tags, texts(c.keywords(s)[tagsKeyword])...)
		}
		t.addField(&jsonField{label, c.build(properties[name], path+"."+name), required[name]})
	}
}

func (c *jsonSchemaCompiler) buildList(t *jsonType, all []*jsonschema.Schema, path string) {
	var items, tuple []*jsonschema.Schema
	for _, s := range all {
		each, _ := s.Items.(*jsonschema.Schema)
		additional, _ := s.AdditionalItems.(*jsonschema.Schema)
		items = append(items, each, additional, s.Items2020, s.UnevaluatedItems)
		if first, _ := s.Items.([]*jsonschema.Schema); len(tuple) == 0 {
			tuple = slices.Concat(first, s.PrefixItems)
		}
		if s.MinItems != nil {
			t.minItems = max(t.minItems, *s.MinItems)
		}
	}
	elements := &mask.Outline{}
	for i := range tuple {
		t.tuple = append(t.tuple, c.build(tuple[i:i+1], path+"[]"))
		elements.Branches = append(elements.Branches, t.tuple[i].outlined())
	}
	t.items = c.build(items, path+"[]")
	if t.items != nil {
		elements.Branches = append(elements.Branches, t.items.outlined())
	}
	if len(elements.Branches) > 0 {
		t.outline.Items = elements
	}
}

var jsonFormats = map[string]*textType{
	"date": dateText, "date-time": timestampText, "time": timeText, "duration": durationText, "uuid": uuidText,
	"email": emailText, "idn-email": emailText, "hostname": hostnameText, "uri": uriText, "iri": uriText, "ipv4": ipv4Text, "ipv6": ipv6Text,
}

func (c *jsonSchemaCompiler) buildScalar(t *jsonType, all []*jsonschema.Schema, kinds []string) {
	for _, s := range all {
		keywords := c.keywords(s)
		if limitsValue(s, keywords) && t.limits == nil {
			t.limits = newJSONLimits(all, slices.Contains(kinds, "integer"))
		}
		// Confluent's JsonSchemaConverter writes the name of a Connect schema as the title.
		connectType, _ := keywords["connect.type"].(string)
		t.connectType = cmp.Or(t.connectType, connectType)
		switch format, _ := keywords["format"].(string); {
		case t.logical != logicalNone || t.name != "":
		case jsonFormats[format] != nil:
			t.logicalType = jsonFormats[format].logicalType()
		case t.fields != nil:
			t.setStruct(s.Title)
		default:
			t.logicalType = connectLogical(cmp.Or(connectType, "string"), s.Title, textsByName(keywords["connect.parameters"]))
		}
	}
	if t.limits != nil && t.limits.first != nil {
		t.name = "enum"
	}
	single := slices.DeleteFunc(slices.Clone(kinds), func(kind string) bool { return kind == "null" || kind == "object" || kind == "array" })
	t.outline.Type = cmp.Or(t.name, connectTypeNames[t.connectType], cmp.Or(single...))
}
