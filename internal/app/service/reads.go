package service

import (
	"cmp"
	"context"
	"errors"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/pause"
	"lockstep/internal/feature/members"
	"lockstep/internal/feature/reads"
)

// errStale stands for the error of a group that a pass could not read.
var errStale = errors.New("not read in the last pass")

// watchReads stores the partitions that groups read without a committed offset, and the groups' members, until ctx ends.
func (k *inventoryKeeper) watchReads(ctx context.Context) {
	tracker := reads.Tracker{Bases: k.Bases.All}
	for k.cfg.Allows().Failover && pause.For(ctx, time.Second) {
		k.storeReads(ctx, &tracker)
	}
}

// storeReads reads the target also while the source is down, so that the verdict notices an offset that an operator sets.
func (k *inventoryKeeper) storeReads(ctx context.Context, tracker *reads.Tracker) {
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	link, pass, groups := *k.selection.Load(), k.groups(), k.Inventory.Reads().All()
	if !pass.At.IsZero() && cmp.Or(pass.Err, k.sourceErr.Load()) == nil && k.holdsGroups().Source == "" {
		listed := checkpoint.Picture{Groups: pass.Groups, Partial: pass.Partial, Failed: make(map[string]error, len(pass.Stale))}
		for name := range pass.Stale {
			listed.Failed[name] = errStale
		}
		describing, cancel := context.WithTimeout(ctx, standby.RequestTimeout/2) // leaves time to store the result
		defer cancel()
		groups = tracker.ReadSource(describing, k.src, link, groups, listed, time.Now())
		clients := members.Update(link, k.Inventory.Clients(), listed, tracker.Assigned, time.Now())
		if err := k.Inventory.StoreClients(ctx, clients); err != nil && ctx.Err() == nil {
			k.log.Debug("cannot store the members of the source's groups", "error", err)
		}
	}
	groups = tracker.ReadTarget(ctx, k.Dst, link, groups, time.Now())
	if err := k.Inventory.Reads().Store(ctx, groups); err != nil && ctx.Err() == nil {
		k.log.Debug("cannot store the partitions that groups read without a commit", "error", err)
	}
}
