package config

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/internal/base/xslices"
)

// CollisionKind classifies a Collision.
type CollisionKind string

// The kinds.
const (
	CollisionLinks  CollisionKind = "two_links"  // two links write one target topic
	CollisionTopics CollisionKind = "two_topics" // one link gives two source topics one target topic
	CollisionCycle  CollisionKind = "cycle"      // a record would pass the same links again and again
)

// Hop is one topic that one link copies.
type Hop struct {
	Link    string `json:"link"`
	Cluster string `json:"cluster"` // the link's source
	Topic   string `json:"topic"`   // the name there
	Target  string `json:"target"`  // the name on the link's target
}

// Collision is a set of copies that must not run together.
type Collision struct {
	Kind    CollisionKind `json:"kind"`
	Cluster string        `json:"cluster"` // where the copies collide
	Topic   string        `json:"topic"`   // the topic that they would write there
	Hops    []Hop         `json:"hops"`    // for a cycle in copy order, else by link and topic
	Remedy  string        `json:"remedy"`  // what to change
}

// Links returns the names of the links that take part, each once.
func (c Collision) Links() []string {
	var links []string
	for _, h := range c.Hops {
		if !slices.Contains(links, h.Link) {
			links = append(links, h.Link)
		}
	}
	return links
}

// Involves reports whether the copy of that source topic by that link takes part.
func (c Collision) Involves(link, topic string) bool {
	return slices.ContainsFunc(c.Hops, func(h Hop) bool { return h.Link == link && h.Topic == topic })
}

// String returns one sentence with the collision and its remedy.
func (c Collision) String() string {
	hops := xslices.Map(c.Hops, func(h Hop) string { return fmt.Sprintf("%s (%s:%s → %s)", h.Link, h.Cluster, h.Topic, h.Target) })
	if c.Kind != CollisionCycle && slices.ContainsFunc(c.Hops, func(h Hop) bool { return h.Target != c.Topic }) {
		return fmt.Sprintf("topics on %s would differ only in dots and underscores, which Kafka does not accept: %s; %s", c.Cluster, strings.Join(hops, ", "), c.Remedy)
	}
	switch c.Kind {
	case CollisionCycle:
		return fmt.Sprintf("topic %q would be copied in a circle: %s; %s", c.Hops[0].Topic, strings.Join(hops, ", then "), c.Remedy)
	case CollisionTopics:
		return fmt.Sprintf("two topics of link %s would become one, %q on %s: %s; %s", c.Hops[0].Link, c.Topic, c.Cluster, strings.Join(hops, ", "), c.Remedy)
	default:
		return fmt.Sprintf("two links would write topic %q on %s: %s; %s", c.Topic, c.Cluster, strings.Join(hops, ", "), c.Remedy)
	}
}

// Collisions follows every topic through the links and returns what would collide: two links that write one target
// topic, two topics of one link that get one name, and cycles. topicsBySourceCluster holds the names of all topics
// on each source cluster, by the cluster's name; topics that only come to be by copying need not be there. The
// result is sorted and does not depend on the order of links and topics. It reads nothing but its arguments.
func Collisions(links []Link, topicsBySourceCluster map[string][]string) []Collision {
	return newRoutes(links).collisions(topicsBySourceCluster)
}

// collisions searches each set of links that may copy at the same time. A link and its reverse link never do.
func (r *routes) collisions(topicsBySourceCluster map[string][]string) []Collision {
	var starts []spot
	for _, cluster := range slices.Sorted(maps.Keys(topicsBySourceCluster)) {
		for _, topic := range slices.Sorted(slices.Values(topicsBySourceCluster[cluster])) {
			starts = append(starts, spot{cluster, topic})
		}
	}
	forth := newWays(r, nil)
	all, reverse := forth.search(starts), r.reverse
	if len(all) == 0 { // only a reverse link that copies one of these topics can add a collision
		reverse = slices.Sorted(maps.Keys(forth.passed))
	}
	for _, i := range reverse {
		all = append(all, newWays(r, &r.links[i]).search(starts)...)
	}
	known := map[string]bool{}
	all = slices.DeleteFunc(all, func(c Collision) bool {
		text := c.String()
		repeated := known[text]
		known[text] = true
		return repeated
	})
	slices.SortStableFunc(all, Collision.compare)
	return all
}

// spot is a topic on a cluster.
type spot struct{ cluster, topic string }

// ways is a depth-first search of the paths along which links copy a topic from cluster to cluster.
type ways struct {
	*routes
	back    *Link          // the only reverse link that copies, in place of its forward link; nil for none
	passed  map[int]bool   // the links that do not copy now, but might have copied a visited spot
	renames bool           // a link that copies has topics.renames
	seen    map[spot]bool  // false while the spot is on the current path
	writers map[spot][]Hop // by the key of the topic that they write
	cycles  []Collision
	circles map[Hop]bool // last hops of the cycles that were found

	visited int  // spots visited since start
	over    bool // an endlessly growing name was found, which ends the search from this start
}

// maxSpots bounds the search from one topic along paths that use a link twice: if a name can grow in two ways, the number of
// names doubles with every round.
const maxSpots = 1000

// search follows each topic of the source clusters.
func (w *ways) search(starts []spot) []Collision {
	for _, at := range starts {
		w.visited, w.over = 0, false
		w.follow(at, nil)
	}
	return w.found()
}

// step is a path, as a linked list from its last hop.
type step struct {
	Hop
	before *step
}

