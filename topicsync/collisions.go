package topicsync

import (
	"maps"
	"slices"

	"lockstep/config"
	"lockstep/internal/kafka"
	"lockstep/topicsync/claims"
)

// Colliding returns the source topics that a link must not copy, each with the reason: another topic would get the same name on
// the target, or records would be copied in a cycle. A topic whose mirror the link already holds continues, so that a new topic
// cannot stop it. The journal may be nil.
func Colliding(link config.Link, links []config.Link, src map[string]kafka.TopicMeta, journal *claims.Journal) map[string]string {
	var held map[string]string
	if journal != nil {
		held = journal.Held()
	}
	names := sortedKeys(src)
	if link.RenamesByPattern() { // a deleted source topic still reserves its mirror's name
		names = slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(names, maps.Keys(held)))))
	}
	found := make(map[string]string)
	for _, collision := range config.Collisions(links, map[string][]string{link.Source: names}) {
		why := collision.String()
		for _, hop := range collision.Hops {
			rival := func(o config.Hop) bool { return o.Link == link.Name && o != hop && held[o.Topic] == hop.Target }
			if hop.Link == link.Name && (held[hop.Topic] != hop.Target || slices.ContainsFunc(collision.Hops, rival)) {
				found[hop.Topic] = why
			}
		}
	}
	return found
}

// collisionCache keeps the result of Colliding until the source's topics, the links or the claims change.
type collisionCache struct {
	links        []config.Link
	topics       []string // the source's topic names, sorted
	claimChanges int      // see claims.Journal.Changes
	found        map[string]string
}

func (c *collisionCache) get(link config.Link, links []config.Link, src map[string]kafka.TopicMeta, journal *claims.Journal) map[string]string {
	names := sortedKeys(src)
	changes := 0
	if journal != nil {
		changes = journal.Changes()
	}
	if c.found == nil || changes != c.claimChanges || !slices.Equal(names, c.topics) || !slices.EqualFunc(links, c.links, config.Link.Equal) {
		*c = collisionCache{links, names, changes, Colliding(link, links, src, journal)}
	}
	return c.found
}
