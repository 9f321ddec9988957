package config

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"lockstep/internal/base/xslices"
)

// Change is one difference between two configurations.
type Change struct {
	// Key is the key's path: limits.buffer_bytes, clusters.primary.brokers, links[dr].on_gap. A link is identified by name, not by
	// index, so that reordering links is no change.
	Key string
	// Old and New are the values as they are printed, secrets as [redacted]; "" where there was or is none.
	Old, New string
	Link     string // the link that it concerns; "" if none
	Cluster  string // the cluster that it concerns; "" if none
	Reload   Reload // how it is applied
}

// String returns one line: key, old and new value, and how the change is applied.
func (c Change) String() string {
	return fmt.Sprintf("%s: %s → %s (%s)", c.Key, cmp.Or(c.Old, "(none)"), cmp.Or(c.New, "(none)"), c.Reload)
}

// Concerns reports whether the change is about a link, or about a cluster that the link copies from or to.
func (c Change) Concerns(l Link) bool {
	return c.Link == l.Name && c.Link != "" || c.Cluster != "" && (c.Cluster == l.Source || c.Cluster == l.Target)
}

// Diff returns what changed from one configuration to another, in the order of the table of keys. It reads neither
// variables nor files: a secret that is taken from the same place is unchanged, whatever is there now.
func Diff(old, next *Config) []Change {
	d := &differ{}
	d.section(keyTree(), Change{}, reflect.ValueOf(*old), reflect.ValueOf(*next))
	return d.changes
}

// Equal reports whether both clusters have the same settings.
func (c Cluster) Equal(o Cluster) bool {
	d := &differ{}
	d.section(keyTree().child("clusters").child("*"), Change{}, reflect.ValueOf(c), reflect.ValueOf(o))
	return c.Name == o.Name && c.NoMarkers == o.NoMarkers && len(d.changes) == 0
}

// differ compares two configurations along the tree of keys. In its methods, at is a Change prefilled for the current key.
type differ struct{ changes []Change }

func (d *differ) section(n *node, at Change, old, next reflect.Value) {
	for _, c := range n.children {
		here := at
		here.Key = strings.TrimPrefix(at.Key+"."+c.segment, ".")
		here.Reload = c.Reload
		from, to := field(old, c.segment), field(next, c.segment)
		switch {
		case c.Optional:
			d.optional(c, here, from, to)
		case c.Type == TypeSection:
			d.section(c, here, from, to)
		case c.Type == TypeMap:
			d.clusters(c.child("*"), here, from, to)
		case c.Path == "archives":
			d.archives(c.child("[]"), here, from, to)
		case c.Type == TypeSeq && !c.innerList():
			d.links(c.child("[]"), here, from, to)
		case !same(from.Interface(), to.Interface()):
			here.Old, here.New = shown(from.Interface()), shown(to.Interface())
			d.changes = append(d.changes, here)
		}
	}
}

// optional compares a section whose presence enables a feature, such as tls.
func (d *differ) optional(n *node, at Change, old, next reflect.Value) {
	switch {
	case old.IsNil() && next.IsNil():
	case old.IsNil():
		at.New = shown(next.Interface())
		d.changes = append(d.changes, at)
	case next.IsNil():
		at.Old = shown(old.Interface())
		d.changes = append(d.changes, at)
	default:
		d.section(n, at, old.Elem(), next.Elem())
	}
}

func (d *differ) clusters(n *node, at Change, old, next reflect.Value) {
	was, is := old.Interface().(map[string]Cluster), next.Interface().(map[string]Cluster)
	for _, name := range union(slices.Sorted(maps.Keys(is)), slices.Sorted(maps.Keys(was))) {
		here := at
		here.Key, here.Cluster = at.Key+"."+path{name}.String(), name
		from, before := was[name]
		to, now := is[name]
		if before && now {
			d.section(n, here, reflect.ValueOf(from), reflect.ValueOf(to))
			continue
		}
		d.whole(here, before, now, shown(from.Brokers), shown(to.Brokers))
	}
}

