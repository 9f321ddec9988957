package service

import (
	"context"
	"errors"
	"fmt"
	"slices"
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

// findings returns what the newest check of the state topic found.
func (l *link) findings() []linkFinding {
	if err := l.stateLost.Load(); err != nil {
		return []linkFinding{{Detail: (*err).Error(), Remedy: standby.StateLostAdvice(l.cfg.Name), Vital: true}}
	}
	if found := l.found.Load(); found != nil {
		return *found
	}
	return nil
}

// stateProblems returns the vital findings for the link's status.
func (l *link) stateProblems() (out []api.TopicProblem) {
	for _, f := range l.findings() {
		if f.Vital {
			out = append(out, api.TopicProblem{Topic: l.StateLog.Topic(), State: api.TopicNotInSync, Detail: f.Detail, Remedy: f.Remedy.String(), Advice: &f.Remedy})
		}
	}
	return out
}

// watchState checks the state topic until ctx ends or the topic is gone. A target that does not respond shows in the lanes.
func (l *link) watchState(ctx context.Context) {
	watch := l.StateLog.NewWatch()
	for ctx.Err() == nil {
		found, err := watch.Check(ctx)
		if l.loseState(err) {
			return
		}
		if err == nil {
			l.noteFindings(found)
		}
		pause.For(ctx, recheckEvery)
	}
}

// noteFindings publishes findings, and logs when one appears and when all are gone.
func (l *link) noteFindings(found []statelog.Finding) {
	was, now := l.findings(), make([]linkFinding, len(found))
	for i, f := range found {
		recreate := standby.StateLostAdvice(l.cfg.Name).Prefixed("stop lockstep and delete topic " + l.StateLog.Topic() + "; ")
		now[i] = linkFinding{Detail: f.Detail, Remedy: model.AdviceOf(f.Remedy, f.Advice).Or(recreate), Vital: f.Vital}
		if !slices.ContainsFunc(was, func(w linkFinding) bool { return w.Detail == f.Detail }) {
			l.log.Warn("the state topic needs attention", "detail", now[i].Detail, "remedy", now[i].Remedy.String())
		}
	}
	if len(was) > 0 && len(now) == 0 {
		l.log.Info("the state topic is healthy again")
	}
	l.found.Store(&now)
}

// loseState stops the link if err says that its state topic was deleted, and reports whether it does. Nothing more is written,
// least of all to a new topic of the same name.
func (l *link) loseState(err error) bool {
	if !errors.Is(err, statelog.ErrDeleted) {
		return false
	}
	if l.stateLost.CompareAndSwap(nil, &err) {
		l.log.Error("the state topic is lost; the link stops", "detail", err.Error(), "remedy", standby.StateLostAdvice(l.cfg.Name).String())
		l.manager.Abort(model.ReasonStateLost, err)
		l.StateLog.Close()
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
