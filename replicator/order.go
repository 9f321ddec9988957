package replicator

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"

	"lockstep/internal/model"
	"lockstep/replicator/internal/orders"
)

// busy is why a command is refused while another one works on the same lane, topic or link.
const busy = "another operation on it is in progress"

// commands carries out operators' commands. The package orders plans them.
type commands struct {
	*link
	source   *sourceGuard
	matcher  *matcher
	recorder *recorder
	slicer   *slicer
	drainer  *drainer

	mu         sync.Mutex      // guards inProgress; a leaf
	inProgress map[string]bool // the subjects of commands in progress
}

// Order plans an operator's command and, unless it is a dry run, carries it out. It returns one step for each subject, once
// each is done, refused or failed, and at the latest when ctx ends. A command that timed out is withdrawn, and can be repeated
// like one that failed half-way. An error says that nothing was done.
func (m *Manager) Order(ctx context.Context, o model.Order) ([]model.OrderStep, error) {
	select {
	case <-m.owner.owned:
	default:
		return nil, fmt.Errorf("link %s is not open yet", m.opt.Link)
	}
	if m.closing.Load() || m.work.Err() != nil {
		return nil, fmt.Errorf("link %s is being stopped", m.opt.Link)
	}
	return m.commands.order(ctx, o)
}

func (cs *commands) order(ctx context.Context, o model.Order) ([]model.OrderStep, error) {
	switch {
	case o.Kind == model.OrderPause, o.Kind == model.OrderResume:
		return cs.orderPause(ctx, o)
	case o.Kind == model.OrderAccept && len(o.Topics) == 0 && len(o.Lanes) == 0:
		return cs.acceptSource(ctx, o)
	}
	lanes, err := cs.subjects(o)
	if err != nil {
		return nil, err
	}
	return cs.orderLanes(ctx, o, lanes)
}

// reserve marks a subject as in use by a command. It returns false if another command has it.
func (cs *commands) reserve(subject string) bool {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.inProgress[subject] {
		return false
	}
	cs.inProgress[subject] = true
	return true
}

func (cs *commands) unreserve(subject string) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	delete(cs.inProgress, subject)
}

// orderLanes plans and carries out a command on lanes.
func (cs *commands) orderLanes(ctx context.Context, o model.Order, lanes []*lane) ([]model.OrderStep, error) {
	var reserved []*lane
	var steps []model.OrderStep
	for _, l := range lanes {
		if !cs.reserve(l.id.String()) {
			p := l.snapshot()
			steps = append(steps, model.OrderStep{Subject: l.id.String(), State: string(p.State), Refused: busy})
			continue
		}
		defer cs.unreserve(l.id.String())
		reserved = append(reserved, l)
	}
	if len(reserved) == 0 {
		return steps, nil
	}
	snapshots, err := cs.snapshots(ctx, reserved, o)
	if err != nil {
		return nil, fmt.Errorf("check both clusters: %w", err)
	}
	planned := make([]model.OrderStep, len(reserved))
	markers := int64(model.MaxMarkers)
	if cs.opt.PreserveOffsets && cs.markers.RefusesMarkers(ctx) {
		markers = 0
	}
	for i, p := range snapshots {
		planned[i] = orders.Plan(o, p)
		if cs.opt.PreserveOffsets && planned[i].Refused == "" && orders.Shifts(o, p, markers) {
			planned[i].Does += "; offsets will be shifted, until the mirror is deleted and rebuilt"
		}
	}
	cs.save(ctx, o, snapshots, planned)
	if o.Match {
		cs.orderMatch(ctx, o, reserved, snapshots, planned)
	} else if !o.DryRun {
		cs.carryOut(ctx, o, reserved, snapshots, planned)
	}
	return append(planned, steps...), nil
}

// carryOut does the steps that are not refused. It gives every lane its intent before it waits for any, so that the lanes of
// one broker are opened together.
func (cs *commands) carryOut(ctx context.Context, o model.Order, lanes []*lane, ps []orders.Snapshot, steps []model.OrderStep) {
	cs.rereadLimits(ctx, lanes, steps)
	intents := make([]*intent, len(lanes))
	var remake []string
	for i, l := range lanes {
		if steps[i].Refused != "" {
			continue
		}
		it, needsTopic, err := cs.giveIntent(ctx, o, l, ps[i])
		if err != nil || it == nil { // the lane got no intent, or needs none
			steps[i] = cs.finishStep(o, steps[i], err)
			continue
		}
		intents[i] = it
		if needsTopic && !slices.Contains(remake, l.id.Topic) {
			remake = append(remake, l.id.Topic)
		}
	}
	for _, topic := range remake {
		cs.opt.Remake(topic)
	}
	for i, it := range intents {
		if it != nil {
			steps[i] = cs.finishStep(o, steps[i], cs.await(ctx, lanes[i], it))
		}
	}
}

