package failover

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// topic is a state topic in memory. Each reader has its own Journal and Sightings, as processes do.
type topic struct {
	mu      sync.Mutex // guards the fields below
	entries []statelog.Entry
	broken  error // returned by every write
}

func (l *topic) Put(ctx context.Context, entries ...statelog.Entry) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.broken != nil {
		return l.broken
	}
	l.entries = append(l.entries, entries...)
	return context.Cause(ctx)
}

func (l *topic) breakWith(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.broken = err
}

// reader is one process's view of the topic.
type reader struct {
	topic *topic
	of    map[string]func(statelog.Entry) error

	mu   sync.Mutex // guards next
	next int
}

func (l *topic) reader() *reader {
	return &reader{topic: l, of: map[string]func(statelog.Entry) error{}}
}

func (r *reader) Handle(kind string, fn func(statelog.Entry) error) { r.of[kind] = fn }

func (r *reader) Barrier(ctx context.Context) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.topic.mu.Lock()
	news := r.topic.entries[r.next:]
	r.next = len(r.topic.entries)
	r.topic.mu.Unlock()
	for _, e := range news {
		parts, _ := statelog.SplitKey(e.Key)
		if fn := r.of[parts[0]]; fn != nil {
			if err := fn(e); err != nil {
				return err
			}
		}
	}
	return context.Cause(ctx)
}

// follow delivers new records to the reader until the test ends.
func (r *reader) follow(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for tick := time.NewTicker(10 * time.Millisecond); ; {
			select {
			case <-tick.C:
				_ = r.Barrier(ctx)
			case <-ctx.Done():
				tick.Stop()
				return
			}
		}
	}()
	t.Cleanup(func() { cancel(); <-done })
}

// machine is a process that reads the topic and can take the lease.
func (l *topic) machine(t *testing.T) *Journal {
	t.Helper()
	r := l.reader()
	j := NewJournal(r, l)
	if err := r.Barrier(t.Context()); err != nil {
		t.Fatal(err)
	}
	r.follow(t)
	return j
}

var t0 = time.Date(2026, 3, 1, 12, 30, 0, 0, time.UTC)

func aRun(id string, actions []Action) model.FailoverRun {
	run := model.FailoverRun{ID: id, Began: t0, Plan: model.FailoverPlan{Link: "dr", Kind: model.KindFailover, Steps: Steps(actions)}}
	for i := range run.Plan.Steps {
		run.Plan.Steps[i].State = model.RunWaiting
	}
	return run
}

func hold(t *testing.T, j *Journal, run string, takeOver bool) (context.Context, *Hold) {
	t.Helper()
	ctx, h, err := j.Hold(t.Context(), run, takeOver)
	if err != nil {
		t.Fatal(err)
	}
	return ctx, h
}

var errDead = errors.New("the process died")
