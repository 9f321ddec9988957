package failback

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"lockstep/failover"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

const (
	// quietWithin bounds waiting for the old source to be at rest.
	quietWithin = 5 * time.Minute
	watchEvery  = 300 * time.Millisecond
)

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
	stands := xslices.Map(j.p.lanes, func(l *lane) stand { return l.stand })
	run.Plan.RPO = j.risks(ctx)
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
			return nil, "", fmt.Errorf("list the end offset of %s on cluster %s: %w", p, j.Forth.Src.Name(), cmp.Or(o.Err, s.Err))
		} else if s.Offset < o.Offset {
			open = p.String()
		}
		ends[p] = o.Offset
	}
	return ends, open, nil
}
