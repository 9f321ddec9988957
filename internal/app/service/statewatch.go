package service

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"lockstep/api"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/pause"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/topicsync"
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

// watchClusters checks the identity of both clusters until ctx ends. Another source stops the lanes; another target is
// ErrClusterChanged. A cluster that does not respond shows in the lanes.
func (l *link) watchClusters(ctx context.Context) error {
	for pause.For(ctx, recheckEvery) {
		if id, err := l.Dst.ID(ctx); err == nil && id != l.dstID {
			return fmt.Errorf("check cluster %s: %w: id %s, before %s", l.cfg.Target, topicsync.ErrClusterChanged, id, l.dstID)
		}
		_, _ = l.manager.LookAtSource(ctx)
	}
	return nil
}
