// Package quiet finds out whether producers still write to some partitions, and waits until they have stopped.
package quiet

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"lockstep/internal/base/pause"
	"lockstep/internal/base/waiting"
	"lockstep/internal/feature/opentxn"
	"lockstep/internal/kafka"
)

// Poll is the result of one listing of end offsets.
type Poll struct {
	Ends map[kafka.Part]int64 // high watermarks
	Open map[kafka.Part]int64 // the last stable offsets of the partitions with an open transaction
	Err  error                // why some partitions are missing
}

// List polls partitions. It lists the high watermarks first, so that a plain write in between is not taken for an open transaction.
func List(ctx context.Context, c *kafka.Cluster, parts []kafka.Part) Poll {
	poll := Poll{Ends: make(map[kafka.Part]int64, len(parts)), Open: make(map[kafka.Part]int64)}
	ends := c.ListOffsets(ctx, parts, kafka.AtEnd, false)
	for p, stable := range c.ListOffsets(ctx, parts, kafka.AtEnd, true) {
		if err := cmp.Or(ends[p].Err, stable.Err); err != nil {
			poll.Err = fmt.Errorf("list the end offset of %s on cluster %s: %w", p, c.Name(), err)
			continue
		}
		poll.Ends[p] = ends[p].Offset
		if stable.Offset < ends[p].Offset {
			poll.Open[p] = stable.Offset
		}
	}
	return poll
}

// WrittenSince describes a partition that no longer ends where it did, or returns "". One that is new counts as having been empty.
func (p Poll) WrittenSince(before map[kafka.Part]int64) string {
	for part, end := range p.Ends {
		if was := before[part]; was != end {
			return fmt.Sprintf("%s went from %d to %d", part, was, end)
		}
	}
	return ""
}

const (
	pollInterval = 300 * time.Millisecond
	// patience is how long producers get to stop, unless the quiet period is longer.
	patience = 5 * time.Minute
)

// Wait waits until a cluster has had no writes for a period.
type Wait struct {
	Cluster *kafka.Cluster
	Period  time.Duration
	// Poll lists the partitions.
	Poll func(context.Context) Poll
	// Transactions says that open transactions have to end too.
	Transactions bool
}

// Run returns nil once the period has passed. It fails if a transaction hangs, or if the producers do not stop in time.
func (w Wait) Run(ctx context.Context) error {
	tracked := waiting.BeginUnlimited(ctx, fmt.Sprintf("%s without writes on cluster %s", w.Period, w.Cluster.Name()))
	defer tracked.End(ctx)
	state := progress{since: time.Now()}
	limit := state.since.Add(w.Period + max(patience, w.Period))
	for pace := pause.NewPoll(pollInterval); ; {
		poll := w.Poll(ctx)
		if !w.Transactions {
			poll.Open = nil
		}
		var open opentxn.Report
		if len(poll.Open) > 0 && poll.Err == nil && poll.WrittenSince(state.ends) == "" { // otherwise the writes are the reason to wait
			open = opentxn.Describe(ctx, w.Cluster, poll.Open)
		}
		state = state.after(poll, time.Now(), w.Period)
		if state.quiet {
			return nil
		}
		tracked.Because(cmp.Or(open.Detail, state.why))
		switch late := time.Now().After(limit); {
		case open.Hangs, late && open.Detail != "":
			return open.Err()
		case late && poll.Err != nil:
			return fmt.Errorf("%w; resume the run once cluster %s responds, or abort it", poll.Err, w.Cluster.Name())
		case late:
			return fmt.Errorf("producers still write to cluster %s: %s; stop them, then resume the run", w.Cluster.Name(), state.why)
		}
		if !pace.Wait(ctx, poll.Err) {
			return context.Cause(ctx)
		}
	}
}

// progress is what the polls so far show.
type progress struct {
	ends  map[kafka.Part]int64 // nil before the first poll, and after one that failed
	since time.Time            // when the period last started over
	why   string               // why it did
	quiet bool                 // the period has passed
}

// after returns the progress after one more poll. An error, an open transaction or a write starts the period over.
func (s progress) after(poll Poll, at time.Time, period time.Duration) progress {
	if poll.Err != nil {
		return progress{since: at, why: poll.Err.Error()}
	}
	next := progress{ends: poll.Ends, since: s.since, why: s.why}
	for p := range poll.Open {
		next.since = at
		next.why = "a transaction is open in " + p.String()
	}
	if written := poll.WrittenSince(s.ends); s.ends != nil && written != "" {
		next.since = at
		next.why = written
	}
	next.quiet = s.ends != nil && len(poll.Open) == 0 && at.Sub(next.since) >= period
	return next
}
