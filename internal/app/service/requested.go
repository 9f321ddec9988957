package service

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"lockstep/api"
)

// requestedTasks runs the tasks that requests start. A task outlives its request, but not the link or this node's time as the leader.
type requestedTasks struct {
	link  string
	tasks chan func(context.Context)
}

// Run runs the tasks until ctx ends, and waits for them.
func (r *requestedTasks) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	for {
		select {
		case task := <-r.tasks:
			wg.Go(func() { task(ctx) })
		case <-ctx.Done():
			return
		}
	}
}

// start hands a task to Run. command does the same without the service.
func (r *requestedTasks) start(ctx context.Context, command string, task func(context.Context)) error {
	select {
	case r.tasks <- task:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(startWait):
		return &api.Error{Status: http.StatusServiceUnavailable, Code: api.CodeNotReady, Message: fmt.Sprintf("link %s has not started yet", r.link),
			Hint: "lockstep status shows what it waits for; " + command + " needs no service"}
	}
}

// active returns a link that has neither stopped nor been failed over.
func (r *running) active() (*link, error) {
	switch {
	case r.over():
		return nil, stoppedError(r)
	case r.failedOver.Load() != nil:
		return nil, api.Refused("lockstep status shows the active links", "link %s does not copy: it was failed over, or the other direction is active", r.cfg.Name)
	}
	return r.link, nil
}
