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
			translate := l.Translate
			l.Translate = func(src int64) int64 { return translate(min(src, at)) }
			lanes[id] = l
		}
	}
	return lanes, err
}
