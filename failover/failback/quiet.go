package failback

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"lockstep/failover"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/opentxn"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

const (
	// quietTimeout bounds the wait for writes to the old source to stop, unless twice --quiet is longer.
	quietTimeout = 5 * time.Minute
	pollInterval = 300 * time.Millisecond
)

// awaitQuiet waits until the old source's end offsets stop moving and no transaction is open there, then stores the divergences.
func (j *job) awaitQuiet(ctx context.Context, run *model.FailoverRun) (failover.Result, error) {
	began := time.Now()
	state := quietState{since: began}
	wait := waiting.BeginUnlimited(ctx, fmt.Sprintf("%s without writes on cluster %s", failover.QuietFor(j.choices), j.Forth.Src.Name()))
	defer wait.End(ctx)
	for poll := pause.NewPoll(pollInterval); ; {
		ends, stable, err := j.listOldEnds(ctx)
		var open opentxn.Report
		if len(stable) > 0 && maps.Equal(ends, state.ends) { // otherwise the writes are the reason to wait
			open = opentxn.Describe(ctx, j.Forth.Src, stable)
		}
		state = state.after(endsPoll{at: time.Now(), ends: ends, open: anyPart(stable), err: err}, failover.QuietFor(j.choices))
		if state.quiet {
			return j.storeDivergences(ctx, run)
		}
		wait.Because(cmp.Or(open.Detail, state.why))
		switch late := time.Since(began) > max(quietTimeout, 2*failover.QuietFor(j.choices)); {
		case open.Hangs, late && open.Detail != "":
			return failover.Result{}, open.Err()
		case late && err != nil:
			return failover.Result{}, fmt.Errorf("%w; resume once cluster %s responds", err, j.Forth.Src.Name())
		case late:
			return failover.Result{}, fmt.Errorf("cluster %s still receives writes: %s; stop its producers, then resume", j.Forth.Src.Name(), state.why)
		}
		if !poll.Wait(ctx, err) {
			return failover.Result{}, context.Cause(ctx)
		}
	}
}

// endsPoll is a result of listOldEnds, and when it arrived.
type endsPoll struct {
	at   time.Time
	ends map[kafka.Part]int64 // high watermarks
	open string               // a partition with an open transaction, or ""
	err  error
}

// quietState is what the polls so far show about writes to the old source.
type quietState struct {
	ends  map[kafka.Part]int64 // nil before the first poll, and after one that failed
	since time.Time            // when the wait last started over
	why   string               // why it did
	quiet bool                 // the wait is over
}

// after returns the state after one more poll. An error, an open transaction or a write starts the wait over.
func (s quietState) after(poll endsPoll, quietFor time.Duration) quietState {
	if poll.err != nil {
		return quietState{since: poll.at, why: poll.err.Error()}
	}
	next := quietState{ends: poll.ends, since: s.since, why: s.why}
	if poll.open != "" {
		next.since = poll.at
		next.why = "a transaction is open in " + poll.open
	}
	for p, end := range poll.ends {
		if was, ok := s.ends[p]; ok && was != end {
			next.since = poll.at
			next.why = fmt.Sprintf("%s went from %d to %d", p, was, end)
		}
	}
	next.quiet = s.ends != nil && poll.open == "" && poll.at.Sub(next.since) >= quietFor
	return next
}

// storeDivergences measures the lanes again, and stores their divergences with the run.
func (j *job) storeDivergences(ctx context.Context, run *model.FailoverRun) (failover.Result, error) {
	if err := j.measureLanes(ctx, j.observed.lanes); err != nil {
		return failover.Result{}, err
	}
	if why := j.tailBlockers(ctx); len(why) > 0 { // the tail may have grown since the plan
		return failover.Result{}, errors.New(why[0])
	}
	divergences := xslices.Map(j.observed.lanes, func(l *lane) divergence { return l.divergence })
	run.Plan.RPO = j.risks(ctx)
	return failover.Result{Detail: "no writes for " + failover.QuietFor(j.choices).String()}, failover.KeepAll(ctx, j.hold, keptDivergences, divergences)
}

// checkOpenTransactions warns of the transactions for which the quiet step would wait.
func (j *job) checkOpenTransactions(ctx context.Context, f *findings) {
	ctx, done := waiting.Optional(ctx, noteTimeout)
	defer done()
	if _, stable, _ := j.listOldEnds(ctx); len(stable) > 0 { // that step reports an error
		open := opentxn.Describe(ctx, j.Forth.Src, stable)
		f.others = append(f.others, finding.TransactionOpenAtFailback.New(open.Detail, open.Advice))
	}
}

func anyPart(offsets map[kafka.Part]int64) string {
	for p := range offsets {
		return p.String()
	}
	return ""
}

// listOldEnds returns the old source's high watermarks, and the last stable offsets of the partitions with an open transaction.
func (j *job) listOldEnds(ctx context.Context) (ends, open map[kafka.Part]int64, err error) {
	var parts []kafka.Part
	for _, l := range j.observed.lanes {
		if l.onOldSource {
			parts = append(parts, l.oldPart)
		}
	}
	ends = make(map[kafka.Part]int64, len(parts))
	open = make(map[kafka.Part]int64)
	stable := j.Forth.Src.ListOffsets(ctx, parts, kafka.AtEnd, true)
	for p, o := range j.Forth.Src.ListOffsets(ctx, parts, kafka.AtEnd, false) {
		if s := stable[p]; o.Err != nil || s.Err != nil {
			return nil, nil, fmt.Errorf("list the end offset of %s on cluster %s: %w", p, j.Forth.Src.Name(), cmp.Or(o.Err, s.Err))
		} else if s.Offset < o.Offset {
			open[p] = s.Offset
		}
		ends[p] = o.Offset
	}
	return ends, open, nil
}
