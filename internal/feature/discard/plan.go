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
	"lockstep/internal/model"
)

// planWatch is how long a plan watches for writes. The run watches for the whole quiet period.
const planWatch = 2 * time.Second

// findings are the reasons against a discard, and what its operator should know.
type findings []model.Finding

func (f *findings) refuse(format string, args ...any) {
	*f = append(*f, finding.OfDiscard.New(fmt.Sprintf(format, args...), nil))
}

// add adds a finding about some items, unless there are none.
func (f *findings) add(level model.Level, noun string, items []string, text string) {
	if len(items) > 0 {
		*f = append(*f, finding.OfDiscard.At(level).New(phrase.Count(len(items), noun)+" "+text, nil, items...))
	}
}

func (j *job) plan(ctx context.Context) (model.FailoverPlan, error) {
	found, err := j.judge(ctx, min(planWatch, failover.QuietFor(j.chosen)))
	plan := model.FailoverPlan{Link: j.Link.Name, Kind: model.KindDiscard, Options: j.chosen, Excluded: j.failover.Plan.Excluded, At: time.Now().UTC(), Safe: "yes", Findings: found,
		Because: model.Texts(found, model.LevelUnsafe), Notes: append(model.Texts(found, model.LevelWarning), model.Texts(found, model.LevelNote)...),
		Steps: failover.Steps(j.actions(nil)), RPO: []model.TopicRisk{}}
	if len(plan.Because) > 0 {
		plan.Safe = "no"
	}
	return plan, err
}

// judge measures the partitions, and watches them for a time.
func (j *job) judge(ctx context.Context, watch time.Duration) (f findings, _ error) {
	src, dst := j.Src.Name(), j.Dst.Name()
	if err := j.promoted.Picture.Source; err != nil {
		f.refuse("the source, %s, cannot be read (%v), so %s may have the only copy of its records", src, err, dst)
		return f, nil
	}
	if err := j.measure(ctx); err != nil {
		return nil, err
	}
	if err := j.stillWritten(ctx, watch); model.IsRefused(err) {
		f.refuse("%v", err)
	} else if err != nil {
		return nil, err
	}
	j.judgePartitions(&f)
	j.judgeNeeds(ctx, &f)
	return f, j.judgeGroups(ctx, &f)
}

func (j *job) named(match func(partition) bool) []string {
	return xslices.Map(xslices.Filter(j.parts, match), partition.String)
}

func (j *job) judgePartitions(f *findings) {
	src, dst, link := j.Src.Name(), j.Dst.Name(), j.Link.Name
	f.add(model.LevelUnsafe, "lane", j.named(func(p partition) bool { return p.open }),
		"without a known last copied offset: lockstep failover resume "+link+" determines it")
	f.add(model.LevelUnsafe, "partition", j.named(func(p partition) bool { return p.lost }),
		fmt.Sprintf("with records that %s has lost and only %s still has: fail back instead", src, dst))
	f.add(model.LevelWarning, "partition", j.named(func(p partition) bool { return p.Empty && p.Written < p.End }),
		fmt.Sprintf("written to on %s: what clients wrote there is exported and deleted, and never reaches %s", dst, src))
	f.add(model.LevelWarning, "partition", j.named(func(p partition) bool { return p.older > 0 }),
		fmt.Sprintf("with older records that %s may no longer have: those are deleted without an export", src))
	f.add(model.LevelWarning, "partition", j.named(func(p partition) bool { return p.SrcStart < 0 && !p.Empty && !p.Missing }),
		fmt.Sprintf("that the link will not copy to, since their source is deleted, recreated or not selected: they keep what clients wrote on %s, "+
			"and the failover's topic configs", dst))
	f.add(model.LevelWarning, "topic", j.strangers,
		fmt.Sprintf("that clients created on %s, and that %s has too: delete those of the test, or the link stops at their records", dst, src))
	f.add(model.LevelWarning, "partition", j.named(j.losesEqualOffsets),
		"will have shifted offsets, which a failback avoids: to make them equal again, delete their topics on "+dst+" before the discard")
	f.add(model.LevelNote, "partition", j.named(func(p partition) bool { return p.Empty && p.SrcStart >= 0 }),
		fmt.Sprintf("of %d will be copied again from the start, and have no standby until that is done", len(j.parts)))
	if len(j.chosen.Topics) == 0 {
		f.add(model.LevelNote, "topic", j.WaveTopics(), "of earlier waves will stay on "+dst)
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
func (j *job) judgeNeeds(ctx context.Context, f *findings) {
	emptier := j.emptier()
	if err := emptier.Check(ctx); err != nil {
		f.refuse("the partitions cannot be emptied: %v; delete their topics on %s, and the discard creates them again", err, j.Dst.Name())
	}
	if err := j.o.Export.Check(); err != nil && j.written() > 0 {
		f.refuse("%v", err)
	}
	j.needsDelete(ctx, f, grants.Topic, emptier.Topics, stepEmpty)
}

// needsDelete refuses if Lockstep's user lacks DELETE on one of the target's topics or groups.
func (j *job) needsDelete(ctx context.Context, f *findings, kind grants.Resource, names []string, step string) {
	if len(names) == 0 {
		return
	}
	report, _ := grants.Look(ctx, j.Dst, xslices.Map(names, func(name string) grants.Grant {
		return grants.Grant{Resource: kind, Name: grants.Name{Text: name}, Operation: grants.Delete, For: step}
	}), nil) // a check that cannot run fails nothing
	if len(report.Missing) > 0 {
		f.refuse("the user of cluster %s lacks %s", j.Dst.Name(), phrase.List(xslices.Map(report.Missing, grants.Grant.String)))
	}
}
