package service

import (
	"context"
	"slices"
	"time"

	"lockstep/api"
	"lockstep/checkpoint"
	"lockstep/failover"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator"
)

// safety reports whether a failover would be safe now. It applies the failover plan's checks to this node's cached state, and
// sends no requests.
func (r *running) safety(s replicator.LinkStatus) (api.Safety, []model.Finding) {
	if !r.cfg.Allows().Failover {
		return api.SafetyNotApplicable(), nil
	}
	l := r.link
	if l != nil && !l.placement.Leads() { // a follower serves the request only if no leader is reachable
		return api.Safety{Answer: "unknown", Because: []string{"no leader is reachable, and this node knows only its own lanes; lockstep failover plan " + r.cfg.Name + " checks without one"}}, nil
	}
	if l == nil || !l.ready.Load() || len(s.Lanes) == 0 && l.Inventory.Stored().Topics == nil {
		return api.Safety{Answer: "unknown", Because: []string{"the link has not started yet on this node; if the source is down, lockstep failover plan " + r.cfg.Name + " checks without it"}}, nil
	}
	if why := l.missingInput(); why != "" && !r.over() && l.stateLost.Load() == nil {
		return api.Safety{Answer: "unknown", Because: []string{why}}, nil
	}
	known := failover.Known{Lanes: s.Lanes, Topics: l.syncer.Topics(), Groups: l.groups.Last(), Outcomes: l.keeper.Report().Outcomes, Lacks: l.lacking()}
	if err := l.facts.sourceErr.Load(); err != nil {
		known.Source = *err
	}
	if starts := l.facts.targetStarts.Load(); starts != nil {
		known.TargetStarts = *starts
	}
	if check := l.facts.target.Load(); check != nil {
		known.Target = check.health
	}
	target := l.Standby(*l.selection.Load())
	target.Registry, target.Problems = l.registry, append(target.Problems, l.oldInputs(time.Now())...)
	for _, f := range l.findings() {
		if f.Vital {
			target.Problems = append(target.Problems, standby.StateFinding(l.cfg.Name, f.Detail, f.Remedy))
		}
	}
	if found := l.facts.wrongAddresses.Load(); found != nil {
		target.Problems = append(target.Problems, *found...)
	}
	picture := target.FromNode(known)
	found := failover.Judge(picture, model.FailoverOptions{})
	out := api.Safety{Answer: "yes", Because: model.Texts(found, model.LevelUnsafe), Warnings: model.Texts(found, model.LevelWarning), Notes: model.Texts(found, model.LevelNote)}
	out.Transactions = picture.Cut()
	if known.Source != nil {
		records, asOf := picture.Missing()
		out.SourceDown = &api.SourceDown{LastSeen: asOf.UTC(), Records: records}
	}
	if len(out.Because) > 0 {
		out.Answer = "no"
	}
	return out, found
}

// noteSource periodically stores the source's offsets, which show the loss if the source and this node fail together.
func (l *link) noteSource(ctx context.Context) {
	earlier := earlierProducers{}
	for wait := time.Second; l.cfg.Allows().Failover && pause.For(ctx, wait); {
		wait = l.noteLanes(ctx, earlier)
	}
}

// noteLanes stores the source's offsets and the state of this node's lanes, and returns when to do so again.
func (l *link) noteLanes(ctx context.Context, earlier earlierProducers) time.Duration {
	n, own := l.manager.Lanes()
	lanes := slices.AppendSeq(make([]model.LaneStatus, 0, n), own)
	lanes = slices.DeleteFunc(lanes, func(s model.LaneStatus) bool { return s.State == model.StateClosed }) // other nodes may have them now
	// Lanes are slow to notice a network that drops every packet, so probe the source.
	reachable := l.sourceWithin(ctx, time.Second) == nil
	now := time.Now().UTC()
	if reachable {
		earlier.addTo(ctx, l, lanes)
	}
	if err := l.Seen.Note(ctx, l.node.ID, lanes, reachable, now); err != nil && ctx.Err() == nil {
		l.log.Debug("cannot store the last known source offsets", "error", err)
	}
	return failover.NoteEvery(lanes)
}

