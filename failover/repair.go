package failover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/internal/outcome"
	"lockstep/replicator"
)

// A pass of the sync that began before a repair can overwrite it. So a repair is checked after repairSettles, and repeated.
const (
	repairSettles  = time.Second
	repairAttempts = 3
)

var errSourceNotAsked = errors.New("a repair does not ask the source")

// repair is the change of one offset on the target.
type repair struct {
	row  checkpoint.Row
	step model.OrderStep
}

// RepairGroups moves groups on the target to the highest offsets at which they skip nothing that the target has. It works from what is
// stored, before and after a failover. Without names it repairs every group.
func (s *Standby) RepairGroups(ctx context.Context, names []string, dryRun bool) ([]model.OrderStep, error) {
	repairs, running, err := s.planRepairs(ctx, names)
	if err != nil {
		return nil, err
	}
	steps := xslices.Map(repairs, func(r repair) model.OrderStep { return r.step })
	if dryRun {
		return steps, nil
	}
	for attempt := 1; ; attempt++ {
		due := xslices.Filter(repairs, func(r repair) bool { return r.step.Refused == "" && indexOfStep(steps, r) >= 0 })
		if len(due) == 0 {
			return steps, nil
		}
		if err := s.commitRepairs(ctx, due, steps, attempt > repairAttempts); err != nil || !running || attempt > repairAttempts {
			return steps, err
		}
		if !pause.For(ctx, repairSettles) {
			return steps, ctx.Err()
		}
		if repairs, _, err = s.planRepairs(ctx, names); err != nil {
			return steps, fmt.Errorf("check the repaired offsets: %w", err)
		}
	}
}

func indexOfStep(steps []model.OrderStep, r repair) int {
	return slices.IndexFunc(steps, func(s model.OrderStep) bool { return s.Subject == r.step.Subject })
}

// commitRepairs stores and commits repairs, and writes each result into its step. With giveUp it only marks the steps as failed.
func (s *Standby) commitRepairs(ctx context.Context, due []repair, steps []model.OrderStep, giveUp bool) error {
	rows := xslices.Map(due, func(r repair) checkpoint.Row { return r.row })
	if !giveUp {
		if err := s.Bases.Save(ctx, rows); err != nil {
			return err
		}
		rows = checkpoint.Apply(ctx, s.Dst, rows)
	}
	for i, r := range rows {
		step := &steps[indexOfStep(steps, due[i])]
		step.Done, step.Error = r.State == checkpoint.StateSynced, ""
		if !step.Done {
			step.Error = cmp.Or(r.Detail, "the offset was changed again each time: run the command again")
		}
	}
	return nil
}

// planRepairs returns the repairs of the named groups, and a refusal for each that cannot be judged. running says that a node may be syncing.
func (s *Standby) planRepairs(ctx context.Context, names []string) (repairs []repair, running bool, err error) {
	p, err := s.observeStoredGroups(ctx)
	if err != nil {
		return nil, false, err
	}
	v := newVerdict(p, model.FailoverOptions{})
	lanes, why := v.lanesByKey(), make(map[string]string)
	rows := xslices.Group(p.Groups, func(r checkpoint.Row) string { return r.Group })
	for offsets := range eachGroup(v.groupOffsets(lanes)) {
		name := offsets[0].group
		if len(names) > 0 && !slices.Contains(names, name) {
			continue
		}
		why[name] = v.whyNoRepair(offsets)
		for i := range offsets {
			o := &offsets[i]
			at := slices.IndexFunc(rows[name], func(r checkpoint.Row) bool { return r.Key == o.Key })
			if to, moves := o.repaired(); moves && at >= 0 {
				repairs = append(repairs, s.repairOf(o, rows[name][at], lanes[o.Key], to, v.pastBelow(o, lanes[o.Key], to)))
			}
		}
	}
	p.reads, _ = s.observeReads(ctx, p.Link, nil)
	for _, r := range p.readsWithout(p.Groups) {
		// A group without any commit may be meant to start at the earliest offset, so it has to be named.
		chosen := slices.Contains(names, r.group) || len(names) == 0 && (r.commits || r.automatic)
		if chosen && (r.needsRepair() || replicator.Ended(r.lane.State)) {
			repairs = append(repairs, s.firstOffset(r))
		}
	}
	for _, name := range names {
		refusal, known := why[name]
		if _, reads := p.reads[name]; !known && !reads {
			refusal = "no committed offsets of that group are stored"
		}
		if refusal != "" && !slices.ContainsFunc(repairs, func(r repair) bool { return r.row.Group == name }) {
			repairs = append(repairs, s.noRepair(name, refusal))
		}
	}
	return repairs, p.linkRunning(), nil
}

