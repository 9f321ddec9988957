package failover

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"lockstep/internal/base/pause"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/topicsync/acl"
	"lockstep/topicsync/quota"
)

// The ways to fence the source's producers: deny their writes with ACLs, or throttle them with quotas.
const (
	FenceACL   = "acl"
	FenceQuota = "quota"
)

// RestartThrottled is what an operator must do once a quota fence is removed.
const RestartThrottled = "restart the producers that ran into the quota fence: a broker still holds them back for a second for each byte that they sent"

const (
	// keptFenced is the name under which a run stores its [fenceChanges].
	keptFenced = "fenced"
	// fenceLag is how long a broker may take to show a fence.
	fenceLag = 5 * time.Second
)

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
		return Result{Detail: phrase.Count(len(f.Topics), "topic")}, acl.Fence(ctx, j.Fence, j.Src, f.Topics)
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
	step := run.Step(StepFence)
	if j.observed.Source != nil { // the source has gone down, and an unplanned failover must not wait for it
		step.Detail = "the fence stays, because the source is unreachable: " + j.observed.Source.Error()
		step.Warning = step.Detail + "; if it returns without a failover, lockstep failover abort " + j.Link.Name + " removes the fence"
		if len(f.Limits) > 0 {
			step.Warning += "; then " + RestartThrottled
		}
		return nil
	}
	step.Detail = "the fence is removed"
	if len(f.Topics) > 0 {
		return acl.Unfence(ctx, j.Fence, f.Topics)
	}
	step.Detail += "; " + RestartThrottled
	return quota.Unslow(ctx, j.Fence, f.Limits)
}

// unfenceExcluded lifts the fence from the topics that were excluded while the run waited, since their producers stay.
func (j *job) unfenceExcluded(ctx context.Context, run *model.FailoverRun) error {
	f, _ := j.Journal.fencedBy(run.ID)
	if topics := slices.DeleteFunc(f.Topics, j.observed.scope.Has); len(topics) > 0 {
		return acl.Unfence(ctx, j.Fence, topics)
	}
	return nil
}

// checkFence fails if another client has removed a part of the run's fence, as operators such as Strimzi's do. The resumed run
// then sets the fence again, and repeats its waits.
func (j *job) checkFence(ctx context.Context, run *model.FailoverRun) error {
	gone, err := j.liftedFence(ctx, run)
	if err != nil || gone == "" {
		return err
	}
	fence := run.Step(StepFence)
	fence.State = model.RunFailed
	fence.Detail = gone
	run.Step(StepQuiet).State = model.RunWaiting
	return fmt.Errorf("%s: pause that client and resume the run, or abort it, stop the producers yourself and leave out --fence", gone)
}

// warnOfLiftedFence is checkFence for a run that has stopped the link.
func (j *job) warnOfLiftedFence(ctx context.Context, run *model.FailoverRun) string {
	if j.opts.Fence == "" || j.observed.Source != nil {
		return ""
	}
	ctx, done := waiting.Optional(ctx, 2*fenceLag)
	defer done()
	gone, _ := j.liftedFence(ctx, run) // the run no longer needs the source
	if gone == "" {
		return ""
	}
	return run.Warn(gone + ": stop the producers there, since what they write is not copied")
}

// liftedFence says which part of the run's fence has gone, or returns "".
func (j *job) liftedFence(ctx context.Context, run *model.FailoverRun) (string, error) {
	f, _ := j.Journal.fencedBy(run.ID)
	awaited := xslices.SetOf(j.sourceTopics())
	topics := xslices.Filter(f.Topics, func(t string) bool { return awaited[t] })
	for began := time.Now(); ; {
		var gone []string
		var err error
		if len(topics) > 0 {
			gone, err = acl.Unfenced(ctx, j.Fence, topics)
		} else if len(f.Limits) > 0 {
			gone, err = quota.Lifted(ctx, j.Fence, f.Limits)
		}
		if err == nil && len(gone) == 0 {
			return "", nil
		}
		if time.Since(began) < fenceLag && pause.For(ctx, sourcePollInterval) {
			continue
		}
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return "", fmt.Errorf("check the fence: %w", err)
		}
		return "another client has removed the fence from " + j.Src.Name() + " (" + phrase.List(gone) + ")", nil
	}
}
