package failover

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/internal/base/pause"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/opentxn"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator"
	"lockstep/topicsync/acl"
	"lockstep/topicsync/quota"
)

// The ways to fence the source's producers: deny their writes with ACLs, or throttle them with quotas.
const (
	FenceACL   = "acl"
	FenceQuota = "quota"
)

const (
	// keptFenced is the name under which a run stores its [fenceChanges].
	keptFenced = "fenced"
	// defaultQuiet is the default of [QuietFor].
	defaultQuiet = 10 * time.Second
	// quietTimeout bounds waiting for the producers to stop, and drainTimeout waiting for the copy.
	quietTimeout       = 5 * time.Minute
	drainTimeout       = 10 * time.Minute
	sourcePollInterval = 300 * time.Millisecond
	maxQuietSeconds    = 86400
)

// plannedActions returns the steps that a planned failover runs first, so that no record is lost: fence, quiet and drain.
func (j *job) plannedActions() []Action {
	quiet := "waits until " + j.Src.Name() + " has had no writes for " + QuietFor(j.opts).String()
	var out []Action
	switch j.opts.Fence {
	case "":
		quiet += ": stop the producers now"
	case FenceACL:
		out = append(out, Action{Name: StepFence, Does: "denies writes to " + phrase.Count(len(j.sourceTopics()), "topic") + " of " + j.Src.Name(), CanUndo: true, Do: j.fence, Undo: j.unfence})
	case FenceQuota:
		out = append(out, Action{Name: StepFence, Does: "throttles all producers of " + j.Src.Name() + "; stop them too", CanUndo: true, Do: j.fence, Undo: j.unfence})
	}
	return append(out,
		Action{Name: StepQuiet, Does: quiet, CanUndo: true, Do: j.awaitQuiet},
		Action{Name: StepDrain, Does: "waits until all records are on " + j.Dst.Name() + ", and up to " + consumersTimeout.String() + " for consumers to finish", Lanes: len(j.observed.Lanes), CanUndo: true, Do: j.drain})
}

// QuietFor returns how long the source's high watermarks must stay unchanged before its producers count as stopped.
func QuietFor(o model.FailoverOptions) time.Duration {
	if o.Quiet > 0 {
		return time.Duration(o.Quiet * float64(time.Second))
	}
	return defaultQuiet
}

// sourceTopics are the names of the run's topics on the source.
func (j *job) sourceTopics() (topics []string) {
	for _, lanes := range byTopic(j.observed.Lanes) {
		topics = append(topics, lanes[0].Topic)
	}
	return topics
}

// fenceChanges lists the topics and quotas that a fence changes, so that an undo reverts only those.
type fenceChanges struct {
	Topics []string       `json:"topics,omitempty"`
	Limits []quota.Slowed `json:"limits,omitempty"`
}

// fence blocks or throttles the source's producers. It stores the changes before it makes them.
func (j *job) fence(ctx context.Context, run *model.FailoverRun) (Result, error) {
	f, known := j.Journal.fencedBy(run.ID)
	if !known {
		var err error
		if j.opts.Fence == FenceACL {
			f.Topics, err = acl.Unfenced(ctx, j.Fence, j.sourceTopics())
		} else {
			f.Limits, err = quota.Slowing(ctx, j.Fence)
		}
		if err != nil {
			return Result{}, err
		}
		b, err := json.Marshal(f)
		if err != nil {
			return Result{}, err
		}
		if err := j.hold.Keep(ctx, keptFenced, slices.Collect(slices.Chunk(b, maxRecordBytes))); err != nil {
			return Result{}, err
		}
	}
	if j.opts.Fence == FenceACL {
		return Result{Detail: phrase.Count(len(f.Topics), "topic")}, acl.Fence(ctx, j.Fence, f.Topics)
	}
	return Result{Detail: phrase.Count(len(f.Limits), "quota")}, quota.Slow(ctx, j.Fence, f.Limits)
}

// Throttled returns the quotas that a failover's fence changed on the source, with their earlier values.
func (j *Journal) Throttled(run string) []quota.Slowed {
	if f, known := j.fencedBy(run); known {
		return f.Limits
	}
	return nil
}

func (j *Journal) fencedBy(run string) (f fenceChanges, known bool) {
	parts := j.Kept(run, keptFenced)
	err := json.Unmarshal(bytes.Join(parts, nil), &f)
	return f, err == nil
}

