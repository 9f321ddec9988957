package failback

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"lockstep/failover"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/recordjson"
	"lockstep/internal/feature/difference"
	"lockstep/internal/model"
	"lockstep/internal/when"
	"lockstep/replicator/batch"
)

func (o Options) exportPlace() difference.Place {
	return difference.Place{Name: o.Export, Fallback: o.Fallback, Node: o.Node}
}

// tailRecords yields the records of a lane's tail, at the forward link's isolation level.
func (j *job) tailRecords(ctx context.Context, l *lane) func(func(batch.Record, error) bool) {
	return l.tailRange().records(ctx, j.Forth.Src, j.codecs, j.Forth.Link.Isolation != "read_uncommitted")
}

// export saves the tail and the earlier differences.
func (j *job) export(ctx context.Context, run *model.FailoverRun) (failover.Result, error) {
	if err := j.loadDivergences(run); err != nil {
		return failover.Result{}, err
	}
	tail, err := j.exportTail(ctx, run)
	if err != nil {
		return failover.Result{}, err
	}
	earlier, err := j.exportEarlier(ctx, run)
	detail := phrase.Clauses(tail, earlier)
	return failover.Result{Detail: cmp.Or(detail, "no uncopied records were found"), Skipped: detail == ""}, err
}

// exportTail writes the tail to a file and to the tail topic. Each attempt writes the file from the start, but resumes in the
// topic. Once a rebuild may have deleted records, the file gets a new name, so that the earlier export survives.
func (j *job) exportTail(ctx context.Context, run *model.FailoverRun) (detail string, _ error) {
	if j.tailOffsets() == 0 {
		return "", nil
	}
	if j.choices.Tail == TailForward && !run.Started(StepTail) { // the tail may have grown since the plan
		if err := j.checkTailFits(ctx); err != nil {
			return "", fmt.Errorf("%w; or abort the run", err)
		}
	}
	place := j.exportPlace()
	name := place.File(run.ID)
	if j.choices.Tail == TailRebuild && run.Started(StepTail) {
		name = difference.Further(name)
	}
	var topic *tailWriter
	err := place.Write(ctx, name, func(out io.Writer) (err error) {
		if topic, err = j.newTailWriter(ctx, run.ID); err != nil {
			return err
		}
		defer topic.Close()
		return j.exportLanes(ctx, out, topic)
	})
	if err != nil {
		return "", err
	}
	byTopic := make(map[string]difference.List)
	for _, l := range j.observed.lanes {
		l.counted.SavedIn(place, name)
		byTopic[l.Topic] = append(byTopic[l.Topic], l.counted...)
	}
	for i, r := range run.Plan.RPO { // replace the plan's counts with the exported ones
		run.Plan.RPO[i] = r.Counted(byTopic[r.Topic].Sum())
	}
	detail = fmt.Sprintf("%s, in %s and in topic %s", phrase.Count(model.SumRisks(run.Plan.RPO).Records, "record"), place.Located(name), j.tailTopic())
	run.TailTopicExpires = time.Time{}
	if topic.retention > 0 {
		run.TailTopicExpires = topic.first.Add(topic.retention).UTC().Truncate(time.Second)
		detail += ", which keeps them until " + when.Text(run.TailTopicExpires)
	}
	if topic.omitted > 0 {
		detail += fmt.Sprintf("; the topic omits the content of %s larger than its limit of %d bytes: keep the file", phrase.Count(topic.omitted, "record"), topic.Limit)
	}
	return detail, nil
}

func (j *job) exportLanes(ctx context.Context, out io.Writer, topic *tailWriter) error {
	progress(j.Progress).expect(int64(j.tailOffsets()))
	for _, l := range j.observed.lanes {
		if err := j.exportLane(ctx, l, out, topic); err != nil {
			return fmt.Errorf("export %s/%d: %w", l.Topic, l.Partition, err)
		}
	}
	return topic.Flush(ctx)
}

// exportLane also counts the lane's tail.
func (j *job) exportLane(ctx context.Context, l *lane, out io.Writer, topic *tailWriter) error {
	l.counted = l.tail().Unread()
	if len(l.counted) == 0 {
		return nil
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
			return err
		}
		l.counted.Add(r)
	}
	return ctx.Err()
}
