package api

import (
	"bytes"
	"encoding/json"
	"maps"
	"net/http"
	"os"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/santhosh-tekuri/jsonschema/v6"

	"lockstep/internal/model"
)

// The parts of OpenAPI 3.1 that the document uses.
type (
	document struct {
		OpenAPI    string                          `json:"openapi"`
		Info       map[string]string               `json:"info"`
		Servers    []map[string]string             `json:"servers"`
		Paths      map[string]map[string]operation `json:"paths"`
		Components components                      `json:"components"`
	}
	components struct {
		SecuritySchemes map[string]map[string]string `json:"securitySchemes"`
		Schemas         map[string]*schema           `json:"schemas"`
	}
	operation struct {
		ID          string                `json:"operationId"`
		Summary     string                `json:"summary"`
		Description string                `json:"description"`
		Role        Role                  `json:"x-role"`
		Security    []map[string][]string `json:"security"`
		Parameters  []parameter           `json:"parameters,omitempty"`
		RequestBody *payload              `json:"requestBody,omitempty"`
		Responses   map[string]payload    `json:"responses"`
	}
	parameter struct {
		Name        string  `json:"name"`
		In          string  `json:"in"`
		Description string  `json:"description"`
		Required    bool    `json:"required,omitempty"`
		Schema      *schema `json:"schema"`
	}
	payload struct {
		Description string           `json:"description,omitempty"`
		Required    bool             `json:"required,omitempty"`
		Content     map[string]media `json:"content"`
	}
	media struct {
		Schema  *schema         `json:"schema,omitempty"`
		Example json.RawMessage `json:"example,omitempty"`
	}
	schema struct {
		Ref         string             `json:"$ref,omitempty"`
		Description string             `json:"description,omitempty"`
		Type        typeList           `json:"type,omitempty"`
		Format      string             `json:"format,omitempty"`
		Enum        []string           `json:"enum,omitempty"`
		Minimum     *int               `json:"minimum,omitempty"`
		Maximum     *int               `json:"maximum,omitempty"`
		Items       *schema            `json:"items,omitempty"`
		AnyOf       []*schema          `json:"anyOf,omitempty"`
		Required    []string           `json:"required,omitempty"`
		Properties  map[string]*schema `json:"properties,omitempty"`
		Values      *schema            `json:"additionalProperties,omitempty"`
	}
	typeList []string
)

func (l typeList) MarshalJSON() ([]byte, error) {
	if len(l) == 1 {
		return json.Marshal(l[0])
	}
	return json.Marshal([]string(l))
}

func typed(name string) *schema { return &schema{Type: typeList{name}} }

// generator makes schemas of Go types.
type generator struct {
	t       *testing.T
	schemas map[string]*schema
	types   map[string]reflect.Type
	notes   map[string]string
	unused  map[string]string // of notes
}

func (g *generator) note(key string) string {
	delete(g.unused, key)
	return g.notes[key]
}

func (g *generator) schemaOf(t reflect.Type) *schema {
	switch t.Kind() {
	case reflect.Pointer:
		return g.schemaOf(t.Elem())
	case reflect.Bool:
		return typed("boolean")
	case reflect.String:
		return typed("string")
	case reflect.Int16, reflect.Int32:
		return &schema{Type: typeList{"integer"}, Format: "int32"}
	case reflect.Int, reflect.Int64, reflect.Uint32, reflect.Uint64:
		return &schema{Type: typeList{"integer"}, Format: "int64"}
	case reflect.Float64:
		return &schema{Type: typeList{"number"}, Format: "double"}
	case reflect.Slice, reflect.Array:
		return &schema{Type: typeList{"array"}, Items: g.schemaOf(t.Elem())}
	case reflect.Map:
		return &schema{Type: typeList{"object"}, Values: g.schemaOf(t.Elem())}
	case reflect.Struct:
		if t == reflect.TypeFor[time.Time]() {
			return &schema{Type: typeList{"string"}, Format: "date-time"}
		}
		return &schema{Ref: "#/components/schemas/" + g.component(t)}
	}
	g.t.Fatalf("no schema for %v", t)
	return nil
}

