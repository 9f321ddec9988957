package checkpoint

import (
	"cmp"
	"fmt"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// oppositeCommits are the offsets that opposite links, which copy from this link's target to its source, committed on that source.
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

// add indexes an opposite link's bases by the group that it commits to.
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

// base returns an opposite link's base for a row's group and partition, and the target group that it was synced from.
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

// planTwoWay is where the planning of each partition's row starts. It keeps an offset from bouncing between two opposite
// links: only the link on whose source the consumer committed last keeps a base and commits; the other one recognises that
// commit and leaves it. Without an opposite link, it only looks up the target's offset, and calls plan and carryMetadata.
func (pp *partitionPlan) planTwoWay() {
	r := pp.row
	r.Target, pp.targetErr = pp.group.target.committedOffset(r.dstKey())
	r.TargetUnknown = pp.targetErr != nil || pp.group.blocked == StateTargetUnreadable
	if pp.lane.Inverse != nil && pp.lane.Map == nil {
		pp.planWithoutInverseMap()
		pp.carryMetadata()
		return
	}
	opposite, from, ok := pp.lane.opposite.base(r)
	if ok && r.Source >= 0 && pp.lane.Map != nil && pp.lane.Held == "" && pp.group.src.Unstable[r.Key] == nil {
		if pp.committedBy(opposite) {
			pp.leaveToOpposite(from.link)
			return
		}
		if from.name == pp.group.dstName && r.Target == opposite.Source && !(pp.baseApplies && pp.base.Next == r.Target) {
			// The consumer moved to the source, and the target still has the offset that the opposite link synced last. Use that link's
			// base, with its sides swapped, so that this offset counts as lockstep's own and may be overwritten.
			pp.base = Base{Source: opposite.Next, Next: opposite.Source, At: opposite.At, Opening: pp.lane.Opening}
			if pp.group.dstName != pp.group.name {
				pp.base.DstGroup = pp.group.dstName
			}
			r.Base = pp.base
			pp.hasBase = true
			pp.baseApplies = true
		}
	}
	pp.plan()
	pp.carryMetadata()
}

// committedBy reports whether the source's offset is a commit of the opposite link. If the target's offset is also a commit
// of this link, or may be, the newer base decides: the opposite link may not have run since the consumer moved to the source.
func (pp *partitionPlan) committedBy(opposite Base) bool {
	mayBeOwn := pp.row.TargetUnknown || pp.base.Next == pp.row.Target
	ownIsNewer := pp.baseApplies && mayBeOwn && pp.base.At.After(opposite.At)
	return opposite.isOwnCommit(pp.row.Source, pp.planner.Now) && !ownIsNewer
}

// leaveToOpposite keeps the target's offset, which is the consumer's own, and removes this link's base.
func (pp *partitionPlan) leaveToOpposite(link string) {
	r := pp.row
	r.State = StateSynced
	r.Translated = r.Target
	r.Metadata = pp.group.target.Offsets[r.dstKey()].Metadata
	r.Detail = fmt.Sprintf("link %s committed this offset on the source; the target keeps the consumer's own", link)
	if r.Target < 0 && !r.TargetUnknown {
		r.Detail = fmt.Sprintf("link %[1]s committed this offset on the source, and the target no longer has the consumer's own; see lockstep groups list %[1]s", link)
	}
	r.Base = Base{}
	r.Forget = pp.hasBase && pp.planner.Rules.Sync
}

// planWithoutInverseMap plans an inverse lane that has no offset map. Only the base's translation can be committed then.
func (pp *partitionPlan) planWithoutInverseMap() {
	r := pp.row
	switch err := pp.lane.Inverse.Err; {
	case err != nil:
		state := StateSourceUnreadable
		if _, reason := kafka.Classify(err); reason == model.ReasonNotAuthorized {
			state = StateNotAuthorized
		}
		pp.keepTarget(state, fmt.Sprintf("offsets in %s cannot be translated to %s: %v", r.Topic, r.DstTopic, err))
	case !pp.hasBase || r.Source != pp.base.Source:
		pp.keepTarget(StateSourceUnreadable, fmt.Sprintf("offset %d in %s cannot be translated to %s: the offset map is on the source", r.Source, r.Topic, r.DstTopic))
	default:
		r.Translated, pp.past = pp.base.Next, pp.base.Past
		if pp.base.Ahead {
			r.Kind = offsetsync.Ahead
		}
		pp.decide()
	}
	pp.finishRow()
	if r.State != StateSynced && r.Translated >= 0 && !r.TargetUnknown {
		r.Again = r.Translated - max(r.Target, pp.lane.DstStart, 0) // in offsets: without a map, holes are not known
		r.Blocked = pp.blocked()
		r.Committer = pp.committer()
	}
}
