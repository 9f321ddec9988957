package format

import (
	"encoding/json"
	"slices"

	"lockstep/internal/rules/mask"
)

// pruned returns Connect's envelope without the names in its schema that may be data. A schema that was inferred from a document
// has that document's names, also where a strict rule removes the values.
func (d jsonDocument) pruned(data []byte, payload *mask.Node) ([]byte, jsonDocument) {
	stored, ok := d.schema.pruned.Load(payload)
	if !ok {
		s := d.schema
		if text, changed := prune([]byte(s.text), payload, 0); changed {
			s = compileConnectSchema(text)
		}
		stored, _ = d.schema.pruned.LoadOrStore(payload, s)
	}
	s := stored.(*jsonSchema)
	if s == d.schema {
		return data, d
	}
	head := `{"schema":` + s.text + `,"payload":`
	out := slices.Concat([]byte(head), data[d.start:d.end], []byte("}"))
	return out, jsonDocument{s, len(head), len(out) - 1, true}
}

// prune returns a valid Connect schema without the removed fields that lie in a removed struct, or whose names are no identifiers.
// Other removed fields stay, since consumers look them up.
func prune(text json.RawMessage, n *mask.Node, depth int) (_ json.RawMessage, changed bool) {
	var s connectSchema
	var members map[string]json.RawMessage
	if depth > mask.MaxDepth { // no readable payload has a value here, and each level parses the rest again
		return json.RawMessage(`{"type":"string","optional":true}`), true
	}
	if n == nil || json.Unmarshal(text, &s) != nil || json.Unmarshal(text, &members) != nil {
		return text, false
	}
	m := mask.NewMasker(nil)
	switch compound, _ := connectStruct(s.Name); {
	case s.Type == "array":
		members["items"], changed = prune(members["items"], m.Container(n, mask.List).Element(), depth+1)
	case s.Type == "map":
		members["values"], changed = prune(members["values"], m.Container(n, mask.Object).Other(), depth+1)
	case s.Type == "struct" && compound == "":
		members["fields"], changed = pruneFields(members["fields"], m.Container(n, mask.Object), depth+1)
	}
	if !changed {
		return text, false
	}
	delete(members, "default")
	out, err := json.Marshal(members)
	return out, err == nil
}

func pruneFields(text json.RawMessage, n *mask.Node, depth int) (_ json.RawMessage, changed bool) {
	var all []json.RawMessage
	var named []connectSchema
	if json.Unmarshal(text, &all) != nil || json.Unmarshal(text, &named) != nil {
		return text, false
	}
	kept := []json.RawMessage{}
	for i, field := range all {
		name := named[i].Field
		if child := n.Field(name); !n.Removes() && (!child.Removes() || mask.IsIdentifier(name)) {
			field, inside := prune(field, child, depth)
			kept, changed = append(kept, field), changed || inside
		}
	}
	out, err := json.Marshal(kept)
	return out, err == nil && (changed || len(kept) < len(all))
}
