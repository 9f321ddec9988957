package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"lockstep/config"
	"lockstep/internal/app/service/apiview"
	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/rules"
	"lockstep/topicsync"
	"lockstep/topicsync/drift"
	"lockstep/topicsync/trim"
)

// newTopics sets up the trimmer and the sync of topics, topic configs, ACLs and quotas. It must be called before the view
// starts to read the state topic.
func (l *link) newTopics(cfg config.Link, all *config.Config, log *slog.Logger) {
	l.trimmer = trim.New(trim.Options{Link: cfg.Name, Source: l.src, Target: l.Dst, Maps: heldMaps{trim.Durable{View: l.View}, l.groups.Last}, Topics: l.trimmable,
		Made: l.Configs.Made, Opened: l.Configs.Opened, Logger: l.log})
	l.syncer = topicsync.New(topicsync.Options{Link: cfg, Links: all.Links, Src: l.src, Dst: l.Dst, Lanes: l, Logger: log, Known: l.Known,
		Stored: l.stored, Moved: l.Moved, Journal: l.Configs, Open: l.trimmer.CanNew,
		Assigned: func(match func(string) bool) []model.Lane { return l.placement.Assigned(match) }})
	l.abandoned = make(map[string]bool)
	var parts []drift.Part
	parts, l.configSync = l.Parts(l.src, all, cfg, l.trimmer.Can, l.trimmer.Forbidden, func() *rules.Set { return l.manager.Rules() }, l.log)
	l.keeper = topicsync.NewKeeper(topicsync.KeeperOptions{Parts: parts, Scope: l.scope, Held: l.holdsSettings, Logger: l.log})
}

// holdsSettings returns why the link must not change the target, or "": the link is paused or superseded, or its source was replaced.
func (l *link) holdsSettings() string {
	h := l.holdsGroups()
	return cmp.Or(h.Writes, h.Source)
}

// Prepare implements topicsync.Preparer. A paused link prepares only topics that it has never copied, as it also creates them:
// their first records follow the resume at once.
func (l *link) Prepare(ctx context.Context, s drift.Scope) map[string]error {
	if l.holdsGroups().Source != "" || l.manager.Superseded() != nil {
		return nil
	}
	paused, ended := l.holdsSettings() != "", l.EndedTopics()
	s.Topics = slices.DeleteFunc(s.Topics, func(t drift.Topic) bool {
		return ended[t.Src] || l.madeAgain(t) || paused && l.Copied(t)
	})
	return l.configSync.Prepare(ctx, s)
}

// syncConfigs syncs the configs of one source topic, as far as a pass would. It returns only retriable errors.
func (l *link) syncConfigs(ctx context.Context, topic string) error {
	s, ok := l.scope()
	if !ok {
		return errors.New("the topics have not been checked yet")
	}
	if !s.Link.Configs.Sync || l.holdsSettings() != "" {
		return nil
	}
	s.Now, s.Topics = time.Now(), slices.DeleteFunc(s.Topics, func(t drift.Topic) bool { return t.Src != topic })
	if err := l.configSync.Sync(ctx, s)[topic]; err != nil && kafka.Retriable(err) {
		return err
	}
	return nil
}

// trimmable returns the topics whose mirrors may be trimmed now.
func (l *link) trimmable() []drift.Topic {
	s, ok := l.scope()
	if !ok || l.holdsSettings() != "" || !s.Link.Configs.Trims() {
		return nil
	}
	s.Topics = l.withoutFinished(s.Topics)
	unwatched := l.namedTopics(s.Topics, func(lane *model.LaneStatus) bool { return lane.State != model.StateCopying })
	return slices.DeleteFunc(s.Topics, func(t drift.Topic) bool { return unwatched[t.Src] }) // only a copying lane would notice a recreated topic
}

