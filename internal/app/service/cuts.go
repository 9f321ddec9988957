package service

import (
	"cmp"
	"context"
	"errors"
	"math"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/config"
	"lockstep/failover"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/pending"
	"lockstep/internal/model"
	"lockstep/replicator"
)

// How long lanes wait for a cut while a planned failover drains them, and in run --once.
const (
	drainPatience = 10 * time.Second
	oncePatience  = 30 * time.Second
)

// newCuts returns what the lanes follow, or nil without transactions: whole.
func (l *link) newCuts(once bool) replicator.Cuts {
	if !l.cfg.KeepsTransactions() {
		return nil
	}
	l.cuts = &pending.Keeper{Source: l.src, Target: l.Dst, View: l.View, Log: l.Cuts, Bases: l.Bases, Logger: l.log,
		Scope: func() pending.Scope { return l.cutScope(once) }}
	return l.Cuts
}

func (l *link) cutScope(once bool) pending.Scope {
	cfg := l.Sinks.Apply(*l.selection.Load())
	claim, _ := l.View.Claim()
	filter, err := cfg.Groups.Filter()
	s := pending.Scope{Link: cfg, Cluster: claim.SourceCluster, Moved: l.Standby(cfg).HandedOver(), Transactional: l.Seen.TransactionalTopics(),
		Paused: xslices.Set(l.View.Pauses(), func(p model.Pause) string { return p.Topic }),
		Syncs:  func(group string) bool { return err == nil && cfg.Groups.Sync && filter.Excludes(group) == "" }}
	if once {
		s.Patience = oncePatience
	}
	if run, open := l.Runs.Open(); open && run.Step(failover.StepDrain) != nil && run.Step(failover.StepDrain).State == model.RunRunning {
		s.Patience = drainPatience
	}
	return s
}

// cutFilter makes every group a pipeline while there is a cut for it to pass.
type cutFilter struct {
	*config.GroupFilter
	cuts *pending.Keeper // may be nil
}

// Pipeline is asked after a group's offsets were read.
func (f cutFilter) Pipeline(group string) bool {
	return f.GroupFilter.Pipeline(group) || f.cuts != nil && f.cuts.HoldsGroups()
}

// keepCuts makes cuts until ctx ends, or removes what the option has left.
func (l *link) keepCuts(ctx context.Context) {
	if l.cuts != nil {
		l.cuts.Run(ctx)
		return
	}
	if !l.Cuts.Claimed() {
		return
	}
	for l.Cuts.Forget(ctx) != nil {
		if !pause.For(ctx, retryEvery) {
			return
		}
	}
	topic := pending.Topic(l.cfg.Name)
	if err := l.Dst.DeleteTopic(ctx, topic); err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
		l.log.Warn("the link no longer has transactions: whole; delete its pending topic on the target", "topic", topic, "error", err)
		return
	}
	_ = l.Cuts.Unclaim(ctx) // the next start tries again
}

// startCutsOnce makes cuts during run --once, until stop is called.
func (l *link) startCutsOnce(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var tasks sync.WaitGroup
	if l.cuts != nil {
		tasks.Go(func() { l.noteSource(ctx) }) // stores which topics have transactions
	}
	tasks.Go(func() { l.keepCuts(ctx) })
	return func() {
		cancel()
		tasks.Wait()
	}
}

// awaitCut waits for a cut that has everything from before a time.
func (l *link) awaitCut(ctx context.Context, since time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, oncePatience)
	defer cancel()
	for l.cuts != nil {
		c, progress := l.Cuts.Newest()
		if c.Promised() && !c.At.Before(since) {
			break
		}
		if !pause.For(ctx, 50*time.Millisecond) {
			return errors.New("there is no new cut of whole transactions: " + cmp.Or(progress.HeldBy, c.Fault(pending.StoredPositions(l.View))))
		}
	}
	return nil
}

var (
	descCutAge = prometheus.NewDesc("lockstep_cut_age_seconds",
		"Age of the newest cut of a link with transactions: whole; +Inf if there is none.", []string{"link"}, nil)
	descCutLeftOut = prometheus.NewDesc("lockstep_cut_left_out_records",
		"Committed records in the pending topic that a failover to the newest cut leaves out.", []string{"link"}, nil)
	descCutPending = prometheus.NewDesc("lockstep_cut_pending_bytes",
		"Bytes of the pending topic that are still needed; at 1 GiB the link gives up its cut.", []string{"link"}, nil)
)

// cutCollector exports the cuts of the links that this node leads.
type cutCollector struct{ links *links }

// Describe implements prometheus.Collector.
func (cutCollector) Describe(ch chan<- *prometheus.Desc) {
	ch <- descCutAge
	ch <- descCutLeftOut
	ch <- descCutPending
}

// Collect implements prometheus.Collector.
func (c cutCollector) Collect(ch chan<- prometheus.Metric) {
	for _, r := range c.links.now() {
		if !r.cfg.KeepsTransactions() || !r.syncs() || !r.link.ready.Load() {
			continue
		}
		newest, progress := r.link.Cuts.Newest()
		age := math.Inf(1)
		if newest.Promised() {
			age = max(0, time.Since(newest.At).Seconds())
		}
		var leftOut int64
		for _, n := range progress.LeftOut {
			leftOut += n
		}
		ch <- prometheus.MustNewConstMetric(descCutAge, prometheus.GaugeValue, age, r.cfg.Name)
		ch <- prometheus.MustNewConstMetric(descCutLeftOut, prometheus.GaugeValue, float64(leftOut), r.cfg.Name)
		ch <- prometheus.MustNewConstMetric(descCutPending, prometheus.GaugeValue, float64(progress.Bytes), r.cfg.Name)
	}
}