func newWays(r *routes, back *Link) *ways {
	w := &ways{routes: r, back: back, passed: map[int]bool{}, seen: map[spot]bool{}, writers: map[spot][]Hop{}, circles: map[Hop]bool{}}
	w.renames = len(r.byPattern) > 1 || len(r.byPattern) == 1 && (back == nil || !r.byPattern[back.ReverseOf])
	return w
}

func (w *ways) copies(l *Link) bool {
	return l == w.back || l.ReverseOf == "" && (w.back == nil || l.Name != w.back.ReverseOf)
}

// key is equal for topics that cannot both exist. Kafka rejects a topic that differs from another only in dots and
// underscores. Some services accept it, so that this counts only in configurations with topics.renames.
func (w *ways) key(at spot) spot {
	if w.renames {
		at.topic = strings.ReplaceAll(at.topic, ".", "_")
	}
	return at
}

// follow visits every copy of a topic; way is the path that led to the topic. The recursion ends, because a name that grows
// with each round becomes too long for Kafka.
func (w *ways) follow(at spot, way *step) {
	if _, before := w.seen[at]; before {
		return
	}
	w.seen[at] = false
	w.visited++
	for _, i := range w.candidates(at) {
		l := &w.links[i]
		if !w.copies(l) {
			w.passed[i] = true
			continue
		}
		// A mesh of clusters has too many paths to search. MirrorMaker 2's default policy keeps each of them finite.
		if w.over || w.visited > maxSpots && l.MirrorMaker.Policy == PolicyDefault || !l.asksFor(at.topic) {
			continue
		}
		hop := Hop{Link: l.Name, Cluster: at.cluster, Topic: at.topic, Target: l.TargetTopic(at.topic)}
		w.take(hop, spot{l.Target, hop.Target}, way)
	}
	w.seen[at] = true
}

// take follows one hop. It records a cycle if the hop leads to a topic on the current path, or if a name has grown too long by
// passing one link repeatedly.
func (w *ways) take(hop Hop, next spot, way *step) {
	longer := &step{hop, way}
	tooLong := len(next.topic) > MaxTopicName
	if tooLong || w.visited > maxSpots {
		if round := firstRound(longer); len(round) > 0 {
			w.cycle(round)
			w.over = true
		}
	}
	if tooLong || w.over {
		return
	}
	key := w.key(next)
	w.writers[key] = append(w.writers[key], hop)
	if finished, before := w.seen[next]; before && !finished {
		w.cycle(since(longer, next))
		return
	}
	w.follow(next, longer)
}

// since returns the hops of a path, starting at the topic from.
func since(way *step, from spot) []Hop {
	var hops []Hop
	for s := way; s != nil; s = s.before {
		hops = append(hops, s.Hop)
		if (spot{s.Cluster, s.Topic}) == from {
			break
		}
	}
	slices.Reverse(hops)
	return hops
}

// firstRound returns the hops from the first link that is taken twice until it is taken again; none when no link is.
func firstRound(way *step) []Hop {
	hops := since(way, spot{})
	first := map[string]int{}
	for i, h := range hops {
		if j, again := first[h.Link]; again {
			return hops[j : i+1]
		}
		first[h.Link] = i
	}
	return nil
}

// cycle records a cycle, unless one with the same last hop is known.
func (w *ways) cycle(hops []Hop) {
	if last := hops[len(hops)-1]; !w.circles[last] {
		w.circles[last] = true
		w.cycles = append(w.cycles, newCycle(hops))
	}
}

func newCycle(way []Hop) Collision {
	last, cuts, cluster := way[len(way)-1], way, way[0].Cluster
	if way[0].Link == last.Link && len(way) > 1 {
		cuts = way[1:] // excluding the first hop would not copy the topic at all
		cluster = cuts[0].Cluster
	}
	ways := xslices.Map(cuts, func(h Hop) string { return fmt.Sprintf("%q from link %s", h.Topic, h.Link) })
	return Collision{
		Kind: CollisionCycle, Cluster: cluster, Topic: last.Target, Hops: way,
		Remedy: "exclude " + strings.Join(ways, ", or "),
	}
}

func (w *ways) found() []Collision {
	all := slices.Clone(w.cycles)
	for at, hops := range w.writers {
		if len(hops) > 1 {
			all = append(all, w.newMeeting(at.cluster, hops))
		}
	}
	slices.SortFunc(all, Collision.compare)
	return all
}

func (c Collision) compare(o Collision) int {
	return cmp.Or(cmp.Compare(c.Kind, o.Kind), cmp.Compare(c.Cluster, o.Cluster), cmp.Compare(c.Topic, o.Topic), cmp.Compare(c.String(), o.String()))
}

func (w *ways) newMeeting(cluster string, hops []Hop) Collision {
	slices.SortFunc(hops, func(a, b Hop) int { return cmp.Or(cmp.Compare(a.Link, b.Link), cmp.Compare(a.Topic, b.Topic)) })
	c := Collision{Kind: CollisionLinks, Cluster: cluster, Topic: hops[0].Target, Hops: hops}
	links := c.Links()
	if len(links) == 1 {
		c.Kind = CollisionTopics
		c.Remedy = fmt.Sprintf("give topics.rename of link %s a {topic}, or exclude all but one of them", links[0])
		if w.byPattern[links[0]] {
			c.Remedy = fmt.Sprintf("change topics.renames of link %s, or exclude all but one of them", links[0])
		}
		return c
	}
	c.Remedy = fmt.Sprintf("exclude %q from all but one of the links %s, or give one of them another topics.rename", hops[0].Topic, strings.Join(links, ", "))
	return c
}
