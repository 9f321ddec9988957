package mm2config

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"lockstep/internal/base/input"
)

// Limits of a YAML or JSON file. What aliases repeat is counted.
const (
	maxNodes = 200_000
	maxDepth = 64
)

// templateValue is the value of a tag such as {{ .Values.x }}, which YAML reads as a section whose key is a section.
const templateValue = "{{ }}"

// node is a value of a YAML or JSON document. Its methods take nil for a field that is absent.
type node struct {
	Place          // of its key
	key, path      string
	value          string
	isMap, isList  bool
	isNull, isRead bool
	quoted         bool // its key is in quotes
	children       []*node
}

// field returns a child of a section and marks it as read. Of repeated keys the last counts.
func (n *node) field(key string) *node {
	if n == nil || !n.isMap {
		return nil
	}
	var found *node
	for _, child := range n.children {
		if child.key == key {
			child.isRead, found = true, child
		}
	}
	if found == nil || found.isNull {
		return nil
	}
	return found
}

func (n *node) text() string {
	if n == nil {
		return ""
	}
	return input.Trim(n.value)
}

func (n *node) items() []*node {
	if n == nil {
		return nil
	}
	return n.children
}

// name sets the paths below a node.
func (n *node) name(path string) {
	n.path = path
	for i, child := range n.children {
		if n.isList {
			child.name(fmt.Sprintf("%s[%d]", path, i))
		} else {
			child.name(strings.TrimPrefix(path+"."+child.key[:min(len(child.key), 200)], "."))
		}
	}
}

// treeReader makes the nodes of one file.
type treeReader struct {
	file  string
	nodes int
}

func (r *treeReader) visit(line, depth int) (*node, error) {
	r.nodes++
	if r.nodes > maxNodes || depth > maxDepth {
		return nil, &input.LineError{Line: line, Problem: fmt.Sprintf("is past the limit of %d values or %d levels", maxNodes, maxDepth)}
	}
	return &node{Place: Place{r.file, line}}, nil
}

func parseYAML(file, text string) (documents []*node, err error) {
	r, decoder := &treeReader{file: file}, yaml.NewDecoder(strings.NewReader(text))
	for {
		var document yaml.Node
		if err := decoder.Decode(&document); errors.Is(err, io.EOF) {
			return documents, nil
		} else if err != nil {
			return nil, cmp.Or(input.UnusualBlank(text), syntaxCause(text, input.YAMLError(err, text)))
		}
		n, err := r.fromYAML(document.Content[0], document.Content[0].Line, 0)
		if err != nil {
			return nil, err
		}
		documents = append(documents, n)
	}
}

func (r *treeReader) fromYAML(y *yaml.Node, line, depth int) (*node, error) {
	n, err := r.visit(line, depth)
	if err != nil {
		return nil, err
	}
	if y.Kind == yaml.AliasNode {
		return r.fromYAML(y.Alias, line, depth+1)
	}
	n.value, n.isNull, n.isMap, n.isList = y.Value, y.ShortTag() == "!!null", y.Kind == yaml.MappingNode, y.Kind == yaml.SequenceNode
	if n.isMap && len(y.Content) > 0 && y.Content[0].Kind == yaml.MappingNode {
		n.value = templateValue
	}
	var merged []*node
	for i := 0; i < len(y.Content); i++ {
		key := y.Content[i]
		if n.isMap {
			i++
		}
		child, err := r.fromYAML(y.Content[i], key.Line, depth+1)
		switch {
		case err != nil:
			return nil, err
		case !n.isMap || key.ShortTag() != "!!merge":
			child.key, n.children = key.Value, append(n.children, child)
		case child.isList:
			for _, item := range slices.Backward(child.children) {
				merged = append(merged, item.children...)
			}
		default:
			merged = append(merged, child.children...)
		}
	}
	n.children = append(merged, n.children...)
	return n, nil
}

// jsonReader reads JSON with the line of each value.
type jsonReader struct {
	treeReader
	decoder      *json.Decoder
	text         string
	offset, line int // of the end of the last token
	open         int // brackets
	afterKey     bool
}

func parseJSON(file, text string) (documents []*node, err error) {
	r := &jsonReader{treeReader: treeReader{file: file}, decoder: json.NewDecoder(strings.NewReader(text)), text: text, line: 1}
	r.decoder.UseNumber()
	for strings.TrimSpace(text[r.offset:]) != "" {
		n, err := r.value(0)
		if err != nil {
			return nil, err
		}
		documents = append(documents, n)
	}
	return documents, nil
}

// token returns the next token, and moves to its line. The decoder's errors quote the input, which may be a secret.
func (r *jsonReader) token() (json.Token, error) {
	token, err := r.decoder.Token()
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return nil, &input.LineError{Line: r.line, Problem: "is not valid JSON: the file is cut off, or lacks a closing bracket"}
	case err != nil:
		return nil, jsonError(r.text, r.offset, r.afterKey, r.open > 0)
	}
	end := int(r.decoder.InputOffset())
	r.line, r.offset, r.afterKey = r.line+strings.Count(r.text[r.offset:end], "\n"), end, false
	return token, nil
}

