// Package parallel runs calls that cannot fail: a few at a time, or in the background. Calls that return an error use errgroup.
package parallel

import (
	"context"
	"sync"

	"golang.org/x/sync/errgroup"
)

// For calls do for 0 to n-1, at most limit calls at a time, and returns when all have returned.
func For(n, limit int, do func(i int)) {
	var g errgroup.Group
	g.SetLimit(limit)
	for i := range n {
		g.Go(func() error { do(i); return nil })
	}
	_ = g.Wait() // no call fails
}

// Start runs each task in a goroutine. stop ends their context, and returns when all have returned.
func Start(ctx context.Context, tasks ...func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	for _, task := range tasks {
		wg.Go(func() { task(ctx) })
	}
	return func() {
		cancel()
		wg.Wait()
	}
}
