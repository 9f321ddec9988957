package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"lockstep/api"
	"lockstep/failover"
	"lockstep/failover/failback"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/offsetsync"
	"lockstep/replicator"
)

// failedOver is the state of a link whose target was promoted. The link copies nothing, and watches the old source: a producer
// that still writes there causes a split brain.
type failedOver struct {
	stop   offsetsync.Stop
	turned func() bool // reports whether a failback has reversed the direction, or is about to
}

// errFailoverUndone ends watchOldSource when the failover was undone, so that the link is restarted.
var errFailoverUndone = errors.New("the failover was undone")

// failoverStop returns the stop that ended a link, nil if something else did.
func failoverStop(err error) *offsetsync.Stop {
	if owned, ok := errors.AsType[*replicator.OwnedError](err); ok {
		return owned.Stop
	}
	return nil
}

// watchOldSource watches the old source until ctx ends, which is no error, or the stop is lifted.
func (r *running) watchOldSource(ctx context.Context, stop offsetsync.Stop) error {
	a, l := &failedOver{stop: stop}, r.link
	a.turned = func() bool { return l.Runs.Returning(stop) }
	r.failedOver.Store(a)
	if a.rests() {
		l.log.Info("link is idle while the other direction copies")
	} else {
		l.log.Warn("the target was promoted; this link no longer copies, and watches the old source for writes", "run", stop.ID, "at", stop.At)
	}
	retiring, done := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer done()
	wg.Go(func() { l.placement.Retire(retiring) })
	known := l.commands()
	for first := true; ; first = false {
		read, err := l.watchWithView(ctx, stop)
		if read { // a view that has not reached the end knows less than the one before it
			known = l.commands()
		}
		if errors.Is(err, statelog.ErrTruncated) {
			l.logTruncation(err)
			if err := l.restoreCommands(ctx, known); err != nil {
				l.log.Error("the failover could not be stored again", "error", err)
			}
		}
		switch {
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, errFailoverUndone), first && !read:
			return err
		}
		if !pause.For(ctx, watchEvery) { // the link's next start reports a lasting error
			return nil
		}
	}
}

// watchWithView starts the view, and watches the old source until the view ends or the stop is lifted. Its readers
// have ended when it returns, so none of them sees the incomplete state of a view that starts again. read says whether the view
// had reached the end of the state topic.
func (l *link) watchWithView(ctx context.Context, stop offsetsync.Stop) (read bool, err error) {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(l.View.Start(ctx))
	l.followed.Store(true)
	g.Go(func() error {
		if err := l.View.Barrier(ctx); err != nil {
			return err
		}
		read = true
		g.Go(func() error {
			l.watchLateCommits(ctx)
			return nil
		})
		for w := failover.NewWatch(l.src, l.View, l.Runs, l.cfg.Name); ctx.Err() == nil; pause.For(ctx, watchEvery) {
			if lifted(l.View, stop) {
				return errFailoverUndone
			}
			l.lookForIntruder(ctx, w, stop)
		}
		return nil
	})
	err = g.Wait()
	return read, err
}

func lifted(view *offsetsync.View, stop offsetsync.Stop) bool {
	return slices.ContainsFunc(view.Stops(), func(s offsetsync.Stop) bool { return s.ID == stop.ID && s.Lifted })
}

// withhold stores the initial stop of a reverse link, so that the link copies nothing until a failback releases it.
func (l *link) withhold(ctx context.Context) error {
	if l.cfg.ReverseOf == "" {
		return nil
	}
	if err := failback.Withhold(ctx, l.View, l.NewStore()); err != nil {
		return err
	}
	return l.View.Barrier(ctx)
}

// rests reports whether the link is idle because the other direction copies, as opposed to merely failed over.
func (a *failedOver) rests() bool { return a.stop.ID == failback.BirthStop || a.turned() }

// watchEvery is how often the old source is checked for new records.
const watchEvery = 2 * time.Second

