package failover

import (
	"slices"
	"strings"

	"lockstep/checkpoint"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/internal/outcome"
)

// groupsArgument names groups in a command, or is instead if they are many.
func groupsArgument(groups []model.Subject, instead string) string {
	if len(groups) > namedItems {
		return instead
	}
	return strings.Join(xslices.Map(groups, func(s model.Subject) string { return checkpoint.GroupArgument(s.Group) }), " ")
}

// counted is the groups of one finding.
type counted []model.Subject

func (c *counted) skips(group string, t model.Tally) {
	if t.Records == 0 {
		return
	}
	s := model.Subject{Group: group, Records: t.Records}
	if t.Count != model.CountExact {
		s.Records, s.Offsets = 0, t.Records
	}
	*c = append(*c, s.Saying("skips "+phrase.Records(t)))
}

func (c *counted) repeats(group string, n int64) {
	if n > 0 {
		*c = append(*c, model.Subject{Group: group, Records: n}.Saying("reads "+phrase.GroupedCount(n, "record")+" again"))
	}
}

// misreads are the groups that skip or repeat records for other reasons than those of checkGroup, by reason.
type misreads struct {
	onTarget, onSource, jumped, tested counted
	needless, rewound, kept, reordered counted
	active                             map[string]bool // the groups with members on the target
}

// add sums up the outcomes of one group.
func (m *misreads) add(offsets []groupOffset) {
	var onTarget, onSource []model.Difference
	var jumped, tested, needless, rewound, kept, reordered int64
	name := offsets[0].group
	for i := range offsets {
		o := &offsets[i]
		if o.state == checkpoint.StateActiveOnTarget {
			m.active[name] = true
		}
		onTarget = append(onTarget, o.OnTarget...)
		onSource = append(onSource, xslices.Filter(o.OnSource, func(d model.Difference) bool { return d.Earlier || d.Reason == model.DiffersBySkip })...)
		jumped += o.Jumped
		tested += o.Tested
		reordered += o.Reordered
		switch to, moves := o.repaired(); {
		case moves && to > o.target && o.state.CommittedOnTarget():
			needless += o.Behind
		case o.base.Past.Rewound:
			rewound += o.Behind
		case overwritten(o.state) && !o.blocked: // a blocked commit has its own finding
			kept += o.Behind
		}
	}
	m.onTarget.skips(name, outcome.Sum(onTarget))
	m.onSource.skips(name, outcome.Sum(onSource))
	m.jumped.skips(name, outcome.AtMost(jumped))
	m.tested.skips(name, outcome.AtMost(tested))
	m.needless.repeats(name, needless)
	m.rewound.repeats(name, rewound)
	m.kept.repeats(name, kept)
	m.reordered.repeats(name, reordered)
}

// checkOutcomes names the groups that skip or repeat records although their offsets are not ahead.
func (v *verdict) checkOutcomes() {
	m := misreads{active: make(map[string]bool)}
	for offsets := range eachGroup(v.outcomes) {
		m.add(offsets)
	}
	add := func(kind finding.Kind, groups counted, text string, remedy model.Advice) {
		if len(groups) > 0 {
			v.Add(finding.Draft{Kind: kind, Text: text, Remedy: remedy}, groups...)
		}
	}
	repair := func(groups counted, does string) model.Advice {
		before := ""
		if slices.ContainsFunc(groups, func(s model.Subject) bool { return m.active[s.Group] }) {
			before = "stop the members on the target; then "
		}
		return model.CmdRepairGroups.With(groupsArgument(groups, "--all"), v.link).In(before, does)
	}
	rewind := func(groups counted) model.Advice {
		advice := repair(groups, " rewinds to the first of them")
		if v.Source != nil {
			return advice
		}
		return advice.And(model.CmdAcceptGroup.With(groupsArgument(groups, "GROUP"), v.link).In("", " accepts the skip instead"))
	}
	add(finding.GroupMisses.For("only_on_target"), m.onTarget, "that only the target has", rewind(m.onTarget))
	add(finding.GroupMisses.For("jumped"), m.jumped, "that were passed on the source while the committed offset was lost", rewind(m.jumped))
	add(finding.GroupMisses.For("tested"), m.tested, "that members have read on the target while the group stayed on the source, as in a test with its group id",
		repair(m.tested, " replaces their commit"))
	add(finding.GroupMisses.For("only_on_source"), m.onSource, "that only the source has, and that no lane will copy",
		model.CmdGaps.With(v.link).In("let the consumers catch up on the source, or ", " lists them, with their export"))
	add(finding.GroupRepeats, m.needless, "after a failover: an earlier commit on the target stays", repair(m.needless, " replaces that commit"))
	note := finding.GroupRepeats.At(model.LevelNote)
	add(note.For("rewound"), m.rewound, "after a failover, so that no record is skipped", nil)
	add(note.For("kept"), m.kept, "on the target, where the committed offset stays", nil)
	add(note.For("reordered"), m.reordered, "after a failover: the target has a forwarded tail in another order", nil)
}

// checkResults names the pipelines whose results may be among the records that the last failback left on the source. Their offsets are
// past the input of those results. Kafka does not say what a group writes, so that may be any topic that it does not read.
func (v *verdict) checkResults() {
	left := make(map[string]bool)
	for i := range v.Lanes {
		if slices.ContainsFunc(v.accounted(&v.Lanes[i]).Carried(), leftByFailback) {
			left[v.Lanes[i].Topic] = true
		}
	}
	filter, err := v.Link.Groups.Filter()
	if err != nil || len(left) == 0 {
		return
	}
	for offsets := range eachGroup(v.outcomes) {
		name := offsets[0].group
		read := xslices.Set(xslices.Filter(offsets, func(o groupOffset) bool { return left[o.Topic] }), func(o groupOffset) string { return o.Topic })
		if v.Inventory.Groups[name].Streams || filter.Pipeline(name) && len(read) < len(left) {
			v.Add(finding.Draft{Kind: finding.ResultsLeft, Noun: "pipeline", Text: "may have results that only the source has, and would not write them again on the target",
				Remedy: model.CmdGaps.With(v.link).In("", " lists them, with their export")}, model.OfGroup(name))
		}
	}
}
