package service

import (
	"context"
	"errors"
	"slices"
	"time"

	"lockstep/internal/base/parallel"
	"lockstep/internal/base/pause"
	"lockstep/internal/model"
	"lockstep/topicsync"
	"lockstep/topicsync/drift"
)

// topicPasses runs the passes over the topics, and starts and stops the lanes that they find.
type topicPasses struct {
	*retirement
	syncer     *topicsync.Syncer
	continuous bool // the link runs until it is stopped, not once; only passes use it
}

var (
	_ topicsync.Preparer = (*topicPasses)(nil)
	_ topicsync.Retirer  = (*topicPasses)(nil)
)

// Run runs topic sync until ctx ends. It pauses while the source is replaced, so that the new source's topics do not
// get mixed with the old one's mirrors.
func (p *topicPasses) Run(ctx context.Context) error {
	defer p.syncer.Close()
	p.continuous = true
	for ctx.Err() == nil {
		replaced, changed := p.manager.Replaced()
		if replaced != nil {
			if !replaced.Rewound {
				p.syncer.Reset(p.dstID) // watchClusters may have noticed it before a pass did
			}
			p.ready.Store(true) // startup is over; only an operator can resolve this
			select {
			case <-changed:
			case <-ctx.Done():
			}
			continue
		}
		if err := p.syncUntil(ctx, changed); err != nil {
			return err
		}
	}
	return nil
}

// syncUntil runs passes over the topics until ctx ends or changed is closed.
func (p *topicPasses) syncUntil(ctx context.Context, changed <-chan struct{}) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer parallel.Start(ctx, func(ctx context.Context) {
		defer cancel()
		select {
		case <-changed:
		case <-ctx.Done():
		}
	})()
	err := p.syncer.Once(ctx)
	if !errors.Is(err, topicsync.ErrClusterChanged) && ctx.Err() == nil {
		if err != nil {
			p.log.Warn("not every topic is ready", "error", err)
		}
		p.ready.Store(true)
		p.placement.Tidy(ctx)
		err = p.syncer.Run(ctx)
	}
	if !errors.Is(err, topicsync.ErrClusterChanged) {
		if ctx.Err() != nil {
			return nil
		}
		return err
	}
	replaced, lookErr := p.manager.LookAtSource(ctx)
	if lookErr != nil { // also when a lane has noticed the new source first, which ends ctx
		pause.For(ctx, retryEvery)
		return nil
	}
	if !replaced {
		return err // the target was replaced
	}
	p.syncer.Reset(p.dstID)
	return nil
}

// Prepare implements topicsync.Preparer. A paused link prepares only topics that it has never copied, as it also creates them:
// their first records follow the resume at once.
func (p *topicPasses) Prepare(ctx context.Context, s drift.Scope) map[string]error {
	if p.holdsGroups().Source != "" || p.manager.Superseded() != nil {
		return nil
	}
	paused, ended := p.holdsSettings() != "", p.state().Stopped()
	s.Topics = slices.DeleteFunc(s.Topics, func(t drift.Topic) bool {
		return ended[t.Src] || p.configSync.madeAgain(t) || paused && p.Copied(t)
	})
	return p.configSync.part.Prepare(ctx, s)
}

// Offer implements topicsync.Lanes.
func (p *topicPasses) Offer(ctx context.Context, _ string, ready []topicsync.Ready) error {
	defer p.configSync.keeper.Wake() // sync the configs and ACLs of new topics at once
	return p.placement.Offer(ctx, ready)
}

// Gone implements topicsync.Lanes.
func (p *topicPasses) Gone(ctx context.Context, lanes []model.Lane, why model.Reason) {
	p.placement.Gone(ctx, lanes, why)
}

// leaveTime bounds how long Leave waits for lanes to stop.
const leaveTime = 20 * time.Second

// Leave implements topicsync.Lanes.
func (p *topicPasses) Leave(ctx context.Context, topics []string) {
	defer p.configSync.keeper.Wake() // its report may still have errors of these topics
	ctx, cancel := context.WithTimeout(ctx, leaveTime)
	defer cancel()
	p.placement.Leave(ctx, topics)
}

// DeletedEarlier implements topicsync.Retirer. A cluster has these lanes in its Raft log, and run --once has nothing to copy for them.
func (p *topicPasses) DeletedEarlier(_ context.Context, lanes []model.Lane) {
	if p.continuous && !p.placement.Shared() {
		p.manager.DeletedEarlier(lanes)
	}
}
