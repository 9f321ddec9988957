package service

import (
	"context"
	"sync"

	"lockstep/config"
	"lockstep/internal/base/parallel"
)

// taskConfig is the configuration of a background task that restarts when it changes.
type taskConfig struct {
	mu      sync.Mutex // guards the fields below
	cfg     *config.Config
	changed chan struct{} // closed when cfg changes
}

func newTaskConfig(cfg *config.Config) *taskConfig {
	return &taskConfig{cfg: cfg, changed: make(chan struct{})}
}

// run calls task with each configuration until ctx ends. A call is cancelled and has returned before the next one starts.
func (t *taskConfig) run(ctx context.Context, task func(context.Context, *config.Config)) {
	for ctx.Err() == nil {
		cfg, changed := t.get()
		stop := parallel.Start(ctx, func(ctx context.Context) { task(ctx, cfg) })
		select {
		case <-changed:
		case <-ctx.Done():
		}
		stop()
	}
}

func (t *taskConfig) get() (cfg *config.Config, changed <-chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.cfg, t.changed
}

func (t *taskConfig) set(next *config.Config) {
	t.mu.Lock()
	defer t.mu.Unlock()
	close(t.changed)
	t.cfg, t.changed = next, make(chan struct{})
}
