package service

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/failover"
	"lockstep/failover/failback"
	"lockstep/internal/base/parallel"
	"lockstep/internal/base/pause"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/statelog"
	"lockstep/offsetsync"
	"lockstep/replicator"
	"lockstep/topicsync"
)

// failedOver is the state of a link whose target was promoted. The link copies nothing, and watches the old source: a producer
// that still writes there causes a split brain.
type failedOver struct {
	*linkEnv
	stop offsetsync.Stop
}

// state does not depend on the view's stops, which are incomplete while the state topic is read again.
func (a *failedOver) state() linkstate.State {
	return linkstate.Of(linkstate.Records{Link: a.cfg, Stops: []offsetsync.Stop{a.stop}, Runs: a.Runs.Runs()})
}

// rests reports whether the link is idle because the other direction copies, as opposed to merely failed over.
func (a *failedOver) rests() bool { return a.state().Rests() }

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
	l := r.link
	a := &failedOver{&l.linkEnv, stop}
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
			if l.isLifted(stop) {
				return errFailoverUndone
			}
			l.splitBrainWatch.lookForIntruder(ctx, w, stop)
		}
		return nil
	})
	err = g.Wait()
	return read, err
}

// isLifted reports whether a discard or a failback has lifted a stop, as far as the view shows.
func (e *linkEnv) isLifted(stop offsetsync.Stop) bool {
	return slices.ContainsFunc(e.View.Stops(), func(s offsetsync.Stop) bool { return s.ID == stop.ID && s.Lifted })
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

// watchEvery is how often the old source is checked for new records.
const watchEvery = 2 * time.Second

// splitBrainWatch looks for records that are written to the source after a failover.
type splitBrainWatch struct {
	*linkEnv
	keeper   *topicsync.Keeper
	intruder atomic.Pointer[failover.Intruder] // the first such record
	after    latest[string]                    // the id of the stop that it was written after
}

// Run watches the source for writes to topics that were failed over without the rest of the link, until ctx ends.
func (b *splitBrainWatch) Run(ctx context.Context) {
	w := failover.NewWatch(b.src, b.View, b.Runs, b.cfg.Name)
	for moved := b.waveTopics(); pause.For(ctx, watchEvery); {
		if now := b.waveTopics(); !maps.Equal(now, moved) {
			moved = now
			b.keeper.Wake() // after a discard, the mirrors are to lose their WRITE ACLs at once
		}
		if i := b.intruder.Load(); i != nil && !moved[i.Topic] {
			b.intruder.Store(nil)
		}
		for _, f := range b.state().Failovers {
			if f.IsWave() {
				b.lookForIntruder(ctx, w, f.Stop)
			}
		}
	}
}

// lookForIntruder checks once whether a producer has written to the source topics that a stop covers. Only the first such
// record is reported.
func (b *splitBrainWatch) lookForIntruder(ctx context.Context, w *failover.Watch, stop offsetsync.Stop) {
	state, after := b.state(), b.after.Load()
	w.Ignores = state.Excludes
	if i := b.intruder.Load(); i != nil && !w.Ignores(i.Topic) && (after == stop.ID || state.InEffect(after)) {
		return
	}
	b.intruder.Store(nil)
	i, err := w.Look(ctx, stop)
	if err != nil || i == nil {
		return // an unreachable source is normal after a failover
	}
	b.after.Store(stop.ID)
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
