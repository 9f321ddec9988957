package config

import (
	"errors"
	"maps"
	"slices"

	"lockstep/internal/base/xslices"
)

// Invalid lists the parts of a configuration that cannot be used, while the others can. A link or an archive is invalid if it has an
// error, or needs a cluster or a forward link that has one. The zero value lists nothing.
type Invalid struct {
	// Links and Archives have only the keys that say what each is. Of several with one name, they have the first.
	Links    []Link
	Archives []Archive

	faults  []Fault
	of      map[Part][]Fault
	written *Config           // with the invalid parts, whose invalid values are absent
	marks   map[string]string // for the digest: the errors that the values in written do not imply
}

// Part is a cluster, a link or an archive.
type Part struct{ list, name string }

// ClusterPart returns the part that is a cluster.
func ClusterPart(name string) Part { return Part{"clusters", name} }

// LinkPart returns the part that is a link.
func LinkPart(name string) Part { return Part{"links", name} }

// ArchivePart returns the part that is an archive.
func ArchivePart(name string) Part { return Part{"archives", name} }

// String returns the part's key, as in Change.Key.
func (p Part) String() string {
	if p.list == "clusters" {
		return path{p.list, p.name}.String()
	}
	return p.list + "[" + p.name + "]"
}

// Equal reports whether both have the same errors.
func (v Invalid) Equal(o Invalid) bool { return slices.Equal(v.faults, o.faults) }

// Err returns all errors as an *Errors, or nil if there is none.
func (v Invalid) Err() error { return errorOf(v.faults) }

// Of returns the errors that make a part invalid as an *Errors, or nil if there is none.
func (v Invalid) Of(p Part) error { return errorOf(v.of[p]) }

func errorOf(faults []Fault) error {
	if len(faults) == 0 {
		return nil
	}
	return newErrors(slices.Clone(faults))
}

// Without returns the configuration without a part that has turned out to be unusable, and without those that need it. local says that
// the cause may lie on this machine, as with a key file. If no link and no archive is left, it returns cause and the earlier errors.
func (c *Config) Without(p Part, cause error, local bool) (*Config, error) {
	next := *c
	next.Invalid.add(p, Fault{Key: p.String(), What: cause.Error()})
	if local {
		next.Invalid.mark(p.String(), "")
	}
	if !next.dropInvalid() {
		return nil, errors.Join(c.Invalid.Err(), cause)
	}
	return &next, nil
}

// add records an error of a part. It leaves the Invalid that v was copied from as it is.
func (v *Invalid) add(p Part, f Fault) {
	if slices.Contains(v.of[p], f) {
		return
	}
	if !slices.Contains(v.faults, f) {
		v.faults = append(slices.Clip(v.faults), f)
	}
	of := map[Part][]Fault{}
	maps.Copy(of, v.of)
	of[p] = append(slices.Clip(of[p]), f)
	v.of = of
}

// mark makes the digest differ from that of a node without an error at key. Otherwise this node could get lanes that it cannot copy,
// or become the leader and stop the link on all nodes.
func (v *Invalid) mark(key, value string) {
	marks := map[string]string{key + ".error": digest(value)}
	maps.Copy(marks, v.marks)
	v.marks = marks
}

// dropInvalid removes the parts with errors and those that need them, and reports whether a link or an archive is left.
func (c *Config) dropInvalid() bool {
	v := &c.Invalid
	if v.written == nil {
		written := *c
		written.Invalid = Invalid{}
		v.written = &written
	}
	inherit := func(p Part, needs ...Part) {
		for _, needed := range needs {
			for _, f := range v.of[needed] {
				v.add(p, f)
			}
		}
	}
	for _, l := range c.Links {
		inherit(LinkPart(l.Name), ClusterPart(l.Source), ClusterPart(l.Target), ClusterPart(l.Failover.FenceAs))
	}
	for _, l := range c.Links {
		inherit(LinkPart(l.Name), LinkPart(l.ReverseOf))
	}
	for _, a := range c.Archives {
		inherit(ArchivePart(a.Name), ClusterPart(a.Source))
	}
	c.Clusters = maps.Clone(c.Clusters)
	maps.DeleteFunc(c.Clusters, func(name string, _ Cluster) bool { return v.of[ClusterPart(name)] != nil })
	c.Links = xslices.Filter(c.Links, func(l Link) bool { return v.of[LinkPart(l.Name)] == nil })
	c.Archives = xslices.Filter(c.Archives, func(a Archive) bool { return v.of[ArchivePart(a.Name)] == nil })
	v.list()
	return len(c.Links)+len(c.Archives) > 0
}

// list sets Links and Archives.
func (v *Invalid) list() {
	listed := map[Part]bool{}
	isNew := func(p Part) bool {
		first := !listed[p]
		listed[p] = true
		return first && v.of[p] != nil
	}
	v.Links, v.Archives = nil, nil
	for _, l := range v.written.Links {
		if isNew(LinkPart(l.Name)) {
			v.Links = append(v.Links, Link{Name: l.Name, Purpose: l.Purpose, Source: l.Source, Target: l.Target, ReverseOf: l.ReverseOf, MaskKey: l.MaskKey})
		}
	}
	for _, a := range v.written.Archives {
		if isNew(ArchivePart(a.Name)) {
			v.Archives = append(v.Archives, Archive{Name: a.Name, Source: a.Source, URL: a.URL, Every: a.Every})
		}
	}
}
