package failover

import (
	"context"
	"fmt"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

// commitStartsTimeout bounds the commits for partitions without a committed offset.
const commitStartsTimeout = 15 * time.Second

// keptStarts names the frozenStarts of a run.
const keptStarts = "starts"

// frozenStart is a partition in which a run is to commit the mirror's log start.
type frozenStart struct {
	Group     string `json:"group"`
	Topic     string `json:"topic"` // on the source
	Partition int32  `json:"partition"`
	Src       int64  `json:"src"`
	Dst       int64  `json:"dst"`
}

func (j *job) observedStarts(rows []checkpoint.Row) []uncommittedRead {
	return xslices.Filter(j.observed.readsWithout(rows), func(r uncommittedRead) bool { return r.automatic && !r.lane.Moved })
}

// freezeStarts stores the log starts that are due. A resumed run would not find those in which the group has since committed on the source.
func (j *job) freezeStarts(ctx context.Context) error {
	starts := xslices.Map(j.observedStarts(j.observed.Groups), func(r uncommittedRead) frozenStart {
		return frozenStart{r.group, r.key.Topic, r.key.Partition, r.sourceOffset, r.targetOffset}
	})
	if len(starts) == 0 {
		return nil
	}
	return KeepAll(ctx, j.hold, keptStarts, starts)
}

// dueStarts returns the observed and the frozen log starts of partitions for which rows have no offset.
func (j *job) dueStarts(run *model.FailoverRun, rows []checkpoint.Row) []uncommittedRead {
	due := j.observedStarts(rows)
	frozen, _ := KeptOf[frozenStart](j.Journal, run.ID, keptStarts) // on an error, the observed ones remain
	covered := make(map[string]map[checkpoint.Key]bool)
	for _, r := range due {
		xslices.PutIn(covered, r.group, r.key, true)
	}
	for i := range rows {
		if r := &rows[i]; len(frozen) > 0 && hasOffset(r) {
			xslices.PutIn(covered, r.Group, r.Key, true)
		}
	}
	lanes := j.observed.lanesByKey()
	for _, s := range frozen {
		if key := (checkpoint.Key{Topic: s.Topic, Partition: s.Partition}); lanes[key] != nil && !covered[s.Group][key] {
			due = append(due, uncommittedRead{group: s.Group, key: key, lane: lanes[key], sourceOffset: s.Src, targetOffset: s.Dst})
		}
	}
	return due
}

func hasOffset(r *checkpoint.Row) bool { return r.Source >= 0 || r.Target >= 0 || r.Write }

// commitLogStarts commits the mirror's log start for each group that has read a partition since it was empty, without a
// commit. rows are the offsets that the run has committed. It adds the outcome to res; a failure is only a warning.
func (j *job) commitLogStarts(ctx context.Context, run *model.FailoverRun, rows []checkpoint.Row, res Result) Result {
	due := j.dueStarts(run, rows)
	if len(due) == 0 {
		return res
	}
	committing, done := waiting.Optional(ctx, commitStartsTimeout)
	defer done()
	applied := xslices.Map(due, func(r uncommittedRead) checkpoint.Row { return r.row(j.Link) })
	if j.Bases.Save(committing, applied) == nil {
		applied = checkpoint.Apply(committing, j.Dst, applied)
	}
	var failed []uncommittedRead
	for i, r := range applied {
		if r.State != checkpoint.StateSynced && r.State != checkpoint.StateExistsOnTarget {
			failed = append(failed, due[i])
		}
	}
	if n := xslices.Count(applied, func(r checkpoint.Row) bool { return r.State == checkpoint.StateSynced }); n > 0 {
		res.Detail, res.Skipped = phrase.Clauses(res.Detail, "the log start for "+phrase.Count(n, "partition")+" without a commit"), false
	}
	if len(failed) > 0 && ctx.Err() == nil {
		names := xslices.Map(failed, func(r uncommittedRead) string { return r.subject().Label() })
		res.Detail, res.Skipped = phrase.Clauses(res.Detail, run.Warn(fmt.Sprintf("no offset could be committed for %s, so auto.offset.reset decides where to start; %s",
			phrase.List(names), model.CmdRepairGroups.With(checkpoint.GroupArgument(failed[0].group), j.Link.Name).In("", " sets it")))), false
	}
	return res
}
