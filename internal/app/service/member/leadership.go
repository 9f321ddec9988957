package member

import (
	"context"
	"sync"
)

// leadership runs the tasks that only one node of a cluster runs: the sync of topics, groups, configs and ACLs. It is active on the
// leader, as long as that node uses the cluster's active configuration.
type leadership struct {
	mu      sync.Mutex // guards the fields below
	term    context.Context
	changed chan struct{} // closed when term changes
	busy    sync.WaitGroup
}

func newLeadership() *leadership { return &leadership{changed: make(chan struct{})} }

// hold lets leader-only tasks run until ctx is cancelled, then waits for them to return.
func (l *leadership) hold(ctx context.Context) {
	l.change(func() { l.term = ctx })
	<-ctx.Done()
	l.change(func() { l.term = nil })
	l.busy.Wait()
}

func (l *leadership) change(to func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	to()
	close(l.changed)
	l.changed = make(chan struct{})
}

// active reports whether leader-only tasks may run.
func (l *leadership) active() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.term != nil
}

// each calls fn each time this node becomes the leader, until ctx ends; fn's context ends with the leadership. It returns fn's error.
func (l *leadership) each(ctx context.Context, fn func(context.Context) error) error {
	for ctx.Err() == nil {
		term, changed := l.enter()
		if term == nil {
			select {
			case <-changed:
			case <-ctx.Done():
			}
			continue
		}
		if err := l.call(ctx, term, fn); err != nil {
			return err
		}
		select { // fn may end before the leadership does
		case <-term.Done():
		case <-ctx.Done():
		}
	}
	return nil
}

// enter returns the present term, which has to be left; nil when there is none.
func (l *leadership) enter() (term context.Context, changed <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.term != nil {
		l.busy.Add(1)
	}
	return l.term, l.changed
}

func (l *leadership) call(ctx, term context.Context, fn func(context.Context) error) error {
	defer l.busy.Done()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(term, cancel)()
	return fn(ctx)
}
