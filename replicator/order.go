package replicator

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"lockstep/internal/model"
	"lockstep/replicator/internal/orders"
)

// busy is why an order is refused whose subject another one has.
const busy = "another operation on it is in progress"

// Order plans what an operator ordered and, unless it is a dry run, does it. It returns one step for each subject once each
// has taken its step: opened again, refused with why, or failed; at the latest when ctx ends. An order that was not done in
// time is withdrawn, and can be given again like one that failed half-way. An error says that nothing was done at all.
func (m *Manager) Order(ctx context.Context, o model.Order) ([]model.OrderStep, error) {
	if err := m.takesOrders(); err != nil {
		return nil, err
	}
	switch {
	case o.Kind == model.OrderPause, o.Kind == model.OrderResume:
		return m.orderPause(ctx, o)
	case o.Kind == model.OrderAccept && len(o.Topics) == 0 && len(o.Lanes) == 0:
		return m.acceptSource(ctx, o)
	}
	lanes, err := m.subjects(o)
	if err != nil {
		return nil, err
	}
	return m.orderLanes(ctx, o, lanes)
}

// takesOrders returns why no orders can be given: before the link is ours and after it is being stopped.
func (m *Manager) takesOrders() error {
	select {
	case <-m.owned:
	default:
		return fmt.Errorf("link %s is not open yet", m.opt.Link)
	}
	if m.closing.Load() || m.work.Err() != nil {
		return fmt.Errorf("link %s is being stopped", m.opt.Link)
	}
	return nil
}

// begins reserves a subject for an order; ended frees it.
func (m *Manager) begins(subject string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ordering[subject] {
		return false
	}
	m.ordering[subject] = true
	return true
}

func (m *Manager) ended(subject string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.ordering, subject)
}

// orderLanes plans and carries out an order about lanes.
func (m *Manager) orderLanes(ctx context.Context, o model.Order, lanes []*lane) ([]model.OrderStep, error) {
	var mine []*lane
	var steps []model.OrderStep
	for _, l := range lanes {
		if !m.begins(l.id.String()) {
			p := l.snapshot()
			steps = append(steps, model.OrderStep{Subject: l.id.String(), State: string(p.State), Refused: busy})
			continue
		}
		defer m.ended(l.id.String())
		mine = append(mine, l)
	}
	if len(mine) == 0 {
		return steps, nil
	}
	pictures, err := m.snapshots(ctx, mine, o)
	if err != nil {
		return nil, fmt.Errorf("check both clusters: %w", err)
	}
	planned := make([]model.OrderStep, len(mine))
	for i, p := range pictures {
		planned[i] = orders.Plan(o, p)
	}
	if o.Match {
		m.orderMatch(ctx, o, mine, pictures, planned)
	} else if !o.DryRun {
		m.carryOut(ctx, o, mine, pictures, planned)
	}
	return append(planned, steps...), nil
}

// carryOut does the steps that are not refused: first every lane gets its intent, so that lanes of one broker are opened
// together, then each is waited for.
func (m *Manager) carryOut(ctx context.Context, o model.Order, lanes []*lane, ps []orders.Snapshot, steps []model.OrderStep) {
	m.rereadLimits(ctx, lanes, steps)
	intents := make([]*intent, len(lanes))
	var remake []string
	for i, l := range lanes {
		if steps[i].Refused != "" {
			continue
		}
		it, waits, err := m.give(ctx, o, l, ps[i])
		if err != nil || it == nil { // it was not given, or there is nothing to open
			steps[i] = m.done(o, steps[i], err)
			continue
		}
		if intents[i] = it; waits && !slices.Contains(remake, l.id.Topic) {
			remake = append(remake, l.id.Topic)
		}
	}
	for _, topic := range remake {
		m.opt.Remake(topic)
	}
	for i, it := range intents {
		if it != nil {
			steps[i] = m.done(o, steps[i], m.await(ctx, lanes[i], it))
		}
	}
}

