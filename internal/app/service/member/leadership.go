package member

import (
	"context"
	"sync"
)

// leadership runs the tasks that only one node of a cluster runs: the sync of topics, groups, configs and ACLs. It is active on the
// leader, as long as that node uses the cluster's active configuration.
type leadership struct {
	mu        sync.Mutex      // guards the fields below
	leaderCtx context.Context // nil unless this node is the active leader
	changed   chan struct{}   // closed when leaderCtx changes
	tasks     sync.WaitGroup
}

func newLeadership() *leadership { return &leadership{changed: make(chan struct{})} }

// hold lets leader-only tasks run until ctx is cancelled, then waits for them to return.
func (l *leadership) hold(ctx context.Context) {
	l.change(func() { l.leaderCtx = ctx })
	<-ctx.Done()
	l.change(func() { l.leaderCtx = nil })
	l.tasks.Wait()
}

func (l *leadership) change(update func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	update()
	close(l.changed)
	l.changed = make(chan struct{})
}

// active reports whether leader-only tasks may run.
func (l *leadership) active() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.leaderCtx != nil
}

// whileLeader calls fn each time this node becomes the leader, until ctx ends or fn fails. The context of fn ends with the leadership.
func (l *leadership) whileLeader(ctx context.Context, fn func(context.Context) error) error {
	for ctx.Err() == nil {
		leaderCtx, changed := l.beginTask()
		if leaderCtx == nil {
			select {
			case <-changed:
			case <-ctx.Done():
			}
			continue
		}
		if err := l.runTask(ctx, leaderCtx, fn); err != nil {
			return err
		}
		select { // fn may end before the leadership does
		case <-leaderCtx.Done():
		case <-ctx.Done():
		}
	}
	return nil
}

// beginTask registers a task and returns the leadership's context, which the caller must pass to runTask. If this node is not
// the active leader, the context is nil and nothing is registered.
func (l *leadership) beginTask() (leaderCtx context.Context, changed <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.leaderCtx != nil {
		l.tasks.Add(1)
	}
	return l.leaderCtx, l.changed
}

// runTask runs the task that beginTask has registered. The context of fn ends with ctx or leaderCtx.
func (l *leadership) runTask(ctx, leaderCtx context.Context, fn func(context.Context) error) error {
	defer l.tasks.Done()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(leaderCtx, cancel)()
	return fn(ctx)
}