// giveIntent stops a lane and hands it the command as an intent. The intent is nil if there is nothing to open. needsTopic
// says that the mirror must be created first.
func (cs *commands) giveIntent(ctx context.Context, o model.Order, l *lane, p orders.Snapshot) (it *intent, needsTopic bool, err error) {
	if o.Kind == model.OrderAccept && p.Src.Err != nil {
		l.stop(model.ReasonSourceDeleted, "the new source topic has no such partition; the target keeps its copy")
		return nil, false, nil
	}
	it = &intent{kind: o.Kind, reason: o.Reason, opening: p.Stored.Opening.N, to: o.To, stoppedFor: l.currentCause(), result: make(chan error, 1)}
	needsTopic = (o.Kind == model.OrderRebuild || o.Kind == model.OrderRefresh) && p.NeedsNewTarget()
	if needsTopic {
		if cs.opt.Remake == nil {
			return nil, false, errors.New("this process does not create target topics")
		}
		it.lost = p.Now.Dst
	}
	if o.Kind == model.OrderRefresh {
		it.kind = model.OrderRebuild
		it.refresh = true
		it.from = cs.slicer.startOffset(l.id.Topic, false)
		return it, needsTopic, cs.giveRefresh(ctx, l, it, needsTopic)
	}
	if o.Kind == model.OrderRebuild && !o.DropUnsaved && cs.opt.Save != nil {
		it.savedTo = &p.Dst.End
	}
	it.afterGap = o.Kind == model.OrderRetry && p.Reason == model.ReasonGap
	if o.Kind == model.OrderAdopt {
		it.from = cs.adoptFrom(o, p)
		it.logStart = p.Src.Start
	}
	it.wasRunning = p.State != model.StateStopped
	if p.State == model.StateCopying || p.State == model.StateFinished {
		it.stoppedFor = refusal{reason: model.ReasonDiverged, detail: "the mirror differs from the source, and an operator requested a rebuild"}
	}
	if err = cs.stopAndWait(ctx, l, it.stoppedFor); err == nil {
		err = cs.handOver(l, it, needsTopic)
	}
	if err != nil && it.wasRunning {
		cs.restart(it.stoppedFor.reason, l) // the lane was stopped only for this command
	}
	return it, needsTopic, err
}

// handOver gives an intent to its lane, unless a pause came first.
func (cs *commands) handOver(l *lane, it *intent, needsTopic bool) error {
	cs.offers.Lock() // see pauseLanes
	defer cs.offers.Unlock()
	if held, ok := cs.pauses().Of(l.id.Topic); ok {
		return errors.New("the lane was " + orders.PauseText(held))
	}
	if !l.restartWith(it, needsTopic) {
		return errors.New("the lane's state changed in the meantime: check its status again")
	}
	return nil
}

// stopAndWait stops a lane, waits until it has no request in flight, and stores its cursor.
func (cs *commands) stopAndWait(ctx context.Context, l *lane, why refusal) error {
	if p := l.snapshot(); p.State != model.StateStopped {
		l.stop(why.reason, why.detail)
	}
	for !l.atRest() {
		if !cs.pause(ctx, drainPollEvery) {
			return fmt.Errorf("the lane still has produce requests in flight: %w", context.Cause(ctx))
		}
	}
	cs.recorder.save(ctx, []*lane{l}, false)
	return cs.view.Barrier(ctx)
}

// await waits for an intent's result, and withdraws the intent if ctx ends first.
func (cs *commands) await(ctx context.Context, l *lane, it *intent) error {
	select {
	case err := <-it.result:
		return err
	case <-cs.work.Done():
		return errStopped
	case <-ctx.Done():
	}
	l.withdraw(it)
	select {
	case err := <-it.result:
		return err // just in time
	default:
		p := l.snapshot()
		return fmt.Errorf("not done in time (%s %s); run the command again: %w", p.State, p.Reason, context.Cause(ctx))
	}
}

// finishStep records and logs the result of a step.
func (cs *commands) finishStep(o model.Order, s model.OrderStep, err error) model.OrderStep {
	s.Done = err == nil
	attrs := []any{"order", o.Kind, "subject", s.Subject, "was", s.State, "does", s.Does, "by", o.By, "reason", o.Reason}
	if err != nil {
		s.Error = err.Error()
		cs.logLimited(event{slog.LevelWarn, "operation failed", "order", string(o.Kind)}, append(attrs, "error", err)...)
		return s
	}
	cs.logLimited(event{slog.LevelInfo, "operation completed", "order", string(o.Kind)}, attrs...)
	return s
}
