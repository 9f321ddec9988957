package service

import (
	"context"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/topicsync"
)

// inventoryKeeper stores the source's topics and groups for a failover without the source, and reports what it sees to the verdict.
type inventoryKeeper struct {
	*linkEnv
	topics func() []topicsync.TopicStatus
	groups func() checkpoint.Pass

	sourceErr    latest[error] // nil while the source is reachable
	targetStarts latest[map[model.Lane]int64]
}

// Run stores the source's topics and groups whenever they change, and reads the mirrors' log start offsets, until ctx ends.
func (k *inventoryKeeper) Run(ctx context.Context) {
	var startsDue time.Time
	for ctx.Err() == nil {
		began := time.Now()
		if err := k.store(ctx, k.groups().Lasting()); err != nil && ctx.Err() == nil {
			k.log.Debug("cannot store the source's topics and groups", "error", err)
		}
		k.expireShiftAcks(ctx)
		if began.After(startsDue) {
			lanes := k.View.Lanes()
			k.readTargetStarts(ctx, lanes)
			byLanes := time.Duration(len(lanes)) * 5 * time.Millisecond
			startsDue = began.Add(min(max(10*time.Second, byLanes), 50*time.Second))
		}
		pause.For(ctx, min(max(time.Second, 200*time.Since(began)), 3*time.Second))
	}
}

// store stores the source's topics and groups as the link saw them last.
func (k *inventoryKeeper) store(ctx context.Context, groups checkpoint.Pass) error {
	if !k.cfg.Allows().Failover {
		return nil // only a failover reads it
	}
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	inv := k.Inventory.Stored().WithTopics(k.topics(), time.Now().UTC().Truncate(time.Second)).WithGroups(groups)
	// Probe the source afterwards: errors caused by a failing source must not replace the stored inventory.
	err := k.sourceWithin(ctx, 3*time.Second)
	k.sourceErr.Store(err)
	if err != nil {
		return err
	}
	return k.Inventory.Store(ctx, inv)
}

func (k *inventoryKeeper) readTargetStarts(ctx context.Context, ids []model.Lane) {
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	lanes := make(map[kafka.Part]model.Lane)
	var parts []kafka.Part
	for _, id := range ids {
		p := kafka.Part{Topic: k.View.Mapped(id).Identity.DstTopic, Partition: id.Partition}
		lanes[p], parts = id, append(parts, p)
	}
	if len(parts) == 0 {
		return
	}
	starts, before := make(map[model.Lane]int64), k.targetStarts.Load()
	for p, o := range k.Dst.ListOffsets(ctx, parts, kafka.AtStart, false) {
		if o.Err == nil && o.Offset > 0 {
			starts[lanes[p]] = o.Offset
		} else if o.Err != nil && before[lanes[p]] > 0 {
			starts[lanes[p]] = before[lanes[p]] // a failed request brings no deleted record back
		}
	}
	k.targetStarts.Store(starts)
	if err := k.Verified.Expire(ctx, starts); err != nil && ctx.Err() == nil {
		k.log.Debug("cannot remove expired mismatches", "error", err)
	}
}

func (k *inventoryKeeper) expireShiftAcks(ctx context.Context) {
	if !k.ready.Load() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	if err := k.Shifts.Expire(ctx, k.cfg.Name); err != nil {
		k.log.Debug("cannot remove the acknowledgements of past shifts", "error", err)
	}
}
