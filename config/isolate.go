package config

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/internal/base/xslices"
)

// isolate returns the configuration without the parts that have errors, or nil if an error may concern more, or nothing is left.
// unread are the errors of keys whose values were not taken.
func (l *loader) isolate(unread []Fault) *Config {
	if l.config == nil || l.full() {
		return nil
	}
	rest := *l.config
	rest.nameEntries()
	v := &rest.Invalid
	for _, f := range l.faults {
		at := l.paths[f]
		parts := l.partsAt(at, &rest)
		if len(parts) == 0 {
			return nil
		}
		for _, p := range slices.Concat(parts, l.mayLackMasks(at[:2], &rest), l.unconfirmed(at)) {
			v.add(p, f)
		}
		key := fmt.Sprintf("%s.%s", parts[0], at[2:])
		if slices.Contains(unread, f) {
			v.mark(key, f.What)
		} else if l.mayBeLocal(at) {
			v.mark(key, "")
		}
	}
	if !rest.dropInvalid() {
		return nil
	}
	return &rest
}

// nameEntries gives the links and archives without a valid name one, under which status and alerts can report them.
func (c *Config) nameEntries() {
	c.Links, c.Archives = slices.Clone(c.Links), slices.Clone(c.Archives)
	for i := range c.Links {
		c.Links[i].Name = cmp.Or(c.Links[i].Name, fmt.Sprintf("unnamed-%d", i))
	}
	for i := range c.Archives {
		c.Archives[i].Name = cmp.Or(c.Archives[i].Name, fmt.Sprintf("unnamed-%d", i))
	}
}

// mayBeLocal reports whether an error in a part may come from a file or a variable of this machine.
func (l *loader) mayBeLocal(at path) bool {
	if at[0] == "clusters" {
		return true
	}
	n := l.schema.at(at[:min(len(at), 3)])
	return n != nil && n.Type == TypeSecret
}

// partsAt returns the parts that an error at a path makes invalid, or nil if it concerns the whole configuration.
func (l *loader) partsAt(at path, named *Config) []Part {
	if len(at) < 2 {
		return nil
	}
	i, isEntry := isIndex(at[1])
	switch {
	case at[0] == "clusters" && l.isCluster(at[1]):
		return []Part{ClusterPart(at[1])}
	case at[0] == "links" && isEntry && i < len(l.config.Links):
		return l.entryParts(at[0], i, func(i int) string { return named.Links[i].Name })
	case at[0] == "archives" && isEntry && i < len(l.config.Archives):
		return l.entryParts(at[0], i, func(i int) string { return named.Archives[i].Name })
	}
	return nil
}

// isCluster tells a cluster from a section of one, such as tls, that is indented like a cluster.
func (l *loader) isCluster(name string) bool {
	return l.has(path{"clusters", name, "brokers"}) || l.has(path{"clusters", name, "properties"}) ||
		slices.ContainsFunc(l.config.Links, func(link Link) bool { return link.Source == name || link.Target == name }) ||
		slices.ContainsFunc(l.config.Archives, func(a Archive) bool { return a.Source == name })
}

// entryParts returns entry i of a list. One with neither a name nor a source may be the rest of the entry before it, which must not run
// without its rules or its key.
func (l *loader) entryParts(list string, i int, nameOf func(int) string) []Part {
	parts := []Part{{list, nameOf(i)}}
	whole := l.has(path{list, index(i), "name"}) || l.has(path{list, index(i), "source"})
	if whole || i == 0 {
		return parts
	}
	return append(parts, l.entryParts(list, i-1, nameOf)...)
}

// unconfirmed returns the links of an error between links that must not start, since they may lead to the wrong cluster. A pair whose
// links agree confirms its clusters. A command copies nothing, so it can use any of them.
func (l *loader) unconfirmed(at path) (parts []Part) {
	if l.source.Client {
		return nil
	}
	for _, name := range l.disagreeing[at.key()] {
		link, _ := l.config.Link(name)
		confirms := func(o Link) bool {
			paired := o.ReverseOf == link.Name || link.ReverseOf == o.Name
			return paired && o.Source == link.Target && o.Target == link.Source
		}
		if !slices.ContainsFunc(l.config.Links, confirms) {
			parts = append(parts, LinkPart(name))
		}
	}
	return parts
}

// maskingKeys are the keys without which a staging link would copy more in clear.
var maskingKeys = []string{"rules", "mask", "keep", "mask_key", "unmasked"}

// mayLackMasks returns the links to which the masking keys of a part with an error may belong, unless that part is a staging link itself.
func (l *loader) mayLackMasks(part path, named *Config) []Part {
	if i, _ := isIndex(part[1]); part[0] == "links" && named.Links[i].Staging() && named.Links[i].ReverseOf == "" && l.has(part.add("source")) {
		return nil
	}
	given := make(map[string]bool) // the names of the keys below the part, known or not
	for key := range xslices.Union(maps.Keys(l.places), maps.Keys(l.bad)) {
		if below, ok := strings.CutPrefix(key, part.key()+delim); ok {
			maps.Copy(given, xslices.SetOf(strings.Split(below, delim)))
		}
	}
	masks := slices.ContainsFunc(maskingKeys, func(key string) bool { return given[key] })
	purpose := given["purpose"] && (masks || part[0] != "links") // then its link looks like a standby, though without a reverse link
	reversed := xslices.Set(named.Links, func(link Link) string { return link.ReverseOf })
	owners := xslices.Filter(named.Links, func(link Link) bool {
		paired := link.ReverseOf != "" || reversed[link.Name]
		return masks && link.Staging() || purpose && !paired
	})
	return xslices.Map(owners, func(link Link) Part { return LinkPart(link.Name) })
}
