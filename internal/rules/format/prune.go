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
		if text, changed := prune([]byte(s.text), payload, mask.NewMasker(nil)); changed {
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
func prune(text json.RawMessage, n *mask.Node, m *mask.Masker) (_ json.RawMessage, changed bool) {
	var s connectSchema
	var members map[string]json.RawMessage
	if json.Unmarshal(text, &s) != nil || json.Unmarshal(text, &members) != nil || n == nil {
		return text, false
	}
	switch compound, _ := connectStruct(s.Name); {
	case s.Type == "array":
		members["items"], changed = prune(members["items"], m.Container(n, mask.List).Element(), m)
	case s.Type == "map":
		members["values"], changed = prune(members["values"], m.Container(n, mask.Object).Other(), m)
	case s.Type == "struct" && compound == "":
		members["fields"], changed = pruneFields(members["fields"], m.Container(n, mask.Object), m)
	}
	if !changed {
		return text, false
	}
	delete(members, "default")
	out, err := json.Marshal(members)
	return out, err == nil
}

func pruneFields(text json.RawMessage, n *mask.Node, m *mask.Masker) (_ json.RawMessage, changed bool) {
	var all []json.RawMessage
	var named []connectSchema
	if json.Unmarshal(text, &all) != nil || json.Unmarshal(text, &named) != nil {
		return text, false
	}
	kept := []json.RawMessage{}
	for i, field := range all {
		name := named[i].Field
		if child := n.Field(name); !n.Removes() && (!child.Removes() || mask.IsIdentifier(name)) {
			field, inside := prune(field, child, m)
			kept, changed = append(kept, field), changed || inside
		}
	}
	out, err := json.Marshal(kept)
	return out, err == nil && (changed || len(kept) < len(all))
}
