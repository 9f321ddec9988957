package service

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/base/pause"
	"lockstep/internal/statelog"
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

// restartReason says why a link that has ended starts again without an operator; "" if it does not.
func (r *running) restartReason() string {
	if r.regained.Load() {
		return "another node of this cluster has claimed it"
	}
	return restartReason(r.err)
}

// commanded returns the link that is to execute a command. A link whose stop was just lifted restarts within watchEvery, so this
// waits briefly for that.
func (b *nodeBackend) commanded(ctx context.Context, name string) (*running, error) {
	ctx, cancel := context.WithTimeout(ctx, watchEvery+startWait)
	defer cancel()
	for {
		r, err := b.running(name)
		if err != nil || !r.restarts(ctx) || !pause.For(ctx, startPollEvery) {
			return r, err
		}
	}
}

// restarts reports whether the link is about to restart because its stop was lifted, or has restarted and takes no commands yet.
func (r *running) restarts(ctx context.Context) bool {
	over := r.failedOver.Load()
	if over == nil {
		return r.revived && r.link != nil && !r.over() && r.link.checkStarted() != nil
	}
	if !over.isLifted(over.stop) && !r.over() {
		_ = over.View.Barrier(ctx) // without the state topic, the command is refused as the view has it
	}
	return over.isLifted(over.stop)
}

// revive restarts the links that have a restartReason.
func (s *links) revive(ctx, hard context.Context, how Mode) {
	cfgs, list := s.config(), s.now()
	for i, r := range list {
		cfg, configured := cfgs.Link(r.cfg.Name)
		if how.Once || !r.over() || r.restartReason() == "" || !configured {
			continue
		}
		end([]*running{r})
		r.link.close()
		list[i] = s.remake(cfg, cfgs, how)
		list[i].revived = true
		s.set(slices.Clone(list))
		if list[i].link != nil {
			s.n.log.Info("link starts again", "link", cfg.Name, "why", r.restartReason())
			s.begin(ctx, hard, false, list[i])
		}
	}
}
