package replicator

import (
	"context"

	"lockstep/internal/model"
	"lockstep/replicator/batch"
)

// shrinkLimits rereads the topic's limits for lanes whose last batch was rejected as too large. If they are no smaller, it
// tries three quarters of the rejected size.
func (op *opener) shrinkLimits(ctx context.Context, es []*entry) []*entry {
	for _, e := range es {
		size := e.lane.rejectedSize()
		if size == 0 {
			continue
		}
		ask, cancel := context.WithTimeout(ctx, askTimeout)
		limits := e.lane.currentLimits()
		if op.opt.Limits != nil {
			now, err := op.opt.Limits(ask, e.ident.DstTopic)
			if err == nil {
				limits = now
			}
		}
		cancel()
		if limits.MaxBytes <= 0 || limits.MaxBytes >= size {
			limits.MaxBytes = size / 4 * 3
		}
		e.lane.setLimits(limits)
	}
	return es
}

// rejectedSize returns the size of the batch that the target rejected as too large, or 0.
func (l *lane) rejectedSize() int32 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.opening.rejectedSize
}

func (l *lane) currentLimits() batch.Limits {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.limits
}

func (l *lane) setLimits(limits batch.Limits) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.setTargetLimitsLocked(limits)
	l.opening.rejectedSize = 0
}

// setTargetLimitsLocked applies limits that were read from the target alone.
func (l *lane) setTargetLimitsLocked(limits batch.Limits) {
	limits.SourceMaxBytes = l.limits.SourceMaxBytes
	l.limits = limits
}

// rereadLimits rereads the size limits of the lanes' target topics, which an operator may have raised.
func (cs *commands) rereadLimits(ctx context.Context, lanes []*lane, steps []model.OrderStep) {
	if cs.opt.Limits == nil {
		return
	}
	of := make(map[string][]*lane)
	for i, l := range lanes {
		if steps[i].Refused == "" {
			name := l.snapshot().Now.DstTopic
			of[name] = append(of[name], l)
		}
	}
	for name, ls := range of {
		ask, cancel := context.WithTimeout(ctx, askTimeout)
		limits, err := cs.opt.Limits(ask, name)
		cancel()
		if err != nil {
			cs.log.Debug("limits of target topic not known", "dst_topic", name, "error", err)
			continue
		}
		for _, l := range ls {
			l.setLimits(limits)
		}
	}
}

// limitsNow completes a topic's limits with the present time, which time-stamp bounds count from.
func (lk *link) limitsNow(l batch.Limits) batch.Limits {
	l.Now = lk.now().UnixMilli()
	return l
}