func (r *jsonReader) value(depth int) (*node, error) {
	token, err := r.token()
	if err != nil {
		return nil, err
	}
	n, err := r.visit(r.line, depth)
	if err != nil {
		return nil, err
	}
	n.isNull, n.isMap, n.isList = token == nil, token == json.Delim('{'), token == json.Delim('[')
	if !n.isMap && !n.isList {
		n.value = fmt.Sprint(token)
		return n, nil
	}
	r.open++
	for r.decoder.More() {
		var key json.Token = ""
		if n.isMap {
			if key, err = r.token(); err != nil {
				return nil, err
			}
		}
		r.afterKey = n.isMap
		child, err := r.value(depth + 1)
		if err != nil {
			return nil, err
		}
		child.key, child.quoted, n.children = fmt.Sprint(key), true, append(n.children, child)
	}
	_, err = r.token()
	r.open--
	return n, err
}

func (c *converter) readDocuments(f File, parse func(file, text string) ([]*node, error)) error {
	text, err := input.Text(f.Data)
	if err != nil {
		return err
	}
	documents, err := parse(f.Name, text)
	if err != nil {
		return err
	}
	first, found := len(c.entries), false
	for _, n := range documents {
		found = c.readDocument(n) || found
	}
	if !found {
		c.entries = c.entries[:first]
		return errNotMirrorMaker
	}
	return nil
}

// readDocument reads the resources and connectors in a node, and reports whether it has any. Connect's REST API and cloud services
// wrap a connector's keys in different ways, so every level is searched.
func (c *converter) readDocument(n *node) (found bool) {
	if len(c.entries) > maxKeys {
		return true
	}
	n.name("")
	switch kind := n.field("kind"); {
	case kind.text() == "KafkaMirrorMaker2":
		c.readResource(n)
		return true
	case kind.text() == "KafkaConnector":
		c.readConnectorResource(n)
		return true
	case kind != nil && !strings.HasSuffix(kind.text(), "List"):
		c.entry(kind).ignore("it is another kind of resource")
		return false
	case n.field("connector.class") != nil:
		config := c.config(n, connectorScope)
		c.readConnector(config["connector.class"], config)
		return true
	}
	var others []*node
	for _, child := range n.children {
		if (child.isMap || child.isList) && c.readDocument(child) {
			found = true
		} else if n.isMap {
			others = append(others, child)
		}
	}
	for _, child := range others {
		switch key := child.key; {
		case !found:
		case n.field("config") != nil && key != "name" && (connectorKeys[key] != "" || keyForm.MatchString(key)):
			c.add(child.Place, key, "").warn("is outside the connector's config, so it has no effect: move it there, or remove it")
		default:
			c.add(child.Place, child.key, "").ignore("it is not part of a configuration")
		}
	}
	return found
}

// entry makes a key of the input of a node; nil of nil.
func (c *converter) entry(n *node) *entry {
	if n == nil {
		return nil
	}
	e := c.add(n.Place, n.path, n.text())
	e.field, e.quoted = n.key, n.quoted
	return e
}

// checkTemplate warns of a template's tag in the place of a section, which then counts as empty.
func (c *converter) checkTemplate(n *node) {
	if n != nil && n.value == templateValue {
		c.entry(n).warn(templateCause)
	}
}

// config reads a section of Kafka's keys.
func (c *converter) config(n *node, s scope) keys {
	config := keys{}
	if n != nil && !n.isMap {
		c.entry(n).refuse("is not a section of keys and values")
		return config
	}
	c.checkTemplate(n)
	for _, child := range n.items() {
		e := c.entry(child)
		e.scope, e.key = s, child.key
		if before := config[child.key]; before != nil && before.value != e.value {
			before.warn("line %d gives it again, and that value counts", e.Line)
		}
		switch {
		case child.isNull:
			e.ignore("it has no value")
			e.hideOddName()
			continue
		case child.isMap, child.isList:
			e.refuse("is a section or a list: write one value, with commas between its items")
		}
		config[child.key] = e
	}
	return config
}

// readConnector adds a connector with Kafka Connect's keys. class is the key that names its class.
func (c *converter) readConnector(class *entry, config keys) *connector {
	k := &connector{at: class, config: config, class: simpleName(class.value)}
	if !strings.HasSuffix(k.class, "Connector") {
		k.class += "Connector" // Connect accepts the name without it
	}
	if !slices.Contains([]string{sourceConnector, checkpointConnector, heartbeatConnector}, k.class) ||
		strings.Contains(class.value, ".") && !strings.HasPrefix(class.value, mirrorPackage) {
		class.refuse("names %s, which is none of MirrorMaker 2's three connectors: leave this connector out", shownClass(class.value))
		for _, e := range config {
			e.ignore("its connector is refused")
			e.hideOddName()
		}
		return k
	}
	c.addConnector(k)
	source, target := config["source.cluster.alias"], config["target.cluster.alias"]
	if source == nil {
		class.refuse("has no source.cluster.alias")
	}
	k.source = cmp.Or(k.text(source, ""), "source")
	k.target = cmp.Or(k.text(target, ""), "target")
	return k
}
