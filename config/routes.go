package config

import (
	"cmp"
	"slices"

	"lockstep/internal/base/input"
)

// routes finds the links that may copy a topic, without asking each link.
type routes struct {
	links     []Link                 // by name
	from      map[string]*linksOfOne // by source cluster
	byPattern map[string]bool        // the names of the links with topics.renames
	reverse   []int                  // the positions of the reverse links
}

// linksOfOne holds the positions of the links from one cluster.
type linksOfOne struct {
	direct    []int // their patterns match the names on this cluster
	inverting []int // reverse links whose patterns match the names on another

	includes *input.PatternIndex // of direct, once it is needed
	entries  []int               // the position in direct of each pattern's link
}

func newRoutes(links []Link) *routes {
	r := &routes{links: slices.Clone(links), from: map[string]*linksOfOne{}, byPattern: map[string]bool{}}
	slices.SortFunc(r.links, func(a, b Link) int { return cmp.Compare(a.Name, b.Name) })
	for i := range r.links {
		l := &r.links[i]
		from := cmp.Or(r.from[l.Source], &linksOfOne{})
		r.from[l.Source] = from
		if l.forward != nil {
			from.inverting = append(from.inverting, i)
		} else {
			from.direct = append(from.direct, i)
		}
		if l.ReverseOf != "" {
			r.reverse = append(r.reverse, i)
		}
		if len(l.Topics.Renames) > 0 {
			r.byPattern[l.Name] = true
		}
	}
	return r
}

// candidates returns the positions of the links that copy a topic, and of a few others, in ascending order.
func (r *routes) candidates(at spot) (found []int) {
	from := r.from[at.cluster]
	if from == nil {
		return nil
	}
	if len(from.direct)+len(from.inverting) == 1 {
		return slices.Concat(from.direct, from.inverting)
	}
	if from.includes == nil {
		texts, entries := flatten(from.direct, func(i int) []string { return r.links[i].Topics.Include })
		from.includes, from.entries = new(input.NewPatternIndex(texts)), entries
	}
	for _, i := range from.includes.Candidates(at.topic) {
		found = append(found, from.direct[from.entries[i]])
	}
	for _, i := range from.inverting {
		s, err := r.links[i].patterns()
		if original, ok := r.links[i].forward.SourceTopic(at.topic); ok && err == nil && s.refuses(original) == "" {
			found = append(found, i)
		}
	}
	slices.Sort(found)
	return slices.Compact(found)
}
