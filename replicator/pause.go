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

// A pause is stored before the first lane drains, and lifted before the first one resumes. After a crash in between, the link
// starts as the state topic says, and repeating the command finishes it.

func (lk *link) pauses() orders.Pauses { return lk.view.Pauses() }

// pausing returns the departure of a lane that drains for a pause.
func pausing(p model.Pause) departure {
	return departure{state: model.StatePaused, reason: orders.PauseReason(p), detail: orders.PauseText(p)}
}

// showPaused shows a lane that was never opened here as paused, with its stored cursor.
func (m *Manager) showPaused(l *lane, v *offsetsync.View, p model.Pause) {
	if st, ok := v.Lane(l.id); ok {
		l.showStored(st)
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
		if !cs.reserve(subject) {
			steps = append(steps, model.OrderStep{Subject: subject, Refused: busy})
			continue
		}
		steps = append(steps, cs.pauseOne(ctx, o, topic, subject))
		cs.unreserve(subject)
	}
	return steps, nil
}

// pauseOne plans and carries out the pause or resume of one topic, or of the whole link if topic is "".
func (cs *commands) pauseOne(ctx context.Context, o model.Order, topic, subject string) model.OrderStep {
	var stored *model.Pause
	if p, ok := cs.pauses().Find(topic); ok {
		stored = &p
	}
	elsewhere := 0
	for t, n := range o.Elsewhere {
		if topic == "" || topic == t {
			elsewhere += n
		}
	}
	lanes := len(cs.pausable(o.Kind, topic)) + elsewhere
	step := orders.PlanPause(o, subject, stored, lanes)
	if topic != "" && stored == nil && lanes == 0 && len(cs.lanesWhere(func(p orders.Snapshot) bool { return p.Lane.Topic == topic })) == 0 {
		step.Refused = "the link has no lane of this topic"
	}
	if stored != nil && stored.Final {
		step.Refused = "a failover has stopped its replication; " + stored.Remedy(cs.opt.Link)
	}
	if o.DryRun || step.Refused != "" {
		return step
	}
	var err error
	if o.Kind == model.OrderPause {
		err = cs.pauseLanes(ctx, o, topic, stored)
	} else {
		err = cs.resume(ctx, o, topic)
	}
	return cs.finishStep(o, step, err)
}

// pausable lists the lanes that pausing or resuming a topic would change. The topic "" is the whole link.
func (cs *commands) pausable(kind model.OrderKind, topic string) (lanes []*lane) {
	otherPauses := slices.DeleteFunc(cs.pauses(), func(p model.Pause) bool { return p.Topic == topic })
	for _, l := range cs.all() {
		l.mu.Lock()
		paused, out := l.phase == phasePaused, l.phase.stopped() || l.phase == phaseClosed
		paused = paused || kind == model.OrderResume && l.pausingLocked()
		l.mu.Unlock()
		_, other := otherPauses.Of(l.id.Topic)
		mine := topic == "" || topic == l.id.Topic
		if mine && !out && (kind == model.OrderPause && !paused || kind == model.OrderResume && paused && !other) {
			lanes = append(lanes, l)
		}
	}
	return lanes
}

// pauseLanes stores a pause, unless one is stored already, and waits until its lanes have drained.
func (cs *commands) pauseLanes(ctx context.Context, o model.Order, topic string, stored *model.Pause) error {
	if stored == nil {
		stored = &model.Pause{ID: uuid.NewString(), Topic: topic, By: o.By, Reason: o.Reason, At: cs.now()}
		if err := cs.store.PutPause(ctx, *stored); err != nil {
			return fmt.Errorf("store pause: %w", err)
		}
		if err := cs.view.Barrier(ctx); err != nil {
			return err
		}
	}
	cs.offers.Lock() // lanes that are offered from now on see the pause; earlier ones are in this list
	lanes := cs.pausable(model.OrderPause, topic)
	cs.offers.Unlock()
	if !cs.drainer.release(ctx, lanes, pausing(*stored)) {
		return fmt.Errorf("not every lane has stopped yet; the rest are still stopping: %w", context.Cause(ctx))
	}
	return nil
}

func (cs *commands) resume(ctx context.Context, o model.Order, topic string) error {
	for _, p := range cs.pauses() {
		if p.Topic != topic || p.Final {
			continue
		}
		p.Lifted = true
		p.By = o.By
		p.Reason = o.Reason
		p.At = cs.now()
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

func (l *lane) unpause() {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.pausingLocked():
		l.restartAfterDrainLocked() // a lane is reopened only after it has drained
	case l.phase == phasePaused:
		l.resumeLocked()
	}
}

// followOtherWorkers applies what another worker of this owner has stored: pauses and resumes, an accepted source, and restored topics. The
// worker that got the command has applied it already, and applying it again changes nothing.
func (m *Manager) followOtherWorkers(ctx context.Context) {
	m.onChange(ctx, func() {
		m.drainer.followPauses()
		m.source.followSource()
		m.restartRestored(m.all())
	})
}

// followPauses drains the lanes of paused topics, and resumes all others.
func (dr *drainer) followPauses() {
	pauses := dr.pauses()
	for _, l := range dr.all() {
		pause, paused := pauses.Of(l.id.Topic)
		switch {
		case paused && l.pausable():
			d := pausing(pause)
			dr.departAll([]*lane{l}, &d)
		case paused:
			l.showReopened(dr.view)
		default:
			l.unpause()
		}
	}
}

// showReopened gives a paused lane the cursor that a discard or a failback has stored since, so that its lag is true.
func (l *lane) showReopened(v *offsetsync.View) {
	newest := v.Mapped(l.id).Opening
	l.mu.Lock()
	outdated := l.phase == phasePaused && l.opening.n < newest
	l.mu.Unlock()
	if !outdated {
		return
	}
	st, ok := v.Lane(l.id)
	l.mu.Lock()
	defer l.mu.Unlock()
	if ok && l.phase == phasePaused {
		l.landing.cursor = st.Cursor
	}
}

// pausable reports whether a pause would drain the lane: it is copying or being opened.
func (l *lane) pausable() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.departure == nil && l.phase.active() && l.control.tracksLeaders
}

// followSource resumes the link once a claim of this owner accepts the replaced source.
func (sg *sourceGuard) followSource() {
	now := sg.acceptance()
	if r := sg.replacement(); r == nil || now == r.Under || sg.superseded() != nil {
		return
	}
	sg.log.Info("continuing with a replaced source, which was accepted on another node", "source_id", now.Cluster)
	sg.setReplaced(nil)
	sg.restartLanes()
}
