package service

import (
	"lockstep/config"
	"lockstep/internal/feature/takeover"
	"lockstep/replicator"
)

// adopting returns how the link adopts other programs' copies. The target of a reverse link holds the original records, so only
// an operator's command adopts those.
func (l *link) adopting() replicator.Adopting {
	forward := l.cfg.ReverseOf == ""
	matcher := takeover.New(l.src, l.Dst, func() config.Link { return *l.selection.Load() }, takeover.Options{Started: l.Started, Adopting: l.how.Adopt})
	a := replicator.Adopting{Prepare: matcher.Prepare, Automatic: l.how.Adopt && forward}
	a.Adopted = func() { l.keeper.Wake() } // ACLs and quotas are taken over only while they equal the source's
	a.CheckEmpty = forward && !l.cfg.HasRules() && (l.cfg.MirrorMaker.HasPolicy() || l.cfg.MirrorMaker.ConnectGroup != "")
	if a.Automatic && l.cfg.HasRules() {
		a.Automatic = false
		l.log.Warn("--adopt does not apply to this link", "why", takeover.ErrRules)
	}
	if l.how.Once {
		a.Patience = replicator.TransactionPatience
	}
	return a
}
