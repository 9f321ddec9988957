package failback

import (
	"context"

	"lockstep/failover"
	"lockstep/internal/base/phrase"
	"lockstep/internal/feature/tail"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

func (j *job) emptier() tail.Emptier {
	return tail.Emptier{Cluster: j.Forth.Src, Topics: j.oldTopics()}
}

// hasOldRecords reports whether the old source has records of the lane, which a rebuild deletes.
func (l *lane) hasOldRecords() bool { return l.onOldSource && l.End > l.oldStart }

// emptyOldTopics deletes the old source's records in the topics that the reverse link will copy, for --tail rebuild.
func (j *job) emptyOldTopics(ctx context.Context, run *model.FailoverRun) (failover.Result, error) {
	before := make(map[kafka.Part]int64)
	for _, l := range j.reversedLanes() {
		if l.hasOldRecords() {
			before[l.oldPart] = l.End
		}
	}
	if err := j.emptier().Empty(ctx, j.Forth.Journal, j.hold, run.ID, before); err != nil {
		return failover.Result{}, err
	}
	return failover.Result{Detail: phrase.Count(len(before), "partition") + " emptied"}, nil
}
