package checkpoint

import (
	"slices"

	"lockstep/internal/model"
)

// Committer says who committed an offset on the target that is not lockstep's. Kafka does not record that, so it is inferred.
// The remedy depends on it: a consumer that has read ahead on the target should keep its offset.
type Committer int

const (
	// NoMember is for lockstep's own offsets, and for those of a group that never had members on the target.
	NoMember Committer = iota
	// MaybeMember is for a group that has had members there, or whose offset an adoption kept. The offset may also stem from a tool or from auto.offset.reset.
	MaybeMember
	// Member is for a consumer that started at a synced offset. Its commit has the leader epoch of a record, which a reset's lacks.
	Member
)

// hasForeignCommit reports whether the target has an offset that lockstep did not commit.
func (pp *partitionPlan) hasForeignCommit() bool {
	return pp.row.Target >= 0 && !(pp.baseApplies && pp.base.isOwnCommit(pp.row.Target, pp.planner.Now))
}

// committer infers Row.Committer. A group gets its protocol type when a member joins, so "" means that it never had one.
func (pp *partitionPlan) committer() Committer {
	switch {
	case pp.hasForeignCommit() && pp.keptByAdoption():
		return MaybeMember
	case !pp.hasForeignCommit() || pp.group.target.Protocol == "" && pp.group.blocked != StateActiveOnTarget:
		return NoMember
	case pp.baseApplies && pp.group.target.Offsets[pp.row.dstKey()].LeaderEpoch >= 0:
		return Member
	}
	return MaybeMember
}

// blocked reports whether only the group's members or its type on the target keep the offset from being committed.
func (pp *partitionPlan) blocked() bool {
	r := pp.row
	return (r.State == StateActiveOnTarget || r.State == StateTypeConflict) && !pp.hasForeignCommit() && (r.Target < 0 || r.Again != 0)
}

// AheadBy reports whether the group is further on the target than on the source, by a commit of c.
func (r Row) AheadBy(c Committer) bool { return r.Again < 0 && r.Committer == c }

// ReadAheadRemedy is the remedy for a group whose consumers have moved to the target before its producers.
const ReadAheadRemedy = "none: the group has read ahead on the target, and keeps its offsets there"

// Remedy is [Remedy] for the group or one of its partitions, but does not advise rewinding consumers that have read ahead.
func (s Summary) Remedy(state State, link string) string { return s.Advice(state, link).String() }

// Advice returns the same remedy with its commands apart from its text.
func (s Summary) Advice(state State, link string) model.Advice {
	remedy := adviceFor(state, link, s.Group)
	switch {
	case state == StateExcluded && slices.ContainsFunc(s.Rows, func(r Row) bool { return r.NeedsSinks }):
		return model.Say("if its Connect cluster fails over, set groups.connect_sinks: true; if the target has its own, none is needed")
	case !state.CommittedOnTarget():
	case slices.ContainsFunc(s.Rows, func(r Row) bool { return r.AheadBy(Member) }):
		if slices.ContainsFunc(s.Rows, func(r Row) bool { return r.Again < 0 && r.Committer != Member }) {
			return model.CmdFailoverPlan.With(ShellWord(link), "").In("it has read ahead only in some partitions; ", " has the remedy for the others")
		}
		return model.Say(ReadAheadRemedy)
	case slices.ContainsFunc(s.Rows, func(r Row) bool { return r.AheadBy(MaybeMember) }):
		return remedy.Prefixed("unless its consumers have read that far on the target, ")
	}
	return remedy
}
