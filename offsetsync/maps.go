package offsetsync

import "lockstep/internal/model"

// Mapped is a lane's offset map with the identity of its source and target topics.
type Mapped struct {
	Identity model.Identity
	Opening  uint64 // number of the newest opening
	Map      *Map   // a snapshot that the caller owns
	Fault    error  // if not nil, the map must not be used
	HeldFrom *int64 // of the newest opening
}

// Maps returns the maps of all lanes for which View.Lane reports true. It costs far less than calling Lane for each.
func (v *View) Maps() map[model.Lane]Mapped {
	v.mu.RLock()
	defer v.mu.RUnlock()
	out := make(map[model.Lane]Mapped, len(v.lanes))
	for id, l := range v.lanes {
		if m := l.mapped(); m.Map != nil {
			out[id] = m
		}
	}
	return out
}

// Mapped returns one lane's entry of Maps, or the zero value if there is none.
func (v *View) Mapped(id model.Lane) Mapped {
	v.mu.RLock()
	defer v.mu.RUnlock()
	if l := v.lanes[id]; l != nil {
		return l.mapped()
	}
	return Mapped{}
}

func (l *lane) mapped() Mapped {
	if !l.started() {
		return Mapped{}
	}
	o := l.newest()
	return Mapped{Identity: o.Identity, Opening: o.N, Map: l.mapSnapshot(), Fault: l.fault, HeldFrom: o.HeldFrom}
}