// syncTopics executes lockstep topics sync.
func (l *link) syncTopics(ctx context.Context, o model.Order) ([]model.OrderStep, error) {
	if err := l.atWork(); err != nil {
		return nil, err
	}
	for _, p := range l.Pauses() {
		if p.FailedOver && slices.Contains(o.Topics, p.Topic) {
			return nil, fmt.Errorf("topic %s was failed over; %s", p.Topic, model.WaveAdvice(l.cfg.Name).String())
		}
	}
	scope, _ := l.scope()
	if unknown := apiview.NotCopied(scope, o.Topics); len(unknown) > 0 {
		return nil, fmt.Errorf("topics %q are not copied by link %s; lockstep topics list --all shows why", unknown, l.cfg.Name)
	}
	order := drift.Order{Topics: o.Topics, DryRun: o.DryRun, Takeover: true, Confirm: o.Confirm}
	for _, k := range o.Kinds {
		order.Kinds = append(order.Kinds, drift.Kind(k))
	}
	l.configSync.Forget()
	if o.Trim {
		return l.syncAndTrim(ctx, scope, order, o.By)
	}
	r, err := l.keeper.Order(ctx, order)
	if err != nil {
		return nil, err
	}
	return syncSteps(l.cfg.Name, r), nil
}

// syncSteps converts the report of a topic sync to steps: the action taken on each difference, or the reason for none.
func syncSteps(link string, r topicsync.Report) []model.OrderStep {
	var steps []model.OrderStep
	for _, i := range r.Items() {
		s := model.OrderStep{Subject: subjectOf(link, i), State: string(i.State), Does: i.Does, Done: i.Done, CanUndo: true}
		switch {
		case i.Err != nil:
			s.Error = i.Err.Error()
		case i.Does == "":
			if i.State == drift.Opened || i.State == drift.Excluded || i.State == drift.Staged || i.State == drift.Default {
				continue
			}
			s.Refused = i.Why
			if i.Remedy != "" {
				s.Refused += "; " + i.Remedy
			}
		}
		steps = append(steps, s)
	}
	for _, kind := range slices.Sorted(maps.Keys(r.Outcomes)) {
		if o := r.Outcomes[kind]; o.Condition == drift.Unreachable || o.Condition == drift.Partly {
			steps = append(steps, model.OrderStep{Subject: link + " " + string(kind), State: string(o.Condition), Refused: o.Why})
		}
	}
	return steps
}

// subjectOf names an item, as "dr:orders retention.ms".
func subjectOf(link string, i drift.Item) string {
	s := link
	if i.Topic != "" {
		s += ":" + i.Topic
	}
	if i.Name != "" {
		return s + " " + i.Name
	}
	return s + " " + string(i.Kind)
}

// scope returns the topics of the last pass whose configs and ACLs are synced. These mirrors are listed as orphans, and left
// unchanged:
//   - those that were failed over, which belong to the target now;
//   - those whose source topic is gone, which must not count as foreign topics;
//   - those whose topic was or may have been recreated, until an operator accepts the new one or a lane rules that out;
//   - those that are being refreshed.
func (l *link) scope() (drift.Scope, bool) {
	s, ok := l.syncer.Scope()
	s.Link = l.Sinks.Apply(s.Link)
	s.Foreign, s.Topics = slices.Clone(s.Foreign), slices.Clone(s.Topics)
	moved := l.Moved()
	s.Moved = l.Applications(moved.Topics())
	for src, dst := range l.Configs.Copies() {
		selected, _ := s.Link.Selects(src)
		if i, found := slices.BinarySearch(s.Foreign, dst); found && (selected || moved[src]) {
			s.Foreign, s.Orphans = slices.Delete(s.Foreign, i, i+1), append(s.Orphans, dst)
		}
	}
	final, doubted, refreshing := l.EndedTopics(), l.namedTopics(s.Topics, l.mayBeRecreated), l.Slices.Configs()
	s.Topics = slices.DeleteFunc(s.Topics, func(t drift.Topic) bool {
		ended := final[t.Src] || l.madeAgain(t) || doubted[t.Src] || refreshing[t.Src].Mirror != ""
		if ended {
			s.Orphans = append(s.Orphans, t.Dst)
		}
		return ended
	})
	return s, ok
}

// madeAgain reports whether a source topic was recreated: its topic id differs from the one that was copied.
func (l *link) madeAgain(t drift.Topic) bool {
	st, copied := l.View.Lane(model.Lane{Link: l.cfg.Name, Topic: t.Src})
	was := st.Opening.Identity.Src
	return copied && was.Differs(t.SrcID)
}

