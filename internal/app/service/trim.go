package service

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"lockstep/checkpoint"
	"lockstep/config"
	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
	"lockstep/topicsync/configs"
	"lockstep/topicsync/drift"
	"lockstep/topicsync/trim"
)

// heldMaps keep trimming from passing the offsets at which pipelines are held.
type heldMaps struct {
	maps trim.Maps
	last func() checkpoint.Pass
}

// Lanes implements trim.Maps. Before the groups were first read there are none, so nothing is trimmed.
func (h heldMaps) Lanes(ctx context.Context) (map[model.Lane]trim.Lane, error) {
	held, known := h.last().HeldOffsets()
	if !known {
		return nil, nil
	}
	lanes, err := h.maps.Lanes(ctx)
	for id, l := range lanes {
		if at, ok := held[checkpoint.Key{Topic: id.Topic, Partition: id.Partition}]; ok {
			translate := l.Translate
			l.Translate = func(src int64) int64 { return translate(min(src, at)) }
			lanes[id] = l
		}
	}
	return lanes, err
}

// syncAndTrim is a sync that also hands over the mirrors that Lockstep did not create. Their steps come first.
func (c *configSync) syncAndTrim(ctx context.Context, scope drift.Scope, order drift.Order, by string) ([]model.OrderStep, error) {
	if syncs, err := scope.Link.Configs.Filter(); err != nil || !scope.Link.Configs.Sync || !syncs(configs.KeyRetention) || !syncs(configs.KeyRetentionBytes) {
		return nil, fmt.Errorf("link %s does not sync retention: trimming needs configs.sync: true, and no retention in configs.exclude", c.cfg.Name)
	}
	lanes, err := trim.Durable{View: c.View}.Lanes(ctx)
	if err != nil {
		return nil, fmt.Errorf("read the offset maps: %w", err)
	}
	topics := slices.DeleteFunc(scope.Topics, func(t drift.Topic) bool { return !order.Covers(t.Src) || c.Configs.Made(t.Src, t.DstID) })
	losses := c.trimmer.Preview(ctx, topics, lanes)
	for i, t := range topics {
		if losses[i].Err == nil {
			order.Trim = append(order.Trim, t.Src)
		}
	}
	report, err := c.keeper.Order(ctx, order)
	if err != nil {
		return nil, err
	}
	var steps []model.OrderStep
	for i, t := range topics {
		if errors.Is(losses[i].Err, trim.ErrCompacted) && len(order.Topics) == 0 {
			continue
		}
		s := trimStep(scope.Link, t, losses[i])
		switch {
		case order.DryRun || s.Refused != "":
		case c.Configs.Made(t.Src, t.DstID):
			s.Done = true
			c.log.Info("mirror handed over for trimming", "dst_topic", t.Dst, "by", by)
		default:
			s.Error = "the topic's configs could not be synced: " + report.Outcomes[drift.Config].Why
		}
		steps = append(steps, s)
	}
	return append(steps, syncSteps(c.cfg.Name, report)...), nil
}

func trimStep(link config.Link, t drift.Topic, loss trim.Loss) model.OrderStep {
	s := model.OrderStep{Subject: link.Name + ":" + t.Src, State: "untrimmed"}
	if loss.Err != nil {
		s.Refused = loss.Err.Error()
		return s
	}
	does, later := "from now on, delete what the source deletes", "once the source has deleted the first mapped record"
	if !link.Configs.Trims() {
		does, later = "from now on, let the target delete by the source's retention", "as they expire"
	}
	s.Deletes, s.Does = loss.Due+loss.Unmapped, does+": "+phrase.GroupedCount(loss.Due, "record")+" so far"
	if loss.Unmapped > 0 {
		s.Does += fmt.Sprintf(", and the %s before the offset map %s", phrase.Grouped(loss.Unmapped), later)
	}
	return s
}

// trimmable returns the topics whose mirrors may be trimmed now.
func (c *configSync) trimmable() []drift.Topic {
	s, ok := c.scope()
	if !ok || c.holdsSettings() != "" || !s.Link.Configs.Trims() {
		return nil
	}
	s.Topics = c.withoutFinished(s.Topics)
	unwatched := c.namedTopics(s.Topics, func(lane *model.LaneStatus) bool { return lane.State != model.StateCopying })
	return slices.DeleteFunc(s.Topics, func(t drift.Topic) bool { return unwatched[t.Src] }) // only a copying lane would notice a recreated topic
}

// withoutFinished removes the topics of which a lane has reached stop_at. Their mirrors keep the slice when the source deletes it.
func (c *configSync) withoutFinished(topics []drift.Topic) []drift.Topic {
	link := *c.selection.Load()
	return slices.DeleteFunc(topics, func(t drift.Topic) bool {
		if c.SliceOf(link, t.Src).StopAt == "" {
			return false
		}
		for p := range int32(t.Partitions) {
			id := model.Lane{Link: c.cfg.Name, Topic: t.Src, Partition: p}
			if end, ok := c.Slices.End(id); ok {
				if st, found := c.View.Lane(id); found && st.Cursor.Src == end.Src {
					return true
				}
			}
		}
		return false
	})
}
