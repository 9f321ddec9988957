package member

import (
	"context"
	"errors"
	"testing"
	"time"
)

// await fails the test when a channel stays silent.
func await(t *testing.T, what string, c <-chan struct{}) {
	t.Helper()
	select {
	case <-c:
	case <-time.After(20 * time.Second):
		t.Fatalf("not reached: %s", what)
	}
}

// Leader-only tasks return before leadership is given up, restart with the next leadership, and stop with the link.
//
//lockstep:race
func TestLeadership_TasksHaveReturnedWhenItEnds(t *testing.T) {
	t.Parallel()
	o := newLeadership()
	began, ended, finish := make(chan struct{}, 1), make(chan struct{}, 1), make(chan struct{})
	life, end := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() {
		done <- o.whileLeader(life, func(ctx context.Context) error {
			began <- struct{}{}
			<-ctx.Done()
			<-finish
			ended <- struct{}{}
			return nil
		})
	}()
	if o.active() {
		t.Error("it is open before anybody leads")
	}
	for range 3 {
		term, lose := context.WithCancel(t.Context())
		closed := make(chan struct{})
		go func() { o.hold(term); close(closed) }()
		await(t, "the work begins", began)
		lose()
		select {
		case <-closed:
			t.Fatal("leadership was given up while the work went on")
		case <-time.After(20 * time.Millisecond):
		}
		finish <- struct{}{}
		await(t, "the work ends", ended)
		await(t, "the leadership ends", closed)
	}
	end()
	if err := <-done; err != nil {
		t.Errorf("each: %v", err)
	}
}

//lockstep:race
func TestLeadership_ErrorEndsTheTask(t *testing.T) {
	t.Parallel()
	o := newLeadership()
	term, lose := context.WithCancel(t.Context())
	closed := make(chan struct{})
	go func() { o.hold(term); close(closed) }()
	fault := errors.New("the target is another cluster")
	if err := o.whileLeader(t.Context(), func(context.Context) error { return fault }); !errors.Is(err, fault) {
		t.Errorf("each: %v", err)
	}
	lose()
	await(t, "the leadership ends", closed)
}
