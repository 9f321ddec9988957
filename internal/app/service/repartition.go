package service

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockstep/config"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/repartition"
	"lockstep/internal/model"
	"lockstep/topicsync"
)

// repartitioning is a placement that gives repartitioned topics to a copier on the leader, and the others to lanes. Lanes returns
// only the latter, since group sync needs offset maps.
type repartitioning struct {
	placement
	copier  *repartition.Copier
	node    string
	existed bool
}

// newRepartitioning wraps the link's placement.
func (l *link) newRepartitioning() {
	lanes := l.placement
	copier := repartition.New(repartition.Options{Config: func() config.Link { return *l.selection.Load() }, Link: l.manager, Source: l.src, Target: l.Dst,
		Journal: l.Repartitioned, Held: l.holdsTopic, Retire: l.topicPasses.retireLanes, Remake: l.syncer.Remake, ToLanes: lanes.Offer, Logger: l.log})
	l.repartitioning = &repartitioning{placement: lanes, copier: copier, node: l.node}
	l.placement = l.repartitioning
}

// hasLanes is selects without the repartitioned topics.
func (l *link) hasLanes(topic string) (dst string, ok bool) {
	dst, ok = l.selects(topic)
	return dst, ok && !l.cfg.Repartitions(topic) && !l.repartitioning.copier.Has(topic)
}

// addCopied adds the partitions of repartitioned topics to lanes that are in order.
func (p *repartitioning) addCopied(lanes []model.LaneStatus) []model.LaneStatus {
	copied := p.copier.Status()
	if len(copied) == 0 {
		return lanes
	}
	topics := xslices.Set(copied, func(s model.LaneStatus) string { return s.Topic })
	for i := range copied {
		if p.Shared() {
			copied[i].Node = p.node
		}
	}
	lanes = append(slices.DeleteFunc(lanes, func(s model.LaneStatus) bool { return topics[s.Topic] }), copied...)
	slices.SortFunc(lanes, func(a, b model.LaneStatus) int { return a.Compare(b.Lane) })
	return lanes
}

func (p *repartitioning) Begin(target string, existed bool) {
	p.existed = existed
	p.placement.Begin(target, existed)
}

func (p *repartitioning) Run(ctx context.Context, lead func(context.Context) error) error {
	return p.placement.Run(ctx, func(ctx context.Context) error {
		defer p.copier.Clear() // the next leader shows these topics
		defer p.copier.Start(ctx)()
		return lead(ctx)
	})
}

func (p *repartitioning) Offer(ctx context.Context, ready []topicsync.Ready) error {
	return p.placement.Offer(ctx, p.copier.Offer(ready, func(r topicsync.Ready) bool { return r.BornAfterStart || p.existed && !r.Chosen }))
}

func (p *repartitioning) Gone(ctx context.Context, lanes []model.Lane, why model.Reason) {
	if lanes = p.copier.Gone(lanes, why); len(lanes) > 0 {
		p.placement.Gone(ctx, lanes, why)
	}
}

func (p *repartitioning) Leave(ctx context.Context, topics []string) {
	p.copier.Leave(topics)
	p.placement.Leave(ctx, topics)
}

func (p *repartitioning) WithOthers(own []model.LaneStatus) []model.LaneStatus {
	return p.addCopied(p.placement.WithOthers(own))
}

// Order executes the part of a command that is about repartitioned topics, and passes on the rest.
func (p *repartitioning) Order(ctx context.Context, o model.Order) ([]model.OrderStep, error) {
	copied := p.copier.Status()
	if len(copied) == 0 {
		return p.placement.Order(ctx, o)
	}
	if o.Kind == model.OrderPause || o.Kind == model.OrderResume {
		return p.orderPause(ctx, o)
	}
	rest := o
	rest.Topics = slices.DeleteFunc(slices.Clone(o.Topics), p.copier.Has)
	rest.Lanes = slices.DeleteFunc(slices.Clone(o.Lanes), func(ref model.LaneRef) bool { return p.copier.Has(ref.Topic) })
	named := slices.DeleteFunc(copied, func(s model.LaneStatus) bool {
		return !slices.Contains(o.Topics, s.Topic) && !slices.Contains(o.Lanes, model.LaneRef{Topic: s.Topic, Partition: s.Partition}) &&
			(!o.All || s.State != model.StateStopped)
	})
	var steps []model.OrderStep
	if len(o.Topics)+len(o.Lanes) == 0 || len(rest.Topics)+len(rest.Lanes) > 0 {
		var err error
		if steps, err = p.placement.Order(ctx, rest); err != nil {
			return nil, err
		}
	} else if len(named) == 0 {
		return nil, errors.New("the topic has no such partition")
	}
	outcomes := make(map[string]error) // by topic, since each has one worker
	for _, s := range named {
		step := planRepartitioned(o, s)
		if _, done := outcomes[s.Topic]; !done && step.Refused == "" && !o.DryRun {
			outcomes[s.Topic] = p.carryOut(ctx, o.Kind, s.Topic)
		}
		if err, done := outcomes[s.Topic]; err != nil {
			step.Error = err.Error()
		} else {
			step.Done = done && step.Refused == ""
		}
		steps = append(steps, step)
	}
	return steps, nil
}

func planRepartitioned(o model.Order, s model.LaneStatus) model.OrderStep {
	step := model.OrderStep{Subject: s.Lane.String(), State: string(s.State), Does: "tries the partition again"}
	switch {
	case o.Kind == model.OrderRefresh && s.Reason == model.ReasonSourceDeleted:
		step.Refused = s.Detail
	case o.Kind == model.OrderRefresh:
		step.Does = model.RefreshesPeriod
	case o.Kind != model.OrderRetry:
		step.Does, step.Refused = "", fmt.Sprintf("the topic is repartitioned, so it can only be copied again: lockstep links refresh %s --topics %s", s.Link, s.Topic)
	case s.State != model.StateStopped:
		step.Refused = "it is not stopped"
	}
	return step
}

func (p *repartitioning) carryOut(ctx context.Context, kind model.OrderKind, topic string) error {
	if kind == model.OrderRefresh {
		return p.copier.Refresh(ctx, topic)
	}
	p.copier.Retry(topic)
	return nil
}

// orderPause has the lanes store the pause, which the copier reads, and waits until it has followed.
func (p *repartitioning) orderPause(ctx context.Context, o model.Order) ([]model.OrderStep, error) {
	affected := func() map[string]int {
		out := make(map[string]int)
		for _, s := range p.copier.Status() {
			if (len(o.Topics) == 0 || slices.Contains(o.Topics, s.Topic)) && s.State != model.StateStopped && s.State != model.StateClosed &&
				(s.State == model.StatePaused) == (o.Kind == model.OrderResume) {
				out[s.Topic]++
			}
		}
		return out
	}
	o.Elsewhere = affected()
	steps, err := p.placement.Order(ctx, o)
	if err != nil || o.Kind == model.OrderResume || slices.ContainsFunc(steps, func(s model.OrderStep) bool { return !s.Done }) {
		return steps, err
	}
	for len(affected()) > 0 {
		if !pause.For(ctx, 50*time.Millisecond) {
			return nil, fmt.Errorf("the pause is stored, but repartitioned topics are still stopping: %w", context.Cause(ctx))
		}
	}
	return steps, nil
}
