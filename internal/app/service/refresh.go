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
	"lockstep/topicsync/configs"
)

// Refresh makes a run with Mode.Once refresh one link first, and leave the others alone.
type Refresh struct {
	Link    string
	Order   model.Order
	Timeout time.Duration     // for emptying the topics; copying them again has none
	Steps   []model.OrderStep // the outcome, once the run has ended
}

// refresher empties the mirrors of a staging link, and restores the topic configs that it changes for that.
type refresher struct {
	*linkEnv
	configs    *configs.Part
	refreshing sync.Mutex // held during a refresh
}

// refresh empties the mirrors of a staging link and starts their lanes again. It returns one step for each topic.
func (r *refresher) refresh(ctx context.Context, o model.Order) ([]model.OrderStep, error) {
	if err := r.waitUntilStarted(ctx); err != nil {
		return nil, err
	}
	if !r.refreshing.TryLock() {
		return nil, errors.New("a refresh of the link is in progress")
	}
	defer r.refreshing.Unlock()
	plan, err := r.PlanRefresh(ctx, r.src, *r.selection.Load(), o)
	if err != nil {
		return nil, err
	}
	// One lane that cannot be refreshed keeps its whole topic as it is.
	if err := r.orderRefresh(ctx, o, plan, true); err != nil || o.DryRun {
		return standby.Steps(plan), err
	}
	topics, refused := splitPlan(plan)
	if len(topics) == 0 {
		return standby.Steps(plan), nil
	}
	if len(o.Topics) == 0 && len(refused) == 0 {
		topics = nil // also for topics that are found later
	}
	defer r.restoreConfigsLocked(context.WithoutCancel(ctx))
	if err := r.makeDeletable(ctx, plan); err != nil {
		return nil, err
	}
	failpoint.Pass("before_refresh")
	if err := r.storePeriod(ctx, o, plan); err != nil {
		return nil, fmt.Errorf("store the period: %w", err)
	}
	if err := r.manager.RenewSlice(ctx, topics); err != nil {
		return nil, err
	}
	err = r.orderRefresh(ctx, o, plan, false)
	failpoint.Pass("after_refresh")
	return standby.Steps(plan), err
}

// storePeriod gives the order's period to the topics that are refreshed. An order without one returns them to the link's slice.
func (r *refresher) storePeriod(ctx context.Context, o model.Order, plan []standby.RefreshStep) error {
	possible, refused := splitPlan(plan)
	if len(o.Topics) > 0 {
		return r.Slices.SetPeriod(ctx, o.Period, possible)
	}
	return r.Slices.SetLinkPeriod(ctx, o.Period, refused)
}

func splitPlan(plan []standby.RefreshStep) (possible, refused []string) {
	for _, s := range plan {
		if s.Refused == "" {
			possible = append(possible, s.Topic)
		} else {
			refused = append(refused, s.Topic)
		}
	}
	return possible, refused
}

// orderRefresh gives the order to the lanes of the steps that are not refused, and notes their outcomes in the steps.
func (r *refresher) orderRefresh(ctx context.Context, o model.Order, plan []standby.RefreshStep, dryRun bool) error {
	o.Topics, _ = splitPlan(plan)
	o.DryRun = dryRun
	if len(o.Topics) == 0 {
		return nil
	}
	steps, err := r.placement.Order(ctx, o)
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
	for _, id := range r.View.Lanes() {
		known[id.Topic]++
	}
	for i := range plan {
		s := &plan[i]
		problem := cmp.Or(problems[s.Subject], problems[r.cfg.Name])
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
func (r *refresher) makeDeletable(ctx context.Context, plan []standby.RefreshStep) error {
	stored, originals := r.Slices.Configs(), make(map[string]*slicelog.Configs)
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
	if err := r.Slices.SetConfigs(ctx, originals); err != nil {
		return fmt.Errorf("store the configs of compacted target topics: %w", err)
	}
	results, err := r.Dst.AlterTopics(ctx, false, changes...)
	if failed := results.Failed(); failed.Err != nil {
		err = fmt.Errorf("topic %s: %w", failed.Name, failed.Explained())
	}
	if err != nil {
		return fmt.Errorf("change the cleanup.policy of compacted target topics: %w", err)
	}
	return nil
}

// Run restores, until ctx ends, the configs that an interrupted refresh left changed.
func (r *refresher) Run(ctx context.Context) {
	for r.cfg.Allows().Refresh || len(r.Slices.Configs()) > 0 {
		if r.restoreConfigs(ctx); !pause.For(ctx, retryEvery) {
			return
		}
	}
}

func (r *refresher) restoreConfigs(ctx context.Context) {
	if len(r.Slices.Configs()) > 0 && r.refreshing.TryLock() {
		defer r.refreshing.Unlock()
		r.restoreConfigsLocked(ctx)
	}
}

// restoreConfigsLocked undoes makeDeletable, except where a lane that is being opened may still have records to delete.
func (r *refresher) restoreConfigsLocked(ctx context.Context) {
	due := r.Slices.Configs()
	if len(due) == 0 {
		return
	}
	_, lanes := r.placement.Lanes()
	for s := range lanes {
		if s.State == model.StateOpening || s.State == model.StateWaiting || s.State == model.StateRetrying && s.Opening < r.View.Mapped(s.Lane).Opening {
			delete(due, s.Topic)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	restored := make(map[string]*slicelog.Configs)
	for topic, c := range due {
		results, err := r.Dst.AlterTopics(ctx, false, kafka.TopicChange{Topic: c.Mirror, Configs: c.Values})
		if err = cmp.Or(err, results.Failed().Err); err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
			r.log.Warn("cannot restore the cleanup.policy of a refreshed topic yet", "topic", c.Mirror, "error", err)
			continue
		}
		restored[topic] = nil
	}
	if err := r.Slices.SetConfigs(ctx, restored); err != nil {
		r.log.Warn("cannot store that the configs of refreshed topics are restored", "error", err)
	}
	r.configs.Forget()
}
