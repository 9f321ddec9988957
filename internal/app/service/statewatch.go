package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"lockstep/api"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/offsetsync"
)

// recheckEvery is how often each node repeats what it checked when a link started.
const recheckEvery = 10 * time.Second

// linkFinding is something that is wrong with a running link as a whole.
type linkFinding struct {
	Detail string
	Remedy model.Advice
	// Vital says that the link's state is lost or at risk. Other findings only cost time or disk space.
	Vital bool
}

// stateWatch checks the state topic on every node, and deals with its deletion or truncation.
type stateWatch struct {
	*linkEnv
	found latest[[]linkFinding] // by the newest check
	lost  atomic.Pointer[error] // set once the state topic is gone
}

// Run checks the state topic until ctx ends or the topic is gone. A target that does not respond shows in the lanes.
func (w *stateWatch) Run(ctx context.Context) {
	watch := w.StateLog.NewWatch()
	for ctx.Err() == nil {
		found, err := watch.Check(ctx)
		if w.loseState(err) {
			return
		}
		if err == nil {
			w.noteFindings(found)
		}
		pause.For(ctx, recheckEvery)
	}
}

// findings returns what the newest check of the state topic found.
func (w *stateWatch) findings() []linkFinding {
	if err := w.lost.Load(); err != nil {
		return []linkFinding{{Detail: (*err).Error(), Remedy: standby.StateLostAdvice(w.cfg.Name), Vital: true}}
	}
	return w.found.Load()
}

// problems returns the vital findings for the link's status.
func (w *stateWatch) problems() (out []api.TopicProblem) {
	for _, f := range w.findings() {
		if f.Vital {
			out = append(out, api.TopicProblem{Topic: w.StateLog.Topic(), State: api.TopicNotInSync, Detail: f.Detail, Remedy: f.Remedy.String(), Advice: &f.Remedy})
		}
	}
	return out
}

// noteFindings publishes findings, and logs when one appears and when all are gone.
func (w *stateWatch) noteFindings(found []statelog.Finding) {
	was, now := w.findings(), make([]linkFinding, len(found))
	for i, f := range found {
		recreate := standby.StateLostAdvice(w.cfg.Name).Prefixed("stop lockstep and delete topic " + w.StateLog.Topic() + "; ")
		now[i] = linkFinding{Detail: f.Detail, Remedy: model.AdviceOf(f.Remedy, f.Advice).Or(recreate), Vital: f.Vital}
		if !slices.ContainsFunc(was, func(old linkFinding) bool { return old.Detail == f.Detail }) {
			w.log.Warn("the state topic needs attention", "detail", now[i].Detail, "remedy", now[i].Remedy.String())
		}
	}
	if len(was) > 0 && len(now) == 0 {
		w.log.Info("the state topic is healthy again")
	}
	w.found.Store(now)
}

// loseState stops the link if err says that its state topic was deleted, and reports whether it does. Nothing more is written,
// least of all to a new topic of the same name.
func (w *stateWatch) loseState(err error) bool {
	if !errors.Is(err, statelog.ErrDeleted) {
		return false
	}
	if w.lost.CompareAndSwap(nil, &err) {
		w.log.Error("the state topic is lost; the link stops", "detail", err.Error(), "remedy", standby.StateLostAdvice(w.cfg.Name).String())
		w.manager.Abort(model.ReasonStateLost, err)
		w.StateLog.Close()
	}
	return true
}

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
