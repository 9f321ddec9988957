package service

import (
	"context"

	"lockstep/checkpoint"
	"lockstep/internal/model"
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
			lanes[id] = trimmedUpTo(l, at)
		}
	}
	return lanes, err
}

func trimmedUpTo(l trim.Lane, at int64) trim.Lane {
	translate := l.Translate
	l.Translate = func(src int64) int64 { return translate(min(src, at)) }
	return l
}

// cutMaps keep trimming from deleting the input of transactions that the newest cut leaves out.
type cutMaps struct {
	maps trim.Maps
	link *link
}

// Lanes implements trim.Maps.
func (c cutMaps) Lanes(ctx context.Context) (map[model.Lane]trim.Lane, error) {
	lanes, err := c.maps.Lanes(ctx)
	if c.link.cuts == nil {
		return lanes, err
	}
	transactional := c.link.Seen.TransactionalTopics()
	for id, l := range lanes {
		if at, limited := c.link.cuts.TrimTo(id.Topic, id.Partition); limited && transactional[id.Topic] {
			lanes[id] = trimmedUpTo(l, at)
		}
	}
	return lanes, err
}
