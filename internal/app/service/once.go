package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/parallel"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/reads"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/topicsync"
)

// runOnce is attend for run --once. It rejects a source that was replaced.
func (l *link) runOnce(ctx context.Context) error {
	defer l.noteOnce(ctx)
	defer l.repartitioning.copier.Start(ctx)()
	tasks := []func(context.Context){l.cutter.Run}
	if l.cfg.KeepsTransactions() {
		tasks = append(tasks, newSourceNotes(&l.linkEnv).Run) // stores which topics have transactions
	}
	defer parallel.Start(ctx, tasks...)()
	defer l.syncer.Close()
	if err := l.refuseReplaced(); err != nil {
		return err
	}
	err := l.copyOnce(ctx)
	if errors.Is(err, topicsync.ErrClusterChanged) {
		_, _ = l.manager.LookAtSource(ctx) // refuseReplaced reads the result
	}
	return cmp.Or(l.refuseReplaced(), err)
}

func (l *link) refuseReplaced() error {
	r, _ := l.manager.Replaced()
	if r == nil {
		return nil
	}
	return model.Refused(model.LaneAdvice(model.ReasonSourceReplaced, model.Lane{Link: l.cfg.Name}, 0).Wrap(errors.New("the source was replaced: " + r.Detail)))
}

// copyOnce copies what the source holds now: the ends are taken after every lane is known, and it returns when all of
// them have been reached. Lanes that cannot be copied make it partly done.
func (l *link) copyOnce(ctx context.Context) error {
	if err := l.schemaSync.startOnce(ctx); err != nil {
		return err
	}
	if err := l.beginOnce(ctx); err != nil {
		return err
	}
	sinksErr := l.sinkSearch.once(ctx) // before the ACLs, which include those of synced groups
	if err := l.keeper.Once(ctx); err != nil {
		return err
	}
	endsAt := time.Now()
	ends, err := l.presentEnds(ctx)
	if err != nil {
		return err
	}
	if err := l.schemaSync.syncOnce(ctx); err != nil { // for the records that were written since the first sync
		return model.Partial(err)
	}
	failed := l.failedTopics()
	for {
		done, stopped := l.manager.Reached(ends)
		if err := l.schemaSync.syncLearned(ctx); err != nil {
			return model.Partial(err)
		}
		if also, alsoStopped := l.repartitioning.copier.Reached(endsAt); done && also {
			stopped = append(stopped, alsoStopped...)
			l.manager.FinishLanes(ctx)
			l.refresher.restoreConfigs(ctx)
			l.warnOfLostKeys(ctx)
			if err := l.groups.syncOnce(ctx); err != nil {
				return model.Partial(err)
			}
			if err := notCopied(l.log, failed, stopped); err != nil {
				return err
			}
			if err := cmp.Or(sinksErr, l.cutter.await(ctx, endsAt)); err != nil {
				return model.Partial(err)
			}
			return nil
		}
		if !pause.For(ctx, 20*time.Millisecond) {
			return model.Partial(errors.New("interrupted before everything was copied"))
		}
	}
}

// beginOnce starts the lanes, and refreshes the link if that was requested.
func (l *link) beginOnce(ctx context.Context) (err error) {
	if err := l.sliceOnce(ctx); err != nil {
		return err
	}
	if err := l.syncer.Once(ctx); err != nil {
		return err
	}
	l.ready.Store(true)
	r := l.how.Refresh
	if r == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	// The passes recreate lost mirrors meanwhile. If they fail, the lanes that wait for them say so.
	defer parallel.Start(ctx, func(ctx context.Context) { _ = l.syncer.Run(ctx) })()
	r.Steps, err = l.refresher.refresh(ctx, r.Order)
	return err
}

// noteOnce stores the inputs of the failover verdict at the end of run --once. A service stores them continuously.
func (l *link) noteOnce(ctx context.Context) {
	if !l.ready.Load() || !l.cfg.Allows().Failover {
		return
	}
	newSourceNotes(&l.linkEnv).note(ctx)
	l.inventoryKeeper.survey(ctx)
	if err := l.inventoryKeeper.store(ctx, l.groups.Last()); err != nil && ctx.Err() == nil {
		l.log.Warn("cannot store the source's topics and groups", "error", err)
	}
	l.inventoryKeeper.storeReads(ctx, new(reads.Tracker))
	if l.View.Barrier(ctx) == nil { // for the report on the lanes, which says whether any is transactional
		newStableOffsets(&l.linkEnv).store(ctx)
		l.inventoryKeeper.expireShiftAcks(ctx)
	}
}

// presentEnds asks the source's leaders how far each lane can be read now.
func (l *link) presentEnds(ctx context.Context) (map[model.Lane]int64, error) {
	parts := xslices.Map(l.manager.Status().Lanes, func(s model.LaneStatus) kafka.Part { return kafka.Part{Topic: s.Topic, Partition: s.Partition} })
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	ends := make(map[model.Lane]int64, len(parts))
	for p, o := range l.src.ListOffsets(ctx, parts, kafka.AtEnd, l.cfg.Isolation != "read_uncommitted") {
		if o.Err != nil {
			return nil, fmt.Errorf("list the end offset of %s: %w", p, o.Err)
		}
		ends[model.Lane{Link: l.cfg.Name, Topic: p.Topic, Partition: p.Partition}] = o.Offset
	}
	return ends, nil
}

// failedTopics describes the topics that should be copied and are not.
func (l *link) failedTopics() (failed []string) {
	for _, t := range l.syncer.Topics() {
		switch t.State {
		case topicsync.TopicFailed, topicsync.TopicWaiting, topicsync.TopicTargetLost:
			l.log.Error("topic not copied", "topic", t.Topic, "state", t.State, "detail", t.Detail, "remedy", t.Remedy)
			failed = append(failed, fmt.Sprintf("%s:%s (%s): %s", l.cfg.Name, t.Topic, t.State, t.Detail))
		case topicsync.TopicCopied, topicsync.TopicSkipped, topicsync.TopicSourceDeleted:
		}
	}
	return failed
}

// notCopied returns an error that lists the first topics and lanes with their reasons, or nil if there are none. It logs the others.
func notCopied(log *slog.Logger, topics []string, lanes []model.LaneStatus) error {
	const shown = 10
	var counts []string
	if len(topics) > 0 {
		counts = append(counts, phrase.GroupedCount(len(topics), "topic"))
	}
	if len(lanes) > 0 {
		counts = append(counts, phrase.GroupedCount(len(lanes), "lane"))
	}
	if len(counts) == 0 {
		return nil
	}
	items := slices.Clone(topics)
	for _, s := range lanes {
		items = append(items, strings.TrimSuffix(fmt.Sprintf("%s (%s): %s", s.Lane, cmp.Or(string(s.Reason), string(s.State)), s.Detail), ": "))
	}
	if slices.Sort(items); len(items) > shown {
		for _, item := range items[shown:] {
			log.Warn("not copied", "detail", item)
		}
		items = append(items[:shown], fmt.Sprintf("%d more, which the log names", len(items)-shown))
	}
	return model.Partial(fmt.Errorf("%s could not be copied:\n  - %s", strings.Join(counts, " and "), strings.Join(items, "\n  - ")))
}