// watchMovedTopics watches the source for writes to topics that were failed over without the rest of the link, until ctx ends.
func (l *link) watchMovedTopics(ctx context.Context) {
	w := failover.NewWatch(l.src, l.View, l.Runs, l.cfg.Name)
	for moved := l.Moved(); pause.For(ctx, watchEvery); {
		if now := l.Moved(); !maps.Equal(now, moved) {
			moved = now
			l.keeper.Wake() // after a discard, the mirrors are to lose their WRITE ACLs at once
		}
		if i := l.intruder.Load(); i != nil && !moved[i.Topic] {
			l.intruder.Store(nil)
		}
		for _, stop := range l.View.Stops() {
			if !stop.Lifted && len(stop.Topics) > 0 {
				l.lookForIntruder(ctx, w, stop)
			}
		}
	}
}

// lookForIntruder checks once whether a producer has written to the source topics that a stop covers. Only the first such
// record is reported.
func (l *link) lookForIntruder(ctx context.Context, w *failover.Watch, stop offsetsync.Stop) {
	if l.intruder.Load() != nil {
		return
	}
	i, err := w.Look(ctx, stop)
	if err != nil || i == nil {
		return // an unreachable source is normal after a failover
	}
	l.intruder.Store(i)
	l.log.Error("split_brain: stop that producer; its records are on no other cluster", "topic", i.Topic, "partition", i.Partition, "offset", i.Offset, "at", i.At)
}

// countLosses counts the records that the link's failovers have lost. A known loss is recounted, since producers may still
// deliver records from before the failover, but at growing intervals, since counting reads them. The count is retained if the
// source fails again.
func (l *link) countLosses(ctx context.Context, s *failover.Standby) {
	var losses []api.Loss
	for _, stop := range slices.Backward(l.View.Stops()) {
		run, _ := l.Runs.Run(stop.ID)
		if settle := run.Step(failover.StepSettle); stop.Lifted || l.Runs.Returning(stop) || run.Plan.Kind != model.KindFailover || settle == nil || settle.Ended.IsZero() {
			continue
		}
		loss := cmp.Or(xslices.Filter(l.countedLosses(), func(loss api.Loss) bool { return loss.Run == run.ID })...)
		if time.Since(loss.At) >= recountAfter(loss, loss.At.Sub(stop.At)) {
			if a, err := s.After(ctx, run); err == nil && (a.Known || loss.Records == nil) {
				loss = standby.Loss(run.ID, a)
			}
		}
		losses = append(losses, loss)
		if len(stop.Topics) == 0 {
			break // a failover of the whole link includes the earlier waves
		}
	}
	losses = slices.DeleteFunc(losses, func(loss api.Loss) bool { return loss.Run == "" }) // the target did not respond
	l.losses.Store(&losses)
}

// recountAfter returns how long a count stays valid. age is the time from the failover to that count.
func recountAfter(loss api.Loss, age time.Duration) time.Duration {
	switch {
	case loss.Records != nil:
		return max(time.Minute, age/4)
	case loss.Offsets > 0:
		return min(time.Minute, age/20)
	}
	return 0
}

func (l *link) countedLosses() []api.Loss { return *cmp.Or(l.losses.Load(), new([]api.Loss)) }

// splitBrain returns the first record that was written to the old source since a failover; nil while there is none, and once a
// failback has dealt with it.
func (r *running) splitBrain() *failover.Intruder {
	if r.link == nil || r.idle() {
		return nil
	}
	return r.link.intruder.Load()
}

