package service

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/failover"
	"lockstep/failover/failback"
	"lockstep/internal/base/parallel"
	"lockstep/internal/base/pause"
	"lockstep/internal/statelog"
	"lockstep/offsetsync"
	"lockstep/replicator"
	"lockstep/topicsync"
)

// failedOver is the state of a link whose target was promoted. The link copies nothing, and watches the old source: a producer
// that still writes there causes a split brain.
type failedOver struct {
	stop   offsetsync.Stop
	turned func() bool // reports whether a failback has reversed the direction, or is about to
}

// errFailoverUndone ends watchOldSource when the failover was undone, so that the link is restarted.
var errFailoverUndone = errors.New("the failover was undone")

// failoverStop returns the stop that ended a link, nil if something else did.
func failoverStop(err error) *offsetsync.Stop {
	if owned, ok := errors.AsType[*replicator.OwnedError](err); ok {
		return owned.Stop
	}
	return nil
}

// watchOldSource watches the old source until ctx ends, which is no error, or the stop is lifted.
func (r *running) watchOldSource(ctx context.Context, stop offsetsync.Stop) error {
	a, l := &failedOver{stop: stop}, r.link
	a.turned = func() bool { return l.Runs.Returning(stop) }
	r.failedOver.Store(a)
	if a.rests() {
		l.log.Info("link is idle while the other direction copies")
	} else {
		l.log.Warn("the target was promoted; this link no longer copies, and watches the old source for writes", "run", stop.ID, "at", stop.At)
	}
	defer parallel.Start(ctx, l.placement.Retire)()
	known := l.stateWatch.commands()
	for first := true; ; first = false {
		read, err := l.watchWithView(ctx, stop)
		if read { // a view that has not reached the end knows less than the one before it
			known = l.stateWatch.commands()
		}
		if errors.Is(err, statelog.ErrTruncated) {
			l.stateWatch.logTruncation(err)
			if err := l.stateWatch.restoreCommands(ctx, known); err != nil {
				l.log.Error("the failover could not be stored again", "error", err)
			}
		}
		switch {
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, errFailoverUndone), first && !read:
			return err
		}
		if !pause.For(ctx, watchEvery) { // the link's next start reports a lasting error
			return nil
		}
	}
}

// watchWithView starts the view, and watches the old source until the view ends or the stop is lifted. Its readers
// have ended when it returns, so none of them sees the incomplete state of a view that starts again. read says whether the view
// had reached the end of the state topic.
func (l *link) watchWithView(ctx context.Context, stop offsetsync.Stop) (read bool, err error) {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(l.View.Start(ctx))
	l.followed.Store(true)
	g.Go(func() error {
		if err := l.View.Barrier(ctx); err != nil {
			return err
		}
		read = true
		g.Go(func() error {
			l.lossWatch.Run(ctx)
			return nil
		})
		for w := failover.NewWatch(l.src, l.View, l.Runs, l.cfg.Name); ctx.Err() == nil; pause.For(ctx, watchEvery) {
			if lifted(l.View, stop) {
				return errFailoverUndone
			}
			l.splitBrainWatch.lookForIntruder(ctx, w, stop)
		}
		return nil
	})
	err = g.Wait()
	return read, err
}

func lifted(view *offsetsync.View, stop offsetsync.Stop) bool {
	return slices.ContainsFunc(view.Stops(), func(s offsetsync.Stop) bool { return s.ID == stop.ID && s.Lifted })
}

// withhold stores the initial stop of a reverse link, so that the link copies nothing until a failback releases it.
func (l *link) withhold(ctx context.Context) error {
	if l.cfg.ReverseOf == "" {
		return nil
	}
	if err := failback.Withhold(ctx, l.View, l.NewStore()); err != nil {
		return err
	}
	return l.View.Barrier(ctx)
}

// rests reports whether the link is idle because the other direction copies, as opposed to merely failed over.
func (a *failedOver) rests() bool { return a.stop.ID == failback.BirthStop || a.turned() }

// watchEvery is how often the old source is checked for new records.
const watchEvery = 2 * time.Second

// splitBrainWatch looks for records that are written to the source after a failover.
type splitBrainWatch struct {
	*linkEnv
	keeper   *topicsync.Keeper
	intruder atomic.Pointer[failover.Intruder] // the first such record
}

// Run watches the source for writes to topics that were failed over without the rest of the link, until ctx ends.
func (b *splitBrainWatch) Run(ctx context.Context) {
	w := failover.NewWatch(b.src, b.View, b.Runs, b.cfg.Name)
	for moved := b.Moved(); pause.For(ctx, watchEvery); {
		if now := b.Moved(); !maps.Equal(now, moved) {
			moved = now
			b.keeper.Wake() // after a discard, the mirrors are to lose their WRITE ACLs at once
		}
		if i := b.intruder.Load(); i != nil && !moved[i.Topic] {
			b.intruder.Store(nil)
		}
		for _, stop := range b.View.Stops() {
			if !stop.Lifted && len(stop.Topics) > 0 {
				b.lookForIntruder(ctx, w, stop)
			}
		}
	}
}

// lookForIntruder checks once whether a producer has written to the source topics that a stop covers. Only the first such
// record is reported.
func (b *splitBrainWatch) lookForIntruder(ctx context.Context, w *failover.Watch, stop offsetsync.Stop) {
	if b.intruder.Load() != nil {
		return
	}
	i, err := w.Look(ctx, stop)
	if err != nil || i == nil {
		return // an unreachable source is normal after a failover
	}
	b.intruder.Store(i)
	b.log.Error("split_brain: stop that producer; its records are on no other cluster", "topic", i.Topic, "partition", i.Partition, "offset", i.Offset, "at", i.At)
}

// splitBrain returns the first record that was written to the old source since a failover; nil while there is none, and once a
// failback has dealt with it.
func (r *running) splitBrain() *failover.Intruder {
	if r.link == nil || r.idle() {
		return nil
	}
	return r.link.splitBrainWatch.intruder.Load()
}

// takesNoOrders returns the error with which a failed-over or idle link rejects operators' commands; nil for other links.
func (r *running) takesNoOrders() error {
	switch over := r.failedOver.Load(); {
	case over == nil:
		return nil
	case over.rests():
		return fmt.Errorf("link %s is idle while the link in the other direction copies", r.cfg.Name)
	}
	return fmt.Errorf("link %[1]s has failed over to %[2]s: lockstep failback run %[1]s makes %[3]s the standby, lockstep failover discard %[1]s undoes an exercise, "+
		"and lockstep failover carry %[1]s carries over later commits", r.cfg.Name, r.cfg.Target, r.cfg.Source)
}
