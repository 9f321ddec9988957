package service

import (
	"context"

	"lockstep/api"
	"lockstep/internal/app/service/apiview"
	"lockstep/internal/app/service/standby"
)

// Gaps returns what the node remembers if the state topic cannot be read quickly.
func (b *nodeBackend) Gaps(ctx context.Context, name string) ([]api.Gap, error) {
	l, err := b.link(name)
	if err != nil {
		return nil, err
	}
	gaps := apiview.Gaps(l.View)
	if r, err := b.running(name); err == nil && !l.followed.Load() && !r.unusedReverse() && r.target.outage.Load() == nil {
		ctx, cancel := context.WithTimeout(ctx, optionalStateWait)
		defer cancel()
		_ = b.withState(ctx, r, func(s *standby.State) error {
			gaps = apiview.Gaps(s.View)
			return nil
		})
	}
	return gaps, nil
}

// Differences implements api.DifferenceReader. An idle link needs no readable state, but asks it: a failback may just have released the link.
func (b *nodeBackend) Differences(ctx context.Context, name string) (api.Differences, error) {
	r, err := b.running(name)
	if err != nil {
		return api.Differences{}, err
	}
	idle := r.idle() || r.presumedIdle() || r.unusedReverse()
	found, err := b.listDifferences(ctx, r, idle)
	if err != nil && idle {
		return api.Differences{Schema: api.Schema, Differences: []api.RecordDifference{}}, nil
	}
	return found, err
}

func (b *nodeBackend) listDifferences(ctx context.Context, r *running, idle bool) (found api.Differences, _ error) {
	if !r.targetResponds(ctx, idle) {
		return found, api.Refused("lockstep status shows more", "cluster %s does not respond", r.cfg.Target)
	}
	all := b.n.links.config()
	cfg, _ := all.Link(r.cfg.Name)
	src, err := b.n.clients.Take(all.ClusterOf(r.cfg, r.cfg.Source))
	if err != nil {
		return found, err
	}
	defer b.n.clients.Give(src)
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	err = b.withState(ctx, r, func(s *standby.State) (err error) {
		found, err = s.ListDifferences(ctx, src, cfg)
		return err
	})
	return found, err
}

// targetResponds asks the target, unless it is known to be down. The probes notice an outage only after some seconds, and an idle
// link has none.
func (r *running) targetResponds(ctx context.Context, idle bool) bool {
	if down := r.target.outage.Load() != nil; down || r.link == nil {
		return !down
	}
	ctx, cancel := context.WithTimeout(ctx, optionalStateWait)
	defer cancel()
	if idle && r.link.Dst.Reachable(ctx) != nil { // fails at once, but knows only the configured brokers
		return false
	}
	_, err := r.link.Dst.ID(ctx)
	return err == nil
}
