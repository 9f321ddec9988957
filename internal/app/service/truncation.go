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
func (l *link) abortIfTruncated(err error) {
	if errors.Is(err, statelog.ErrTruncated) {
		l.logTruncation(err)
		l.manager.Abort(model.ReasonStateTopic, err)
	}
}

func (l *link) logTruncation(err error) {
	l.log.Error("the state topic lost records", "error", err, "runbook", "state-topic")
}

// truncatedAt returns when the state topic last lost records; zero if no node has seen that.
func (l *link) truncatedAt() time.Time {
	last, _ := l.Truncated.Get(statelog.Only{})
	return last.At
}

// commands are the stored commands of operators, as a view has read them.
type commands struct {
	entries []statelog.Entry
	holds   []string
}

func (l *link) commands() commands { return commands{l.StateLog.Remembered(), holdsOf(l.View)} }

// restoreCommands stores again the pauses, resumes, failovers and failbacks that a truncated state topic has lost. Without them
// the link would copy what an operator has stopped, or stay idle. The view must have ended with the truncation.
func (l *link) restoreCommands(ctx context.Context, known commands) error {
	what := describeHolds(known.holds)
	for first := true; ; first = false {
		err := l.storeLost(ctx, known)
		if err == nil {
			return nil
		}
		if first && ctx.Err() == nil {
			l.log.Warn("cannot store yet what the state topic may have lost", "what", what, "error", err)
		}
		if errors.Is(err, statelog.ErrNoTopic) || !pause.For(ctx, retryEvery) {
			return model.Refused(fmt.Errorf("state topic %s may have lost %s (%s); see lockstep runbook state-topic before you restart the link",
				l.StateLog.Topic(), what, err.Error()))
		}
	}
}

// storeLost reads the state topic again, and stores the entries that it lacks with the time of the loss.
func (l *link) storeLost(ctx context.Context, known commands) error {
	ctx, cancel := context.WithCancel(ctx)
	followed := l.View.Start(ctx)
	defer func() { _ = followed() }() // Barrier returns its error
	defer cancel()
	if err := l.View.Barrier(ctx); err != nil {
		return err
	}
	lost, left := statelog.Lost(known.entries, l.StateLog.Remembered()), holdsOf(l.View)
	changes := xslices.Map(lost, func(e statelog.Entry) statelog.Change { return statelog.Change{Entry: e} })
	changes = append(changes, l.Truncated.Set(statelog.Only{}, standby.Truncation{At: time.Now().UTC()}))
	if err := statelog.Store(ctx, l.StateLog, "", changes...); err != nil || len(lost) == 0 {
		return err
	}
	holds := slices.DeleteFunc(slices.Clone(known.holds), func(h string) bool { return slices.Contains(left, h) })
	l.log.Warn("stored again what the state topic had lost", "what", describeHolds(holds), "records", len(lost), "runbook", "state-topic")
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