func (j *job) unfence(ctx context.Context, run *model.FailoverRun) error {
	f, known := j.Journal.fencedBy(run.ID)
	if !known {
		return nil // nothing was changed
	}
	if j.observed.Source != nil { // the source has gone down, and an unplanned failover must not wait for it
		run.Step(StepFence).Detail = "the fence stays, because the source is unreachable: " + j.observed.Source.Error()
		return nil
	}
	if len(f.Topics) > 0 {
		return acl.Unfence(ctx, j.Fence, f.Topics)
	}
	return quota.Unslow(ctx, j.Fence, f.Limits)
}

// sourceLanes returns the source's partitions that the run has to wait for: its lanes, and selected topics and partitions that
// have appeared since the plan.
func (j *job) sourceLanes(ctx context.Context) (map[kafka.Part]model.Lane, error) {
	meta, err := j.Src.Metadata(ctx, j.opts.Topics...)
	if err != nil {
		return nil, fmt.Errorf("list the topics of cluster %s: %w", j.Src.Name(), err)
	}
	return j.observed.awaited(meta), nil
}

// awaited returns the partitions of meta, the source's present topics, that a run planned from p waits for.
func (p *Picture) awaited(meta kafka.Meta) map[kafka.Part]model.Lane {
	lanes := make(map[kafka.Part]model.Lane, len(p.Lanes))
	selects := selector(p.Link)
	for name, t := range meta.Topics {
		if t.Internal || !selects(name) || slices.Contains(p.FailedOver, name) {
			continue
		}
		planned := p.Inventory.Topics[name]
		for _, part := range t.Parts {
			// The plan has named the partitions that cannot be copied, and the operator has accepted that.
			if named := planned.Problem != "" && (planned.Partitions == 0 || int(part.Partition) < planned.Partitions); !named {
				lanes[kafka.Part{Topic: name, Partition: part.Partition}] = model.Lane{Link: p.Link.Name, Topic: name, Partition: part.Partition}
			}
		}
	}
	for _, l := range p.Lanes {
		part := kafka.Part{Topic: l.Topic, Partition: l.Partition}
		switch {
		case l.Seen.Reason == model.ReasonSourceDeleted || replicator.Ended(l.State) || l.Moved:
			delete(lanes, part) // no more records of this partition are copied
		case !l.Extra && selects(l.Topic):
			lanes[part] = l.Lane
		}
	}
	return lanes
}

// listEndOffsets returns the high watermarks of source partitions, or with committed their last stable offsets.
func (j *job) listEndOffsets(ctx context.Context, lanes map[kafka.Part]model.Lane, committed bool) (map[model.Lane]int64, error) {
	parts := slices.Collect(maps.Keys(lanes))
	out := make(map[model.Lane]int64, len(parts))
	for p, o := range j.Src.ListOffsets(ctx, parts, kafka.AtEnd, committed) {
		if o.Err != nil {
			return nil, fmt.Errorf("list the end offset of %s/%d on cluster %s: %w", p.Topic, p.Partition, j.Src.Name(), o.Err)
		}
		out[lanes[p]] = o.Offset
	}
	return out, nil
}

// awaitQuiet waits until the source's high watermarks have not changed for [QuietFor]. An error restarts that period.
func (j *job) awaitQuiet(ctx context.Context, _ *model.FailoverRun) (Result, error) {
	var last map[model.Lane]int64
	began := time.Now()
	quietSince := time.Now()
	reason := "no response yet"
	wait := waiting.BeginUnlimited(ctx, fmt.Sprintf("%s without writes on cluster %s", QuietFor(j.opts), j.Src.Name()))
	defer wait.End(ctx)
	for poll := pause.NewPoll(sourcePollInterval); ; {
		var now map[model.Lane]int64
		lanes, err := j.sourceLanes(ctx)
		if err == nil {
			now, err = j.listEndOffsets(ctx, lanes, false)
		}
		for id, end := range now {
			if was := last[id]; last != nil && was != end {
				quietSince = time.Now()
				reason = fmt.Sprintf("%s/%d went from %d to %d", id.Topic, id.Partition, was, end)
				wait.Because(reason)
			}
		}
		switch {
		case err != nil:
			last = nil
			quietSince = time.Now()
			reason = err.Error()
			wait.Because(reason)
		case last != nil && time.Since(quietSince) >= QuietFor(j.opts):
			return Result{Detail: "no writes for " + QuietFor(j.opts).String()}, nil
		default:
			last = now
		}
		if late := time.Since(began) > quietTimeout+QuietFor(j.opts); late && err != nil {
			return Result{}, fmt.Errorf("%w; resume the run once cluster %s responds, or abort it", err, j.Src.Name())
		} else if late {
			return Result{}, fmt.Errorf("producers still write to cluster %s: %s; stop them, then resume the run", j.Src.Name(), reason)
		}
		if !poll.Wait(ctx, err) {
			return Result{}, context.Cause(ctx)
		}
	}
}

