package service

import (
	"context"
	"errors"
	"time"

	"lockstep/internal/base/waiting"
)

const (
	// requestStall is how long a request waits without progress. It is below the client's timeout of 30 seconds, so that the
	// client receives the cause.
	requestStall = 20 * time.Second
	// runStall is the same for a failover, which may outlive its request, but must not resume unattended hours later.
	runStall = 10 * time.Minute
)

// limitWaits calls do, and ends it with the cause when one of its waits lasts for limit without progress.
func limitWaits(ctx context.Context, limit time.Duration, do func(context.Context) error) error {
	ctx, stop := waiting.Track(ctx, waiting.Options{Limit: limit})
	defer stop()
	err := do(ctx)
	if gaveUp, ok := errors.AsType[*waiting.LimitError](context.Cause(ctx)); ok && err != nil {
		return gaveUp
	}
	return err
}
