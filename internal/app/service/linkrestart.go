package service

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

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
		l.log.Error("the state topic lost records", "error", err, "runbook", "state-topic")
		l.manager.Abort(model.ReasonStateTopic, err)
	}
}

// checkHoldsSurvived reads a truncated state topic again. It refuses the restart if a pause or a failover is no longer stored,
// because the link would copy what an operator has stopped.
func (l *link) checkHoldsSurvived(ctx context.Context) error {
	before := holds(l.View)
	if len(before) == 0 {
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	followed := l.View.Start(ctx)
	defer func() { _ = followed() }() // Barrier returns its error
	defer cancel()
	if err := l.View.Barrier(ctx); err != nil {
		return model.Refused(fmt.Errorf("the state topic lost records, and cannot be checked for %s: %s", strings.Join(before, ", "), err.Error()))
	}
	after := holds(l.View)
	lost := slices.DeleteFunc(before, func(hold string) bool { return slices.Contains(after, hold) })
	if len(lost) == 0 {
		return nil
	}
	return model.Refused(fmt.Errorf("state topic %s has lost %s, as in an unclean election; see lockstep runbook state-topic before you restart the link",
		l.StateLog.Topic(), strings.Join(lost, ", ")))
}

// holds describes the pauses and waves that keep a link from copying.
func holds(view *offsetsync.View) (texts []string) {
	for _, p := range view.Pauses() {
		switch {
		case p.Final:
			texts = append(texts, "the failover of "+p.Topic)
		case p.Topic != "":
			texts = append(texts, "the pause of "+p.Topic)
		default:
			texts = append(texts, "the pause of the link")
		}
	}
	return texts
}
