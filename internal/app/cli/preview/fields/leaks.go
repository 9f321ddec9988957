package fields

import (
	"bytes"
	"slices"
	"strings"

	"lockstep/internal/rules"
	"lockstep/internal/rules/mask"
)

// Leak is a masked value that arrives in another place. Its paths may hold record content: show them through Inventory.Shown.
type Leak struct{ Masked, Clear string }

// Leaks searches a copied record for the values that its rule masked. Of those that only allow removes, it takes the ones that look
// personal.
func Leaks(trace rules.Trace) map[Leak]bool {
	masked := newIndex[string]()
	for _, f := range trace.Fields {
		if f.With != "" && f.Value != "" && f.Type != "enum" &&
			(f.Mask != "" || f.With != mask.Remove || personalValue(f.Value) != "" || personalPath(f.Path) && !strings.HasSuffix(f.Path, ".source.name")) {
			masked.add(f.Value, f.Path)
		}
	}
	type place struct{ value, root string }
	out, found := map[Leak]bool{}, map[place]bool{}
	for _, f := range trace.Fields {
		if f.With == "" {
			for value, path := range masked.in(f.Value) {
				out[Leak{path, f.Path}], found[place{value, Root(f.Path)}] = true, true
			}
		}
	}
	for _, f := range trace.Fields { // a made-up value can equal another field's original by chance, and a constant its own
		if f.Result == nil || !f.With.Realistic() && f.With != mask.Constant {
			continue
		}
		for value := range masked.in(f.Result.Value) {
			found[place{value, Root(f.Path)}] = true
		}
	}
	// The keys of maps and the names in objects are no fields. Only values that cannot be a schema's words are sought there.
	search := func(root string, data []byte) {
		for value, path := range masked.in(string(data)) {
			if !found[place{value, root}] && len(value) >= minDistinct && strings.ContainsAny(value, "@ 0123456789") {
				out[Leak{path, root}] = true
			}
		}
	}
	search(mask.RootKey, trace.Record.Key)
	search(mask.RootValue, trace.Record.Value)
	for _, h := range trace.Record.Headers {
		search(mask.RootHeaders, h.Key)
	}
	return out
}

// NamesInSchema returns the paths of a copied record's fields whose declared names look like data, and arrive in the record itself.
func NamesInSchema(trace rules.Trace) (paths []string) {
	for _, f := range trace.Fields {
		data := map[string][]byte{mask.RootKey: trace.Record.Key, mask.RootValue: trace.Record.Value}[Root(f.Path)]
		arrives := func(name string) bool { return DeclaredData(name) && bytes.Contains(data, []byte(name)) }
		if f.Declared && f.With != "" && slices.ContainsFunc(names(f.Path), arrives) {
			paths = append(paths, f.Path)
		}
	}
	return paths
}
