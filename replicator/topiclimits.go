package replicator

import (
	"context"
	"errors"

	"lockstep/internal/model"
	"lockstep/replicator/batch"
)

// shrinkLimits rereads the topic's limits for lanes whose last batch was rejected as too large. If the limits would still
// allow that batch, it tries three quarters of the rejected size.
func (op *opener) shrinkLimits(ctx context.Context, es []*entry) []*entry {
	for _, e := range es {
		e.lane.mu.Lock()
		size, limits := e.lane.opening.rejectedSize, e.lane.limits
		e.lane.mu.Unlock()
		if size == 0 {
			continue
		}
		if now, err := op.readLimits(ctx, e.ident.DstTopic); err == nil {
			limits = now
		}
		if limits.MaxBytes <= 0 || limits.MaxBytes >= size {
			limits.MaxBytes = size / 4 * 3
		}
		e.lane.setLimits(limits)
	}
	return es
}

// readLimits reads what a target topic accepts.
func (lk *link) readLimits(ctx context.Context, mirror string) (batch.Limits, error) {
	if lk.opt.Limits == nil {
		return batch.Limits{}, errors.ErrUnsupported
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return lk.opt.Limits(ctx, mirror)
}

func (l *lane) setLimits(limits batch.Limits) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.setTargetLimitsLocked(limits)
	l.opening.rejectedSize = 0
}

// rereadLimits rereads the size limits of the lanes' target topics, which an operator may have raised.
func (cs *commands) rereadLimits(ctx context.Context, lanes []*lane, steps []model.OrderStep) {
	of := make(map[string][]*lane)
	for i, l := range lanes {
		if steps[i].Refused == "" {
			name := l.snapshot().Now.DstTopic
			of[name] = append(of[name], l)
		}
	}
	for name, ls := range of {
		limits, err := cs.readLimits(ctx, name)
		if err != nil {
			cs.log.Debug("limits of target topic not known", "dst_topic", name, "error", err)
			continue
		}
		for _, l := range ls {
			l.setLimits(limits)
		}
	}
}

// limitsNow adds the current time to a topic's limits, since its timestamp bounds count from that.
func (lk *link) limitsNow(l batch.Limits) batch.Limits {
	l.Now = lk.now().UnixMilli()
	return l
}
