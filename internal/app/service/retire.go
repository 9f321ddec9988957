package service

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/topicsync"
	"lockstep/topicsync/drift"
)

// retirement removes what a link has stored of topics that it no longer copies.
type retirement struct {
	*linkEnv
	groups     *checkpoint.Syncer
	configSync *configSync
	abandoned  map[string]bool // the mirrors that Abandon has handled; only passes over the topics use it
}

// stored is topicsync.Options.Stored. A run that is not done needs the state of its topics, and a refresh deletes mirrors itself.
func (r *retirement) stored(match func(model.Lane, model.Identity) bool) map[model.Lane]model.Identity {
	lanes := make(map[model.Lane]model.Identity)
	maps.Copy(lanes, r.View.Identities(match))
	for _, id := range r.RepartitionedLanes() {
		if was, ok := r.Known(id); ok && match(id, was) {
			lanes[id] = was
		}
	}
	if len(lanes) == 0 {
		return lanes
	}
	state := r.state()
	ended, moved, refreshing := state.Stopped(), state.HandedOver(), r.Slices.Configs()
	for id, was := range lanes {
		if moved[id.Topic] { // it is in use as long as the target has any topic of that name
			was.Dst = model.TopicID{}
			lanes[id] = was
		}
		if state.Stop != nil || ended[id.Topic] && !moved[id.Topic] || refreshing[id.Topic].Mirror != "" || !match(id, was) {
			delete(lanes, id)
		}
	}
	return lanes
}

// Retire implements topicsync.Retirer.
func (r *retirement) Retire(ctx context.Context, lanes []model.Lane) error {
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	var topics []string
	keys := keysOf(lanes)
	for _, id := range lanes {
		was, _ := r.Known(id)
		if c, ok := r.Configs.Of(id.Topic); ok && id.Partition == 0 && !c.DstID.Differs(was.Dst) { // otherwise the topic may have a new mirror
			topics = append(topics, id.Topic)
		}
	}
	if err := r.manager.Superseded(); err != nil {
		return err
	}
	if err := errors.Join(r.groups.Forget(ctx, keys), r.Configs.Forget(ctx, topics), r.liftStops(ctx, keys), r.Differences.Forget(ctx, lanes)); err != nil {
		return err
	}
	for _, id := range lanes {
		if err := r.Repartitioned.Forget(ctx, id.Topic); err != nil {
			return err
		}
	}
	return r.manager.Retire(ctx, lanes) // last, since the next pass finds the rest by the lanes
}

// retireLanes removes the offset maps and the synced offsets of a topic that is repartitioned from now on.
func (r *retirement) retireLanes(ctx context.Context, topic string) error {
	lanes := slices.Collect(maps.Keys(r.View.Identities(func(id model.Lane, _ model.Identity) bool { return id.Topic == topic })))
	if len(lanes) == 0 {
		return nil
	}
	if err := r.groups.Forget(ctx, keysOf(lanes)); err != nil {
		return err
	}
	return r.manager.Retire(ctx, lanes)
}

func keysOf(lanes []model.Lane) map[checkpoint.Key]bool {
	return xslices.Set(lanes, func(id model.Lane) checkpoint.Key { return checkpoint.Key{Topic: id.Topic, Partition: id.Partition} })
}

// liftStops removes retired topics from the stops of the failovers that moved them.
func (r *retirement) liftStops(ctx context.Context, retired map[checkpoint.Key]bool) error {
	moved := r.state().HandedOver()
	for _, stop := range r.View.Stops() {
		left := slices.DeleteFunc(slices.Clone(stop.Topics), func(topic string) bool { return moved[topic] && retired[checkpoint.Key{Topic: topic}] })
		if stop.Lifted || len(left) == len(stop.Topics) {
			continue
		}
		stop.Topics, stop.Lifted = left, len(left) == 0 // a stop without topics would stop the link
		if err := r.NewStore().PutStop(ctx, stop); err != nil {
			return err
		}
	}
	return nil
}

// Abandon implements topicsync.Retirer. Nothing trims such a mirror any more, so it must not keep its unlimited retention.
func (r *retirement) Abandon(ctx context.Context, wanted []topicsync.Wanted, dst kafka.Meta) error {
	scope := drift.Scope{Link: *r.selection.Load(), Now: time.Now(), Order: &drift.Order{Promote: true}}
	for _, w := range wanted {
		was, _ := r.Configs.Of(w.Src.Name)
		if old, ok := dst.Topics[was.Dst]; ok && was.Dst != w.Dst.Name && r.Configs.Made(w.Src.Name, old.ID) && !r.abandoned[was.Dst] {
			t := drift.Topic{Src: w.Src.Name, Dst: was.Dst, DstID: old.ID, DstPartitions: len(old.Parts)}
			t.DstReplicas, t.DstInSync = old.Replicas()
			scope.Topics = append(scope.Topics, t)
		}
	}
	if len(scope.Topics) == 0 {
		return nil
	}
	out := r.configSync.part.Pass(ctx, scope)
	if out.Blocks() && out.Remedy == "" {
		return errors.New(out.Why)
	}
	for _, t := range scope.Topics {
		r.abandoned[t.Dst] = true
	}
	log := r.log.With("dst_topic", scope.Topics[0].Dst, "topics", len(scope.Topics))
	if out.Blocks() {
		log = log.With("error", out.Why)
	}
	log.Warn("a changed rename leaves mirrors behind", "remedy", "delete them when no consumer needs them")
	return nil
}
