package service

import (
	"context"
	"slices"
	"time"

	"lockstep/failover"
	"lockstep/internal/base/pause"
)

// watchAddresses checks until ctx ends that the brokers' addresses lead to the right brokers, for the failover verdict.
func (l *link) watchAddresses(ctx context.Context) {
	const every = 5 * time.Second
	for wait := time.Duration(0); l.cfg.Allows().Failover && pause.For(ctx, wait); wait = every {
		found := slices.Concat(failover.AddressFindings(ctx, l.src), failover.AddressFindings(ctx, l.Dst))
		l.facts.wrongAddresses.Store(&found)
	}
}
