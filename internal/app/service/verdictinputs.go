package service

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/failover"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/grace"
	"lockstep/internal/base/pause"
	"lockstep/internal/model"
)

// verdictFacts are what a running link reads from the clusters only for the failover verdict.
type verdictFacts struct {
	sourceErr      atomic.Pointer[error]       // nil while the source is reachable
	target         atomic.Pointer[targetCheck] // nil before the first check
	stateErr       atomic.Pointer[error]       // nil while the state topic is read to its end
	wrongAddresses atomic.Pointer[[]model.Finding]
	targetStarts   atomic.Pointer[map[model.Lane]int64]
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

// watchTarget checks until ctx ends that the target would accept a failover, and that this node reads the state topic to its
// end. Lanes notice an outage only when they have records to write.
func (l *link) watchTarget(ctx context.Context) {
	if !l.cfg.Allows().Failover {
		return
	}
	var wg sync.WaitGroup
	wg.Go(func() { l.watchTargetHealth(ctx) })
	wg.Go(func() { l.watchStateReader(ctx) })
	wg.Wait()
	l.facts.target.Store(nil) // this node may lead again much later
	l.facts.stateErr.Store(nil)
}

func (l *link) watchTargetHealth(ctx context.Context) {
	var failure grace.Failure
	for {
		health := l.Standby(*l.selection.Load()).CheckTarget(ctx, nil)
		if ctx.Err() != nil {
			return
		}
		now, wait := time.Now(), min(max(checkEvery, time.Duration(len(l.View.Lanes()))*checkEveryLane), checkAtLeastEvery)
		l.facts.target.Store(&targetCheck{health, now, now.Add(wait + checkLate)})
		if !health.OK() && failure.Failed(now, "", true) {
			l.log.Warn("the target is not ready for a failover", "because", strings.Join(health.Reasons(l.cfg.Name, l.cfg.Target), "; "))
		} else if health.OK() && failure.Ended(now) > 0 {
			l.log.Info("the target is ready for a failover again")
		}
		pause.For(ctx, wait)
	}
}

// watchStateReader tries more than once before it reports a stall: a broker that is starting accepts connections and does not respond.
func (l *link) watchStateReader(ctx context.Context) {
	var failure grace.Failure
	for pause.For(ctx, checkEvery) {
		request, cancel := context.WithTimeout(ctx, grace.Period)
		err := l.View.Barrier(request)
		cancel()
		if failure.Observe(time.Now(), err); err == nil || failure.Pending() {
			l.facts.stateErr.Store(nil)
		} else {
			l.facts.stateErr.Store(&err)
		}
	}
}

// missingInput says what the verdict still waits for after this node started to lead, "" for nothing.
func (l *link) missingInput() string {
	if l.facts.target.Load() == nil {
		return "the target has not been checked yet"
	}
	if groups := l.groups.Last().Lasting(); l.selection.Load().Groups.Sync && groups.At.IsZero() && groups.Err == nil {
		return "the source's groups have not been read yet"
	}
	if s := l.Schemas.Status(); l.registry != nil && !l.cfg.Schemas.Sync && s.At.IsZero() && s.Error == "" && l.facts.sourceErr.Load() == nil && l.holdsSettings() == "" {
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
	if check := l.facts.target.Load(); check != nil && now.After(check.expires) {
		old("the target was last checked at %s", check.at.UTC().Format(time.RFC3339))
	}
	if err := l.facts.stateErr.Load(); err != nil {
		old("this node has not read the state topic to its end for more than %s: %v", grace.Period, *err)
	}
	cfg, groups := l.selection.Load().Groups, l.groups.Last()
	overdue := now.Sub(groups.At) > groupsLate+time.Duration(cfg.Interval)+2*groups.Took
	if cfg.Sync && !groups.At.IsZero() && overdue && l.facts.sourceErr.Load() == nil {
		old("the source's groups were last read at %s", groups.At.UTC().Format(time.RFC3339))
	}
	return out
}

// inputsText changes whenever the inputs in this file could change the verdict.
func (l *link) inputsText(now time.Time) string {
	var health failover.TargetHealth
	if check := l.facts.target.Load(); check != nil {
		health = check.health
	}
	return fmt.Sprintln(l.facts.sourceErr.Load() == nil, health.Err == nil, health.Faults, health.NoController, l.missingInput(), len(l.oldInputs(now)),
		l.groups.Last().Steady == nil)
}