// noteOnce stores the inputs of the failover verdict at the end of run --once. A service stores them continuously.
func (l *link) noteOnce(ctx context.Context) {
	if !l.ready.Load() || !l.cfg.Allows().Failover {
		return
	}
	l.noteLanes(ctx, earlierProducers{})
	if err := l.storeInventory(ctx, l.groups.Last()); err != nil && ctx.Err() == nil {
		l.log.Warn("cannot store the source's topics and groups", "error", err)
	}
	if l.View.Barrier(ctx) == nil { // for the report on the lanes, which says whether any is transactional
		l.storeStableOffsets(ctx, l.newTracker())
		l.expireShiftAcks(ctx)
	}
}

// keepInventory stores the source's topics and groups whenever they change, and reads the mirrors' log start offsets, until ctx ends.
func (l *link) keepInventory(ctx context.Context) {
	var startsDue time.Time
	for ctx.Err() == nil {
		began := time.Now()
		if err := l.storeInventory(ctx, l.groups.Last().Lasting()); err != nil && ctx.Err() == nil {
			l.log.Debug("cannot store the source's topics and groups", "error", err)
		}
		l.expireShiftAcks(ctx)
		if began.After(startsDue) {
			lanes := l.View.Lanes()
			l.readTargetStarts(ctx, lanes)
			byLanes := time.Duration(len(lanes)) * 5 * time.Millisecond
			startsDue = began.Add(min(max(10*time.Second, byLanes), 50*time.Second))
		}
		pause.For(ctx, min(max(time.Second, 200*time.Since(began)), 3*time.Second))
	}
}

func (l *link) removeNoopMismatches(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	if err := l.Verified.RemoveNoops(ctx, l.Dst); err != nil {
		l.log.Debug("cannot remove the mismatches of a schema registry's starts", "error", err)
	}
}

// storeInventory stores the source's topics and groups as the link saw them last.
func (l *link) storeInventory(ctx context.Context, groups checkpoint.Pass) error {
	if !l.cfg.Allows().Failover {
		return nil // only a failover reads it
	}
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	inv := l.Inventory.Stored().WithTopics(l.syncer.Topics(), time.Now().UTC().Truncate(time.Second)).WithGroups(groups)
	// Probe the source afterwards: errors caused by a failing source must not replace the stored inventory.
	if err := l.sourceWithin(ctx, 3*time.Second); err != nil {
		l.facts.sourceErr.Store(&err)
		return err
	}
	l.facts.sourceErr.Store(nil)
	return l.Inventory.Store(ctx, inv)
}

func (l *link) sourceWithin(ctx context.Context, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return l.sameSource(ctx)
}

func (l *link) readTargetStarts(ctx context.Context, ids []model.Lane) {
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	lanes := make(map[kafka.Part]model.Lane)
	var parts []kafka.Part
	for _, id := range ids {
		p := kafka.Part{Topic: l.View.Mapped(id).Identity.DstTopic, Partition: id.Partition}
		lanes[p], parts = id, append(parts, p)
	}
	if len(parts) == 0 {
		return
	}
	starts, before := make(map[model.Lane]int64), l.facts.targetStarts.Load()
	for p, o := range l.Dst.ListOffsets(ctx, parts, kafka.AtStart, false) {
		if o.Err == nil && o.Offset > 0 {
			starts[lanes[p]] = o.Offset
		} else if o.Err != nil && before != nil && (*before)[lanes[p]] > 0 {
			starts[lanes[p]] = (*before)[lanes[p]] // a failed request brings no deleted record back
		}
	}
	l.facts.targetStarts.Store(&starts)
	if err := l.Verified.Expire(ctx, starts); err != nil && ctx.Err() == nil {
		l.log.Debug("cannot remove expired mismatches", "error", err)
	}
}
