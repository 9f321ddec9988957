package service

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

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
		s.set(slices.Clone(list))
		if list[i].link != nil {
			s.n.log.Info("link starts again", "link", cfg.Name, "why", r.restartReason())
			s.begin(ctx, hard, false, list[i])
		}
	}
}
