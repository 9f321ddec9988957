package failback

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"lockstep/failover"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/pause"
	"lockstep/internal/phrase"
	"lockstep/internal/waiting"
	"lockstep/topicsync/acl"
	"lockstep/topicsync/quota"
)

const (
	// quietWithin bounds waiting for the old source to be at rest.
	quietWithin = 5 * time.Minute
	watchEvery  = 300 * time.Millisecond
)

// fence keeps stale clients from writing to the old source, and makes sure that lockstep itself still may.
func (j *job) fence(ctx context.Context, run *model.FailoverRun) (failover.Result, error) {
	topics, err := failover.KeptOf[string](j.Forth.Journal, run.ID, keptFenced)
	if err == nil && topics == nil {
		if topics, err = acl.Unfenced(ctx, j.Forth.Fence, j.oldTopics()); err == nil {
			err = failover.KeepAll(ctx, j.hold, keptFenced, topics)
		}
	}
	if err != nil {
		return failover.Result{}, err
	}
	if err := acl.Fence(ctx, j.Forth.Fence, topics); err != nil {
		return failover.Result{}, err
	}
	taken, err := j.admit(ctx)
	if err == nil && len(taken) > 0 {
		err = fmt.Errorf("the deny ACL would block lockstep itself from writing to cluster %s, and was removed: make lockstep's user there a super user, "+
			"or stop the old clients yourself and start without --fence", j.Forth.Src.Name())
	}
	return failover.Result{Detail: phrase.Count(len(topics), "topic")}, err
}

// unfence takes back what this run's fence did.
func (j *job) unfence(ctx context.Context, run *model.FailoverRun) error {
	topics, err := failover.KeptOf[string](j.Forth.Journal, run.ID, keptFenced)
	if err != nil || len(topics) == 0 {
		return err
	}
	return acl.Unfence(ctx, j.Forth.Fence, topics)
}

// slowed is what a planned failover has kept of the quotas that it changed to keep writers out.
type slowed struct {
	Limits []quota.Slowed `json:"limits"`
}

// admit makes sure that lockstep may write to the old source, which a planned failover may have fenced: its quotas are as they
// were before, and a denial that would hold lockstep up is taken back. It returns the topics of these.
func (j *job) admit(ctx context.Context) ([]string, error) {
	for _, part := range j.Forth.Journal.Kept(j.p.run, "fenced") {
		var s slowed
		if err := json.Unmarshal(part, &s); err != nil || len(s.Limits) == 0 {
			continue // it was fenced in another way
		}
		if err := quota.Unslow(ctx, j.Forth.Fence, s.Limits); err != nil {
			return nil, err
		}
	}
	barred, err := acl.Barred(ctx, j.Forth.Src, j.oldTopics())
	if err != nil || len(barred) == 0 {
		return nil, err
	}
	fenced, err := acl.Fenced(ctx, j.Forth.Fence, barred)
	if err != nil || len(fenced) == 0 {
		return nil, err // another permission is missing: the way back names it
	}
	return fenced, acl.Unfence(ctx, j.Forth.Fence, fenced)
}

// quiet waits until nobody writes to the old source any more and no transaction is open there, and then notes where it stands.
func (j *job) quiet(ctx context.Context, run *model.FailoverRun) (failover.Result, error) {
	began, still := time.Now(), time.Now()
	var last map[kafka.Part]int64
	wait := waiting.BeginUnlimited(ctx, fmt.Sprintf("%s without writes on cluster %s", failover.QuietFor(j.o), j.Forth.Src.Name()))
	defer wait.End(ctx)
	for why, poll := "", pause.NewPoll(watchEvery); ; {
		now, open, err := j.oldEnds(ctx)
		switch {
		case err != nil:
			last, still, why = nil, time.Now(), err.Error()
		case open != "":
			last, still, why = now, time.Now(), "a transaction is open in "+open
		case last != nil && time.Since(still) >= failover.QuietFor(j.o):
			return j.rest(ctx, run)
		}
		for p, end := range now {
			if was, ok := last[p]; ok && was != end {
				still, why = time.Now(), fmt.Sprintf("%s went from %d to %d", p, was, end)
			}
		}
		if now != nil {
			last = now
		}
		wait.Because(why)
		if late := time.Since(began) > max(quietWithin, 2*failover.QuietFor(j.o)); late && err != nil {
			return failover.Result{}, fmt.Errorf("%w; resume once cluster %s responds", err, j.Forth.Src.Name())
		} else if late {
			return failover.Result{}, fmt.Errorf("cluster %s still receives writes: %s; stop its producers, then resume", j.Forth.Src.Name(), why)
		}
		if !poll.Wait(ctx, err) {
			return failover.Result{}, context.Cause(ctx)
		}
	}
}

// rest notes where the lanes stand now.
func (j *job) rest(ctx context.Context, run *model.FailoverRun) (failover.Result, error) {
	if err := j.measure(ctx, j.p.lanes); err != nil {
		return failover.Result{}, err
	}
	if why := j.objections(ctx); len(why) > 0 { // the tail may have come since the plan
		return failover.Result{}, errors.New(why[0])
	}
	stands := make([]stand, len(j.p.lanes))
	for i, l := range j.p.lanes {
		stands[i] = l.stand
	}
	run.Plan.RPO = j.risks()
	return failover.Result{Detail: "no writes for " + failover.QuietFor(j.o).String()}, failover.KeepAll(ctx, j.hold, keptStands, stands)
}

// oldEnds asks the old source for the ends of its logs, and names a partition in which a transaction is open.
func (j *job) oldEnds(ctx context.Context) (ends map[kafka.Part]int64, open string, err error) {
	var parts []kafka.Part
	for _, l := range j.p.lanes {
		if l.there {
			parts = append(parts, l.old)
		}
	}
	ends = make(map[kafka.Part]int64, len(parts))
	stable := j.Forth.Src.ListOffsets(ctx, parts, kafka.AtEnd, true)
	for p, o := range j.Forth.Src.ListOffsets(ctx, parts, kafka.AtEnd, false) {
		if s := stable[p]; o.Err != nil || s.Err != nil {
			return nil, "", fmt.Errorf("list the end offset of %s on cluster %s: %w", p, j.Forth.Src.Name(), firstErr(o.Err, s.Err))
		} else if s.Offset < o.Offset {
			open = p.String()
		}
		ends[p] = o.Offset
	}
	return ends, open, nil
}

func firstErr(errs ...error) error {
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}
