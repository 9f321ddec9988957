package format

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strconv"
	"strings"

	"lockstep/internal/rules/mask"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// jsonSchemaBase is the address that a schema without an $id has. Nothing is loaded from it, or from any other.
const jsonSchemaBase = "registry:///"

// jsonDocuments are a JSON Schema and its references.
type jsonDocuments struct {
	references []Reference
	documents  map[string]any // by address
}

// compile ignores malformed keywords, such as "required": true. A registered schema cannot be corrected for the records that have it.
func (c jsonDocuments) compile() (_ *jsonschema.Schema, err error) {
	defer func() {
		if recover() != nil { // as the library does for a document that is no object, or a number such as 1e9999999
			err = errors.New("it is not a valid JSON Schema")
		}
	}()
	for attempt := 0; ; attempt++ {
		library := jsonschema.NewCompiler()
		library.DefaultDraft(jsonschema.Draft7) // as in Confluent's registry
		library.AssertFormat()
		library.UseLoader(c)
		library.UseRegexpEngine(compilePattern)
		s, err := library.Compile(jsonSchemaBase)
		malformed, ok := errors.AsType[*jsonschema.SchemaValidationError](err)
		if !ok || attempt == mask.MaxDepth {
			return s, err
		}
		c.removeKeywords(malformed)
	}
}

// removeKeywords removes the deepest of the malformed keywords. The others may be reported only because they contain those.
func (c jsonDocuments) removeKeywords(malformed *jsonschema.SchemaValidationError) {
	causes, deepest := causesOf(malformed.Err), 0
	for _, e := range causes {
		deepest = max(deepest, len(e.InstanceLocation))
	}
	for _, e := range causes {
		for i := deepest - 1; i >= 0 && len(e.InstanceLocation) == deepest; i-- {
			if object := objectAt(c.at(malformed.URL), e.InstanceLocation[:i]); object != nil {
				delete(object, e.InstanceLocation[i])
				break
			}
		}
	}
}

// causesOf returns the innermost errors of a failed validation.
func causesOf(err error) (causes []*jsonschema.ValidationError) {
	invalid, ok := errors.AsType[*jsonschema.ValidationError](err)
	for queue := []*jsonschema.ValidationError{invalid}; ok && len(queue) > 0; queue = append(queue[1:], queue[0].Causes...) {
		if len(queue[0].Causes) == 0 {
			causes = append(causes, queue[0])
		}
	}
	return causes
}

var knownDialect = regexp.MustCompile(`^https?://json-schema\.org/(draft-0[467]/|draft/2019-09/|draft/2020-12/)schema#?$`)

// Load implements jsonschema.URLLoader. A reference's name is what $ref says, so it is the end of the resolved address.
func (c jsonDocuments) Load(address string) (_ any, err error) {
	if document, ok := c.documents[address]; ok {
		return document, nil
	}
	var found *Reference
	for _, r := range c.references {
		name := strings.TrimSuffix(strings.TrimLeft(r.Name, "./"), "#")
		matches := address == jsonSchemaBase+name || name != "" && strings.HasSuffix("/"+address, "/"+name)
		if matches && (found == nil || len(r.Name) > len(found.Name)) {
			found = &r
		}
	}
	if found == nil {
		return nil, errors.New("it is not among the schema's references")
	}
	c.documents[address], err = jsonschema.UnmarshalJSON(strings.NewReader(found.Schema.Text))
	if root := c.at(address); !knownDialect.MatchString(fmt.Sprint(root["$schema"])) {
		delete(root, "$schema")
	}
	return c.documents[address], err
}

// keywords returns a subschema as it is written, with the keywords that the library ignores.
func (c jsonDocuments) keywords(s *jsonschema.Schema) map[string]any { return c.at(s.Location) }

// at returns the object at an address with a JSON pointer, or nil.
func (c jsonDocuments) at(location string) map[string]any {
	address, pointer, _ := strings.Cut(location, "#")
	tokens := strings.Split(pointer, "/")[1:]
	for i, token := range tokens {
		token, _ = url.PathUnescape(token)
		tokens[i] = strings.ReplaceAll(strings.ReplaceAll(token, "~1", "/"), "~0", "~")
	}
	return objectAt(c.documents[address], tokens)
}

func objectAt(at any, tokens []string) map[string]any {
	for _, token := range tokens {
		switch v := at.(type) {
		case map[string]any:
			at = v[token]
		case []any:
			i, _ := strconv.Atoi(token) // the library has followed the same pointer
			at = v[i]
		}
	}
	object, _ := at.(map[string]any)
	return object
}
