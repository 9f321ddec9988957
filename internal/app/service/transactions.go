package service

import (
	"context"
	"time"

	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/pause"
	"lockstep/internal/feature/atrisk"
)

// stableOffsets stores up to where the copied transactions are whole. A node makes a new one each time it starts to lead.
type stableOffsets struct {
	*linkEnv
	tracker *atrisk.Tracker
}

func newStableOffsets(e *linkEnv) *stableOffsets {
	cursors := func() atrisk.Cursors { return atrisk.Cursors{Link: e.cfg.Name, Lanes: e.View.Maps()} }
	return &stableOffsets{e, &atrisk.Tracker{Source: e.src, Log: e.Stable, Cursors: cursors}}
}

// Run stores the offsets until ctx ends. The interval grows with the link, from two to ten seconds.
func (s *stableOffsets) Run(ctx context.Context) {
	for s.cfg.Allows().Failover && pause.For(ctx, min(2*time.Second+time.Duration(len(s.View.Lanes()))*2*time.Millisecond, 10*time.Second)) {
		s.store(ctx)
	}
}

// store sends no request on a link without transactions.
func (s *stableOffsets) store(ctx context.Context) {
	if s.src.IsArchive() || len(s.Seen.TransactionalTopics()) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	link := *s.selection.Load()
	moved := s.state().HandedOver()
	claim, _ := s.View.Claim()
	err := s.tracker.Step(ctx, claim.SourceCluster, func(topic string) bool {
		selected, _ := link.Selects(topic)
		return selected
	}, moved)
	if err != nil {
		s.log.Debug("cannot store up to where transactions are whole", "error", err)
	}
}
