package service

import (
	"context"
	"log/slog"
	"time"

	"github.com/google/uuid"

	"lockstep/cluster"
	"lockstep/config"
	"lockstep/internal/base/pause"
	"lockstep/internal/model"
)

const cleanStopTime = 5 * time.Second

// Copy runs links once inside a command: without a data directory and without listeners.
type Copy struct{ n *Node }

// NewCopy prepares the links of cfg. It sends no request.
func NewCopy(cfg *config.Config, log *slog.Logger) (Copy, error) {
	rules, err := openRules(cfg)
	if err != nil {
		return Copy{}, err
	}
	return Copy{newNode(&Settings{First: cfg}, Options{Logger: log}, rules, &cluster.Home{ID: uuid.NewString()})}, nil
}

// Lanes returns the lanes of all links.
func (c Copy) Lanes() []model.LaneStatus { return c.n.Lanes() }

// Run takes the links from any other process, and copies up to the sources' end offsets.
func (c Copy) Run(ctx context.Context) error {
	how := Mode{Once: true, TakeOver: true}
	defer c.n.links.close()
	if err := c.n.links.make(c.n.cfg, c.n.rules, how); err != nil {
		return err
	}
	// Requests in flight get a moment to finish. If they do not, the next run recovers.
	hard, stop := pause.Outlast(ctx, cleanStopTime, nil)
	defer stop()
	return c.n.links.run(ctx, hard, how)
}
