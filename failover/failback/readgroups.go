package failback

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/checkpoint"
	"lockstep/checkpoint/reset"
	"lockstep/failover"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/grace"
	"lockstep/internal/base/grants"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/connect"
	"lockstep/internal/feature/latecommit"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// After a failback, the reverse link (j.Back) syncs committed offsets from the new source (j.Forth.Dst) to the old source
// (j.Forth.Src), overwriting those there. This file reads the groups on both, so that the plan can report beforehand which
// groups cannot be synced and which offsets would be lost.

// deniedGroup is a group that Lockstep can list but not describe. With DESCRIBE on the cluster, brokers list other teams' groups too.
type deniedGroup struct{ cluster, name string }

// finishRead resolves unstable offsets, removes the denied groups from p.Failed, and returns those. Any other failure is an error, since a retry may fix it.
func finishRead(ctx context.Context, c *kafka.Cluster, p checkpoint.Picture, err error) (denied []deniedGroup, _ error) {
	for _, name := range slices.Sorted(maps.Keys(p.Failed)) {
		if errors.Is(p.Failed[name], kerr.GroupAuthorizationFailed) {
			denied = append(denied, deniedGroup{c.Name(), name})
			delete(p.Failed, name)
		}
	}
	if err = cmp.Or(err, p.Incomplete(), p.ResolveUnstable(ctx, c)); err != nil {
		return nil, fmt.Errorf("read the groups of cluster %s: %w", c.Name(), err)
	}
	return denied, nil
}

// findSinks lets the reverse link select the groups of Kafka Connect's sinks, as it will when it runs.
func (j *job) findSinks(ctx context.Context) {
	if j.reverseState != nil {
		j.Back = j.reverseState.Sinks.Apply(j.Back)
	}
	j.sinks, j.unsearched = connect.Search(ctx, j.Forth.Dst, j.Back)
	j.Back = j.sinks.Apply(j.Back)
}

// checkSinks warns of the groups that a failed search for sinks leaves excluded.
func (j *job) checkSinks(f *checks) {
	if u := j.unsearched; u != nil {
		f.Put(finding.SinksUnchecked.About(fmt.Sprintf("%s may stay excluded from link %s: %v", phrase.Count(len(u.Groups), "group"), j.Back.Name, u.Err),
			model.Say("if one is a sink's that must resume on "+j.Forth.Src.Name()+", make its config topic readable before the failback"), finding.Groups(u.Groups)...))
	}
}

// readOldGroups reads the old source's groups that the reverse link would commit to. Unlike readGroups, it includes those that
// the new source lacks.
func (j *job) readOldGroups(ctx context.Context) (checkpoint.Picture, error) {
	filter, err := j.Back.Groups.Filter()
	if err != nil {
		return checkpoint.Picture{}, err
	}
	p, err := checkpoint.Observe(ctx, j.Forth.Src, func(group string) bool {
		name, ok := filter.Source(group)
		return ok && filter.Excludes(name) == ""
	})
	_, err = finishRead(ctx, j.Forth.Src, p, err) // the reverse link cannot commit to denied groups
	return p, err
}

// readGroups reads the groups that the reverse link selects, on the new source and on the old one.
func (j *job) readGroups(ctx context.Context) (newGroups, oldGroups checkpoint.Picture, denied []deniedGroup, err error) {
	filter, err := j.Back.Groups.Filter()
	if err != nil {
		return newGroups, oldGroups, nil, err
	}
	newGroups, err = checkpoint.Observe(ctx, j.Forth.Dst, func(group string) bool { return filter.Excludes(group) == "" })
	if denied, err = finishRead(ctx, j.Forth.Dst, newGroups, err); err != nil {
		return newGroups, oldGroups, nil, err
	}
	names := xslices.Map(slices.Sorted(maps.Keys(newGroups.Groups)), filter.Target)
	oldGroups = reset.Cluster{C: j.Forth.Src}.Reread(ctx, names) // unlike checkpoint.Reread, this waits for a rebuilt cluster's coordinator
	more, err := finishRead(ctx, j.Forth.Src, oldGroups, nil)
	return newGroups, oldGroups, append(denied, more...), err
}

