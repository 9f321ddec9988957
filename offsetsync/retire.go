package offsetsync

import (
	"context"
	"fmt"
	"math"
	"slices"

	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

// retires reports whether [Store.Retire] wrote the opening.
func (o *Opening) retires() bool { return o.Provisional && o.Recreated }

// Identities returns the newest opening's topic identity for each lane that match accepts. match must not call the view.
func (v *View) Identities(match func(model.Lane, model.Identity) bool) map[model.Lane]model.Identity {
	v.mu.RLock()
	defer v.mu.RUnlock()
	out := make(map[model.Lane]model.Identity)
	for id, l := range v.lanes {
		if l.started() && match(id, l.newest().Identity) {
			out[id] = l.newest().Identity
		}
	}
	return out
}

// Retire removes the state of lanes whose topics no longer exist, so that later topics of the same names start without any.
// Each lane keeps one provisional opening, which makes readers ignore late writes from an earlier worker.
func (s *Store) Retire(ctx context.Context, lanes []model.Lane) error {
	var openings []Opening
	for _, l := range lanes {
		if st, ok := s.view.Lane(l); ok {
			openings = append(openings, Opening{Lane: l, N: st.Opening.N + 1, Prev: st.Opening.Nonce, Identity: st.Opening.Identity,
				Origin: model.Cursor{SrcEpoch: -1}, Provisional: true, Recreated: true})
		}
	}
	if err := s.openAll(ctx, openings); err != nil || len(openings) == 0 {
		return err
	}
	var tombstones []statelog.Entry
	for _, o := range openings {
		s.Forget(o.Lane)
		for _, key := range s.view.retiredKeys(o.Lane) {
			tombstones = append(tombstones, s.laneEntry(o.Lane, key, nil))
		}
	}
	if err := s.put(ctx, tombstones...); err != nil {
		return fmt.Errorf("remove the offset maps: %w", err)
	}
	return s.view.Barrier(ctx)
}

// retiredKeys returns the keys of a retired lane's gaps, seals and earlier openings.
func (v *View) retiredKeys(id model.Lane) []string {
	v.mu.RLock()
	defer v.mu.RUnlock()
	l := v.lanes[id]
	if l == nil || l.started() {
		return nil
	}
	t := trimSet{keys: slices.Clone(l.gapKeys)}
	for key, seal := range v.seals[id] {
		t.keys = append(t.keys, sealKey(seal, key.nonce))
	}
	t.addOpenings(id, l, math.MaxInt64) // as if the target had deleted every record
	return t.keys
}
