package service

import (
	"context"
	"time"

	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/pause"
	"lockstep/internal/feature/atrisk"
)

// keepStableOffsets stores up to where the copied transactions are whole, until ctx ends. The interval grows with the link, from two to
// ten seconds.
func (l *link) keepStableOffsets(ctx context.Context) {
	tracker := l.newTracker()
	for l.cfg.Allows().Failover && pause.For(ctx, min(2*time.Second+time.Duration(len(l.View.Lanes()))*2*time.Millisecond, 10*time.Second)) {
		l.storeStableOffsets(ctx, tracker)
	}
}

func (l *link) newTracker() *atrisk.Tracker {
	return &atrisk.Tracker{Source: l.src, Log: l.Stable, Cursors: func() atrisk.Cursors { return atrisk.Cursors{Link: l.cfg.Name, Lanes: l.View.Maps()} }}
}

// storeStableOffsets sends no request on a link without transactions.
func (l *link) storeStableOffsets(ctx context.Context, tracker *atrisk.Tracker) {
	if l.src.IsArchive() || len(l.Seen.TransactionalTopics()) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	link := *l.selection.Load()
	moved := l.Standby(link).HandedOver()
	claim, _ := l.View.Claim()
	err := tracker.Step(ctx, claim.SourceCluster, func(topic string) bool {
		selected, _ := link.Selects(topic)
		return selected
	}, moved)
	if err != nil {
		l.log.Debug("cannot store up to where transactions are whole", "error", err)
	}
}
