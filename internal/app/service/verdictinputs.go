package service

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"lockstep/checkpoint"
	"lockstep/failover"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/grace"
	"lockstep/internal/base/parallel"
	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/schemas"
	"lockstep/topicsync"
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
	stop := parallel.Start(ctx, w.watchStateReader)
	w.watchHealth(ctx)
	stop()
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

// inventoryKeeper stores the source's topics and groups for a failover without the source, and reports what it sees to the verdict.
type inventoryKeeper struct {
	*linkEnv
	topics func() []topicsync.TopicStatus
	groups func() checkpoint.Pass

	sourceErr    latest[error] // nil while the source is reachable
	targetStarts latest[map[model.Lane]int64]
	framed       schemas.Framed
	evidence     latest[*failover.Evidence] // nil before the first survey
}

// Run stores the source's topics and groups whenever they change, and reads the mirrors' log start offsets, until ctx ends.
func (k *inventoryKeeper) Run(ctx context.Context) {
	k.sourceErr.Store(nil)      // it dates from this node's last term
	defer k.evidence.Store(nil) // this node may lead again much later
	defer parallel.Start(ctx, k.watchReads, func(ctx context.Context) {
		for wait := 5 * time.Second; pause.For(ctx, wait); wait = time.Minute {
			k.survey(ctx)
		}
	})()
	var startsDue time.Time
	for ctx.Err() == nil {
		began := time.Now()
		if err := k.store(ctx, k.groups().Lasting()); err != nil && ctx.Err() == nil {
			k.log.Debug("cannot store the source's topics and groups", "error", err)
		}
		k.expireShiftAcks(ctx)
		if began.After(startsDue) {
			lanes := k.View.Lanes()
			k.readTargetStarts(ctx, lanes)
			byLanes := time.Duration(len(lanes)) * 5 * time.Millisecond
			startsDue = began.Add(min(max(10*time.Second, byLanes), 50*time.Second))
		}
		pause.For(ctx, min(max(time.Second, 200*time.Since(began)), 3*time.Second))
	}
}

// survey collects the evidence that store adds to the inventory.
func (k *inventoryKeeper) survey(ctx context.Context) {
	if !k.cfg.Allows().Failover || k.holdsSettings() != "" {
		return
	}
	s, framed := k.Standby(*k.selection.Load()), &k.framed
	s.Src = k.src
	if k.clusters[k.cfg.Source].SchemaRegistry != nil && k.clusters[k.cfg.Target].SchemaRegistry != nil {
		framed = nil
	}
	k.evidence.Store(new(s.Survey(ctx, framed)))
}

// store stores the source's topics and groups as the link saw them last.
func (k *inventoryKeeper) store(ctx context.Context, groups checkpoint.Pass) error {
	if !k.cfg.Allows().Failover {
		return nil // only a failover reads it
	}
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	inv := k.Inventory.Stored().WithTopics(k.topics(), time.Now().UTC().Truncate(time.Second)).WithGroups(groups)
	inv.Evidence = *cmp.Or(k.evidence.Load(), &inv.Evidence)
	// Probe the source afterwards: errors caused by a failing source must not replace the stored inventory.
	err := k.sourceWithin(ctx, 3*time.Second)
	k.sourceErr.Store(err)
	if err != nil {
		return err
	}
	return k.Inventory.Store(ctx, inv)
}

func (k *inventoryKeeper) readTargetStarts(ctx context.Context, ids []model.Lane) {
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	lanes := make(map[kafka.Part]model.Lane)
	var parts []kafka.Part
	for _, id := range ids {
		p := kafka.Part{Topic: k.View.Mapped(id).Identity.DstTopic, Partition: id.Partition}
		lanes[p], parts = id, append(parts, p)
	}
	if len(parts) == 0 {
		return
	}
	starts, before := make(map[model.Lane]int64), k.targetStarts.Load()
	for p, o := range k.Dst.ListOffsets(ctx, parts, kafka.AtStart, false) {
		if o.Err == nil && o.Offset > 0 {
			starts[lanes[p]] = o.Offset
		} else if o.Err != nil && before[lanes[p]] > 0 {
			starts[lanes[p]] = before[lanes[p]] // a failed request brings no deleted record back
		}
	}
	k.targetStarts.Store(starts)
	if err := k.Verified.Expire(ctx, starts); err != nil && ctx.Err() == nil {
		k.log.Debug("cannot remove expired mismatches", "error", err)
	}
}

func (k *inventoryKeeper) expireShiftAcks(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	if err := k.Shifts.Expire(ctx, k.cfg.Name); err != nil {
		k.log.Debug("cannot remove the acknowledgements of past shifts", "error", err)
	}
}