// observeStoredGroups reads the lanes and groups of all topics from the target, including those that were failed over.
func (s *Standby) observeStoredGroups(ctx context.Context) (Picture, error) {
	scope := s.newScope(nil)
	p, err := s.readStoredState(ctx, model.FailoverOptions{}, scope)
	if err != nil {
		return p, err
	}
	parts, meta, err := s.mirrorPartitions(ctx, scope)
	if err != nil {
		return p, fmt.Errorf("describe the topics of cluster %s: %w", s.Dst.Name(), err)
	}
	p.Source, p.FailedOver, p.Lanes = errSourceNotAsked, nil, s.buildLanes(parts, meta)
	s.markRecreatedMirrors(ctx, p.Lanes)
	s.readTargetStarts(ctx, p.Lanes)
	p.Groups, _, err = s.planAllGroups(ctx, model.FailoverOptions{}, scope, p.Lanes, nil, nil, false)
	if err != nil {
		return p, err
	}
	lanes := p.lanesByKey()
	for i := range p.Groups {
		if r := &p.Groups[i]; r.Again < 0 && lanes[r.Key] != nil && replicator.Ended(lanes[r.Key].State) && !r.Write {
			r.Committer = checkpoint.Member // after a failover, a higher commit is the application's
		}
	}
	p.counted = s.countUnread(ctx, &p)
	return p, s.recognizeOwnCommits(ctx, p.Groups)
}

// pastBelow returns the past of a group that is repaired to a target offset. What is listed below that offset and was not read has turned
// out to hold no record, as with an aborted transaction. A node does not count, so it is told that the group has read it.
func (p *Picture) pastBelow(o *groupOffset, l *Lane, to int64) outcome.Past {
	past := o.past()
	for _, d := range p.skippable(l) {
		if d.Side == model.SideTarget && d.Reason == model.DiffersByProducer {
			past = past.WithRead(max(d.From, l.TargetStart), min(d.To, to))
		}
	}
	return past
}

// repairOf plans to move a group to a target offset.
func (s *Standby) repairOf(o *groupOffset, r checkpoint.Row, l *Lane, to int64, past outcome.Past) repair {
	now := time.Now()
	base := checkpoint.Base{Source: r.Source, Next: to, At: now, Opening: l.State.Opening.N, Past: past}
	base.Past.Rewound, base.Past.Visit = to < o.translated && to == o.Best, outcome.Visit{}
	if r.DstGroup != r.Group {
		base.DstGroup = r.DstGroup
	}
	from := "no offset"
	if r.Target >= 0 {
		from = fmt.Sprint(r.Target)
		base.Was = []checkpoint.Stamped{{Offset: r.Target, At: now, Landed: true}}
	}
	step := model.OrderStep{Subject: fmt.Sprintf("%s:%s %s", s.Link.Name, r.Group, r.Key), State: string(r.State),
		Does: fmt.Sprintf("target %s/%d: %s -> %d, %s", r.DstTopic, r.Partition, from, to, repairEffect(o, l, to))}
	if r.State == checkpoint.StateActiveOnTarget {
		step.Does, step.Refused = "", s.hasMembers()
	}
	return repair{step: step, row: checkpoint.Row{Group: r.Group, DstGroup: r.DstGroup, Key: r.Key, DstTopic: r.DstTopic, Source: r.Source, Target: r.Target,
		Translated: to, State: checkpoint.StatePending, Base: base, Save: true, Write: true}}
}

// firstOffset plans the commit for a partition that a group reads without one.
func (s *Standby) firstOffset(r uncommittedRead) repair {
	step := model.OrderStep{Subject: fmt.Sprintf("%s:%s %s", s.Link.Name, r.group, r.key), State: "-",
		Does: fmt.Sprintf("target %s/%d: no offset -> %d, before %s and whatever is written next", r.lane.Part.Topic, r.key.Partition, r.targetOffset, phrase.Records(r.Skips()))}
	if r.blocked {
		step.Does, step.Refused = "", s.hasMembers()
	}
	return repair{step: step, row: r.row(s.Link)}
}

func (s *Standby) hasMembers() string {
	return "the group has members on " + s.Dst.Name() + ": stop them first"
}

func repairEffect(o *groupOffset, l *Lane, to int64) string {
	if to > o.target {
		return "past " + phrase.GroupedCount(l.State.Map.Copies(o.target, to), "record") + " that it has read"
	}
	effect := "before " + phrase.Records(o.Avoidable()) + " that it would skip"
	if again := l.State.Map.Copies(to, o.target) - o.Ahead - o.Jumped - o.Tested; again > 0 {
		effect += "; it reads " + phrase.GroupedCount(again, "record") + " again"
	}
	if _, end := l.State.Map.End(); replicator.Ended(l.State) && o.target > end {
		effect += ", and what it has read since the failover"
	}
	return effect
}

func (s *Standby) noRepair(group, why string) repair {
	return repair{step: model.OrderStep{Subject: s.Link.Name + ":" + group, State: "-", Refused: why}}
}

// whyNoRepair explains why none of a group's offsets may be moved; "" if that is not needed.
func (v *verdict) whyNoRepair(offsets []groupOffset) string {
	for i := range offsets {
		switch o := &offsets[i]; {
		case o.unknown:
			return "its committed offsets on the target cannot be read: " + o.detail
		case o.state == checkpoint.StateSuspectSource:
			return "its offset on the source is suspect: " + checkpoint.Remedy(o.state, v.link, o.group)
		case o.Ahead > 0:
			return "its members may have read further on the target: " + v.command(model.CmdFailoverPlan).Line + " names the command that moves it back"
		}
	}
	return ""
}
