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

// emptyOldTopics deletes what the old source holds of the topics that are copied back.
func (j *job) emptyOldTopics(ctx context.Context, run *model.FailoverRun) (failover.Result, error) {
	before := make(map[kafka.Part]int64)
	for _, l := range j.reversedLanes() {
		if l.onOldSource && l.End > l.oldStart {
			before[l.oldPart] = l.End
		}
	}
	if err := j.emptier().Empty(ctx, j.Forth.Journal, j.hold, run.ID, before); err != nil {
		return failover.Result{}, err
	}
	return failover.Result{Detail: phrase.Count(len(before), "partition") + " emptied"}, nil
}
