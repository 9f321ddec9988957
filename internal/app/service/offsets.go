package service

import (
	"context"
	"errors"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/internal/app/service/standby"
	"lockstep/internal/feature/shifts"
	"lockstep/internal/model"
)

var (
	descOffsetsTopics = prometheus.NewDesc("lockstep_offsets_topics",
		"Topics of a link with offsets: preserve, by how their target offsets compare with the source's.", []string{"link", "state"}, nil)
	descOffsetsShift = prometheus.NewDesc("lockstep_offsets_shift",
		"Target offset minus source offset in the worst partition of a shifted topic.", []string{"link", "topic", "cause"}, nil)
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
	if !l.ready.Load() {
		return nil, errors.New("the link has not started yet")
	}
	l.placement.Flush(ctx) // a plan also sees the records after the stored cursors
	if err := l.View.Barrier(ctx); err != nil {
		return nil, err
	}
	return l.Shifts.Acknowledge(ctx, l.cfg.Name, l.currentOffsets(), o)
}

func (l *link) expireShiftAcks(ctx context.Context) {
	if !l.ready.Load() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	if err := l.Shifts.Expire(ctx, l.cfg.Name); err != nil {
		l.log.Debug("cannot remove the acknowledgements of past shifts", "error", err)
	}
}

// offsetsCollector exports the offsets of the links that this node leads.
type offsetsCollector struct{ links *links }

// Describe implements prometheus.Collector.
func (offsetsCollector) Describe(ch chan<- *prometheus.Desc) {
	ch <- descOffsetsTopics
	ch <- descOffsetsShift
}

// Collect implements prometheus.Collector.
func (c offsetsCollector) Collect(ch chan<- prometheus.Metric) {
	for _, r := range c.links.now() {
		if !r.cfg.PreservesOffsets() || !r.syncs() || !r.link.ready.Load() {
			continue
		}
		o := r.link.currentOffsets()
		if o == nil {
			continue
		}
		for state, n := range map[string]int{"equal": o.Equal, "equal_from": o.EqualFrom, "shifted": o.Shifted, "acknowledged": o.Acknowledged, "pending": o.Pending} {
			ch <- prometheus.MustNewConstMetric(descOffsetsTopics, prometheus.GaugeValue, float64(n), r.cfg.Name, state)
		}
		for _, t := range o.Topics {
			if t.State == model.OffsetsShifted {
				ch <- prometheus.MustNewConstMetric(descOffsetsShift, prometheus.GaugeValue, float64(shifts.Worst(t).Shift), r.cfg.Name, t.Topic, string(shifts.Cause(t)))
			}
		}
	}
}
