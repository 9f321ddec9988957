package service

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/config"
	"lockstep/failover"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/cut"
	"lockstep/internal/feature/pending"
	"lockstep/internal/model"
	"lockstep/replicator"
)

// How long lanes wait for a cut while a planned failover drains them, and in run --once.
const (
	drainPatience = 10 * time.Second
	oncePatience  = 30 * time.Second
)

// cutter makes the cuts of a link with transactions: whole.
type cutter struct {
	*linkEnv
	keeper   *pending.Keeper // nil without that option
	followed replicator.Cuts // by the lanes; nil without that option
}

func newCutter(e *linkEnv, once bool) *cutter {
	c := &cutter{linkEnv: e}
	if e.cfg.KeepsTransactions() {
		c.followed = e.Cuts
		c.keeper = &pending.Keeper{Source: e.src, Target: e.Dst, View: e.View, Log: e.Cuts, Bases: e.Bases, Logger: e.log,
			Scope: func() pending.Scope { return c.scope(once) }}
	}
	return c
}

func (c *cutter) scope(once bool) pending.Scope {
	cfg, state := c.Sinks.Apply(*c.selection.Load()), c.state()
	claim, _ := c.View.Claim()
	filter, err := cfg.Groups.Filter()
	s := pending.Scope{Link: cfg, Cluster: claim.SourceCluster, Moved: state.HandedOver(), Transactional: c.Seen.TransactionalTopics(),
		Paused:  xslices.Set(c.View.Pauses(), func(p model.Pause) string { return p.Topic }),
		Stopped: make(map[cut.Partition]bool),
		Syncs:   func(group string) bool { return err == nil && cfg.Groups.Sync && filter.Excludes(group) == "" }}
	for l, seen := range c.Seen.All(cfg.Name) {
		if seen.State == model.StateStopped {
			s.Stopped[cut.Partition{Topic: l.Topic, Number: l.Partition}] = true
		}
	}
	if once {
		s.Patience = oncePatience
	}
	if run := state.Open; run != nil && run.Step(failover.StepDrain) != nil && run.Step(failover.StepDrain).State == model.RunRunning {
		s.Patience = drainPatience
	}
	return s
}

// Run makes cuts until ctx ends, or removes what the option has left.
func (c *cutter) Run(ctx context.Context) {
	if c.keeper != nil {
		c.keeper.Run(ctx)
		return
	}
	if !c.Cuts.Claimed() {
		return
	}
	for c.Cuts.Forget(ctx) != nil {
		if !pause.For(ctx, retryEvery) {
			return
		}
	}
	topic := pending.Topic(c.cfg.Name)
	if err := c.Dst.DeleteTopic(ctx, topic); err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
		c.log.Warn("the link no longer has transactions: whole; delete its pending topic on the target", "topic", topic, "error", err)
		return
	}
	_ = c.Cuts.Unclaim(ctx) // the next start tries again
}

// await waits for a cut that has everything from before a time.
func (c *cutter) await(ctx context.Context, since time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, oncePatience)
	defer cancel()
	for c.keeper != nil {
		newest, progress := c.Cuts.Newest()
		if newest.Promised() && !newest.At.Before(since) {
			break
		}
		if !pause.For(ctx, 50*time.Millisecond) {
			return errors.New("there is no new cut of whole transactions: " + cmp.Or(progress.HeldBy, newest.Fault(pending.StoredPositions(c.View))))
		}
	}
	return nil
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
