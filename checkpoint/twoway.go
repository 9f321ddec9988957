package checkpoint

import (
	"cmp"
	"fmt"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// oppositeCommits are the offsets that opposite links committed on this link's source.
type oppositeCommits struct {
	// groups are by their names on this link's source.
	groups map[string][]oppositeGroup
}

// oppositeGroup is a group of this link's target, and the opposite link's bases of it.
type oppositeGroup struct {
	name  string
	link  string
	bases map[Key]Base
	// copies are the mirrors of the topics that the opposite link copies; its other bases are of inverse lanes.
	copies map[string]string
}

// add takes the bases of an opposite link.
func (c *oppositeCommits) add(link string, copies map[string]string, bases map[string]map[Key]Base) {
	for name, of := range bases {
		for _, b := range of {
			into := cmp.Or(b.DstGroup, name)
			if gs := c.groups[into]; len(gs) == 0 || gs[len(gs)-1].name != name || gs[len(gs)-1].link != link {
				c.groups[into] = append(gs, oppositeGroup{name, link, of, copies})
			}
		}
	}
}

// base returns what an opposite link committed for a row's group and partition, and from which group of the target.
func (c *oppositeCommits) base(r *Row) (b Base, from oppositeGroup, ok bool) {
	if c == nil {
		return Base{}, oppositeGroup{}, false
	}
	for _, g := range c.groups[r.Group] {
		into, copied := g.copies[r.DstTopic]
		if b, ok := g.bases[r.dstKey()]; ok && cmp.Or(b.DstGroup, g.name) == r.Group && (!copied || into == r.Topic) {
			return b, g, true
		}
	}
	return Base{}, oppositeGroup{}, false
}

// planEitherWay fills in a row whose offset may also be synced in the other direction. Only the link on whose source the
// consumer committed last keeps a base and commits; the other one recognises that commit and leaves it.
func (q *place) planEitherWay() {
	r := q.r
	r.Target, q.unseen = q.s.target.theirs(r.dstKey())
	if q.lane.Inverse != nil && q.lane.Map == nil {
		q.planWithoutInverseMap()
		q.carryMetadata()
		return
	}
	theirs, from, ok := q.lane.opposite.base(r)
	if ok && r.Source >= 0 && q.lane.Map != nil && q.lane.Held == "" && q.s.src.Unstable[r.Key] == nil {
		if q.committedBy(theirs) {
			q.leaveTo(from.link)
			return
		}
		if from.name == q.s.dst && r.Target == theirs.Source && !(q.mine && q.base.Next == r.Target) {
			// The consumer moved to the source, and the target still has the offset that the opposite link synced last.
			q.base = Base{Source: theirs.Next, Next: theirs.Source, At: theirs.At, Opening: q.lane.Opening}
			if q.s.dst != q.s.name {
				q.base.DstGroup = q.s.dst
			}
			r.Base = q.base
			q.known = true
			q.mine = true
		}
	}
	q.plan()
	q.carryMetadata()
}

// committedBy reports whether the source's offset is a commit of the opposite link. If the target's offset is also a commit
// of this link, the newer base decides: the opposite link may not have run since the consumer moved to the source.
func (q *place) committedBy(theirs Base) bool {
	ownIsNewer := q.mine && q.base.Next == q.r.Target && q.base.At.After(theirs.At)
	return theirs.wrote(q.r.Source, q.p.Now) && !ownIsNewer
}

// leaveTo keeps the target's offset, which is the consumer's own, and forgets what this link committed before.
func (q *place) leaveTo(link string) {
	r := q.r
	r.State, r.Translated, r.Metadata = StateSynced, r.Target, q.s.target.Offsets[r.dstKey()].Metadata
	r.Detail = fmt.Sprintf("link %s committed this offset on the source; the target keeps the consumer's own", link)
	r.Base, r.Forget = Base{}, q.known && q.p.Rules.Sync
}

// planWithoutInverseMap keeps the translation that was stored last.
func (q *place) planWithoutInverseMap() {
	r := q.r
	switch err := q.lane.Inverse.Err; {
	case err != nil:
		state := StateSourceUnreadable
		if _, reason := kafka.Classify(err); reason == model.ReasonNotAuthorized {
			state = StateNotAuthorized
		}
		q.keep(state, fmt.Sprintf("offsets in %s cannot be translated to %s: %v", r.Topic, r.DstTopic, err))
	case !q.known || r.Source != q.base.Source:
		q.keep(StateSourceUnreadable, fmt.Sprintf("offset %d in %s cannot be translated to %s: the offset map is on the source", r.Source, r.Topic, r.DstTopic))
	default:
		r.Translated = q.base.Next
		if q.base.Ahead {
			r.Kind = offsetsync.Ahead
		}
		q.decide()
	}
	q.settle()
	if r.State != StateSynced && r.Translated >= 0 {
		r.Again = r.Translated - max(r.Target, q.lane.DstStart, 0) // in offsets: without a map, holes are not known
		r.Blocked, r.Committer = !r.TargetUnknown && q.blocked(), q.committer()
	}
}