// drain waits for the copy, and then for the source's consumers, which may write more.
func (j *job) drain(ctx context.Context, run *model.FailoverRun) (Result, error) {
	res, err := j.awaitCopy(ctx)
	if err != nil {
		return res, err
	}
	active, waited := j.awaitConsumers(ctx)
	if waited {
		res, err = j.awaitCopy(ctx)
	}
	res.Detail = phrase.Clauses(res.Detail, j.recordConsumers(run, active))
	return res, cmp.Or(err, ctx.Err())
}

// awaitCopy waits until every awaited partition is copied up to its high watermark.
func (j *job) awaitCopy(ctx context.Context) (Result, error) {
	wait := waiting.BeginUnlimited(ctx, "the copy to cluster "+j.Dst.Name())
	defer wait.End(ctx)
	for began, poll := time.Now(), pause.NewPoll(sourcePollInterval); ; {
		left, open, err := j.describeBacklog(ctx)
		if err != nil {
			left = err.Error()
		}
		wait.Because(left)
		if err == nil && left == "" {
			return Result{Detail: j.drainedText()}, nil
		}
		late := time.Since(began) > drainTimeout
		if open.Hangs || late && open.Detail != "" {
			return Result{}, open.Err()
		}
		if late {
			if err == nil {
				err = errors.New(left)
			}
			return Result{}, fmt.Errorf("%w; lockstep lag shows more; resume the run once the link copies", err)
		}
		if !poll.Wait(ctx, err) {
			return Result{}, context.Cause(ctx)
		}
	}
}

// drainedText returns the drain step's detail. It names the lost mirrors that a forced run has accepted, and those of earlier waves
// that lack records.
func (j *job) drainedText() string {
	text := "everything is on " + j.Dst.Name()
	lacking := xslices.Filter(j.observed.Lanes, func(l Lane) bool {
		if l.Moved {
			return l.Missing() > 0 || l.Seen.OpenTransaction || (l.deleted() || l.Seen.Reason.HidesLag()) && j.observed.waves[l.Topic].lacking
		}
		return l.Seen.Reason == model.ReasonTargetLost
	})
	if lost := slices.Concat(j.observed.Hidden, xslices.SortedKeys(lacking, func(l Lane) string { return l.Topic })); len(lost) > 0 {
		text += ", except perhaps " + phrase.List(lost)
	}
	return text
}

// describeBacklog names the partitions that have open transactions or uncopied records. left is "" if all are copied.
func (j *job) describeBacklog(ctx context.Context) (left string, open opentxn.Report, _ error) {
	lanes, err := j.sourceLanes(ctx)
	if err != nil {
		return "", open, err
	}
	highWatermarks, err := j.listEndOffsets(ctx, lanes, false)
	if err != nil {
		return "", open, err
	}
	readable := highWatermarks
	if j.Link.Isolation != "read_uncommitted" {
		if readable, err = j.listEndOffsets(ctx, lanes, true); err != nil {
			return "", open, err
		}
	}
	stored := make(map[model.Lane]offsetsync.LaneState)
	for id := range highWatermarks {
		if st, ok := j.View.Lane(id); ok {
			stored[id] = st
		}
	}
	landed, _ := replicator.Landed(ctx, j.Dst, stored)
	var late []string
	stable := make(map[kafka.Part]int64)
	for id, end := range highWatermarks {
		name := fmt.Sprintf("%s/%d", id.Topic, id.Partition)
		st, ok := landed[id]
		switch {
		case readable[id] < end:
			stable[kafka.Part{Topic: id.Topic, Partition: id.Partition}] = readable[id]
		case ok && st.Cursor.Src >= end, !ok && end == 0 && slices.ContainsFunc(j.observed.Lanes, func(l Lane) bool { return l.Lane == id }):
			// Nothing is left to copy: the lane has caught up, or the partition is empty and its mirror exists.
		default:
			late = append(late, name)
		}
	}
	slices.Sort(late)
	switch {
	case len(stable) > 0:
		open = opentxn.Describe(ctx, j.Src, stable)
		return open.Detail, open, nil
	case len(late) > 0:
		return fmt.Sprintf("%s not copied up to the end offset (%s)", phrase.Count(len(late), "lane"), phrase.List(late)), open, nil
	}
	return "", open, nil
}
