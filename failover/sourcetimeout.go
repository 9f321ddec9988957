package failover

import (
	"context"
	"time"

	"lockstep/internal/base/waiting"
)

const (
	// sourceTimeout bounds requests to the source. It is short, so that a source that is down does not delay the failover.
	sourceTimeout = 2 * time.Second
	// plannedSourceTimeout replaces that and listTimeout in a planned failover, which must not take a slow source for a lost one.
	plannedSourceTimeout = 30 * time.Second
)

type plannedKey struct{}

// waitingForSource returns a context in which sourceLimit is that of a planned failover, if the source is needed.
func waitingForSource(ctx context.Context, needed bool) context.Context {
	return context.WithValue(ctx, plannedKey{}, needed)
}

// sourceLimit returns how long a read of the source may take. unplanned is its limit in an emergency.
func sourceLimit(ctx context.Context, unplanned time.Duration) time.Duration {
	if planned, _ := ctx.Value(plannedKey{}).(bool); planned {
		return max(unplanned, waiting.AtMost(ctx, plannedSourceTimeout))
	}
	return unplanned
}
