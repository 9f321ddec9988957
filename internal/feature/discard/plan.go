package discard

import (
	"context"
	"fmt"
	"time"

	"lockstep/failover"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/grants"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/difference"
	"lockstep/internal/model"
)

// planWatch is how long a plan watches for writes. The run watches for the whole quiet period.
const planWatch = 2 * time.Second

// The findings of a discard share one kind, and the reason tells them apart.
func blocker(reason string) finding.Kind { return finding.OfDiscard.For(reason) }
func warning(reason string) finding.Kind { return blocker(reason).At(model.LevelWarning) }
func note(reason string) finding.Kind    { return blocker(reason).At(model.LevelNote) }

func (j *job) plan(ctx context.Context) (model.FailoverPlan, error) {
	var f finding.List
	err := j.judge(ctx, &f, min(planWatch, failover.QuietFor(j.chosen)))
	return finding.VerdictOf(f.Findings()).In(model.FailoverPlan{Link: j.Link.Name, Kind: model.KindDiscard, Options: j.chosen, Excluded: j.failover.Plan.Excluded,
		At: time.Now().UTC(), Steps: failover.Steps(j.actions(nil)), RPO: []model.TopicRisk{}}), err
}

// judge measures the partitions, and watches them for a time.
func (j *job) judge(ctx context.Context, f *finding.List, watch time.Duration) error {
	if err := j.promoted.Picture.Source; err != nil {
		f.Fail(blocker(finding.SourceDown.Name), fmt.Errorf("the source, %s, cannot be read (%w), so %s may have the only copy of its records", j.Src.Name(), err, j.Dst.Name()))
		return nil
	}
	if err := j.measure(ctx); err != nil {
		return err
	}
	if err := j.stillWritten(ctx, watch); model.IsRefused(err) {
		f.Fail(blocker("still_written"), err)
	} else if err != nil {
		return err
	}
	j.only = j.countOnlyCopies(ctx)
	j.judgePartitions(f)
	j.judgeNeeds(ctx, f)
	return j.judgeGroups(ctx, f)
}

func (j *job) named(match func(partition) bool) []model.Subject {
	return xslices.Map(xslices.Filter(j.parts, match), func(p partition) model.Subject { return model.OfPartition(p.Topic, p.Partition) })
}

func (j *job) judgePartitions(f *finding.List) {
	src, dst := j.Src.Name(), j.Dst.Name()
	f.Count(blocker(finding.CursorUnknown.Name), "lane", j.named(func(p partition) bool { return p.open }),
		"{count} without a known last copied offset", model.CmdResumeRun.With(string(model.KindFailover), j.Link.Name).In("", " determines it"))
	f.Count(blocker("only_copy"), "partition", j.named(func(p partition) bool { return p.lost }),
		"{count} with records that "+src+" has lost and only "+dst+" still has: fail back instead", nil)
	fate := "exported and deleted"
	if j.chosen.DropUnsaved {
		fate = "deleted without an export (" + phrase.Records(difference.Join(j.only).Sum()) + ")"
	}
	written := xslices.Filter(j.only, func(l difference.Listed) bool { return len(l.List) > 0 })
	f.Count(warning("written"), "partition", xslices.Map(written, func(l difference.Listed) model.Subject { return model.OfPartition(l.Lane.Topic, l.Lane.Partition) }),
		"{count} written to on "+dst+": what clients wrote there is "+fate+", and never reaches "+src, nil)
	f.Count(warning("older_records"), "partition", j.named(func(p partition) bool { return p.older > 0 }),
		"{count} with older records that "+src+" may no longer have: those are deleted without an export", nil)
	f.Count(warning("not_copied"), "partition", j.named(func(p partition) bool { return p.SrcStart < 0 && !p.Empty && !p.Missing }),
		"{count} that the link will not copy to, since their source is deleted, recreated or not selected: they keep what clients wrote on "+dst+", and the failover's topic configs", nil)
	f.Count(warning("created_on_target"), "topic", finding.Topics(j.strangers),
		"{count} that clients created on "+dst+", and that "+src+" has too: delete those of the test, or the link stops at their records", nil)
	f.Count(warning(finding.OffsetsShifted.Name), "partition", j.named(j.losesEqualOffsets),
		"{count} will have shifted offsets, which a failback avoids: to make them equal again, delete their topics on "+dst+" before the discard", nil)
	f.Count(note("copied_again"), "partition", j.named(func(p partition) bool { return p.Empty && p.SrcStart >= 0 }),
		fmt.Sprintf("{count} of %d will be copied again from the start, and have no standby until that is done", len(j.parts)), nil)
	if len(j.chosen.Topics) == 0 {
		f.Count(note("earlier_waves"), "topic", finding.Topics(j.WaveTopics()), "{count} of earlier waves will stay on "+dst, nil)
	}
}

// losesEqualOffsets reports whether a link that preserves offsets will resume a mirror after what a seal or a client wrote.
// That includes a mirror that was ahead already, since the verdict allows a small shift above zero.
func (j *job) losesEqualOffsets(p partition) bool {
	st, found := j.View.Lane(j.lane(p))
	shift := st.Shift().By
	switch {
	case !j.Link.PreservesOffsets() || !found || p.SrcStart < 0 || p.Missing || shift < 0:
		return false
	case p.Empty:
		return p.End > p.SrcStart
	}
	return p.End > st.Cursor.Src+shift
}

// judgeNeeds checks what the steps need that cannot be undone.
func (j *job) judgeNeeds(ctx context.Context, f *finding.List) {
	emptier := j.emptier()
	if err := emptier.Check(ctx); err != nil {
		f.Fail(blocker("cannot_empty"), fmt.Errorf("the partitions cannot be emptied: %w; delete their topics on %s, and the discard creates them again", err, j.Dst.Name()))
	}
	if err := j.o.Export.Check(); err != nil && len(difference.Join(j.only)) > 0 && !j.chosen.DropUnsaved {
		f.Fail(blocker("export"), err)
	}
	j.needsDelete(ctx, f, grants.Topic, emptier.Topics, stepEmpty)
}

// needsDelete refuses if Lockstep's user lacks DELETE on one of the target's topics or groups.
func (j *job) needsDelete(ctx context.Context, f *finding.List, kind grants.Resource, names []string, step string) {
	if len(names) == 0 {
		return
	}
	report, _ := grants.Look(ctx, j.Dst, xslices.Map(names, func(name string) grants.Grant {
		return grants.Grant{Resource: kind, Name: grants.Name{Text: name}, Operation: grants.Delete, For: step}
	}), nil) // a check that cannot run fails nothing
	missing := xslices.Map(report.Missing, func(g grants.Grant) model.Subject { return model.Subject{Name: g.String()} })
	f.Count(blocker(finding.GrantsMissing.Name), "ACL", missing, "the user of cluster "+j.Dst.Name()+" lacks {names}", nil)
}
