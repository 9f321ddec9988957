package topicsync

import (
	"context"

	"lockstep/internal/model"
)

// Offered is a Lanes that records the offered lanes and copies nothing. It serves callers, such as a failback, that run a
// Syncer only to create topics.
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
