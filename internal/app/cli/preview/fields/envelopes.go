package fields

import (
	"regexp"
	"slices"
	"strings"
)

// envelope is the standard whose metadata a field is. Consumers need such fields, and their names say nothing about persons.
type envelope int

const (
	noEnvelope envelope = iota
	debezium
	cloudEvents // its attributes are the application's, so their values are still judged
)

// eventRoots are the paths at which an event can start.
var eventRoots = []string{"value", "value.payload", "value.data", "value.data.payload"}

var (
	changeMetadata = set(`op ts_ms ts_us ts_ns source transaction`)
	// sourceContent matches the names in a change event's source that hold statements or users.
	sourceContent   = regexp.MustCompile(`(?i)query|sql|user`)
	eventAttributes = set(`specversion id source type time datacontenttype dataschema`)
)

func (v *Inventory) has(root string, names ...string) bool {
	return !slices.ContainsFunc(names, func(name string) bool { return v.find(root+"."+name) == nil })
}

func (v *Inventory) envelopeOf(path string) envelope {
	if name, ok := strings.CutPrefix(path, "headers.ce_"); ok && eventAttributes[name] || path == "headers.content-type" {
		return cloudEvents
	}
	if strings.HasPrefix(path, "headers.__debezium.context.") {
		return debezium
	}
	for _, root := range eventRoots {
		switch rest, ok := strings.CutPrefix(path, root+"."); {
		case !ok:
		case changeMetadata[Root(rest)] && !sourceContent.MatchString(rest) && v.has(root, "op", "source.connector"):
			return debezium
		case eventAttributes[rest] && v.has(root, "specversion", "id", "source", "type"):
			return cloudEvents
		}
	}
	return noEnvelope
}

// pairRows gives before and after of a change event the same fields. A snapshot has no before, and a delete no after.
func (v *Inventory) pairRows() {
	for _, root := range eventRoots {
		before, after := v.has(root, "before"), v.has(root, "after")
		if before && after || (before || after) && v.has(root, "op") {
			pair(v.find(root).child(".before"), v.find(root).child(".after"))
		}
	}
}

func pair(a, b *node) {
	if a.field != nil || b.field != nil {
		for _, n := range []*node{a, b} {
			if n.field == nil {
				n.field = &Field{Unseen: true}
			}
		}
		a.field.learn(b.field)
		b.field.learn(a.field)
		a.field.Twin, b.field.Twin = b.field, a.field
	}
	if a.isMap && len(a.children) == 1 || b.isMap && len(b.children) == 1 { // all names of one are data, and so are the other's
		a.collapse(anyName)
		b.collapse(anyName)
	}
	for _, step := range union(a.steps(), b.steps()...) {
		pair(a.child(step), b.child(step))
	}
}