var (
	descFailedOver   = prometheus.NewDesc("lockstep_link_failed_over", "1 once the link's target has taken over from the source, else 0.", []string{"link"}, nil)
	descWaveTopics   = prometheus.NewDesc("lockstep_topics_failed_over", "Topics that were failed over without the rest of the link, and so have no standby.", []string{"link"}, nil)
	descSplitBrain   = prometheus.NewDesc("lockstep_link_split_brain", "1 once a producer wrote to the old source after its target had taken over, else 0.", []string{"link"}, nil)
	descStaging      = prometheus.NewDesc("lockstep_link_staging", "1 for a link with purpose: staging; otherwise the series is absent.", []string{"link"}, nil)
	descClusterUp    = prometheus.NewDesc("lockstep_link_cluster_up", "1 while this node can read the metadata of the link's source or target, else 0. Absent for an idle or stopped link.", []string{"link", "side"}, nil)
	descClusterInfo  = prometheus.NewDesc("lockstep_link_cluster_info", "Always 1; names the link's source or target.", []string{"link", "side", "cluster"}, nil)
	descFailoverSafe = prometheus.NewDesc("lockstep_failover_safe", "1 while a failover of the link would be safe, 0 while it would not.", []string{"link"}, nil)
)

// failoverCollector exports which links are failed over, and the verdict of those that this node leads where it is known.
type failoverCollector struct{ links *links }

// Describe implements prometheus.Collector.
func (c failoverCollector) Describe(ch chan<- *prometheus.Desc) {
	ch <- descFailedOver
	ch <- descWaveTopics
	ch <- descSplitBrain
	ch <- descFailoverSafe
	ch <- descStaging
	ch <- descClusterUp
	ch <- descClusterInfo
}

// Collect implements prometheus.Collector.
func (c failoverCollector) Collect(ch chan<- prometheus.Metric) {
	for _, r := range c.links.now() {
		over, split := 0., 0.
		if a := r.failedOver.Load(); a != nil && !a.rests() {
			over = 1
		}
		if r.splitBrain() != nil {
			split = 1
		}
		ch <- prometheus.MustNewConstMetric(descFailedOver, prometheus.GaugeValue, over, r.cfg.Name)
		ch <- prometheus.MustNewConstMetric(descSplitBrain, prometheus.GaugeValue, split, r.cfg.Name)
		if r.link != nil {
			moved := slices.DeleteFunc(r.link.Pauses(), func(p api.Pause) bool { return !p.FailedOver })
			ch <- prometheus.MustNewConstMetric(descWaveTopics, prometheus.GaugeValue, float64(len(moved)), r.cfg.Name)
		}
		ch <- prometheus.MustNewConstMetric(descClusterInfo, prometheus.GaugeValue, 1, r.cfg.Name, "source", r.cfg.Source)
		ch <- prometheus.MustNewConstMetric(descClusterInfo, prometheus.GaugeValue, 1, r.cfg.Name, "target", r.cfg.Target)
		for side, probe := range map[string]*clusterProbe{"source": &r.source, "target": &r.target} {
			if up, known := probe.up(); known && !r.presumedIdle() {
				ch <- prometheus.MustNewConstMetric(descClusterUp, prometheus.GaugeValue, up, r.cfg.Name, side)
			}
		}
		if r.cfg.Staging() {
			ch <- prometheus.MustNewConstMetric(descStaging, prometheus.GaugeValue, 1, r.cfg.Name)
			continue
		}
		if !r.syncs() {
			continue
		}
		verdict, _ := r.safety(r.status())
		if safe, known := map[string]float64{"yes": 1, "no": 0}[verdict.Answer]; known {
			ch <- prometheus.MustNewConstMetric(descFailoverSafe, prometheus.GaugeValue, safe, r.cfg.Name)
		}
	}
}

// takesNoOrders returns the error with which a failed-over or idle link rejects operators' commands; nil for other links.
func (r *running) takesNoOrders() error {
	switch over := r.failedOver.Load(); {
	case over == nil:
		return nil
	case over.rests():
		return fmt.Errorf("link %s is idle while the link in the other direction copies", r.cfg.Name)
	}
	return fmt.Errorf("link %[1]s has failed over to %[2]s: lockstep failback run %[1]s makes %[3]s the standby, lockstep failover discard %[1]s undoes an exercise, "+
		"and lockstep failover carry %[1]s carries over later commits", r.cfg.Name, r.cfg.Target, r.cfg.Source)
}