// checkGroups adds the plan's findings about groups. A denied group blocks the run only if the forward link has synced it:
// skipping that one would leave stale offsets on the old source, whereas the others may be unrelated to the link.
func (j *job) checkGroups(ctx context.Context, f *checks) {
	if !j.Back.Groups.Sync {
		return
	}
	if run := j.state.Open; run != nil && run.Plan.Kind == model.KindFailover && run.Step(failover.StepGroups).State == model.RunPartly {
		f.Put(remark(finding.RunOpen.Name).New("failover "+run.ID+" has offsets left to commit, and cannot be resumed after a failback",
			model.CmdResumeRun.With(string(model.KindFailover), j.Forth.Link.Name).In("", " commits them")))
	}
	j.checkSinks(f)
	filter, filterErr := j.Back.Groups.Filter()
	newGroups, oldGroups, denied, err := j.readGroupsWithRetry(ctx)
	if err = cmp.Or(filterErr, err); err != nil {
		f.unchecked(err) // saveOldOffsets reads groups again, while the run can still be aborted
		return
	}
	if !j.reverseIsCopying() { // otherwise the reverse link has already overwritten the offsets
		j.checkMembers(f, j.blockedGroups(filter, newGroups, oldGroups), oldGroups)
		j.checkGoneOffsets(f, j.goneOffsets(ctx, filter, newGroups, denied))
		j.checkLaterCommits(ctx, f)
	}
	synced := j.Forth.Bases.All() // what the forward link has committed, by group name on the old source
	oldNames := xslices.Map(slices.Sorted(maps.Keys(newGroups.Groups)), filter.Target)
	committed := xslices.Filter(oldNames, func(name string) bool { return len(synced[name]) > 0 })
	var deniedSynced, deniedOthers []model.Subject
	f.recommend(ctx, j.Forth.Src, "link "+j.Back.Name+" cannot commit their offsets", grantsOn(grants.Group, committed, StepGroups, grants.Read)...)
	for _, g := range denied {
		if len(synced[j.oldName(g, filter)]) > 0 {
			deniedSynced = append(deniedSynced, model.OfGroup(g.name).Saying("on "+g.cluster))
		} else {
			deniedOthers = append(deniedOthers, model.OfGroup(g.name).Saying("on "+g.cluster))
		}
	}
	remedy := "grant DESCRIBE, or add to groups.exclude of link " + j.Back.Name
	f.Count(blocker("groups_denied"), "group", deniedSynced, "{count} that link "+j.Forth.Link.Name+" synced may not be described, and would be skipped ({names}): "+remedy, nil)
	f.Count(remark("groups_denied"), "group", deniedOthers, "{count} may not be described, and will be skipped ({names}): "+remedy, nil)
}

// checkLaterCommits warns of the offsets that only the old source has, since the reverse link will overwrite them.
func (j *job) checkLaterCommits(ctx context.Context, f *checks) {
	ctx, done := f.optional(ctx, "look for commits on cluster "+j.Forth.Src.Name()+" since the failover")
	defer done()
	rows, _ := latecommit.Find(ctx, j.Forth) // the result is only a warning, so an error is ignored
	for _, late := range latecommit.Findings(j.Forth.Link, rows) {
		f.Put(finding.LaterCommitsAtFailback.About(late.Detail, model.AdviceOf(late.Remedy, late.Advice).Prefixed("before the failback, "), late.Subjects...))
	}
}

// oldName returns a group's name on the old source. filter is the reverse link's.
func (j *job) oldName(g deniedGroup, filter checkpoint.Filter) string {
	if g.cluster == j.Forth.Dst.Name() {
		return filter.Target(g.name)
	}
	return g.name
}

// readGroupsWithRetry repeats readGroups for a few seconds while coordinators move, as in a rolling restart.
func (j *job) readGroupsWithRetry(ctx context.Context) (newGroups, oldGroups checkpoint.Picture, denied []deniedGroup, err error) {
	newGroups, oldGroups, denied, err = j.readGroups(ctx)
	for until := time.Now().Add(grace.Period); checkpoint.IsMoving(err) && time.Now().Before(until) && pause.For(ctx, pollInterval); {
		newGroups, oldGroups, denied, err = j.readGroups(ctx)
	}
	return newGroups, oldGroups, denied, err
}
