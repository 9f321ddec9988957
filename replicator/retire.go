package replicator

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/internal/model"
)

// removedCounts are the counters of removed lanes. They stay in the link's sums, where a decrease would look like a restart.
type removedCounts struct {
	counters map[string]float64 // by metric; replaced, never changed
	forms    [formCount]int64
}

// Retire removes the stored state of closed lanes whose topics exist on neither cluster.
func (m *Manager) Retire(ctx context.Context, lanes []model.Lane) error {
	err := m.store.Retire(ctx, lanes)
	for _, l := range m.all() {
		m.removeIfRetired(l)
	}
	return err
}

// removeIfRetired removes a closed lane that has no stored state, whichever node has retired it.
func (m *Manager) removeIfRetired(l *lane) {
	if l.currentPhase() != phaseClosed || m.view.Mapped(l.id).Map != nil {
		return
	}
	m.offers.Lock() // an offer would open the lane again
	defer m.offers.Unlock()
	s := l.status(m.now())
	m.lanesMu.Lock()
	defer m.lanesMu.Unlock()
	if s.State != model.StateClosed || s.Reason != model.ReasonNone || m.lanes[l.id] != l {
		return
	}
	delete(m.lanes, l.id)
	m.inOrder = nil
	m.store.Forget(l.id)
	counters := make(map[string]float64)
	for _, f := range laneMetrics() {
		if f.kind == prometheus.CounterValue {
			counters[f.name] = m.removed.counters[f.name] + f.value(&s)
		}
	}
	m.removed.counters = counters
	l.landing.countForms(&m.removed.forms)
}

// allAndRemoved returns the lanes, and the counters of exactly those that are not among them.
func (m *Manager) allAndRemoved() ([]*lane, removedCounts) {
	m.lanesMu.Lock()
	defer m.lanesMu.Unlock()
	return m.allLocked(), m.removed
}
