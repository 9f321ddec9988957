package cli

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"time"

	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/parallel"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/waiting"
	"lockstep/internal/model"
)

// onceTimeout is the default of run's --timeout. A copy has to outlast the restart of a broker.
const onceTimeout = 10 * time.Minute

// runLoggingWaits calls run with a context whose waits are logged. With once, it ends after timeout without progress, unless
// that is 0. A service logs only its first waits: once those have timed out, its own log and status say what it waits for.
func runLoggingWaits(ctx context.Context, log *slog.Logger, once bool, timeout time.Duration, n *service.Node, run func(context.Context) error) error {
	o := waiting.Options{Report: func(what string, waited time.Duration) {
		log.Info("waiting", "for", what, "waited", waited.Round(time.Second).String())
	}}
	if once {
		o.Working = func(progress string, took time.Duration) {
			log.Info("working", "progress", cmp.Or(progress, "starting"), "took", took.Round(time.Second).String())
		}
		o.Limit = timeout
	}
	defer waiting.Mute(ctx)() // the tracker of links refresh
	ctx, stop := waiting.Track(ctx, o)
	defer stop()
	if !once {
		defer time.AfterFunc(standby.RequestTimeout, stop).Stop()
		return run(ctx)
	}
	defer trackCopy(ctx, n)()
	return command.ExplainTimeout(ctx, run(ctx))
}

// trackCopy counts it as a wait while there are lanes and none of them advances. Archives may take longer than the lanes, and
// their requests have their own limits.
func trackCopy(ctx context.Context, n *service.Node) (stop func()) {
	return parallel.Start(ctx, func(ctx context.Context) {
		wait := waiting.Begin(ctx, "the copy to advance", func(context.Context) string { return slowestLane(n.Lanes()) })
		defer wait.End(ctx)
		var padded model.PaddingProgress
		for last := int64(-1); pause.For(ctx, time.Second); {
			all, sum := n.Lanes(), int64(0)
			for _, l := range all {
				sum += l.Cursor.Src
			}
			if sum != last || len(all) == 0 || n.Archiving() {
				wait.Progress()
			}
			if w := ui.LaneWork(all); sum != last && w.Done > 0 {
				waiting.Advanced(ctx, fmt.Sprintf("%d of %d records", w.Done, w.Total))
			}
			if now := model.PaddingOf(all); now != padded && now.Text != "" {
				wait.Progress()
				waiting.Advanced(ctx, now.Text)
				padded = now
			}
			last = sum
		}
	})
}

// slowestLane describes a lane that holds the copy up; "" if none has a reason.
func slowestLane(lanes []model.LaneStatus) string {
	for _, l := range lanes {
		if l.State != model.StateStopped && l.Detail != "" {
			return fmt.Sprintf("lane %s is %s: %s", l.Lane, l.State, l.Detail)
		}
	}
	return ""
}