func (g *generator) component(t reflect.Type) string {
	name := strings.ToUpper(t.Name()[:1]) + t.Name()[1:]
	if t == reflect.TypeFor[FailoverPlan]() {
		name += "Answer" // model has a FailoverPlan too
	}
	if t == reflect.TypeFor[model.Offsets]() {
		name = "LinkOffsets" // Offsets is the response of a translation
	}
	if known, ok := g.types[name]; ok {
		if known != t {
			g.t.Errorf("%v and %v have the same name", known, t)
		}
		return name
	}
	s := &schema{Type: typeList{"object"}, Description: g.note(name), Properties: map[string]*schema{}}
	g.types[name], g.schemas[name] = t, s
	g.addFields(s, t, name)
	if required, isRequest := requiredInRequests()[name]; isRequest {
		s.Required = required
	}
	return name
}

func (g *generator) addFields(s *schema, t reflect.Type, name string) {
	for i := range t.NumField() {
		f := t.Field(i)
		field, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		if f.Anonymous && field == "" {
			g.addFields(s, f.Type, f.Name)
		}
		if field == "" || field == "-" {
			continue
		}
		p, key := g.schemaOf(f.Type), name+"."+field
		// Package api sends empty lists as [], and internal/model may send them as null.
		if k := f.Type.Kind(); options == "" && (k == reflect.Pointer || k == reflect.Slice && path.Base(t.PkgPath()) == "model") && p.Ref == "" {
			p.Type = append(p.Type, "null")
		}
		p.Description, p.Enum, s.Properties[field] = g.note(key), enums()[key], p
		if options == "" {
			s.Required = append(s.Required, field)
		}
	}
}

func (g *generator) operation(r route, text routeText) operation {
	o := operation{ID: text.id, Summary: text.summary, Description: text.description, Role: r.role, Security: []map[string][]string{},
		Responses: map[string]payload{"default": {Description: "An error.", Content: jsonContent(g.schemaOf(reflect.TypeFor[errorAnswer]()), "")}}}
	if r.role != rolePublic {
		o.Security = append(o.Security, map[string][]string{"token": {string(r.role)}})
	}
	for _, m := range regexp.MustCompile(`\{(\w+)\}`).FindAllStringSubmatch(documentedPath(r), -1) {
		p, ok := pathParameters()[m[1]]
		if !ok {
			g.t.Errorf("%s: pathParameters has no %s", r.key(), m[1])
		}
		p.Name, p.In, p.Required = m[1], "path", true
		o.Parameters = append(o.Parameters, p)
	}
	o.Parameters = append(o.Parameters, text.query...)
	if text.body != nil {
		o.RequestBody = &payload{Required: true, Content: jsonContent(g.schemaOf(text.body), text.example)}
	}
	content := map[string]media{text.media: {}}
	if s := new(schema); len(text.responses) > 0 {
		for _, t := range text.responses {
			s.AnyOf = append(s.AnyOf, g.schemaOf(t))
		}
		if len(s.AnyOf) == 1 {
			s = s.AnyOf[0]
		}
		content = jsonContent(s, "")
	}
	status := max(text.status, http.StatusOK)
	o.Responses[strconv.Itoa(status)] = payload{Description: http.StatusText(status), Content: content}
	return o
}

func jsonContent(s *schema, example string) map[string]media {
	return map[string]media{"application/json": {Schema: s, Example: json.RawMessage(example)}}
}

// documentedPath is the pattern of a route as OpenAPI writes it.
func documentedPath(r route) string {
	if strings.HasSuffix(r.pattern, "/") {
		return r.pattern + "{file}"
	}
	return strings.TrimSuffix(r.pattern, "{$}")
}

func servedRoutes() []route {
	o := securedOptions()
	return (&handler{backend: wholeBackend{newFake()}, metrics: o.Metrics, console: o.Console, log: orDiscard(nil)}).routes()
}

