package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/failpoint"
	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/slicelog"
)

// Refresh makes a run with Mode.Once refresh one link first, and leave the others alone.
type Refresh struct {
	Link    string
	Order   model.Order
	Timeout time.Duration     // for emptying the topics; copying them again has none
	Steps   []model.OrderStep // the outcome, once the run has ended
}

// refresh empties the mirrors of a staging link and starts their lanes again. It returns one step for each topic.
func (l *link) refresh(ctx context.Context, o model.Order) ([]model.OrderStep, error) {
	if err := l.atWork(); err != nil {
		return nil, err
	}
	if !l.refreshing.TryLock() {
		return nil, errors.New("a refresh of the link is in progress")
	}
	defer l.refreshing.Unlock()
	plan, err := l.PlanRefresh(ctx, l.src, *l.selection.Load(), o)
	if err != nil {
		return nil, err
	}
	whole := len(o.Topics) == 0
	// One lane that cannot be refreshed keeps its whole topic as it is.
	if err := l.orderRefresh(ctx, o, plan, true); err != nil || o.DryRun {
		return standby.Steps(plan), err
	}
	topics := possibleTopics(plan)
	if len(topics) == 0 {
		return standby.Steps(plan), nil
	}
	if whole && len(topics) == len(plan) {
		topics = nil // also for topics that are found later
	}
	defer l.restoreConfigsLocked(context.WithoutCancel(ctx))
	if err := l.makeDeletable(ctx, plan); err != nil {
		return nil, err
	}
	failpoint.Pass("before_refresh")
	if err := l.storePeriod(ctx, o, plan); err != nil {
		return nil, fmt.Errorf("store the period: %w", err)
	}
	if err := l.manager.RenewSlice(ctx, topics); err != nil {
		return nil, err
	}
	err = l.orderRefresh(ctx, o, plan, false)
	failpoint.Pass("after_refresh")
	return standby.Steps(plan), err
}

// storePeriod gives the order's period to the topics that are refreshed. An order without one returns them to the link's slice.
func (l *link) storePeriod(ctx context.Context, o model.Order, plan []standby.RefreshStep) error {
	if len(o.Topics) > 0 {
		return l.Slices.SetPeriod(ctx, o.Period, possibleTopics(plan))
	}
	var refused []string
	for _, s := range plan {
		if s.Refused != "" {
			refused = append(refused, s.Topic)
		}
	}
	return l.Slices.SetLinkPeriod(ctx, o.Period, refused)
}

func possibleTopics(plan []standby.RefreshStep) (topics []string) {
	for _, s := range plan {
		if s.Refused == "" {
			topics = append(topics, s.Topic)
		}
	}
	return topics
}

// orderRefresh gives the order to the lanes of the steps that are not refused, and notes their outcomes in the steps.
func (l *link) orderRefresh(ctx context.Context, o model.Order, plan []standby.RefreshStep, dryRun bool) error {
	o.Topics, o.DryRun = possibleTopics(plan), dryRun
	if len(o.Topics) == 0 {
		return nil
	}
	steps, err := l.placement.Order(ctx, o)
	if err != nil {
		return err
	}
	problems, done := make(map[string]string), make(map[string]int) // by LINK:TOPIC, or by LINK for a node that failed
	for _, s := range steps {
		subject, _, _ := strings.Cut(s.Subject, "/")
		problem := cmp.Or(s.Refused, s.Error)
		if problem == "" && !o.Period.IsZero() && s.Does != model.RefreshesPeriod {
			problem = "its node runs a version without --from and --to; upgrade it"
		}
		if problem != "" {
			problems[subject] = cmp.Or(problems[subject], s.Subject+": "+problem)
		}
		done[subject]++
	}
	known := make(map[string]int)
	for _, id := range l.View.Lanes() {
		known[id.Topic]++
	}
	for i := range plan {
		s := &plan[i]
		problem := cmp.Or(problems[s.Subject], problems[l.cfg.Name])
		if problem == "" && done[s.Subject] < known[s.Topic] {
			problem = "not all of its lanes are running; lockstep lanes list shows them"
		}
		switch {
		case s.Refused != "":
		case dryRun:
			s.Refused = problem
		default:
			s.Done, s.Error = problem == "", problem
		}
	}
	return nil
}

// makeDeletable lets compacted mirrors accept DeleteRecords. Their configs are stored first, so that they are restored after a crash.
func (l *link) makeDeletable(ctx context.Context, plan []standby.RefreshStep) error {
	stored, originals := l.Slices.Configs(), make(map[string]*slicelog.Configs)
	var changes []kafka.TopicChange
	for _, s := range plan {
		if s.Refused != "" || s.Compacted == nil {
			continue
		}
		if changes = append(changes, standby.Deletable(s.Compacted.Mirror)); stored[s.Topic].Mirror != s.Compacted.Mirror {
			originals[s.Topic] = s.Compacted
		}
	}
	if len(changes) == 0 {
		return nil
	}
	if err := l.Slices.SetConfigs(ctx, originals); err != nil {
		return fmt.Errorf("store the configs of compacted target topics: %w", err)
	}
	results, err := l.Dst.AlterTopics(ctx, false, changes...)
	if failed := results.Failed(); failed.Err != nil {
		err = fmt.Errorf("topic %s: %w", failed.Name, failed.Explained())
	}
	if err != nil {
		return fmt.Errorf("change the cleanup.policy of compacted target topics: %w", err)
	}
	return nil
}

// keepRestored restores, until ctx ends, the configs that an interrupted refresh left changed.
func (l *link) keepRestored(ctx context.Context) {
	for l.cfg.Allows().Refresh || len(l.Slices.Configs()) > 0 {
		if l.restoreConfigs(ctx); !pause.For(ctx, retryEvery) {
			return
		}
	}
}

func (l *link) restoreConfigs(ctx context.Context) {
	if len(l.Slices.Configs()) > 0 && l.refreshing.TryLock() {
		defer l.refreshing.Unlock()
		l.restoreConfigsLocked(ctx)
	}
}

// restoreConfigsLocked undoes makeDeletable, except where a lane that is being opened may still have records to delete.
func (l *link) restoreConfigsLocked(ctx context.Context) {
	due := l.Slices.Configs()
	if len(due) == 0 {
		return
	}
	_, lanes := l.placement.Lanes()
	for s := range lanes {
		if s.State == model.StateOpening || s.State == model.StateWaiting || s.State == model.StateRetrying && s.Opening < l.View.Mapped(s.Lane).Opening {
			delete(due, s.Topic)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	restored := make(map[string]*slicelog.Configs)
	for topic, c := range due {
		results, err := l.Dst.AlterTopics(ctx, false, kafka.TopicChange{Topic: c.Mirror, Configs: c.Values})
		if err = cmp.Or(err, results.Failed().Err); err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
			l.log.Warn("cannot restore the cleanup.policy of a refreshed topic yet", "topic", c.Mirror, "error", err)
			continue
		}
		restored[topic] = nil
	}
	if err := l.Slices.SetConfigs(ctx, restored); err != nil {
		l.log.Warn("cannot store that the configs of refreshed topics are restored", "error", err)
	}
	l.configSync.Forget()
}

// refreshOnce refreshes the link in a run that has no loop over the topics. It runs that loop meanwhile, which recreates lost mirrors.
func (l *link) refreshOnce(ctx context.Context, r *Refresh) (err error) {
	var syncing sync.WaitGroup
	defer syncing.Wait()
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	syncing.Go(func() { _ = l.syncer.Run(ctx) }) // if it fails, the lanes that wait for it say so
	r.Steps, err = l.refresh(ctx, r.Order)
	return err
}
