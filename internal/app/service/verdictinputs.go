package service

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"lockstep/failover"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/grace"
	"lockstep/internal/base/pause"
	"lockstep/internal/model"
)

// targetWatch checks that the target would accept a failover, and that this node reads the state topic to its end. Lanes notice an
// outage only when they have records to write.
type targetWatch struct {
	*linkEnv
	check    latest[targetCheck] // zero before the first
	stateErr latest[error]       // nil while the state topic is read to its end
}

// targetCheck is the result of one check of the target.
type targetCheck struct {
	health      failover.TargetHealth
	at, expires time.Time
}

const (
	// The target is checked every checkEvery, or less often where its metadata is large.
	checkEvery, checkEveryLane, checkAtLeastEvery = 3 * time.Second, time.Millisecond, 20 * time.Second
	// checkLate is by how much a check of the target may be overdue, and groupsLate a pass over the groups.
	checkLate, groupsLate = 30 * time.Second, time.Minute
)

// Run checks until ctx ends.
func (w *targetWatch) Run(ctx context.Context) {
	if !w.cfg.Allows().Failover {
		return
	}
	var wg sync.WaitGroup
	wg.Go(func() { w.watchHealth(ctx) })
	wg.Go(func() { w.watchStateReader(ctx) })
	wg.Wait()
	w.check.Store(targetCheck{}) // this node may lead again much later
	w.stateErr.Store(nil)
}

func (w *targetWatch) watchHealth(ctx context.Context) {
	var failure grace.Failure
	for {
		health := w.Standby(*w.selection.Load()).CheckTarget(ctx, nil)
		if ctx.Err() != nil {
			return
		}
		now, wait := time.Now(), min(max(checkEvery, time.Duration(len(w.View.Lanes()))*checkEveryLane), checkAtLeastEvery)
		w.check.Store(targetCheck{health, now, now.Add(wait + checkLate)})
		if !health.OK() && failure.Failed(now, "", true) {
			w.log.Warn("the target is not ready for a failover", "because", strings.Join(health.Reasons(w.cfg.Name, w.cfg.Target), "; "))
		} else if health.OK() && failure.Ended(now) > 0 {
			w.log.Info("the target is ready for a failover again")
		}
		pause.For(ctx, wait)
	}
}

// watchStateReader tries more than once before it reports a stall: a broker that is starting accepts connections and does not respond.
func (w *targetWatch) watchStateReader(ctx context.Context) {
	var failure grace.Failure
	for pause.For(ctx, checkEvery) {
		request, cancel := context.WithTimeout(ctx, grace.Period)
		err := w.View.Barrier(request)
		cancel()
		if failure.Observe(time.Now(), err); failure.Pending() {
			err = nil
		}
		w.stateErr.Store(err)
	}
}

// addressWatch checks that the brokers' addresses lead to the right brokers.
type addressWatch struct {
	*linkEnv
	findings latest[[]model.Finding]
}

// Run checks until ctx ends.
func (w *addressWatch) Run(ctx context.Context) {
	const every = 5 * time.Second
	for wait := time.Duration(0); w.cfg.Allows().Failover && pause.For(ctx, wait); wait = every {
		w.findings.Store(slices.Concat(failover.AddressFindings(ctx, w.src), failover.AddressFindings(ctx, w.Dst)))
	}
}

// missingInput says what the verdict still waits for after this node started to lead, "" for nothing.
func (l *link) missingInput() string {
	if l.targetWatch.check.Load().at.IsZero() {
		return "the target has not been checked yet"
	}
	if groups := l.groups.Last().Lasting(); l.selection.Load().Groups.Sync && groups.At.IsZero() && groups.Err == nil {
		return "the source's groups have not been read yet"
	}
	if s := l.Schemas.Status(); l.schemaSync.registry != nil && !l.cfg.Schemas.Sync && s.At.IsZero() && s.Error == "" && l.inventoryKeeper.sourceErr.Load() == nil && l.holdsSettings() == "" {
		return "the schemas of the records have not been checked yet"
	}
	return ""
}

// oldInputs names what this node knows too little of to say yes. A plan reads all of it from the clusters.
func (l *link) oldInputs(now time.Time) (out []model.Finding) {
	old := func(format string, args ...any) {
		out = append(out, finding.InputsOld.New(fmt.Sprintf(format, args...),
			model.CmdFailoverPlan.With(l.cfg.Name, "").In("", " reads the clusters directly")))
	}
	if check := l.targetWatch.check.Load(); !check.at.IsZero() && now.After(check.expires) {
		old("the target was last checked at %s", check.at.UTC().Format(time.RFC3339))
	}
	if err := l.targetWatch.stateErr.Load(); err != nil {
		old("this node has not read the state topic to its end for more than %s: %v", grace.Period, err)
	}
	cfg, groups := l.selection.Load().Groups, l.groups.Last()
	overdue := now.Sub(groups.At) > groupsLate+time.Duration(cfg.Interval)+2*groups.Took
	if cfg.Sync && !groups.At.IsZero() && overdue && l.inventoryKeeper.sourceErr.Load() == nil {
		old("the source's groups were last read at %s", groups.At.UTC().Format(time.RFC3339))
	}
	return out
}

// inputsText changes whenever the inputs in this file could change the verdict.
func (l *link) inputsText(now time.Time) string {
	health := l.targetWatch.check.Load().health
	return fmt.Sprintln(l.inventoryKeeper.sourceErr.Load() == nil, health.Err == nil, health.Faults, health.NoController, l.missingInput(), len(l.oldInputs(now)),
		l.groups.Last().Steady == nil)
}