func (d *differ) links(n *node, at Change, old, next reflect.Value) {
	was, is := byName(old.Interface().([]Link)), byName(next.Interface().([]Link))
	for _, name := range union(linkNames(next.Interface().([]Link)), linkNames(old.Interface().([]Link))) {
		here := at
		here.Key, here.Link = at.Key+"["+name+"]", name
		from, before := was[name]
		to, now := is[name]
		if before && now {
			d.section(n, here, reflect.ValueOf(from), reflect.ValueOf(to))
			if from.Topics.Rename == to.Topics.Rename && slices.Equal(from.Topics.Renames, to.Topics.Renames) {
				d.sinksDefault(n, here, from.Groups, to.Groups)
			}
			continue
		}
		d.whole(here, before, now, from.Source+" → "+from.Target, to.Source+" → "+to.Target)
	}
}

func (d *differ) archives(n *node, at Change, old, next reflect.Value) {
	was, oldNames := archivesByName(old.Interface().([]Archive))
	is, newNames := archivesByName(next.Interface().([]Archive))
	for _, name := range union(newNames, oldNames) {
		here := at
		here.Key = at.Key + "[" + name + "]"
		from, before := was[name]
		to, now := is[name]
		if before && now {
			d.section(n, here, reflect.ValueOf(from), reflect.ValueOf(to))
			continue
		}
		d.whole(here, before, now, from.Source, to.Source)
	}
}

func archivesByName(archives []Archive) (byName map[string]Archive, names []string) {
	byName = make(map[string]Archive, len(archives))
	for _, a := range archives {
		byName[a.Name], names = a, append(names, a.Name)
	}
	return byName, names
}

// whole records a cluster, link or archive that was added or removed.
func (d *differ) whole(at Change, before, now bool, old, next string) {
	if before {
		at.Old = old
	}
	if now {
		at.New = next
	}
	d.changes = append(d.changes, at)
}

func byName(links []Link) map[string]Link {
	out := make(map[string]Link, len(links))
	for _, l := range links {
		out[l.Name] = l
	}
	return out
}

func linkNames(links []Link) []string {
	return xslices.Map(links, func(l Link) string { return l.Name })
}

// union returns the names of both lists, those of the first in its order before the rest of the second.
func union(a, b []string) []string {
	out, inFirst := slices.Clone(a), xslices.SetOf(a)
	for _, name := range b {
		if !inFirst[name] {
			out = append(out, name)
		}
	}
	return out
}

// same reports whether two values of one key are equal. A nil list equals an empty one.
func same(a, b any) bool {
	switch x := a.(type) {
	case Secret:
		return x.Equal(b.(Secret))
	case []string:
		return slices.Equal(x, b.([]string))
	case *[]APIToken:
		return slices.EqualFunc(API{Tokens: x}.TokenList(), API{Tokens: b.(*[]APIToken)}.TokenList(), APIToken.equal)
	case *[]string:
		return slices.Equal(*cmp.Or(x, skipNothing), *cmp.Or(b.(*[]string), skipNothing))
	}
	if x, y := reflect.ValueOf(a), reflect.ValueOf(b); x.Kind() == reflect.Slice { // a list of sections changes as a whole
		return x.Len()+y.Len() == 0 || reflect.DeepEqual(a, b)
	}
	return a == b
}

// shown returns a value as it is printed: a text as it is, anything else as JSON, in which secrets are redacted.
func shown(v any) string {
	switch v := v.(type) {
	case string:
		return v
	case Duration:
		return v.String()
	}
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false) // patterns have < and >
	if err := enc.Encode(v); err != nil {
		return fmt.Sprintf("(%T)", v)
	}
	return strings.TrimSpace(b.String())
}

func yamlName(f reflect.StructField) string {
	name, _, _ := strings.Cut(f.Tag.Get("yaml"), ",")
	return name
}
