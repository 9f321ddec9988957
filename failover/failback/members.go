package failback

import (
	"context"
	"maps"
	"slices"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

const (
	// sessionWait is Kafka's default session timeout of 45 seconds, and a margin. Brokers do not report a member's own.
	sessionWait         = 50 * time.Second
	membersPollInterval = time.Second
)

func (j *job) newGroupHandover(filter checkpoint.Filter) groupHandover {
	return groupHandover{forwardBases: j.Forth.Bases.All(), lanes: j.lanesByKey(func(l *lane) kafka.Part { return l.newPart }), oldGroupName: filter.Target, keepsRecords: j.choices.Tail != TailRebuild}
}

// blockedGroups returns the groups whose members on the old source keep an offset from being committed, by their names there.
func (j *job) blockedGroups(filter checkpoint.Filter, newGroups, oldGroups checkpoint.Picture) []string {
	_, active := j.newGroupHandover(filter).plan(newGroups, oldGroups, time.Now())
	return xslices.Map(active, filter.Target)
}

// checkMembers warns of groups that still run on the old source. The run would leave the blocked ones incomplete.
func (j *job) checkMembers(f *checks, blocked []string, oldGroups checkpoint.Picture) {
	lanes := j.lanesByKey(func(l *lane) kafka.Part { return l.oldPart })
	others := xslices.Filter(slices.Sorted(maps.Keys(oldGroups.Groups)), func(name string) bool {
		g := oldGroups.Groups[name]
		readsLink := slices.ContainsFunc(slices.Collect(maps.Keys(g.Offsets)), func(k checkpoint.Key) bool { return lanes[k] != nil && j.copiesBack(lanes[k]) })
		return readsLink && g.State != "" && !g.Idle() && !slices.Contains(blocked, name)
	})
	f.Count(finding.GroupOnOldSource, "group", finding.Groups(others), "{count} with members on "+j.Forth.Src.Name()+", which would process the records that are copied there a second time",
		model.Say("stop those members"))
	f.Count(finding.GroupBlockedAtFailback, "group", finding.Groups(blocked), "{count} with members on "+j.Forth.Src.Name()+", where newer offsets cannot be committed: a failback would be incomplete",
		model.Say("stop those members; the run waits up to "+sessionWait.String()+" for the sessions of killed ones to time out"))
}

// awaitMembers waits until no group is blocked, or the sessions of members that were killed before the run began must have
// timed out. It waits once in each attempt of a run. The groups step reports the groups that are still blocked.
func (j *job) awaitMembers(ctx context.Context, run *model.FailoverRun) error {
	filter, err := j.Back.Groups.Filter()
	if err != nil || !j.Back.Groups.Sync || j.awaited {
		return err
	}
	j.awaited = true
	wait := waiting.BeginUnlimited(ctx, "the members of groups to leave cluster "+j.Forth.Src.Name())
	defer wait.End(ctx)
	limit := min(sessionWait, time.Until(run.Began.Add(sessionWait))) // another machine's clock may be ahead
	waitCtx, cancel := context.WithTimeout(ctx, waiting.AtMost(ctx, limit))
	defer cancel()
	for {
		newGroups, oldGroups, _, err := j.readGroupsWithRetry(ctx)
		if err != nil {
			return err
		}
		blocked := j.blockedGroups(filter, newGroups, oldGroups)
		wait.Because(phrase.List(blocked))
		if len(blocked) == 0 || !pause.For(waitCtx, membersPollInterval) {
			return context.Cause(ctx)
		}
	}
}
