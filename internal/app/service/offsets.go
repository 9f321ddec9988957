package service

import (
	"context"
	"slices"

	"lockstep/internal/model"
)

// offsets compares the link's offsets. It returns nil if the link maps them, is idle, or has not read its state yet.
func (r *running) offsets(lanes []model.LaneStatus) *model.Offsets {
	over := r.failedOver.Load()
	if r.link == nil || over == nil && !r.link.ready.Load() || over != nil && over.rests() {
		return nil
	}
	return r.link.Offsets(*r.link.selection.Load(), lanes)
}

// currentOffsets is offsets for a caller that does not have the lanes.
func (l *link) currentOffsets() *model.Offsets {
	if !l.cfg.PreservesOffsets() {
		return nil
	}
	_, lanes := l.placement.Lanes()
	return l.Offsets(*l.selection.Load(), slices.Collect(lanes))
}

func (l *link) acknowledgeShifts(ctx context.Context, o model.Order) ([]model.OrderStep, error) {
	if err := l.waitUntilStarted(ctx); err != nil {
		return nil, err
	}
	l.placement.Flush(ctx) // a plan also sees the records after the stored cursors
	if err := l.View.Barrier(ctx); err != nil {
		return nil, err
	}
	_, lanes := l.placement.Lanes()
	return l.Shifts.Acknowledge(ctx, l.cfg, l.AnyOffsets(*l.selection.Load(), slices.Collect(lanes)), o)
}