func generateOpenAPI(t *testing.T) document {
	g := &generator{t: t, schemas: map[string]*schema{}, types: map[string]reflect.Type{}, notes: fieldNotes(), unused: fieldNotes()}
	d := document{OpenAPI: "3.1.0", Info: map[string]string{"title": "Lockstep", "version": strconv.Itoa(Schema), "description": apiDescription},
		Servers: []map[string]string{{"url": DefaultServer, "description": "api.listen; the scheme is https with api.tls"}},
		Paths:   map[string]map[string]operation{}, Components: components{Schemas: g.schemas,
			SecuritySchemes: map[string]map[string]string{"token": {"type": "http", "scheme": "bearer", "description": tokenDescription}}}}
	texts := routeTexts()
	for _, r := range servedRoutes() {
		text := texts[r.key()]
		if text.id == "" || text.summary == "" || text.description == "" || (text.body != nil) != (r.method == http.MethodPost) {
			t.Errorf("%s is served, and routeTexts does not describe it", r.key())
		}
		delete(texts, r.key())
		p := documentedPath(r)
		if d.Paths[p] == nil {
			d.Paths[p] = map[string]operation{}
		}
		d.Paths[p][strings.ToLower(r.method)] = g.operation(r, text)
	}
	if len(texts)+len(g.unused) > 0 {
		t.Errorf("described, but not served: %v %v", slices.Sorted(maps.Keys(texts)), slices.Sorted(maps.Keys(g.unused)))
	}
	return d
}

func TestOpenAPI_IsCurrent(t *testing.T) {
	t.Parallel()
	var want bytes.Buffer
	e := json.NewEncoder(&want)
	e.SetEscapeHTML(false)
	e.SetIndent("", " ")
	if err := e.Encode(generateOpenAPI(t)); err != nil {
		t.Fatal(err)
	}
	if os.Getenv("UPDATE_GOLDEN") != "" {
		if err := os.WriteFile("openapi.json", want.Bytes(), 0o600); err != nil {
			t.Fatal(err)
		}
		return // the next build embeds it
	}
	if d := cmp.Diff(want.String(), ask(t, Handler(newFake(), nil, nil), "GET", "/api/v1/openapi.json", "").Body.String()); d != "" {
		t.Errorf("openapi.json (UPDATE_GOLDEN=1 accepts): -want +got\n%s", d)
	}
}

func TestOpenAPI_DescribesEveryKindOfOrder(t *testing.T) {
	t.Parallel()
	kind := generateOpenAPI(t).Components.Schemas["Order"].Properties["kind"]
	for k := range orderForms() {
		if !slices.Contains(kind.Enum, string(k)) || !strings.Contains(kind.Description, "`"+string(k)+"`") {
			t.Errorf("the kind %s is not described", k)
		}
	}
	if len(kind.Enum) != len(orderForms()) {
		t.Errorf("the kinds are %v", kind.Enum)
	}
}

// Each example is valid by its schema and is accepted. The service's tests validate the responses of real nodes.
func TestOpenAPI_ExamplesWork(t *testing.T) {
	t.Parallel()
	d := generateOpenAPI(t)
	text, _ := json.Marshal(d)
	parsed, err := jsonschema.UnmarshalJSON(bytes.NewReader(text))
	c := jsonschema.NewCompiler()
	if err != nil || c.AddResource("openapi.json", parsed) != nil {
		t.Fatal(err)
	}
	for p, methods := range d.Paths {
		if o, ok := methods["post"]; ok {
			m := o.RequestBody.Content["application/json"]
			example, _ := jsonschema.UnmarshalJSON(bytes.NewReader(m.Example))
			if err := c.MustCompile("openapi.json" + m.Schema.Ref).Validate(example); err != nil {
				t.Errorf("%s: %v", p, err)
			}
			w := ask(t, Handler(wholeBackend{newFake()}, nil, nil), "POST", strings.Replace(p, "{link}", "dr", 1), string(m.Example))
			if _, ok := o.Responses[strconv.Itoa(w.Code)]; !ok {
				t.Errorf("%s: status %d: %s", p, w.Code, w.Body)
			}
		}
	}
}
