package fields

import (
	"regexp"
	"slices"
	"strings"

	"lockstep/internal/rules/mask"
)

// envelope is the standard whose metadata a field is. Consumers need such fields, and their names say nothing about persons.
type envelope int

const (
	noEnvelope  envelope = iota
	changeEvent          // of Debezium, Maxwell or Canal
	cloudEvents          // its attributes are the application's, so their values are still judged
	typeName             // tells a deserializer which class to read, and had no other value
)

// eventRoots are the paths at which an event can start.
var eventRoots = []string{"value", "value.payload", "value.data", "value.data.payload"}

var (
	changeMetadata = set(`op ts_ms ts_us ts_ns source transaction`)
	// sourceContent matches the names in a change event's source that hold statements or users.
	sourceContent   = regexp.MustCompile(`(?i)query|sql|user`)
	maxwellMetadata = set(`database table type ts xid xoffset commit position gtid server_id thread_id schema_id primary_key_columns`)
	canalMetadata   = set(`database table type ts es id isDdl gtid pkNames mysqlType sqlType`)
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
		return changeEvent
	}
	for _, root := range eventRoots {
		switch rest, ok := strings.CutPrefix(path, root+"."); {
		case !ok:
		case changeMetadata[Root(rest)] && !sourceContent.MatchString(rest) && v.has(root, "op", "source.connector"):
			return changeEvent
		case maxwellMetadata[Root(rest)] && v.isMaxwell(root), canalMetadata[Root(rest)] && v.isCanal(root):
			return changeEvent
		case eventAttributes[rest] && v.has(root, "specversion", "id", "source", "type"):
			return cloudEvents
		}
	}
	return noEnvelope
}

var (
	typeField = regexp.MustCompile(`\b(type|class)( ?(id|name|s))?$`)
	className = regexp.MustCompile(`^(\[+L)?([a-zA-Z_]\w*[.$])+[A-Z][\w$+]*;?(, [\w.]+)?$`) // Java's or .NET's
	// A name such as @type or __typename is a serializer's own, so its classes need no package.
	serializerField = regexp.MustCompile(`^[@$_]`)
	simpleClassName = regexp.MustCompile(`^[A-Za-z][\w$.]{0,99}$`)
)

// namesType reports whether a field such as __TypeId__ or @class holds only the names of a few classes.
func (f *Field) namesType() bool {
	classes := f.all(className.MatchString) || serializerField.MatchString(f.name()) && f.all(simpleClassName.MatchString)
	return f.count > 0 && classes && typeField.MatchString(strings.Join(words(f.name()), " ")) &&
		(len(f.values) < minVaried || f.repeatsValues())
}

func (v *Inventory) isMaxwell(root string) bool {
	return v.has(root, "database", "table", "type", "ts", "data")
}

func (v *Inventory) isCanal(root string) bool {
	return v.has(root, "database", "table", "type", "es", "isDdl", "data")
}

// rowPair is the paths of a row, and of its repetition in the same change event.
type rowPair struct {
	row, other string
	twins      bool // the same masks must apply to both
}

func (v *Inventory) rowPairs() (pairs []rowPair) {
	for _, root := range eventRoots {
		switch before, after := v.has(root, "before"), v.has(root, "after"); {
		case before && after, (before || after) && v.has(root, "op"):
			pairs = append(pairs, rowPair{root + ".after", root + ".before", true})
		case v.has(root, "data", "old"), v.isMaxwell(root), v.isCanal(root):
			pairs = append(pairs, rowPair{root + ".data", root + ".old", true})
		}
		if after := root + ".after" + mask.InJSON.String(); v.find(after) != nil && v.has(root, "op", "updateDescription") { // MongoDB
			pairs = append(pairs, rowPair{after, root + ".updateDescription.updatedFields" + mask.InJSON.String(), false})
		}
	}
	return pairs
}

// rows returns the objects that hold a table's columns. One that has only the changed ones counts as wide as the whole row.
func (v *Inventory) rows() map[*node]bool {
	rows := map[*node]bool{}
	for _, root := range eventRoots {
		rows[v.find(root)], rows[v.find(root+".mysqlType")], rows[v.find(root+".sqlType")] = true, true, true
	}
	for _, p := range v.rowPairs() {
		for _, inside := range []string{"", Every, mask.InJSON.String()} {
			row, other := v.find(p.row+inside), v.find(p.other+inside)
			rows[row], rows[other] = true, true
			if row != nil && other != nil {
				other.widest = max(other.widest, row.widest)
			}
		}
	}
	return rows
}

// pairRows gives the rows of a change event the same fields. A snapshot has no before, and an update repeats only some columns.
func (v *Inventory) pairRows() {
	for _, p := range v.rowPairs() {
		if p.twins {
			pair(v.root.descend(p.row), v.root.descend(p.other))
		} else {
			repeat(v.root.descend(p.row), v.root.descend(p.other))
		}
	}
}

// descend returns the node of a path below n, which it creates if need be.
func (n *node) descend(path string) *node {
	for _, step := range Steps(path) {
		n = n.child(step)
	}
	return n
}

// learn adds what is known of o's field to n's.
func (n *node) learn(o *node) {
	if n.field == nil {
		n.field = &Field{Unseen: true}
	}
	if o.field != nil {
		n.field.learn(o.field)
	}
}

func pair(a, b *node) {
	if a.field != nil || b.field != nil {
		a.learn(b)
		b.learn(a)
		a.field.Twin, b.field.Twin = b.field, a.field
	}
	if a.isMap && len(a.children) == 1 || b.isMap && len(b.children) == 1 { // all names of one are data, and so are the other's
		a.collapse(a.undeclared)
		b.collapse(b.undeclared)
	}
	for _, step := range union(a.steps(), b.steps()...) {
		pair(a.child(step), b.child(step))
	}
}

// repeat gives other the fields of row.
func repeat(row, other *node) {
	if row.field != nil {
		other.learn(row)
	}
	other.isMap = other.isMap || row.isMap
	for step, c := range row.children {
		repeat(c, other.child(step))
	}
}
