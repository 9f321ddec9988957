package fields

import (
	"slices"
	"strings"

	"lockstep/internal/rules"
	"lockstep/internal/rules/mask"
)

// maxTypes bounds how many types of records in one topic are told apart.
const maxTypes = 50

// presence counts where a node had a value.
type presence struct {
	present map[string]int // the records of each type
	counted int            // the last of them
	null    bool           // in some record
}

// tellsType reports whether a path is one such as headers.__TypeId__ or value.event_type.
func tellsType(path string) bool {
	all := names(path)
	return len(all) == 1 && Root(path) != mask.RootKey && typeField.MatchString(strings.Join(words(all[0]), " "))
}

// recordType joins the values that say which class a record is.
func (v *Inventory) recordType(record []rules.Field, found []*Field) (name string) {
	for i, f := range record {
		if found[i].tellsType {
			name += " " + f.Value
		}
	}
	if len(v.types) < maxTypes {
		v.types = union(v.types, name)
	}
	if !slices.Contains(v.types, name) {
		return ""
	}
	return name
}

func (v *Inventory) countPresent(record []rules.Field, found []*Field) {
	of := v.recordType(record, found)
	for _, f := range record {
		n, steps := &v.root, Steps(f.Path)
		for i, step := range steps {
			switch n = n.children[step]; {
			case i == len(steps)-1 && f.Type == "null":
				n.null = true
			case n.present == nil:
				n.present, n.counted = map[string]int{of: 1}, v.records
			case n.counted != v.records:
				n.present[of]++
				n.counted = v.records
			}
		}
	}
}

// requires reports whether, in each type of record that has the child at all, it has a value wherever n has one. Readers may
// demand such a field. That it is there says nothing about a person.
func (n *node) requires(child *node) bool {
	for of, records := range child.present {
		if records < n.present[of] {
			return false
		}
	}
	return len(child.present) > 0 && !child.null
}

// markRequired sets Required and Containers in values without a schema. With one, a removed field stays valid.
func (v *Inventory) markRequired(all []*Field) {
	for _, f := range all {
		if Root(f.Path) != mask.RootValue || f.declared {
			continue
		}
		n, path, steps := v.root.children[mask.RootValue], mask.RootValue, Steps(f.Path)[1:]
		for i, step := range steps {
			if step == Every && n.isMap {
				break
			}
			required := n.requires(n.children[step])
			n, path = n.children[step], path+step
			if last := i == len(steps)-1; last && !f.Empty() {
				f.Required = required
			} else if required && !IsDocument(step) && (last || !IsDocument(steps[i+1])) {
				f.Containers = append(f.Containers, path)
			}
		}
	}
	for _, f := range all {
		f.Required = f.Required || f.Twin != nil && f.Twin.Required
	}
}
