package replicator

import (
	"context"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/internal/orders"
)

// A pause is durable before the first lane leaves, and lifted before the first one comes back. Whoever dies in between leaves
// a link that starts paused, or copying; ordering the same again finishes it.

func (lk *link) holds() orders.Pauses { return lk.view.Pauses() }

// pausing is how a lane leaves for a pause.
func pausing(p model.Pause) departure {
	return departure{state: model.StatePaused, reason: orders.PauseReason(p), detail: orders.PauseText(p)}
}

// hold shows a lane as paused that was not opened, with its stored figures.
func (l *lane) hold(v *offsetsync.View, p model.Pause) {
	if st, ok := v.Lane(l.id); ok {
		l.show(st)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.pauseLocked(p)
}

// orderPause pauses or resumes the link, or topics of it.
func (cs *commands) orderPause(ctx context.Context, o model.Order) ([]model.OrderStep, error) {
	topics := o.Topics
	if len(topics) == 0 {
		topics = []string{""}
	}
	var steps []model.OrderStep
	for _, topic := range topics {
		subject := cs.opt.Link
		if topic != "" {
			subject += ":" + topic
		}
		if !cs.begins(subject) {
			steps = append(steps, model.OrderStep{Subject: subject, Refused: busy})
			continue
		}
		steps = append(steps, cs.pauseOne(ctx, o, topic, subject))
		cs.ended(subject)
	}
	return steps, nil
}

func (cs *commands) pauseOne(ctx context.Context, o model.Order, topic, subject string) model.OrderStep {
	var held *model.Pause
	if p, ok := cs.holds().Find(topic); ok {
		held = &p
	}
	elsewhere := 0
	for t, n := range o.Elsewhere {
		if topic == "" || topic == t {
			elsewhere += n
		}
	}
	lanes := len(cs.pausable(o.Kind, topic)) + elsewhere
	step := orders.PlanPause(o, subject, held, lanes)
	if topic != "" && held == nil && lanes == 0 && len(cs.sorted(func(p orders.Snapshot) bool { return p.Lane.Topic == topic })) == 0 {
		step.Refused = "the link has no lane of this topic"
	}
	if held != nil && held.Final {
		step.Refused = "a failover has stopped its replication; " + held.Remedy(cs.opt.Link)
	}
	if o.DryRun || step.Refused != "" {
		return step
	}
	var err error
	if o.Kind == model.OrderPause {
		err = cs.hold(ctx, o, topic, held)
	} else {
		err = cs.resume(ctx, o, topic)
	}
	return cs.done(o, step, err)
}

// pausable lists the lanes that a pause of a topic, "" for all, would end, or lifting it would open.
func (cs *commands) pausable(kind model.OrderKind, topic string) (lanes []*lane) {
	held := slices.DeleteFunc(cs.holds(), func(p model.Pause) bool { return p.Topic == topic })
	for _, l := range cs.all() {
		l.mu.Lock()
		paused, out := l.phase == phasePaused, l.phase.stopped() || l.phase == phaseClosed
		paused = paused || kind == model.OrderResume && l.pausingLocked()
		l.mu.Unlock()
		_, other := held.Of(l.id.Topic)
		mine := topic == "" || topic == l.id.Topic
		if mine && !out && (kind == model.OrderPause && !paused || kind == model.OrderResume && paused && !other) {
			lanes = append(lanes, l)
		}
	}
	return lanes
}

func (cs *commands) hold(ctx context.Context, o model.Order, topic string, held *model.Pause) error {
	if held == nil {
		held = &model.Pause{ID: uuid.NewString(), Topic: topic, By: o.By, Reason: o.Reason, At: cs.now()}
		if err := cs.store.PutPause(ctx, *held); err != nil {
			return fmt.Errorf("store pause: %w", err)
		}
		if err := cs.view.Barrier(ctx); err != nil {
			return err
		}
	}
	cs.offers.Lock() // lanes that are taken up from here on see the pause; those before are in this list
	lanes := cs.pausable(model.OrderPause, topic)
	cs.offers.Unlock()
	if !cs.drainer.release(ctx, lanes, pausing(*held)) {
		return fmt.Errorf("not every lane has stopped yet; the rest are still stopping: %w", context.Cause(ctx))
	}
	return nil
}

func (cs *commands) resume(ctx context.Context, o model.Order, topic string) error {
	for _, p := range cs.holds() {
		if p.Topic != topic || p.Final {
			continue
		}
		p.Lifted, p.By, p.Reason, p.At = true, o.By, o.Reason, cs.now()
		if err := cs.store.PutPause(ctx, p); err != nil {
			return fmt.Errorf("lift pause: %w", err)
		}
	}
	if err := cs.view.Barrier(ctx); err != nil {
		return err
	}
	for _, l := range cs.pausable(model.OrderResume, topic) {
		l.unpause()
	}
	return nil
}

// pausingLocked reports whether the lane is still draining for a pause.
func (l *lane) pausingLocked() bool {
	return l.leave != nil && l.leave.state == model.StatePaused
}

func (l *lane) unpause() {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.pausingLocked():
		l.returnLocked() // only a lane that has ended is opened again
	case l.phase == phasePaused:
		l.resumeLocked()
	}
}

// follow applies what another worker of this owner has stored: pauses and resumes, an accepted source, and restored topics. The
// worker that got the command has applied it already, and applying it again changes nothing.
func (m *Manager) follow(ctx context.Context) {
	m.onChange(ctx, func() {
		m.drainer.followPauses()
		m.source.followSource()
		m.restartRestored(m.all())
	})
}

// followPauses ends lanes that a pause holds, and opens those that none holds any more.
func (dr *drainer) followPauses() {
	held := dr.holds()
	for _, l := range dr.all() {
		pause, paused := held.Of(l.id.Topic)
		switch {
		case paused && l.copies():
			d := pausing(pause)
			dr.departAll([]*lane{l}, &d)
		case !paused:
			l.unpause()
		}
	}
}

// copies reports whether a pause would drain the lane: it is copying or being opened.
func (l *lane) copies() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.leave == nil && l.phase.active() && l.control.wantsLeaders
}

// followSource resumes the link once a claim of this owner accepts the replaced source.
func (sg *sourceGuard) followSource() {
	now := sg.acceptance()
	if r := sg.replacement(); r == nil || now == r.Under || sg.superseded() != nil {
		return
	}
	sg.log.Info("continuing with a replaced source, which was accepted on another node", "source_id", now.Cluster)
	sg.setReplaced(nil)
	sg.enterAgain()
}
