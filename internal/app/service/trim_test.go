package service

import (
	"context"
	"testing"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/model"
	"lockstep/topicsync/trim"
)

// shiftedMaps are lanes whose target offsets are ten lower.
type shiftedMaps []model.Lane

func (s shiftedMaps) Lanes(context.Context) (map[model.Lane]trim.Lane, error) {
	out := make(map[model.Lane]trim.Lane)
	for _, id := range s {
		out[id] = trim.Lane{Translate: func(src int64) int64 { return src - 10 }}
	}
	return out, nil
}

//lockstep:race
func TestHeldMaps_TrimmingStopsAtHeldOffsets(t *testing.T) {
	t.Parallel()
	held, free := model.Lane{Topic: "app-x-repartition"}, model.Lane{Topic: "orders"}
	var pass checkpoint.Pass
	h := heldMaps{shiftedMaps{held, free}, func() checkpoint.Pass { return pass }}
	if lanes, err := h.Lanes(t.Context()); len(lanes) > 0 || err != nil {
		t.Errorf("before the first pass: %d lanes, %v", len(lanes), err)
	}
	pass = checkpoint.Pass{At: time.Now(), Rows: []checkpoint.Row{
		{Key: checkpoint.Key{Topic: held.Topic}, State: checkpoint.StateSynced, Pipeline: true, Source: 500, Resume: &checkpoint.Resume{Offset: 100}},
		{Key: checkpoint.Key{Topic: free.Topic}, State: checkpoint.StateSynced, Pipeline: true, Source: 100}}}
	lanes, err := h.Lanes(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if a, b := lanes[held].Translate(500), lanes[free].Translate(500); a != 90 || b != 490 {
		t.Errorf("trims to %d and %d, want 90 and 490", a, b)
	}
}