// namedTopics returns the topics that were copied without a topic id on source or target, and have a lane that matches.
func (l *link) namedTopics(topics []drift.Topic, match func(*model.LaneStatus) bool) map[string]bool {
	named, out := make(map[string]bool), make(map[string]bool)
	for _, t := range topics {
		if m := l.View.Mapped(model.Lane{Link: l.cfg.Name, Topic: t.Src}); m.Map != nil && (m.Identity.Src.IsZero() || m.Identity.Dst.IsZero()) {
			named[t.Src] = true
		}
	}
	if len(named) == 0 {
		return nil
	}
	_, lanes := l.placement.Lanes()
	for lane := range lanes {
		if named[lane.Topic] && match(&lane) {
			out[lane.Topic] = true
		}
	}
	return out
}

// mayBeRecreated reports whether a lane has found a topic recreated, or has not compared its records yet since the start.
func (l *link) mayBeRecreated(s *model.LaneStatus) bool {
	if s.State == model.StateStopped {
		return s.Reason == model.ReasonRecreated || s.Reason == model.ReasonTargetLost
	}
	return s.Opening == 0 && l.View.Mapped(s.Lane).Map != nil
}

// keepTopics runs topic sync until ctx ends. It pauses while the source is replaced, so that the new source's topics do not
// get mixed with the old one's mirrors.
func (l *link) keepTopics(ctx context.Context) error {
	defer l.syncer.Close()
	l.continuous = true
	for ctx.Err() == nil {
		replaced, changed := l.manager.Replaced()
		if replaced != nil {
			if !replaced.Rewound {
				l.syncer.Reset(l.dstID) // watchClusters may have noticed it before a pass did
			}
			l.ready.Store(true) // startup is over; only an operator can resolve this
			select {
			case <-changed:
			case <-ctx.Done():
			}
			continue
		}
		if err := l.syncUntil(ctx, changed); err != nil {
			return err
		}
	}
	return nil
}

// syncUntil runs passes over the topics until ctx ends or changed is closed.
func (l *link) syncUntil(ctx context.Context, changed <-chan struct{}) error {
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	watching.Go(func() {
		defer cancel()
		select {
		case <-changed:
		case <-ctx.Done():
		}
	})
	err := l.syncer.Once(ctx)
	if err != nil && ctx.Err() == nil && !errors.Is(err, topicsync.ErrClusterChanged) {
		l.log.Warn("not every topic is ready", "error", err)
	}
	if !errors.Is(err, topicsync.ErrClusterChanged) && ctx.Err() == nil {
		l.ready.Store(true)
		l.placement.Tidy(ctx)
		err = l.syncer.Run(ctx)
	}
	if !errors.Is(err, topicsync.ErrClusterChanged) {
		if ctx.Err() != nil {
			return nil
		}
		return err
	}
	replaced, lookErr := l.manager.LookAtSource(ctx)
	if lookErr != nil { // also when a lane has noticed the new source first, which ends ctx
		pause.For(ctx, retryEvery)
		return nil
	}
	if !replaced {
		return err // the target was replaced
	}
	l.syncer.Reset(l.dstID)
	return nil
}

// copyOnceFrom is copyOnce, but rejects a source that was replaced.
func (l *link) copyOnceFrom(ctx context.Context) error {
	defer l.syncer.Close()
	if r, _ := l.manager.Replaced(); r != nil {
		return l.refuseReplaced(r.Detail)
	}
	err := l.copyOnce(ctx)
	if errors.Is(err, topicsync.ErrClusterChanged) {
		_, _ = l.manager.LookAtSource(ctx) // Replaced returns the result below
	}
	if r, _ := l.manager.Replaced(); r != nil {
		return l.refuseReplaced(r.Detail)
	}
	return err
}

func (l *link) refuseReplaced(detail string) error {
	return model.Refused(model.LaneAdvice(model.ReasonSourceReplaced, model.Lane{Link: l.cfg.Name}, 0).Wrap(errors.New("the source was replaced: " + detail)))
}
