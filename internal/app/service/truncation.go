package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/offsetsync"
)

// abortIfTruncated stops the lanes if err says that the state topic lost its newest records. They store no cursor, because it
// would depend on those records.
func (w *stateWatch) abortIfTruncated(err error) {
	if errors.Is(err, statelog.ErrTruncated) {
		w.logTruncation(err)
		w.manager.Abort(model.ReasonStateTopic, err)
	}
}

func (w *stateWatch) logTruncation(err error) {
	w.log.Error("the state topic lost records", "error", err, "runbook", "state-topic")
}

// commands are the stored commands of operators, as a view has read them.
type commands struct {
	entries []statelog.Entry
	holds   []string
}

func (w *stateWatch) commands() commands { return commands{w.StateLog.Remembered(), holdsOf(w.View)} }

// restoreCommands stores again the pauses, resumes, failovers and failbacks that a truncated state topic has lost. Without them
// the link would copy what an operator has stopped, or stay idle. The view must have ended with the truncation.
func (w *stateWatch) restoreCommands(ctx context.Context, known commands) error {
	what := describeHolds(known.holds)
	for first := true; ; first = false {
		err := w.storeLost(ctx, known)
		if err == nil {
			return nil
		}
		if first && ctx.Err() == nil {
			w.log.Warn("cannot store yet what the state topic may have lost", "what", what, "error", err)
		}
		if errors.Is(err, statelog.ErrNoTopic) || !pause.For(ctx, retryEvery) {
			return model.Refused(fmt.Errorf("state topic %s may have lost %s (%s); see lockstep runbook state-topic before you restart the link",
				w.StateLog.Topic(), what, err.Error()))
		}
	}
}

// storeLost reads the state topic again, and stores the entries that it lacks with the time of the loss.
func (w *stateWatch) storeLost(ctx context.Context, known commands) error {
	ctx, cancel := context.WithCancel(ctx)
	followed := w.View.Start(ctx)
	defer func() { _ = followed() }() // Barrier returns its error
	defer cancel()
	if err := w.View.Barrier(ctx); err != nil {
		return err
	}
	lost, left := statelog.Lost(known.entries, w.StateLog.Remembered()), holdsOf(w.View)
	changes := xslices.Map(lost, func(e statelog.Entry) statelog.Change { return statelog.Change{Entry: e} })
	changes = append(changes, w.Truncated.Set(statelog.Only{}, standby.Truncation{At: time.Now().UTC()}))
	if err := statelog.Store(ctx, w.StateLog, "", changes...); err != nil || len(lost) == 0 {
		return err
	}
	holds := slices.DeleteFunc(slices.Clone(known.holds), func(h string) bool { return slices.Contains(left, h) })
	w.log.Warn("stored again what the state topic had lost", "what", describeHolds(holds), "records", len(lost), "runbook", "state-topic")
	return nil
}

// holdsOf names the stops and pauses that keep a link from copying.
func holdsOf(view *offsetsync.View) (holds []string) {
	for _, s := range view.Stops() {
		switch {
		case s.Lifted:
		case s.ID == offsetsync.BirthStop:
			holds = append(holds, "the stop that keeps the reverse link idle")
		default:
			holds = append(holds, "the failover of "+cmp.Or(strings.Join(s.Topics, ", "), "the link"))
		}
	}
	for _, p := range view.Pauses() {
		if !p.Final {
			holds = append(holds, "the pause of "+cmp.Or(p.Topic, "the link"))
		}
	}
	return holds
}

func describeHolds(holds []string) string {
	return cmp.Or(strings.Join(holds, ", "), "terms, resumes or runs")
}
