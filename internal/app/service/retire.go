package service

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/topicsync"
	"lockstep/topicsync/drift"
)

var _ topicsync.Retirer = (*link)(nil)

// stored is topicsync.Options.Stored. A run that is not done needs the state of its topics, and a refresh deletes mirrors itself.
func (l *link) stored(match func(model.Lane, model.Identity) bool) map[model.Lane]model.Identity {
	lanes := make(map[model.Lane]model.Identity)
	maps.Copy(lanes, l.View.Identities(match))
	for _, id := range l.RepartitionedLanes() {
		if was, ok := l.Known(id); ok && match(id, was) {
			lanes[id] = was
		}
	}
	if len(lanes) == 0 {
		return lanes
	}
	ended, moved, refreshing := l.EndedTopics(), l.Standby(*l.selection.Load()).HandedOver(), l.Slices.Configs()
	_, failedOver := l.FailedOver()
	for id, was := range lanes {
		if moved[id.Topic] { // it is in use as long as the target has any topic of that name
			was.Dst = model.TopicID{}
			lanes[id] = was
		}
		if failedOver || ended[id.Topic] && !moved[id.Topic] || refreshing[id.Topic].Mirror != "" || !match(id, was) {
			delete(lanes, id)
		}
	}
	return lanes
}

// Retire implements topicsync.Retirer.
func (l *link) Retire(ctx context.Context, lanes []model.Lane) error {
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	var topics []string
	keys := make(map[checkpoint.Key]bool, len(lanes))
	for _, id := range lanes {
		keys[checkpoint.Key{Topic: id.Topic, Partition: id.Partition}] = true
		was, _ := l.Known(id)
		if r, ok := l.Configs.Of(id.Topic); ok && id.Partition == 0 && !r.DstID.Differs(was.Dst) { // otherwise the topic may have a new mirror
			topics = append(topics, id.Topic)
		}
	}
	if err := l.manager.Superseded(); err != nil {
		return err
	}
	if err := errors.Join(l.groups.Forget(ctx, keys), l.Configs.Forget(ctx, topics), l.liftStops(ctx, keys)); err != nil {
		return err
	}
	for _, id := range lanes {
		if err := l.Repartitioned.Forget(ctx, id.Topic); err != nil {
			return err
		}
	}
	return l.manager.Retire(ctx, lanes) // last, since the next pass finds the rest by the lanes
}

// liftStops removes retired topics from the stops of the failovers that moved them.
func (l *link) liftStops(ctx context.Context, retired map[checkpoint.Key]bool) error {
	moved := l.Standby(*l.selection.Load()).HandedOver()
	for _, stop := range l.View.Stops() {
		left := slices.DeleteFunc(slices.Clone(stop.Topics), func(topic string) bool { return moved[topic] && retired[checkpoint.Key{Topic: topic}] })
		if stop.Lifted || len(left) == len(stop.Topics) {
			continue
		}
		stop.Topics, stop.Lifted = left, len(left) == 0 // a stop without topics would stop the link
		if err := l.NewStore().PutStop(ctx, stop); err != nil {
			return err
		}
	}
	return nil
}

// DeletedEarlier implements topicsync.Retirer. A cluster has these lanes in its Raft log, and run --once has nothing to copy for them.
func (l *link) DeletedEarlier(_ context.Context, lanes []model.Lane) {
	if l.continuous && !l.placement.Shared() {
		l.manager.DeletedEarlier(lanes)
	}
}

// Abandon implements topicsync.Retirer. Nothing trims such a mirror any more, so it must not keep its unlimited retention.
func (l *link) Abandon(ctx context.Context, wanted []topicsync.Wanted, dst kafka.Meta) error {
	scope := drift.Scope{Link: *l.selection.Load(), Now: time.Now(), Order: &drift.Order{Promote: true}}
	for _, w := range wanted {
		r, _ := l.Configs.Of(w.Src.Name)
		if old, ok := dst.Topics[r.Dst]; ok && r.Dst != w.Dst.Name && l.Configs.Made(w.Src.Name, old.ID) && !l.abandoned[r.Dst] {
			t := drift.Topic{Src: w.Src.Name, Dst: r.Dst, DstID: old.ID, DstPartitions: len(old.Parts)}
			t.DstReplicas, t.DstInSync = old.Replicas()
			scope.Topics = append(scope.Topics, t)
		}
	}
	if len(scope.Topics) == 0 {
		return nil
	}
	out := l.configSync.Pass(ctx, scope)
	if out.Blocks() && out.Remedy == "" {
		return errors.New(out.Why)
	}
	for _, t := range scope.Topics {
		l.abandoned[t.Dst] = true
	}
	log := l.log.With("dst_topic", scope.Topics[0].Dst, "topics", len(scope.Topics))
	if out.Blocks() {
		log = log.With("error", out.Why)
	}
	log.Warn("a changed rename leaves mirrors behind", "remedy", "delete them when no consumer needs them")
	return nil
}
