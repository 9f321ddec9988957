// Package members keeps what the source's groups have shown of their members, since the source may be down when that is needed. It
// warns of client libraries that deliver markers, and names the groups that have not followed a failover.
//
// All of it is optional work. Start with seen.go.
package members

import (
	"slices"
	"time"

	"lockstep/checkpoint"
	"lockstep/config"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
)

const (
	// recently is how long before a failover a group's members count as having to follow, and how long after it that is checked.
	recently = 30 * time.Minute
	// maxTopics keeps a group's record below a megabyte.
	maxTopics = 2000
)

// Group is the stored record of a group whose members have been assigned a topic of the link.
type Group struct {
	Topics []string `json:"topics"` // sorted
	// Libraries are those that the members' client ids name, sorted. "" stands for the ids that name none.
	Libraries []string `json:"libraries"`
	// Left is since when the group has had no members.
	Left time.Time `json:"left,omitzero"`
	// Vanished says that the group went with its last member, as one without committed offsets does. It was not deleted.
	Vanished bool `json:"vanished,omitempty"`
}

// Equal reports whether both records are the same.
func (g Group) Equal(o Group) bool {
	return slices.Equal(g.Topics, o.Topics) && slices.Equal(g.Libraries, o.Libraries) && g.Left.Equal(o.Left) && g.Vanished == o.Vanished
}

// Update returns the stored groups after a read of the source's groups, listed, some of which were also described. A group without
// members keeps its libraries for as long as it exists.
func Update(link config.Link, stored map[string]Group, listed checkpoint.Picture, described map[string]kafka.Assigned, now time.Time) map[string]Group {
	filter, err := link.Groups.Filter()
	if err != nil {
		return stored // a loaded configuration has valid patterns
	}
	selects := xslices.Cached(func(topic string) bool { ok, _ := link.Selects(topic); return ok })
	next := make(map[string]Group, len(stored))
	for name, g := range stored {
		seen, exists := listed.Groups[name]
		switch {
		case filter.Excludes(name) != "":
			continue
		case listed.Failed[name] != nil, !exists && listed.Partial != nil:
		case exists && !seen.Idle():
			g.Left, g.Vanished = time.Time{}, false
		case g.Left.IsZero():
			g.Left, g.Vanished = now.UTC().Truncate(time.Second), !exists
		case !exists && (!g.Vanished || now.Sub(g.Left) > recently):
			continue
		}
		next[name] = g
	}
	for name, assigned := range described {
		topics := xslices.Filter(xslices.SortedKeys(assigned.Parts, func(p kafka.Part) string { return p.Topic }), selects)
		switch {
		case len(topics) > 0:
			next[name] = Group{Topics: topics[:min(len(topics), maxTopics)], Libraries: xslices.SortedKeys(assigned.ClientIDs, libraryOf)}
		case len(assigned.Parts) > 0: // otherwise it is rebalancing
			delete(next, name)
		}
	}
	return next
}
