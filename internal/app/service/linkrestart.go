package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/base/pause"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/offsetsync"
)

// restartReason says why a link that ended with err starts again without an operator; "" if it does not.
func restartReason(err error) string {
	switch {
	case errors.Is(err, errFailoverUndone):
		return "a failover was undone, or a failback has released it"
	case errors.Is(err, statelog.ErrTruncated):
		return "its lanes recover from what is left of the state topic"
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		return "a login failed while it read the state topic"
	}
	return ""
}

// revive restarts the links that have a restartReason.
func (s *links) revive(ctx, hard context.Context, how Mode) {
	cfgs, list := s.config(), s.now()
	next := byName(cfgs.Links)
	for i, r := range list {
		cfg, configured := next[r.cfg.Name]
		if how.Once || !r.over() || restartReason(r.err) == "" || !configured {
			continue
		}
		r.stop()
		s.free(r)
		list[i] = s.remake(cfg, cfgs, how)
		s.set(slices.Clone(list))
		if list[i].link != nil {
			s.n.log.Info("link starts again", "link", cfg.Name, "why", restartReason(r.err))
			s.begin(ctx, hard, false, list[i])
		}
	}
}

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

// restoreHolds stores the pauses and stops again that a truncated state topic has lost. Without them the link, or its next start,
// would copy what an operator has stopped. The view must have ended with the truncation.
func (l *link) restoreHolds(ctx context.Context) error {
	known := holdsOf(l.View)
	if len(known) == 0 {
		return nil
	}
	names := strings.Join(xslices.Map(known, hold.String), ", ")
	for first := true; ; first = false {
		err := l.storeMissing(ctx, known)
		if err == nil {
			return nil
		}
		if first && ctx.Err() == nil {
			l.log.Warn("cannot store yet what the state topic may have lost", "what", names, "error", err)
		}
		if errors.Is(err, statelog.ErrNoTopic) || !pause.For(ctx, retryEvery) {
			return model.Refused(fmt.Errorf("state topic %s may have lost %s (%s); see lockstep runbook state-topic before you restart the link",
				l.StateLog.Topic(), names, err.Error()))
		}
	}
}

// storeMissing reads the state topic again, and stores the holds that it lacks. A lift has its own key, so this undoes none.
func (l *link) storeMissing(ctx context.Context, known []hold) error {
	ctx, cancel := context.WithCancel(ctx)
	followed := l.View.Start(ctx)
	defer func() { _ = followed() }() // Barrier returns its error
	defer cancel()
	if err := l.View.Barrier(ctx); err != nil {
		return err
	}
	stored := xslices.Set(holdsOf(l.View), hold.id)
	for _, h := range known {
		if stored[h.id()] {
			continue
		}
		if err := h.put(ctx, l.NewStore()); err != nil {
			return err
		}
		l.log.Warn("stored again what the state topic had lost", "what", h.String(), "runbook", "state-topic")
	}
	return nil
}

// hold keeps a link from copying. It is a failover's stop or, if that is nil, a pause.
type hold struct {
	stop  *offsetsync.Stop
	pause model.Pause
}

func holdsOf(view *offsetsync.View) (holds []hold) {
	for _, s := range view.Stops() {
		if !s.Lifted {
			holds = append(holds, hold{stop: &s})
		}
	}
	for _, p := range view.Pauses() {
		if !p.Final {
			holds = append(holds, hold{pause: p})
		}
	}
	return holds
}

func (h hold) id() string {
	if h.stop != nil {
		return h.stop.ID
	}
	return h.pause.ID
}

func (h hold) put(ctx context.Context, store *offsetsync.Store) error {
	if h.stop != nil {
		return store.PutStop(ctx, *h.stop)
	}
	return store.PutPause(ctx, h.pause)
}

func (h hold) String() string {
	switch {
	case h.stop == nil:
		return "the pause of " + cmp.Or(h.pause.Topic, "the link")
	case h.stop.ID == offsetsync.BirthStop:
		return "the stop that keeps the reverse link idle"
	}
	return "the failover of " + cmp.Or(strings.Join(h.stop.Topics, ", "), "the link")
}