// give brings a lane to rest and hands it its intent; nil when there is nothing to open.
func (m *Manager) give(ctx context.Context, o model.Order, l *lane, p orders.Snapshot) (it *intent, waits bool, err error) {
	if o.Kind == model.OrderAccept && p.Src.Err != nil {
		l.stop(model.ReasonSourceDeleted, "the new source topic has no such partition; the target keeps its copy")
		return nil, false, nil
	}
	it = &intent{kind: o.Kind, reason: o.Reason, opening: p.Stored.Opening.N, to: o.To, was: l.stoppedFor(), answer: make(chan error, 1)}
	if waits = (o.Kind == model.OrderRebuild || o.Kind == model.OrderRefresh) && p.NeedsNewTarget(); waits {
		if m.opt.Remake == nil {
			return nil, false, errors.New("this process does not create target topics")
		}
		it.lost = p.Now.Dst
	}
	if o.Kind == model.OrderRefresh {
		it.kind, it.refresh, it.from = model.OrderRebuild, true, m.startOffset(l.id.Topic, false)
		return it, waits, m.giveRefresh(ctx, l, it, waits)
	}
	it.behindGap = o.Kind == model.OrderRetry && p.Reason == model.ReasonGap
	if o.Kind == model.OrderAdopt {
		it.from, it.logStart = m.adoptFrom(o, p), p.Src.Start
	}
	if it.retried = p.State != model.StateStopped; p.State == model.StateCopying || p.State == model.StateFinished {
		it.was = refusal{reason: model.ReasonDiverged, detail: "the mirror differs from the source, and an operator requested a rebuild"}
	}
	if err = m.rest(ctx, l, it.was); err == nil {
		err = m.handOver(l, it, waits)
	}
	if err != nil && it.retried {
		m.restart(it.was.reason, l) // it was stopped for the order alone
	}
	return it, waits, err
}

// handOver gives an intent to its lane, unless a pause came first.
func (m *Manager) handOver(l *lane, it *intent, waits bool) error {
	m.offers.Lock() // see hold
	defer m.offers.Unlock()
	if held, ok := m.holds().Of(l.id.Topic); ok {
		return errors.New("the lane was " + orders.PauseText(held))
	}
	if !l.obey(it, waits) {
		return errors.New("the lane's state changed in the meantime: check its status again")
	}
	return nil
}

// stoppedFor is why the lane stopped, or what holds it up.
func (l *lane) stoppedFor() refusal {
	l.mu.Lock()
	defer l.mu.Unlock()
	return refusal{reason: l.reason, detail: l.detail}
}

// rest stops a lane that does not go on by itself, waits until nothing of it is under way, and has its end stored.
func (m *Manager) rest(ctx context.Context, l *lane, why refusal) error {
	if p := l.snapshot(); p.State != model.StateStopped {
		l.stop(why.reason, why.detail)
	}
	for !l.atRest() {
		if !m.pause(ctx, releaseLook) {
			return fmt.Errorf("the lane still has produce requests in flight: %w", context.Cause(ctx))
		}
	}
	m.save(ctx, []*lane{l}, false)
	return m.view.Barrier(ctx)
}

// await waits until a lane has taken its intent.
func (m *Manager) await(ctx context.Context, l *lane, it *intent) error {
	select {
	case err := <-it.answer:
		return err
	case <-m.work.Done():
		return errStopped
	case <-ctx.Done():
	}
	l.withdraw(it)
	select {
	case err := <-it.answer:
		return err // just in time
	default:
		p := l.snapshot()
		return fmt.Errorf("not done in time (%s %s); run the command again: %w", p.State, p.Reason, context.Cause(ctx))
	}
}

// done notes what became of a step, and logs it.
func (m *Manager) done(o model.Order, s model.OrderStep, err error) model.OrderStep {
	s.Done = err == nil
	attrs := []any{"order", o.Kind, "subject", s.Subject, "was", s.State, "does", s.Does, "by", o.By, "reason", o.Reason}
	if err != nil {
		s.Error = err.Error()
		m.logLimited(event{slog.LevelWarn, "operation failed", "order", string(o.Kind)}, append(attrs, "error", err)...)
		return s
	}
	m.logLimited(event{slog.LevelInfo, "operation completed", "order", string(o.Kind)}, attrs...)
	return s
}
