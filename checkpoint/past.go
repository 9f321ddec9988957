package checkpoint

import (
	"fmt"

	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
	"lockstep/internal/outcome"
)

// noteJump remembers the offsets that a group has passed between the loss of its offset and its next commit, as when a consumer
// restarts at the latest offset.
func (pp *partitionPlan) noteJump() {
	if pp.base.Suspect.Source >= 0 || pp.row.Source <= pp.base.Source || pp.group.accept {
		return
	}
	jump, m := model.OffsetRange{From: pp.base.Source, To: pp.row.Source}, pp.lane.Map
	if earlier := pp.past.Jump; earlier.From < earlier.To {
		jump.From = min(jump.From, earlier.From)
	}
	if !pp.base.Ahead && !pp.past.Rewound && m.Records(pp.base.Next, m.Translate(pp.base.Source).Offset) > 0 {
		jump = model.OffsetRange{} // the lost offset was one of another log, as before the topic was recreated
	}
	pp.past.Jump = jump
	pp.row.Base.Past = pp.past // the base is stored even if the target accepts no commit
}

// followPast drops what no longer holds of a group's past, and keeps a group where an operator has rewound it to.
func (pp *partitionPlan) followPast() {
	r, past := pp.row, &pp.past
	if _, end := pp.lane.Map.End(); pp.lane.Opening != pp.base.Opening {
		*past = past.Below(max(end, pp.lane.DstEnd))
	}
	if r.Source < min(past.Jump.To, pp.base.Source) { // it reads them now
		past.Jump.To = r.Source
	}
	if past.Jump.To <= past.Jump.From {
		past.Jump = model.OffsetRange{}
	}
	stays := pp.baseApplies && r.Target >= 0 && pp.lane.DstStart <= pp.base.Next && pp.base.Next < r.Translated
	past.Rewound = past.Rewound && stays
	if _, accepted := pp.planner.acceptedSkips[groupKey{r.Group, r.Key}]; accepted {
		*past = outcome.Past{}.WithRead(0, r.Translated)
	}
	if past.Rewound {
		r.Translated = pp.base.Next
		r.Detail = phrase.Clauses(fmt.Sprintf("stays at %d, before records that it would skip", r.Translated), r.Detail)
	}
}

// pastIsOutdated reports whether a base has to be stored although the target's offset stays.
func (pp *partitionPlan) pastIsOutdated() bool {
	return !pp.past.Equal(pp.base.Past) || pp.past.Rewound && pp.row.Source != pp.base.Source
}

// withOwnReads adds what the group's members have read on the target since lockstep's last commit.
func (pp *partitionPlan) withOwnReads(past outcome.Past) outcome.Past {
	if pp.committer() != Member {
		return past
	}
	return past.WithMembers(pp.base.Next, pp.row.Target)
}

// noteVisit stores what tells whether another client's commit, which has no members left, is that of a test.
func (pp *partitionPlan) noteVisit() {
	r := pp.row
	if visit := pp.base.Past.Visit.Seen(r.Source, r.Target); pp.committer() == Member && visit != pp.base.Past.Visit {
		r.Base.Past.Visit, r.Save = visit, true
	}
}
