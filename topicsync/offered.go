package topicsync

import (
	"context"

	"lockstep/internal/model"
)

// Offered collects the lanes of a Syncer that only has to create topics.
type Offered map[model.Lane]model.Identity

// Offer implements Lanes.
func (r Offered) Offer(_ context.Context, _ string, lanes []Ready) error {
	for _, l := range lanes {
		r[l.Lane] = l.Identity
	}
	return nil
}

// Gone implements Lanes.
func (r Offered) Gone(_ context.Context, lanes []model.Lane, _ model.Reason) {
	for _, l := range lanes {
		delete(r, l)
	}
}

// Leave implements Lanes.
func (r Offered) Leave(context.Context, []string) {}
