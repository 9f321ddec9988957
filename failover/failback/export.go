package failback

import (
	"context"
	"encoding/json"
	"fmt"
	"io"

	"lockstep/failover"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/recordjson"
	"lockstep/internal/feature/tail"
	"lockstep/internal/model"
	"lockstep/replicator/batch"
)

func (o Options) exportPlace() tail.Place {
	return tail.Place{Name: o.Export, Fallback: o.Fallback, Node: o.Node}
}

// tailRecords yields the records of a lane's tail, at the forward link's isolation level.
func (j *job) tailRecords(ctx context.Context, l *lane) func(func(batch.Record, error) bool) {
	return l.tailRange().records(ctx, j.Forth.Src, j.codecs, j.Forth.Link.Isolation != "read_uncommitted")
}

// export writes the tail to a file and to the tail topic. Each attempt writes the file from the start, but resumes in the
// topic. Once a rebuild may have deleted records, the file gets a new name, so that the earlier export survives.
func (j *job) export(ctx context.Context, run *model.FailoverRun) (failover.Result, error) {
	if err := j.loadDivergences(run); err != nil {
		return failover.Result{}, err
	}
	if j.tailOffsets() == 0 {
		return failover.Result{Detail: "no uncopied records were found", Skipped: true}, nil
	}
	if j.choices.Tail == TailForward && !run.Started(StepTail) { // the tail may have grown since the plan
		if err := j.checkTailFits(ctx); err != nil {
			return failover.Result{}, fmt.Errorf("%w; or abort the run", err)
		}
	}
	place := j.exportPlace()
	name := place.File(run.ID)
	if j.choices.Tail == TailRebuild && run.Started(StepTail) {
		name = tail.Further(name)
	}
	var topic *tailWriter
	total := 0
	err := place.Write(ctx, name, func(out io.Writer) (err error) {
		if topic, err = j.newTailWriter(ctx, run.ID); err != nil {
			return err
		}
		defer topic.Close()
		total, err = j.exportLanes(ctx, run, out, topic)
		return err
	})
	if err != nil {
		return failover.Result{}, err
	}
	detail := fmt.Sprintf("%s, in %s and in topic %s", phrase.Count(total, "record"), place.Located(name), j.tailTopic())
	if topic.omitted > 0 {
		detail += fmt.Sprintf("; the topic omits the content of %s larger than its limit of %d bytes: keep the file", phrase.Count(topic.omitted, "record"), topic.Limit)
	}
	return failover.Result{Detail: detail}, nil
}

func (j *job) exportLanes(ctx context.Context, run *model.FailoverRun, out io.Writer, topic *tailWriter) (total int, _ error) {
	progress(j.Progress).expect(int64(j.tailOffsets()))
	byTopic := make(map[string]int64)
	for _, l := range j.observed.lanes {
		n, err := j.exportLane(ctx, l, out, topic)
		if err != nil {
			return 0, fmt.Errorf("export %s/%d: %w", l.Topic, l.Partition, err)
		}
		total += n
		byTopic[l.Topic] += int64(n)
	}
	for i, r := range run.Plan.RPO { // replace the plan's counts with the exported ones
		run.Plan.RPO[i].Records = new(byTopic[r.Topic])
	}
	return total, topic.Flush(ctx)
}

func (j *job) exportLane(ctx context.Context, l *lane, out io.Writer, topic *tailWriter) (n int, err error) {
	if l.tailOffsets() == 0 {
		return 0, nil
	}
	enc := json.NewEncoder(out)
	for r, err := range progress(j.Progress).counting(j.tailRecords(ctx, l), l.End-l.tailOffsets(), l.End) {
		if err == nil {
			err = enc.Encode(recordjson.Of(l.Topic, l.Partition, r))
		}
		if err == nil {
			err = topic.export(ctx, l, r)
		}
		if err != nil {
			return n, err
		}
		n++
	}
	return n, ctx.Err()
}
