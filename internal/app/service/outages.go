package service

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"lockstep/internal/app/service/diagnosis"
	"lockstep/internal/base/parallel"
	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
)

// A cluster is asked for its metadata every probeEvery. It is down once that has failed twice in a row.
const probeEvery, probeTimeout = 3 * time.Second, 5 * time.Second

// clusterProbe finds out whether a cluster responds. Lanes notice that only while they have records to copy.
type clusterProbe struct {
	responded latest[time.Time]                // when it last did; zero if never
	outage    atomic.Pointer[diagnosis.Outage] // nil while it responds
}

// probeClusters probes both clusters until stop is called, also while the link waits to start and after a failover.
func (r *running) probeClusters(ctx context.Context) (stop func()) {
	return parallel.Start(ctx,
		func(ctx context.Context) { r.source.run(ctx, r.link.src, r.idle) },
		func(ctx context.Context) { r.target.run(ctx, r.link.Dst, r.idle) })
}

// sourceOutage returns nil while the source responds. The verdict's check may notice an outage before the probe does.
func (r *running) sourceOutage() *diagnosis.Outage {
	if down := r.source.outage.Load(); down != nil || !r.syncs() || r.failed() {
		return down
	}
	if err := r.link.inventoryKeeper.sourceErr.Load(); err != nil && !errors.Is(err, errOtherSource) {
		return &diagnosis.Outage{Since: r.source.responded.Load(), Err: err}
	}
	return nil
}

// idle reports whether the link in the other direction is the active one.
func (r *running) idle() bool {
	over := r.failedOver.Load()
	return over != nil && over.rests()
}

// presumedIdle reports whether an outage keeps a link from reading or storing that it is idle. The link in the other direction is
// active then, and reports that outage.
func (r *running) presumedIdle() bool {
	if r.link == nil || r.link.startCheck.waits.Load() == nil {
		return false
	}
	sourceDown, targetDown := r.source.outage.Load() != nil, r.target.outage.Load() != nil
	return slices.ContainsFunc(r.all.now(), func(o *running) bool {
		if o.cfg.ReverseOf != r.cfg.Name && r.cfg.ReverseOf != o.cfg.Name || o.idle() || o.over() || o.unusedReverse() {
			return false
		}
		return targetDown && !sourceDown || r.unusedReverse() && o.target.outage.Load() != nil
	})
}

// unusedReverse reports whether a reverse link waits for its first start. No failback has released it then.
func (r *running) unusedReverse() bool {
	return r.cfg.ReverseOf != "" && r.link != nil && r.link.startCheck.waits.Load() != nil && r.link.startCheck.neverRan.Load()
}

func (p *clusterProbe) run(ctx context.Context, c *kafka.Cluster, idle func() bool) {
	defer p.outage.Store(nil)
	defer p.responded.Store(time.Time{})
	var failedAt time.Time
	for ; ctx.Err() == nil && !idle(); pause.For(ctx, probeEvery) { // an idle link is replaced when it becomes active
		began := time.Now()
		request, cancel := context.WithTimeout(ctx, probeTimeout)
		_, err := c.ID(request)
		cancel()
		switch {
		case err == nil:
			failedAt = time.Time{}
			p.responded.Store(time.Now())
			p.outage.Store(nil)
		case failedAt.IsZero():
			failedAt = began
		default:
			p.outage.Store(&diagnosis.Outage{Since: cmp.Or(p.responded.Load(), failedAt), Err: err})
		}
	}
}

// up returns the value of the metric, and false while it is not known.
func (p *clusterProbe) up() (value float64, known bool) {
	if p.outage.Load() != nil {
		return 0, true
	}
	return 1, !p.responded.Load().IsZero()
}
