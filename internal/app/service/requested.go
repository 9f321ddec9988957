package service

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"lockstep/api"
)

// requestedWait is how long a requested task waits for a link that has only just started.
const requestedWait = 2 * time.Second

// runRequested runs the tasks that requests start, until ctx ends, and waits for them. So a task outlives its request, but not
// the link or this node's time as the leader.
func (l *link) runRequested(ctx context.Context) {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	for {
		select {
		case task := <-l.requested:
			tasks.Go(func() { task(ctx) })
		case <-ctx.Done():
			return
		}
	}
}

// start hands a task to runRequested. command does the same without the service.
func (l *link) start(ctx context.Context, command string, task func(context.Context)) error {
	select {
	case l.requested <- task:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(requestedWait):
		return &api.Error{Status: http.StatusServiceUnavailable, Code: api.CodeNotReady, Message: fmt.Sprintf("link %s has not started yet", l.cfg.Name),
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
