package offsetsync

// Adoption says that a lane resumed after records that another program had copied.
type Adoption struct {
	// To is the target offset below which the other program wrote.
	To int64 `json:"to"`
}

// inheritedBy returns the adoption that the opening after prev carries on. A rebuild or another topic ends it.
func (o Opening) inheritedBy(next Opening) *Adoption {
	if _, same := merge(o.Identity, next.Identity); !same || next.Anew || next.Recreated {
		return nil
	}
	return o.Adoption
}
